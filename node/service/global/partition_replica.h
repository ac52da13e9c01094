// The work of a leader for one partition of a global table: has the partition adopt the list of replicas, runs a sender
// for each other replica, purges delete markers, and reports a stale partition to the catalog.
#pragma once

#include <map>

#include "node/service/global/batch_sender.h"

namespace dynamo::table {

class PartitionReplica {
 public:
  // `context` outlives it.
  PartitionReplica(GlobalContext* context, const Table& table, PartitionId partition);

  void OnNews(const ProcedureContext::ReplicaNews& news);
  // Call it once a second, and after each change of the table.
  void Review();
  // It may be destroyed.
  bool idle() const;
  // nullptr: none has begun in the present term.
  const BatchSender* SenderTo(ReplicaId other) const;

 private:
  // Whether the partition may have missed a change of the table, or has a new leader.
  bool HasToAdopt(const Table& table) const;
  Async<Result<Duration>> Turn();
  Async<Result<Duration>> AdoptTerms(TablePtr table);
  // False: the table lacks a replica that the record has.
  bool StartSenders(const Table& table, const ReplicaRecord& record, bool is_new_term);
  void OnRecord(const ReplicaRecord& record);
  Async<Status> PurgeOldDeleteMarkers(TablePtr table);

  GlobalContext* context_;
  Outbox outbox_;
  std::map<ReplicaId, BatchSender> senders_;
  Revision adopted_ = 0;
  bool is_stale_ = false;

  // Positions in the outbox. A delete marker is purged one period after all have proved it, when their echoes have
  // arrived.
  uint64_t proved_ = 0, proved_earlier_ = 0, last_delete_marker_ = 0, purged_ = 0;
  TimePoint purge_at_{};
  LeaderJob job_;
};

}  // namespace dynamo::table
