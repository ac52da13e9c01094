// Injects the planned faults into a cluster, and ends them.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/base/rng.h"
#include "tests/chaos/byte_flip.h"
#include "tests/chaos/clocks.h"
#include "tests/chaos/disk.h"
#include "tests/chaos/network.h"
#include "tests/chaos/plan.h"
#include "tests/chaos/ring_changes.h"
#include "tests/cluster/real_cluster.h"

namespace dynamo::chaos {

// The environment of the nodes; all members outlive the injector.
struct Setting {
  Network* network;
  std::vector<Disk>* disks;  // One per node, or empty.
  Clocks* clocks;
};

class Injector {
 public:
  // `repair` reads every key with R = N, so that read repair restores data lost on a disk, and returns the
  // number of failed reads.
  Injector(uint64_t seed, cluster::RealCluster* cluster, Setting setting, std::function<uint64_t()> repair);

  // Blocks during a power loss until all nodes have restarted, and during a damaged log until its data is
  // restored. An error is a problem of the host or the test; those of the store are findings.
  Status Begin(const Fault& fault);
  Status End(const Fault& fault);
  // Checks for nodes that have exited, which is a finding unless their disk is bad. Restarts them only if they
  // request it. Continues a change of the members.
  void Watch();
  // Waits for the end of the last change of the members; a timeout is a finding.
  void FinishRingChange();

  // Errors of the store.
  const std::vector<std::string>& findings() const { return findings_; }
  // Number of injected faults by kind.
  const std::map<std::string, uint64_t>& faults() const { return faults_; }
  // Counts the reactions to bad disks, such as "sst-flip: served", and the results of changes of the members.
  std::map<std::string, uint64_t> outcomes() const;

 private:
  Status Undo(const Fault& fault);
  Status LosePower();
  Status FlipInTable(size_t node);
  Status RestoreTable(size_t node);
  Status FlipInLog(size_t node);
  Status RepairLog(size_t node);
  // Restores the data that a damaged disk has lost from the other replicas.
  Status GetBack(size_t node);
  void BeginRingChange(const Fault& fault);
  void EndRingChange(const Fault& fault);
  void Signal(size_t node, int signal);
  bool AwaitReady(size_t node);
  void Find(std::string what);
  void Note(std::string what) { ++outcomes_[std::move(what)]; }

  Rng rng_;
  cluster::RealCluster* cluster_;
  Setting setting_;
  std::function<uint64_t()> repair_;

  std::set<size_t> afflicted_;  // Nodes with an active fault.
  RingChanges ring_;
  std::set<Kind> ring_changes_;       // Started changes that must be ended.
  std::map<size_t, Kind> bad_disks_;  // Nodes that may exit because of their disk.
  std::map<size_t, ByteFlip> flips_;  // Bit errors in table files.
  std::vector<std::string> findings_;
  std::map<std::string, uint64_t> faults_;
  std::map<std::string, uint64_t> outcomes_;
};

}  // namespace dynamo::chaos
