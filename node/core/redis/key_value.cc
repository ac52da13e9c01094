#include "node/core/redis/key_value.h"

#include <algorithm>
#include <limits>
#include <tuple>

#include "node/core/redis/numbers.h"

namespace dynamo::redis {
namespace {

constexpr WallMicros kMillisecond = 1000;

bool Covers(const std::vector<Stamp>& seen, const Stamp& change) {
  const auto latest = std::ranges::lower_bound(seen, change.writer, {}, &Stamp::writer);
  return latest != seen.end() && latest->writer == change.writer && latest->time >= change.time;
}

SiblingValue ValueOf(const Sibling& sibling, std::optional<KeyMetadata> metadata) {
  SiblingValue value;
  value.exists = !sibling.tombstone;
  if (metadata) {
    value.metadata = *std::move(metadata);
    const auto add = [&](std::string_view name, std::string_view text, const Stamp& written) {
      value.fields.emplace_hint(value.fields.end(), name, Field{written, Bytes(text)});
    };
    if (!value.exists) return value;
    value.metadata.freed = false;
    if (value.metadata.kind == Kind::kString) {
      value.text = sibling.content.value;
      if (!value.has_sums() || ParseInteger(value.text) == value.Total()) return value;
      // A client of another API has changed the number, and kept the metadata.
      for (Sum& sum : value.metadata.sums) sum.removed = sum.added;
      value.metadata.was_set = true;
      return value;
    }
    if (VisitFields(sibling.content.value, value.metadata.seen, add)) return value;
  }
  const WallMicros time = sibling.last_modified_us;
  value.metadata = {};
  value.metadata.removed = {time, sibling.dot.actor};
  value.metadata.born = value.metadata.latest = value.metadata.expiry.set = time;
  value.metadata.was_set = true;
  value.metadata.format = MetadataFormat::kFirst;
  value.text = sibling.content.value;
  value.fields.clear();
  return value;
}

// Whether the removal applies to what the value has written at that time.
bool Removes(const Stamp& removal, const SiblingValue& value, WallMicros written) {
  return value.metadata.removed != removal && written <= removal.time;
}

bool Outlives(const SiblingValue& value, const Stamp& removal) {
  return value.exists && !Removes(removal, value, value.metadata.latest);
}

// The value whose expiry counts; nullptr: the removal leaves none.
const SiblingValue* LastToSetExpiry(const std::vector<SiblingValue>& values, const Stamp& removal) {
  const SiblingValue* last = nullptr;
  for (const SiblingValue& value : values) {
    if (Outlives(value, removal) && (last == nullptr || value.metadata.expiry > last->metadata.expiry)) last = &value;
  }
  return last;
}

// Whether the value has a later expiry, and lacks all fields that were removed before the other one was freed.
bool Continues(const SiblingValue& value, const SiblingValue& freed) {
  const auto is_seen = [&](const Stamp& one) { return Covers(value.metadata.seen, one); };
  return value.exists && value.metadata.expiry > freed.metadata.expiry &&
         std::ranges::all_of(freed.metadata.removals, is_seen);
}

// A renewal that has missed a removal of fields would bring these back, unless it has no field of the freed value.
bool Renews(const SiblingValue& value, const SiblingValue& freed) {
  const auto is_shared = [&](const auto& entry) { return Covers(freed.metadata.seen, entry.second.written); };
  return Continues(value, freed) ||
         (value.metadata.expiry > freed.metadata.expiry && std::ranges::none_of(value.fields, is_shared));
}

// A freed value lacks all fields that it has seen. That removes none of them if a sibling continues the value.
void ForgetWhatWasFreed(std::vector<SiblingValue>* values) {
  for (SiblingValue& value : *values) {
    const auto continues = [&](const SiblingValue& other) { return Continues(other, value); };
    if (value.metadata.freed && std::ranges::any_of(*values, continues)) value.metadata.seen.clear();
  }
}

void JoinSum(const Sum& sum, std::vector<Sum>* sums) {
  const auto at = std::ranges::lower_bound(*sums, sum.actor, {}, &Sum::actor);
  if (at == sums->end() || at->actor != sum.actor) {
    sums->insert(at, sum);
  } else if (at->first == sum.first) {
    *at = {sum.actor, sum.first, std::max(at->last, sum.last), std::max(at->added, sum.added),
           std::max(at->removed, sum.removed)};
  } else if (at->first < sum.first) {
    *at = sum;
  }
}

void JoinMetadata(const SiblingValue& value, const Stamp& removal, KeyMetadata* merged) {
  const KeyMetadata& own = value.metadata;
  merged->latest = std::max(merged->latest, own.latest);
  for (Sum sum : own.sums) {
    if (Removes(removal, value, sum.last)) sum.removed = sum.added;
    JoinSum(sum, &merged->sums);
  }
  for (const Stamp& change : own.seen) {
    if (!Removes(removal, value, change.time)) NoteChange(change, &merged->seen);
  }
  for (const Stamp& change : own.removals) {
    if (!Removes(removal, value, change.time)) NoteChange(change, &merged->removals);
  }
}

// A field stays unless a sibling has seen it and lacks it. Where a hash and a set are left, the set stays.
void MergeFields(std::vector<SiblingValue>* values, const Stamp& removal, SiblingValue* merged) {
  for (SiblingValue& value : *values) {
    std::erase_if(value.fields, [&](const auto& entry) {
      const auto has_replaced = [&](const SiblingValue& other) {
        if (&other == &value || !Covers(other.metadata.seen, entry.second.written)) return false;
        const auto there = other.fields.find(entry.first);
        return there == other.fields.end() || there->second.written != entry.second.written;
      };
      return Removes(removal, value, entry.second.written.time) || std::ranges::any_of(*values, has_replaced);
    });
    if (!value.fields.empty()) merged->metadata.kind = std::max(merged->metadata.kind, value.metadata.kind);
  }
  for (SiblingValue& value : *values) {
    if (value.metadata.kind != merged->metadata.kind) continue;
    merged->fields.merge(value.fields);
    for (auto& [name, field] : value.fields) {
      Field& kept = merged->fields.at(name);
      if (std::tie(field.written, field.value) > std::tie(kept.written, kept.value)) kept = std::move(field);
    }
  }
}

// The string of the latest SET stays unless a sibling has seen that SET and lacks the string.
void MergeString(std::vector<SiblingValue>* values, const Stamp& removal, SiblingValue* merged) {
  KeyMetadata& metadata = merged->metadata;
  for (SiblingValue& value : *values) {
    if (value.metadata.removed != removal || value.metadata.freed) continue;
    metadata.was_set = value.exists && value.metadata.was_set;
    if (!metadata.was_set) break;
    if (value.has_sums()) value.text = std::to_string(value.metadata.number);
    if (value.text > merged->text) merged->text = std::move(value.text);
  }
  if (!metadata.was_set) merged->text.clear();
  const std::optional<int64_t> number = metadata.was_set ? ParseInteger(merged->text) : 0;
  const bool counts = number && merged->has_sums();
  if (counts) {
    metadata.number = *number;
    merged->text = std::to_string(merged->Total());
  } else {
    for (Sum& sum : metadata.sums) sum.removed = sum.added;
  }
  merged->exists = counts || metadata.was_set;
}

}  // namespace

WallMicros SiblingValue::ExpiryReach() const {
  const WallMicros due = std::min(metadata.expiry.at_ms, kCounterMax / kMillisecond) * kMillisecond;
  return std::max(due, metadata.latest + 1);
}

int64_t SiblingValue::Total() const {
  __int128 total = metadata.number;
  for (const Sum& sum : metadata.sums) {
    if (sum.counts()) total += __int128{sum.added.sum} - sum.removed.sum;
  }
  constexpr __int128 kMin = std::numeric_limits<int64_t>::min(), kMax = std::numeric_limits<int64_t>::max();
  return static_cast<int64_t>(std::clamp(total, kMin, kMax));
}

bool SiblingValue::has_sums() const { return std::ranges::any_of(metadata.sums, &Sum::counts); }

std::optional<KeyMetadata> MetadataOf(const Sibling& sibling) {
  const auto& entries = sibling.content.user_metadata;
  const auto found = std::ranges::find_if(entries, IsMetadataEntry);
  return found == entries.end() ? std::nullopt : DecodeMetadata(found->second, sibling.last_modified_us);
}

std::vector<SiblingValue> ValuesOf(const Object& object) {
  std::vector<SiblingValue> values;
  Stamp last_set;
  for (const Sibling& sibling : object.siblings) {
    std::optional<KeyMetadata> metadata = MetadataOf(sibling);
    if (!metadata && sibling.tombstone) continue;
    const KeyMetadata& added = values.emplace_back(ValueOf(sibling, std::move(metadata))).metadata;
    if (added.format == MetadataFormat::kFirst) last_set = std::max(last_set, added.removed);
  }
  // Siblings of the first format keep the value that they had for the release that wrote them.
  std::erase_if(values, [&](const SiblingValue& value) {
    return value.metadata.format == MetadataFormat::kFirst && value.metadata.removed < last_set;
  });
  return values;
}

void ShareLastExpiry(std::vector<SiblingValue>* values) {
  if (values->size() < 2) return;
  Stamp deleted;
  for (const SiblingValue& value : *values) deleted = std::max(deleted, value.metadata.removed);
  Expiry last;
  WallMicros youngest = 0;
  for (const SiblingValue& value : *values) {
    if ((!value.exists && !value.metadata.freed) || Removes(deleted, value, value.metadata.latest)) continue;
    last = std::max(last, value.metadata.expiry);
    youngest = std::max(youngest, value.metadata.born);
  }
  if (last.at_ms == 0 || youngest / kMillisecond >= last.at_ms) return;
  for (SiblingValue& value : *values) {
    if (Outlives(value, deleted)) value.metadata.expiry = last;
  }
}

Stamp LatestRemoval(const std::vector<SiblingValue>& values, WallMicros now) {
  Stamp deleted;
  WallMicros youngest = 0;
  for (const SiblingValue& value : values) {
    deleted = std::max(deleted, value.metadata.removed);
    if (value.exists) youngest = std::max(youngest, value.metadata.born);
  }
  // These expiries are due whatever this node's clock says: another node has acted on them.
  Stamp removal = deleted;
  for (const SiblingValue& value : values) {
    if (value.metadata.expiry.at_ms == 0 || Removes(deleted, value, value.metadata.latest)) continue;
    const auto renews = [&](const SiblingValue& other) { return Outlives(other, deleted) && Renews(other, value); };
    const bool due = value.ExpiryReach() < youngest || (value.metadata.freed && std::ranges::none_of(values, renews));
    if (due) removal = std::max(removal, Stamp{value.ExpiryReach(), {}});
  }
  while (const SiblingValue* last = LastToSetExpiry(values, removal)) {
    const uint64_t at_ms = last->metadata.expiry.at_ms;
    if (at_ms == 0 || at_ms > now / kMillisecond) break;
    removal = {last->ExpiryReach(), {}};
  }
  return removal;
}

SiblingValue MergeValues(std::vector<SiblingValue> values, const Stamp& removal) {
  if (values.size() == 1 && values.front().metadata.removed == removal) return std::move(values.front());
  ForgetWhatWasFreed(&values);
  SiblingValue merged;
  KeyMetadata& metadata = merged.metadata;
  metadata.removed = removal;
  metadata.latest = removal.time;
  for (const SiblingValue& value : values) JoinMetadata(value, removal, &metadata);

  const SiblingValue* last = LastToSetExpiry(values, removal);
  MergeFields(&values, removal, &merged);
  merged.exists = !merged.fields.empty();
  if (last != nullptr && !merged.exists) {
    MergeString(&values, removal, &merged);
  } else {
    for (Sum& sum : metadata.sums) sum.removed = sum.added;
  }
  if (last == nullptr || !merged.exists) return merged;

  metadata.expiry = last->metadata.expiry;
  metadata.born = last->metadata.born;
  for (const SiblingValue& value : values) {
    if (Outlives(value, removal)) metadata.born = std::min(metadata.born, value.metadata.born);
  }
  return merged;
}

void NoteChange(const Stamp& change, std::vector<Stamp>* latest) {
  const auto at = std::ranges::lower_bound(*latest, change.writer, {}, &Stamp::writer);
  if (at == latest->end() || at->writer != change.writer) {
    latest->insert(at, change);
  } else {
    at->time = std::max(at->time, change.time);
  }
}

}  // namespace dynamo::redis
