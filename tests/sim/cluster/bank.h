// Clients that move money between the items of a table with a stream (P22).
#pragma once

#include <map>
#include <set>

#include "node/env/handler/table_handler.h"
#include "tests/oracle/check.h"
#include "tests/sim/cluster/clients.h"

namespace dynamo::sim {

// Wrong clocks end tokens and records early.
bool WereClocksRight(SimCluster* cluster);

inline constexpr std::string_view kStreamOutOfOrder = "has a gap or a repetition";
// All records so far. The error ends with kStreamOutOfOrder if an old image is not the new image of the item's previous
// record.
Async<Result<std::vector<table::StreamRecord>>> ReadWholeStream(table::TableHandler* tables, std::string name);

class Bank {
 public:
  // The pointers outlive it. `keeps_books`: each account also has an attribute for each of its transfers.
  Bank(SimCluster* cluster, bool keeps_books, std::vector<oracle::Violation>* violations, OperationCounts* counts)
      : cluster_(cluster), keeps_books_(keeps_books), violations_(violations), counts_(counts) {}

  // These run on a node, and end with it.
  Async<Status> Use(int client, Rng rng, table::TableHandler* tables);
  // Fails with what is not yet as it must be at rest, also in the streams of other tables. Takes the accounts out of
  // `stored`, which has the items of all buckets.
  Async<Status> Inspect(table::TableHandler* tables, std::map<Bytes, std::multiset<table::Item>>* stored);

  // Needs the books. The accounts have whole transfers only: all that were acknowledged before the first time, and none
  // that began after the second.
  Status CheckCut(const std::set<table::Item>& accounts, TimePoint has_before, TimePoint lacks_after) const;
  // For each acknowledged transfer, a time between its beginning and its acknowledgement.
  std::vector<TimePoint> DrawTimesOfTransfers(Rng& rng) const;

 private:
  // Its amount is its number, from 1.
  struct Transfer {
    uint64_t from = 0, to = 0;
    TimePoint began;
    int unknown = 0;                             // Attempts without an outcome.
    std::optional<TimePoint> acknowledged = {};  // For the first time.
  };

  Async<Status> Move(int client, Rng rng, table::TableHandler* tables, table::TablePtr accounts);
  Async<Status> Audit(table::TableHandler* tables, table::TablePtr accounts);
  Status CheckRecords(const std::vector<table::StreamRecord>& records,
                      const std::multiset<table::Item>& accounts) const;

  SimCluster* cluster_;
  bool keeps_books_;
  std::vector<oracle::Violation>* violations_;
  OperationCounts* counts_;
  std::map<size_t, Transfer> transfers_;
  std::map<int, size_t> last_of_client_;
};

}  // namespace dynamo::sim
