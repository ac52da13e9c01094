// Runs Redis commands on objects, as a coordinator does.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "node/core/redis/commands.h"
#include "node/core/redis/key_state.h"
#include "node/core/redis/resp_writer.h"
#include "node/core/version/object.h"

namespace dynamo::redis {

// The replies in version 2 of the protocol, one after the other.
inline std::string RespOf(const std::vector<Reply>& replies) {
  std::string all;
  for (const Reply& reply : replies) WriteResp(reply.view(), /*version=*/2, &all);
  return all;
}

// `key`: made of `before`, and changed.
inline Object WrittenObject(const Object& before, const KeyState& key, ActorId actor, WallMicros now) {
  Write change{actor, !key.exists(), key.ToContent(now), now};
  change.tombstone_has_content = true;
  return ApplyWrite(before, ContextOf(before), std::move(change));
}

// A node's copy of one key.
struct KeyCopy {
  static constexpr WallMicros kStart = 1'700'000'000'000'000;

  ActorId actor;
  Object object = {};
  WallMicros now = kStart;
  WallMicros hybrid = 0;  // Stamps are later than this.
  MetadataFormat format = MetadataFormat::kLives;
  size_t value_bytes_max = 1000;

  Result<Results> Run(const std::vector<Command>& commands, int protocol = 2, Rights denied = 0) {
    now += 1000;
    KeyState key(object, now);
    key.BeginWrite({std::max(now, hybrid + 1), actor}, format);
    Result<Results> results = redis::Run(commands, {now, protocol, value_bytes_max, denied, &object}, &key);
    if (!results || !key.changed()) return results;
    hybrid = key.latest();
    object = DecodeObject(EncodeObject(WrittenObject(object, key, actor, now))).value();
    return results;
  }
  std::string Do(const std::vector<Command>& commands) { return RespOf(Run(commands).value().replies); }
  std::string Get() { return Do({{"get", "k"}}); }
  void MeetWith(KeyCopy* other) {
    object = other->object = Join(object, other->object);
    now = other->now = std::max(now, other->now);
  }
};

}  // namespace dynamo::redis
