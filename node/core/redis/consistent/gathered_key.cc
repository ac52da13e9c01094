#include "node/core/redis/consistent/gathered_key.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "node/core/redis/call.h"

namespace dynamo::redis {
namespace {

// The reply to PEXPIRETIME of a key that does not exist.
constexpr int64_t kExpiryOfNoKey = -2;
// The stamps of a gathered key are never stored.
constexpr ActorId kGatherer{1};

}  // namespace

Error TooManyElements(uint64_t limit) {
  return {Errc::kTooLarge, fmt::format("a hash or set, and all that one request reads in full, can have at most {} "
                                       "elements in a consistent database",
                                       limit)};
}

Result<GatheredKey> GatheredKey::Of(int64_t expiry, const std::optional<Bytes>& dump, const ExecContext& context) {
  GatheredKey key;
  key.now_ = context.now;
  if (expiry == kExpiryOfNoKey) return key;
  KeyState state(key.before_, context.now);
  state.BeginWrite({context.now, kGatherer}, MetadataFormat::kLives);
  if (dump) {
    const Result<Results> restored = Run({{"restore", "", "0", *dump}}, context, &state);
    if (!restored) return Fail(restored.error());
    if (!state.exists()) return Fail(Errc::kCorrupt, "the value of a key is malformed");
  } else {
    state.Set({});
  }
  if (expiry > 0) state.SetExpiry(static_cast<uint64_t>(expiry));
  key.before_.siblings.push_back({{kGatherer, 1}, /*tombstone=*/false, context.now, state.ToContent()});
  return key;
}

NamedKey GatheredKey::Open() const {
  NamedKey key{{before_, now_}, &before_};
  key.state.BeginWrite({now_, kGatherer}, MetadataFormat::kLives);
  return key;
}

void GatheredKey::AddChanges(const Bytes& name, const KeyState& after, std::vector<Command>* commands) const {
  if (!after.changed()) return;
  if (!after.exists()) {
    commands->push_back({"del", name});
    return;
  }
  if (after.kind() != Kind::kString && AddChangesOfFields(name, after, commands)) return;
  commands->push_back(
      {"restore", name, std::to_string(after.expires_at()), command::DumpOf(after), "absttl", "replace"});
}

bool GatheredKey::AddChangesOfFields(const Bytes& name, const KeyState& after, std::vector<Command>* commands) const {
  const KeyState before(before_, now_);
  if (!before.exists() || before.kind() != after.kind()) return false;
  const bool is_hash = after.kind() == Kind::kHash;
  Command remove{is_hash ? "hdel" : "srem", name}, add{is_hash ? "hset" : "sadd", name};
  const size_t head_words = add.size();
  for (const auto& [field, value] : before.fields()) {
    if (!after.fields().contains(field)) remove.push_back(field);
  }
  for (const auto& [field, value] : after.fields()) {
    const auto had = before.fields().find(field);
    if (had != before.fields().end() && had->second.value == value.value) continue;
    add.push_back(field);
    if (is_hash) add.push_back(value.value);
  }
  // So some field stays, and the removal does not end the key.
  if (remove.size() + add.size() > after.field_count() / 2) return false;
  if (remove.size() > head_words) commands->push_back(std::move(remove));
  if (add.size() > head_words) commands->push_back(std::move(add));
  if (after.expires_at() == before.expires_at()) return true;
  commands->push_back(after.expires_at() == 0 ? Command{"persist", name}
                                              : Command{"pexpireat", name, std::to_string(after.expires_at())});
  return true;
}

}  // namespace dynamo::redis
