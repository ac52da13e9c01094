// Moves one live table: notes a position in the source's stream, copies the items, and replays the stream from that
// position to its end. Records have whole items, so the last one of each key is right whatever the copy has seen. A
// replay beside the copy would let an old page overwrite a newer record.
//
// After a success, the target has the source's items as of the end of the stream. A move may be killed at any time.
#pragma once

#include <semaphore>

#include "tools/dynamoctl/moves/move_record.h"
#include "tools/dynamoctl/moves/move_report.h"
#include "tools/dynamoctl/moves/replay_sink.h"
#include "tools/dynamoctl/streams/stream_reader.h"
#include "tools/dynamoctl/tables/export_folder.h"

namespace dynamo::ctl {

// What the moves of one command share. It outlives them.
struct MoveContext {
  static constexpr ptrdiff_t kCopiesAtOnce = 2;  // Each holds the pages of all segments.

  MoveWish wish;
  // For Base::kExports: their chain, and a function that imports it into the store's table.
  std::vector<ExportManifest> exports;
  std::function<Status(const std::string& table, Existing existing)> import_exports;
  LiveTable::Shared tables;
  MoveReport report;
  std::counting_semaphore<kCopiesAtOnce> copies{kCopiesAtOnce};
  std::stop_source stop = {};  // The first failure stops all moves.
};

class TableMove final : public StreamConsumer {
 public:
  TableMove(TablePair pair, MoveContext* context);

  const std::string& name() const { return pair_.store.table; }
  // Refuses what Run would refuse at its start, and changes nothing.
  Status Check();
  // Follows Check. The move has ended afterwards, unless it or another one has a failure.
  void Run();
  // Why this move has stopped all moves. nullopt: it has not.
  std::optional<Error> failure() const;

  std::unique_ptr<ShardSink> NewSink(const StreamListing& stream, std::stop_token stop) override;
  Status OnGap(const std::string& cause) override;

 private:
  bool imports() const { return context_->wish.source == Side::kRemote; }
  Result<MoveStep> NextStep(const Checkpoint& checkpoint);
  Status Open();
  Status RunWithLease(const Checkpoint& stored);
  Status Begin();
  Result<Checkpoint> CheckpointBeforeNow(Side side);

  Status MakeCopy();
  Status MakeCopyInTurn();
  // `base_us`: as in MoveState.
  Status CheckExports(WallMicros base_us) const;
  Status ImportExports();
  // Calls `take` with the pages of the table that the phase has not done with, and then enters the next phase.
  Status ScanFor(MoveState::Phase next, LiveTable* table, const std::function<Status(boost::json::array)>& take);
  Status CopyItems(boost::json::array items);
  Status DeleteSurplus(const boost::json::array& items);
  Status AddIndexes(const boost::json::value& like);
  Status Follow();

  Status Finish();
  Status MendRefused();
  Status HandOver(const boost::json::value& like);

  // Renews the lease in a thread, until the result is destroyed.
  std::jthread KeepLease();
  void KeepWatching(const std::stop_token& end);
  void PrintProgress();
  Status CheckStreamHasPositions();
  Status MayWrite() const;
  Status OnRefused(const boost::json::value& key, const std::string& why);
  // Stores that the move cannot go on, and returns the error.
  Status NoteGap(const std::string& cause);
  void Abort(Error error);

  const TablePair pair_;
  MoveContext* context_;
  Retries retries_;
  MoveRecord record_;
  Problems problems_;
  boost::json::value source_definition_, target_definition_;  // The latter is null until the table exists.
  MoveSituation found_;
  // From Open on.
  std::optional<LiveTable> source_, target_;
  ReplaySink::Context replay_;
  std::optional<StreamReader> reader_;
  std::atomic<uint64_t> swept_ = 0;
  std::atomic<bool> builds_indexes_ = true;

  mutable std::mutex mutex_;
  std::optional<Error> failure_;  // Guarded by the mutex.
};

}  // namespace dynamo::ctl
