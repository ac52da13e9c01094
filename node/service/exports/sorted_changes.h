// Sorts the logged changes of a table into the order of a base, in bounded memory. What exceeds the buffer goes into
// sorted *runs* of files, which are merged.
#pragma once

#include <deque>
#include <map>
#include <optional>

#include "node/service/background/throttle.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {

// Of the changes with one order, only the last is kept.
struct ChangeOrder {
  uint64_t position = 0;  // As in a BackupIndex.
  Bytes key;
  bool is_in_window = false;  // The change is one that the export reports, and not a part of the state before.

  friend auto operator<=>(const ChangeOrder&, const ChangeOrder&) = default;
};

struct SortedChange {
  ChangeOrder order;
  peer::BackupRecord record;

  // In memory.
  size_t bytes() const { return 2 * sizeof(SortedChange) + 2 * order.key.size() + record.object().size(); }
};

// Errors as ReadBackupFile.
class SortedChanges {
 public:
  struct Options {
    BackupStoragePtr storage;
    std::string folder;  // For the runs. The caller deletes it.
    uint64_t ring_seed = 0;
    uint64_t window_after = 0;  // A stamp.
    size_t buffer_bytes = 0;
  };

  // `throttle` outlives it.
  SortedChanges(Options options, Throttle* throttle) : options_(std::move(options)), throttle_(throttle) {}

  void Add(peer::BackupRecord change);
  // Call it often while adding.
  Async<Status> SpillIfFull();
  // Ends the adding.
  Async<Status> Finish();
  // nullopt: all were taken.
  Async<Result<std::optional<SortedChange>>> Next() { return TakeLowest(&runs_); }

 private:
  static constexpr size_t kRunsMergedAtOnce = 16;

  struct StoredBlock {
    uint32_t file = 0, offset = 0, bytes = 0;
  };
  struct Run {
    std::deque<SortedChange> loaded;  // These precede the blocks.
    std::deque<StoredBlock> blocks = {};
    int merges = 0;  // That have made it.
  };

  ChangeOrder OrderOf(const peer::BackupRecord& change) const;
  std::string NameOf(uint32_t file) const { return options_.folder + '/' + std::to_string(file); }
  Run TakeBuffer();
  // These pointers outlive the calls.
  Async<Status> LoadBlock(Run* run);
  Async<Result<std::optional<SortedChange>>> TakeLowest(std::vector<Run>* runs);
  // Replaces the last runs by one that is stored.
  Async<Status> MergeLast(size_t count);

  Options options_;
  Throttle* throttle_;
  std::map<ChangeOrder, peer::BackupRecord> buffer_;
  size_t buffered_bytes_ = 0;
  std::vector<Run> runs_;  // The most merged first.
  uint32_t files_ = 0;
};

}  // namespace dynamo
