#include "node/core/table/replica_record.h"

#include <utility>

#include "node/core/consistent/term.h"
#include "node/core/table/item/codec.h"

namespace dynamo::table {

const ReplicaRecord::Other* ReplicaRecord::Find(ReplicaId id) const {
  const auto found = std::ranges::find(others, id, &Other::id);
  return found == others.end() ? nullptr : &*found;
}

ReplicaRecord::Other* ReplicaRecord::Find(ReplicaId id) {
  const auto found = std::ranges::find(others, id, &Other::id);
  return found == others.end() ? nullptr : &*found;
}

void ReplicaRecord::CountChange(uint64_t leader_epoch) {
  ++changes;
  if (leader_epochs.empty() || leader_epochs.back().id != leader_epoch)
    leader_epochs.push_back({leader_epoch, changes});
  if (leader_epochs.size() > kLeaderEpochsMax) leader_epochs.erase(leader_epochs.begin());
}

bool ReplicaRecord::Knows(const HistoryPoint& history_point) const {
  const auto next = std::ranges::upper_bound(leader_epochs, history_point.changes, {}, &LeaderEpoch::first_change);
  return history_point.changes <= changes &&
         (next == leader_epochs.begin() || std::prev(next)->id == history_point.leader_epoch);
}

void ReplicaRecord::Trim() {
  std::optional<uint64_t> lowest;
  uint64_t witnessed = changes;
  for (const Other& other : others) {
    if (other.cursor) lowest = std::min(lowest.value_or(end), other.cursor->through);
    witnessed = std::min(witnessed, other.cursor ? other.cursor->history_point.changes : 0);
  }
  floor = std::max(floor, lowest.value_or(0));
  while (leader_epochs.size() > 1 && leader_epochs[1].first_change <= witnessed)
    leader_epochs.erase(leader_epochs.begin());
}

uint64_t ReplicaRecord::ProvedByAll() const {
  uint64_t complete_through = end;
  for (const Other& other : others) complete_through = std::min(complete_through, ProofIn(other.cursor));
  return complete_through;
}

bool ReplicaRecord::MayBackfill() const {
  const auto has_list = [this](const Other& other) { return other.cursor && other.cursor->list == list; };
  return seeded && std::ranges::all_of(others, has_list);
}

Result<std::optional<ReplicaRecord>> DecodeReplicaRecord(std::string_view value, consistent::Version written,
                                                         consistent::Version now) {
  if (value.empty()) return std::nullopt;
  Result<ReplicaRecord> record = Decode<ReplicaRecord>(value);
  if (!record || record->leader_epochs.empty()) return Fail(MalformedRecord());
  record->stale |= now > written + consistent::Term::kVersionsLostMax / 2;
  return *std::move(record);
}

std::optional<uint64_t> OwnWritesIn(const std::optional<ReplicationProgress>& progress) {
  return !progress ? std::nullopt : progress->has_all_own ? progress->through : progress->complete_through;
}

Range RangeOfBackfill(const Layout& layout, const Schema& schema, uint32_t partition,
                      const ReplicationProgress& progress) {
  const bool has_delete_markers = progress.backfill.starts_with(static_cast<char>(BucketKind::kDeleteMarkers));
  const Bytes bucket = has_delete_markers ? layout.Bucket(BucketKind::kDeleteMarkers, schema.replica->id)
                                          : layout.Bucket(schema, nullptr);
  return Range{bucket, progress.backfill.substr(std::min<size_t>(1, progress.backfill.size()))}.Within(partition);
}

}  // namespace dynamo::table
