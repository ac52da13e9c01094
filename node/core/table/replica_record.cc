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

void ReplicaRecord::CountChange(uint64_t life) {
  ++changes;
  if (lives.empty() || lives.back().id != life) lives.push_back({life, changes});
  if (lives.size() > kLivesMax) lives.erase(lives.begin());
}

bool ReplicaRecord::Knows(const Witness& witness) const {
  const auto next = std::ranges::upper_bound(lives, witness.changes, {}, &Life::first_change);
  return witness.changes <= changes && (next == lives.begin() || std::prev(next)->id == witness.life);
}

void ReplicaRecord::Trim() {
  std::optional<uint64_t> lowest;
  uint64_t witnessed = changes;
  for (const Other& other : others) {
    if (other.cursor) lowest = std::min(lowest.value_or(end), other.cursor->through);
    witnessed = std::min(witnessed, other.cursor ? other.cursor->witness.changes : 0);
  }
  floor = std::max(floor, lowest.value_or(0));
  while (lives.size() > 1 && lives[1].first_change <= witnessed) lives.erase(lives.begin());
}

uint64_t ReplicaRecord::ProvedByAll() const {
  uint64_t proved = end;
  for (const Other& other : others) proved = std::min(proved, ProofIn(other.cursor));
  return proved;
}

bool ReplicaRecord::MayWalk() const {
  const auto has_list = [this](const Other& other) { return other.cursor && other.cursor->list == list; };
  return seeded && std::ranges::all_of(others, has_list);
}

Result<std::optional<ReplicaRecord>> DecodeReplicaRecord(std::string_view value, consistent::Version written,
                                                         consistent::Version now) {
  if (value.empty()) return std::nullopt;
  Result<ReplicaRecord> record = Decode<ReplicaRecord>(value);
  if (!record || record->lives.empty()) return Fail(MalformedRecord());
  record->stale |= now > written + consistent::Term::kVersionsLostMax / 2;
  return *std::move(record);
}

std::optional<uint64_t> OwnWritesIn(const std::optional<Mark>& mark) {
  return !mark ? std::nullopt : mark->has_all_own ? mark->through : mark->proved;
}

Range RangeOfWalk(const Layout& layout, const Schema& schema, uint32_t partition, const Mark& mark) {
  const bool has_graves = mark.walk.starts_with(static_cast<char>(BucketKind::kGraves));
  const Bytes bucket =
      has_graves ? layout.Bucket(BucketKind::kGraves, schema.replica->id) : layout.Bucket(schema, nullptr);
  return Range{bucket, mark.walk.substr(std::min<size_t>(1, mark.walk.size()))}.Within(partition);
}

}  // namespace dynamo::table
