// Makes the tables of one backup a cut: the backup reads the feeds while the partitions take their snapshots (rule R10
// of docs/dev/recovery.md).
#pragma once

#include "node/service/backup/feed_reader.h"

namespace dynamo {

class TableCut {
 public:
  // `node` outlives it, and it outlives its calls. The cluster has tables, and all members are upgraded.
  TableCut(const BackupNode* node, BackupProgressPtr progress);

  // Runs `snapshots` after the reader has begun or failed, and returns its result.
  Async<Status> During(Async<Status> snapshots);
  // After all snapshots. An error says why the backup has no cut.
  Async<Result<peer::TableCut>> Finish();
  // Frees the feeds. A partition that is missed frees its feed when the lease ends.
  Async<> End() { static_cast<void>(co_await reader_.End()); }

 private:
  using Attempt = Async<Status> (TableCut::*)();
  // Until the attempt succeeds, the cut is lost or the backup is cancelled, or for `patience` after the last new file.
  Async<> Repeat(Attempt attempt, Duration patience);
  Async<Status> Begin() { return reader_.Begin(); }
  // Each of these runs one round.
  Async<Status> Choose();
  Async<Status> Close();
  Async<Status> RunRound(FeedReader::Seals* seals);

  const BackupNode* node_;
  BackupProgressPtr progress_;
  FeedReader reader_;
  peer::TableCut cut_;
  Status whole_;
};

}  // namespace dynamo
