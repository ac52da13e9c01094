#include "node/core/redis/restored_key.h"

#include <algorithm>

#include "node/core/redis/key_state.h"

namespace dynamo::redis {
namespace {

bool ShowTheSame(const KeyState& a, const KeyState& b) {
  const auto same_field = [](const auto& one, const auto& other) {
    return one.first == other.first && one.second.value == other.second.value;
  };
  return a.exists() == b.exists() && a.kind() == b.kind() && a.value() == b.value() &&
         a.expires_at() == b.expires_at() && std::ranges::equal(a.fields(), b.fields(), same_field);
}

Content WrittenOver(KeyState key, const KeyState& wanted, const RestoreTerms& terms, MetadataFormat format) {
  key.BeginWrite({terms.timestamp, terms.actor}, format);
  wanted.kind() == Kind::kString ? key.Set(wanted.value()) : key.Remove();
  for (const auto& [name, field] : wanted.fields()) key.SetField(wanted.kind(), name, field.value);
  if (wanted.expires_at() != 0) key.SetExpiry(wanted.expires_at());
  return key.ToContent();
}

}  // namespace

RestoredObject RestoreKey(Object there, Object backed_up, const RestoreTerms& terms, MetadataFormat format) {
  const KeyState wanted(backed_up, terms.wall_us);
  if (!wanted.exists()) return {RestoreOutcome::kNoValue, {}};
  KeyState existing(there, terms.wall_us);
  const bool same = ShowTheSame(existing, wanted);
  for (Sibling& sibling : there.siblings) sibling.tombstone |= !existing.exists();

  // What another API has written keeps its content type and metadata.
  const bool plain = backed_up.siblings.size() == 1 && !MetadataOf(backed_up.siblings.front());
  backed_up.siblings.resize(1);
  Sibling& value = backed_up.siblings.front();
  value.tombstone = false;
  if (!plain) value.content = WrittenOver(std::move(existing), wanted, terms, format);

  RestoredObject restored = RestoreObject(there, backed_up, ConflictRule::DefaultOf(ConflictPolicy::kSiblings), terms);
  return same && restored.outcome != RestoreOutcome::kDone ? RestoredObject{RestoreOutcome::kKept, {}} : restored;
}

}  // namespace dynamo::redis
