// The procedures by which one partition of a global table sends and receives items. docs/dev/global-tables.md has the
// rules.
#pragma once

#include "node/core/table/exchange_calls.h"
#include "node/core/table/global/replica_stamps_and_outbox.h"
#include "node/core/table/item_writer.h"

namespace dynamo::table {

// Serves one call.
class Exchange {
 public:
  // All outlive it. The schema is that of a global table, and the call's first key is the fence.
  Exchange(consistent::View* view, ProcedureContext* context, const Schema& schema, Fence& fence, ItemWriter* writer,
           OwnReplica* replica)
      : view_(view),
        context_(context),
        schema_(schema),
        terms_(*schema.replica),
        fence_(fence),
        writer_(writer),
        replica_(replica),
        record_(replica->record()) {}

  Result<std::optional<ReplicaRecord>> Serve(const Adopt& adopt);
  Result<BatchRead> Serve(const ReadBatch& read);
  Result<Arrived> Serve(Arrive arrive);
  Result<ReplicaRecord> Serve(const Acknowledge& acknowledge);
  Result<DeleteMarkersPurged> Serve(const PurgeDeleteMarkers& purge);

 private:
  void AdoptTerms();
  void NoteSeeded();
  void CheckHistoryPoint(const std::optional<ReplicationProgress>& progress);

  // Returns the progress before the batch has added anything.
  ReplicationProgress ProgressAfter(const std::optional<ReplicationProgress>& known) const;
  Status AddOutbox(const ReadBatch& read, Batch* batch) const;
  Status AddPage(bool only_hash, Batch* batch) const;
  // The entries of the call's page, which is that of the progress's backfill.
  Result<std::vector<BatchEntry>> EntriesOfPage(const ReplicationProgress& progress) const;

  Status CheckWellFormed(const Batch& batch) const;
  Result<Arrived::Outcome> Admit(const Arrive& arrive);
  Result<bool> Wins(size_t item, const BatchEntry& entry) const;
  Result<bool> AnyIsLocked(const Batch& batch) const;
  // Returns how many entries have won.
  Result<uint64_t> StoreEntries(std::vector<BatchEntry> entries);

  consistent::View* view_;
  ProcedureContext* context_;
  const Schema& schema_;
  const ReplicaTerms& terms_;
  Fence& fence_;
  ItemWriter* writer_;
  OwnReplica* replica_;
  std::optional<ReplicaRecord>& record_;
};

}  // namespace dynamo::table
