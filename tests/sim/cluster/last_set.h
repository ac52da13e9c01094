// A set of its own at the end of a run, after all faults: it does not grow with the counters that are deleted beside it
// (P16), and what a node loses of it with a damaged table comes back without a read (P6).
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "node/env/handler/crdt_handler.h"
#include "tests/sim/cluster/cluster.h"

namespace dynamo::sim {

// Each call returns what is wrong.
class LastSet {
 public:
  // The cluster has the bucket types of DataWorkload, and outlives this object.
  explicit LastSet(SimCluster* cluster);

  // Changes the set through every member, and a counter of the same partition, which it deletes.
  std::vector<std::string> DeleteCounterBeside();
  // Once that counter is reaped: changes the set again.
  std::vector<std::string> CheckActors();
  // A member that has the set starts without any elements.
  void LoseElements();

 private:
  std::vector<std::string> ChangeThroughAll(const ObjectKey& key, CrdtChange change);
  const Bytes* StoredAt(size_t node) const;
  size_t Actors() const;

  SimCluster* cluster_;
  ObjectKey set_, counter_;
  Bytes storage_key_;
  size_t actors_ = 0;
};

}  // namespace dynamo::sim
