#include "node/service/quorum/bucket_table.h"

#include <algorithm>
#include <array>
#include <span>
#include <tuple>
#include <vector>

#include "common/base/bytes.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

constexpr uint8_t kFormat = 1;
constexpr uint8_t kFormatWithAllowMult = 2;
constexpr size_t kOverrideBytesMin = 4;

using QuorumField = std::optional<QuorumValue> BucketPropertiesChange::*;
using FlagField = std::optional<bool> BucketPropertiesChange::*;
constexpr std::array<QuorumField, 7> kQuorumFields = {&BucketPropertiesChange::r,
                                                      &BucketPropertiesChange::w,
                                                      &BucketPropertiesChange::dw,
                                                      &BucketPropertiesChange::rw,
                                                      &BucketPropertiesChange::pr,
                                                      &BucketPropertiesChange::pw,
                                                      &BucketPropertiesChange::node_confirms};
constexpr std::array<FlagField, 3> kFlagFields = {
    &BucketPropertiesChange::basic_quorum, &BucketPropertiesChange::notfound_ok, &BucketPropertiesChange::allow_mult};

std::span<const FlagField> FlagFieldsOf(uint8_t format) {
  return std::span(kFlagFields).first(format == kFormat ? 2 : 3);
}

void WriteOverride(const BucketPropertiesChange& change, uint8_t format, ByteWriter& out) {
  for (const QuorumField field : kQuorumFields) {
    const std::optional<QuorumValue>& value = change.*field;
    out.U8(value ? static_cast<uint8_t>(value->kind) + 1 : 0);
    out.U32(value ? value->number : 0);
  }
  for (const FlagField field : FlagFieldsOf(format)) {
    const std::optional<bool>& value = change.*field;
    out.U8(value ? (*value ? 2 : 1) : 0);
  }
}

BucketPropertiesChange ReadOverride(uint8_t format, ByteReader& in) {
  BucketPropertiesChange change;
  for (const QuorumField field : kQuorumFields) {
    const uint8_t kind = in.U8();
    const uint32_t number = in.U32();
    if (kind > static_cast<uint8_t>(QuorumValue::Kind::kAll) + 1) in.Invalidate();
    if (kind > 0) change.*field = QuorumValue{static_cast<QuorumValue::Kind>(kind - 1), number};
  }
  for (const FlagField field : FlagFieldsOf(format)) {
    const uint8_t flag = in.U8();
    if (flag > 2) in.Invalidate();
    if (flag > 0) change.*field = flag == 2;
  }
  return change;
}

// Removes the entry that was reset longest ago. False: every bucket has properties set.
bool DropOldestReset(BucketMap* map) {
  auto oldest = map->end();
  for (auto at = map->begin(); at != map->end(); ++at) {
    if (IsEmpty(at->second.set) && (oldest == map->end() || at->second.timestamp < oldest->second.timestamp))
      oldest = at;
  }
  if (oldest == map->end()) return false;
  map->erase(oldest);
  return true;
}

bool UsesAllowMult(const BucketMap& overrides) {
  return std::ranges::any_of(overrides, [](const auto& entry) { return entry.second.set.allow_mult.has_value(); });
}

Bytes EncodeMap(const BucketMap& map) {
  // Members compare the hashes of their encodings, so all releases choose the format alike.
  const uint8_t format = UsesAllowMult(map) ? kFormatWithAllowMult : kFormat;
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(format);
  out.Varint(map.size());
  for (const auto& [bucket, entry] : map) {
    out.String(bucket.first);
    out.String(bucket.second);
    out.U64(entry.timestamp);
    out.U64(entry.by.value);
    WriteOverride(entry.set, format, out);
  }
  return encoded;
}

void Overlay(const BucketPropertiesChange& change, BucketPropertiesChange* onto) {
  if (change.reset) *onto = {};
  for (const QuorumField field : kQuorumFields) {
    if (change.*field) onto->*field = change.*field;
  }
  for (const FlagField field : kFlagFields) {
    if (change.*field) onto->*field = change.*field;
  }
}

}  // namespace

bool IsEmpty(const BucketPropertiesChange& change) {
  return std::ranges::none_of(kQuorumFields, [&](QuorumField field) { return (change.*field).has_value(); }) &&
         std::ranges::none_of(kFlagFields, [&](FlagField field) { return (change.*field).has_value(); });
}

void Apply(const BucketPropertiesChange& change, BucketProperties* properties) {
  const auto set = [](const std::optional<QuorumValue>& value, QuorumValue* property) {
    // "default" is what the bucket has without the change: the value of its type.
    if (value && !value->is_default()) *property = *value;
  };
  set(change.r, &properties->r);
  set(change.w, &properties->w);
  set(change.dw, &properties->dw);
  set(change.rw, &properties->rw);
  set(change.pr, &properties->pr);
  set(change.pw, &properties->pw);
  set(change.node_confirms, &properties->node_confirms);
  properties->basic_quorum = change.basic_quorum.value_or(properties->basic_quorum);
  properties->notfound_ok = change.notfound_ok.value_or(properties->notfound_ok);
  if (!change.allow_mult) return;
  properties->allow_mult = *change.allow_mult;
  properties->siblings_on_conflict = false;
}

uint64_t HashOfAllowMult(const BucketMap& overrides) {
  uint64_t hash = 0;
  for (const auto& [bucket, entry] : overrides) {
    if (entry.set.allow_mult) hash += HashOf(bucket.second, HashOf(bucket.first, *entry.set.allow_mult).low).low;
  }
  return hash;
}

BucketProperties PropertiesOf(const BucketType& type, const BucketMap& overrides, const std::string& type_name,
                              const std::string& bucket) {
  BucketProperties properties;
  properties.n_val = type.n_val;
  properties.policy = type.policy;
  properties.datatype = type.datatype;
  properties.allow_mult = AllowMultOf(type);
  properties.siblings_on_conflict = type_name == kDefaultType;
  // dw is free only if every acknowledged write is synced anyway.
  if (type.durability != BucketType::Durability::kSync) properties.dw = QuorumValue::Number(0);
  if (overrides.empty()) return properties;
  for (const std::string& name : {std::string(), bucket}) {
    const auto found = overrides.find({type_name, name});
    if (found != overrides.end()) Apply(found->second.set, &properties);
  }
  return properties;
}

bool HidesSiblings(const BucketType& type, const BucketMap& overrides, size_t buckets_max, const ObjectKey& key) {
  const BucketProperties properties = PropertiesOf(type, overrides, key.type, key.bucket);
  if (properties.allow_mult || properties.siblings_on_conflict) return false;
  if (type.policy == ConflictPolicy::kSiblings) return true;
  // A bucket that was reset keeps its entry until the table is full.
  return overrides.contains({key.type, key.bucket}) || overrides.contains({key.type, {}}) ||
         overrides.size() >= buckets_max;
}

Status BucketTable::Set(const std::string& type, const std::string& bucket, const BucketPropertiesChange& change,
                        NodeId by, WallMicros now) {
  const bool known = map_->contains({type, bucket});
  BucketMap map = *map_;
  // A bucket that was reset keeps its entry while there is space, so that the reset wins over older changes.
  if (!known && map.size() >= buckets_max_ && !DropOldestReset(&map)) {
    return Fail(Errc::kTooLarge, "too many buckets have properties of their own");
  }
  BucketOverride& entry = map[{type, bucket}];
  Overlay(change, &entry.set);
  entry.timestamp = clock_.Next(now, entry.timestamp);
  entry.by = by;
  Publish(std::move(map));
  return {};
}

Bytes BucketTable::Encode() const { return EncodeMap(*map_); }

Bytes BucketTable::Encode(const std::string& type, const std::string& bucket) const {
  const auto entry = map_->find({type, bucket});
  return EncodeMap(entry == map_->end() ? BucketMap() : BucketMap{*entry});
}

Status BucketTable::Merge(std::string_view encoded, WallMicros now) {
  ByteReader in(encoded);
  const uint8_t format = in.U8();
  if (format != kFormat && format != kFormatWithAllowMult) in.Invalidate();
  BucketMap map = *map_;
  bool changed = false;
  std::vector<uint64_t> timestamps;
  for (size_t left = in.Count(kOverrideBytesMin); left > 0 && in.ok(); --left) {
    std::pair<std::string, std::string> bucket{in.String(), in.String()};
    BucketOverride entry;
    entry.timestamp = in.U64();
    entry.by = NodeId{in.U64()};
    entry.set = ReadOverride(format, in);
    if (entry.timestamp > kCounterMax) in.Invalidate();
    timestamps.push_back(entry.timestamp);
    BucketOverride& mine = map[std::move(bucket)];
    if (std::tie(entry.timestamp, entry.by) <= std::tie(mine.timestamp, mine.by)) continue;
    mine = entry;
    changed = true;
  }
  if (!in.at_end()) return Fail(Errc::kCorrupt, "bucket properties: malformed");
  // Another node may know as many other buckets as the limit allows; more than that is invalid.
  if (map.size() > 2 * buckets_max_) return Fail(Errc::kTooLarge, "bucket properties: too many buckets");
  for (const uint64_t timestamp : timestamps) clock_.Observe(timestamp, now);
  if (changed) Publish(std::move(map));
  return {};
}

void BucketTable::Publish(BucketMap map) {
  map_ = std::make_shared<const BucketMap>(std::move(map));
  hash_ = HashOf(Encode());
  if (listener_) listener_(map_);
}

}  // namespace dynamo
