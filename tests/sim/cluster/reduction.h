// Which parts of a seed's plan are left out, to make a failing run small and readable, or are added.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "tests/sim/cluster/plan.h"

namespace dynamo::sim {

// Written as words, "chaos_ms=4000 nodes=3 faults=2,7 operations=1000003". Everything that is not named stays as
// the seed draws it.
struct Reduction {
  std::optional<uint64_t> nodes, shards, chaos_ms;
  std::set<std::string> off;                             // Kinds of faults, by name.
  std::optional<std::set<uint64_t>> faults, operations;  // Only these, by ordinal.
  // "ring=always": members change in every seed, not in half of them.
  bool ring_always = false;
  // "n=changes": bucket types get another N in every seed whose members change.
  bool n_changes = false;
  // "sizes=usual": without the draws of DrawSizes.
  bool usual_sizes = false;
  // "quick=other": seeds that read from memory and send writes in batches do neither; the others do both.
  bool other_paths = false;
  // "rare=none": without the draws of DrawRareFaults.
  bool no_rare_faults = false;
  // "durability=sync": all keys are always synced.
  bool always_synced = false;
  // "deletes=blind": every seed has deletes without context, not only half of them.
  bool blind_deletes = false;
  // "data=always": every seed has counters and sets, not only a third of them. "data=none": no seed has.
  bool data_always = false, no_data = false;
  // "crowd=none": without the draws of DrawCrowd.
  bool no_crowd = false;
  // "redis=always", "redis=none": the same for Redis commands, which a quarter of the seeds has.
  bool redis_always = false, no_redis = false;
  // "listings=always", "listings=none": the same for listings, which a quarter of the seeds has.
  bool listings_always = false, no_listings = false;
  // "backups=always", "backups=none": the same for backups, which a quarter of the seeds has.
  bool backups_always = false, no_backups = false;
  // "consistent=always", "consistent=none": the same for a consistent bucket type, which a third of the seeds has.
  bool consistent_always = false, no_consistent = false;
  // "consistent=storm": the seed draws a storm (storm.h) instead.
  bool storm = false;
  // "tables=always": the seed or the storm also has a table, and so a consistent type.
  bool tables = false;
  // "streams=splitting": the streams of these tables split, and are read meanwhile.
  bool splits = false;
  // "redis=transactions": the seed or the storm also has Redis transactions in a consistent database.
  bool redis_transactions = false;
  // "log=always", "log=none": the same for the log, which half of the seeds and storms with tables have.
  bool log_always = false, no_log = false;
  // "sites=several": the seed draws several sites (site_run.h) instead.
  bool sites = false;

  void ApplyTo(Plan* plan) const;
  std::string ToString() const;
  // Reads one word; kInvalidArgument: unknown word.
  Status Read(std::string_view word);

  friend bool operator==(const Reduction&, const Reduction&) = default;
};

}  // namespace dynamo::sim
