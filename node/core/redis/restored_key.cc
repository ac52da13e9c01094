#include "node/core/redis/restored_key.h"

#include <algorithm>

#include "common/base/text.h"
#include "node/core/redis/key_state.h"

namespace dynamo::redis {
namespace {

Content WrittenOver(KeyState key, const KeyState& wanted, const Stamp& write) {
  key.BeginWrite(write, MetadataFormat::kLives);
  wanted.kind() == Kind::kString ? key.Set(wanted.value()) : key.Remove();
  for (const auto& [name, field] : wanted.fields()) key.SetField(wanted.kind(), name, field.value);
  if (wanted.expires_at() != 0) key.SetExpiry(wanted.expires_at());
  return key.ToContent();
}

// `copy` keeps its content type and the other metadata, which another API has written.
void TakeStamps(Content stamped, Content* copy) {
  copy->value = std::move(stamped.value);
  const auto entry = std::ranges::find_if(copy->user_metadata, IsMetadataEntry);
  (entry == copy->user_metadata.end() ? copy->user_metadata.emplace_back() : *entry) =
      std::move(stamped.user_metadata.front());
}

// The content type and the other metadata, which commands do not show. Merged siblings have none.
Content WrittenByOtherApis(const Object& object) {
  if (object.siblings.size() != 1) return {};
  const Content& all = object.siblings.front().content;
  Content rest{{}, all.content_type, all.charset, all.content_encoding, all.user_metadata, all.indexes, all.links};
  std::erase_if(rest.user_metadata, IsMetadataEntry);
  return rest;
}

}  // namespace

RestoredObject RestoreKey(Object there, Object backed_up, const RestoreTerms& terms, WallMicros now) {
  const KeyState wanted(backed_up, std::max(terms.wall_us, now));
  if (!wanted.exists())
    return {KeyState(backed_up, /*now=*/0).exists() ? RestoreOutcome::kExpired : RestoreOutcome::kNoValue, {}};
  KeyState existing(there, terms.wall_us);
  const bool same = existing.ShowsTheSameAs(wanted) && WrittenByOtherApis(there) == WrittenByOtherApis(backed_up);
  for (Sibling& sibling : there.siblings) sibling.tombstone |= !existing.exists();

  if (backed_up.siblings.size() > 1) backed_up.siblings.front().content = {};
  backed_up.siblings.resize(1);
  Sibling& value = backed_up.siblings.front();
  value.tombstone = false;
  TakeStamps(WrittenOver(std::move(existing), wanted, {terms.timestamp, terms.actor}), &value.content);

  RestoredObject restored =
      RestoreObject(std::move(there), std::move(backed_up), ConflictRule::DefaultOf(ConflictPolicy::kSiblings), terms);
  return same && restored.outcome != RestoreOutcome::kDone ? RestoredObject{RestoreOutcome::kKept, {}} : restored;
}

Content TombstoneOf(const Object& read) {
  Content content;
  content.user_metadata.emplace_back(kMetadataName, KeyState(read, /*now=*/0).Mark());
  return content;
}

void RestoreNameOfMetadata(Content* copy) {
  for (auto& [name, text] : copy->user_metadata) {
    if (SameWord(name, kMetadataName)) name = kMetadataName;
  }
}

bool IsStringWrittenBack(const Content& copy) {
  return std::ranges::any_of(copy.user_metadata, [](const auto& entry) {
    const auto metadata = IsMetadataEntry(entry) ? DecodeMetadata(entry.second) : std::nullopt;
    return metadata && metadata->kind == Kind::kString && metadata->format != MetadataFormat::kFirst;
  });
}

std::optional<WallMicros> TimeOfCopy(const Object& there, const VersionVector& seen, WallMicros now,
                                     WallMicros in_flight) {
  if (KeyState(there, now).exists()) return seen.Dominates(there.vclock) ? std::optional(now) : std::nullopt;
  const KeyState ended(there, /*now=*/0);
  const WallMicros expired = std::min<WallMicros>(ended.expires_at(), now / 1000) * 1000;
  return std::max({ended.latest(), expired, now - std::min(now, in_flight)}) + 1;
}

bool HasSums(const Object& there) {
  return std::ranges::any_of(there.siblings, [](const Sibling& sibling) {
    const std::optional<KeyMetadata> metadata = MetadataOf(sibling);
    return metadata && !metadata->sums.empty();
  });
}

void StampCopy(const Object& there, const Stamp& write, Content* copy) {
  Object alone;
  alone.siblings.emplace_back().content = *copy;
  TakeStamps(WrittenOver({there, /*now=*/0}, {alone, /*now=*/0}, write), copy);
}

}  // namespace dynamo::redis
