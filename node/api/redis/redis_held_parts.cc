#include "node/api/redis/redis_held_parts.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "node/api/redis/commands/redis_commands.h"
#include "node/api/redis/redis_requests.h"

namespace dynamo {
namespace {

bool CopiesAKey(const RedisRequest& request) {
  return !request.reply &&
         (request.type->Is(redis::SessionCommand::kRename) || request.type->Is(redis::SessionCommand::kCopy));
}

struct KeyUse {
  std::pair<int, std::string_view> key;  // With its database.
  bool writes = false;

  bool Is(const RedisKeyspace::Key& other) const { return key.first == other.database && key.second == other.name; }
};

std::vector<KeyUse> KeyUsesOf(const RedisRequest& request) {
  std::vector<KeyUse> uses;
  if (request.reply) return uses;
  uses.reserve(request.keys.size());
  for (const size_t at : request.keys) uses.push_back({{request.database, request.words[at]}, request.type->writes()});
  if (!request.type->Is(redis::SessionCommand::kCopy)) return uses;
  const auto options = redis_command::OptionsOfCopy(request.words, request.database);
  if (const auto* copy = std::get_if<redis_command::CopyOptions>(&options))
    uses.back() = {{copy->to_database, request.words[2]}, /*writes=*/true};
  return uses;
}

// The key that the first part checks.
struct Guarded {
  size_t end = 0;                 // After its last request.
  RedisHolds::Keys to_hold = {};  // It, if a request uses it in or after a barrier.
};

// Adds to `keys`. nullopt: there are too many, or the requests go through a database, which may take longer than a hold
// lasts.
std::optional<RedisHolds::Keys> KeysToHold(std::span<const RedisRequest> requests, RedisHolds::Keys keys) {
  if (keys.empty() && std::ranges::none_of(requests, CopiesAKey)) return keys;
  for (const RedisRequest& request : requests) {
    if (IsBarrier(request) && !CopiesAKey(request)) return std::nullopt;
    for (const auto& [key, writes] : KeyUsesOf(request)) {
      if (writes) keys.insert({key.first, std::string(key.second)});
      if (keys.size() > HeldPart::kKeysMax) return std::nullopt;
    }
  }
  // A target that is written in one step, and comes last in the order, needs no hold if the source has one.
  if (requests.size() == 1 && keys.size() > 1 && KeyUsesOf(requests.front()).back().Is(*keys.rbegin()))
    keys.erase(std::prev(keys.end()));
  return keys;
}

// Up to the last use of the key that one part can cover.
Guarded GuardOf(std::span<const RedisRequest> requests, const RedisKeyspace::Key& watched) {
  std::vector<size_t> ends{0};  // After each use.
  for (size_t at = 0; at < requests.size(); ++at) {
    if (std::ranges::any_of(KeyUsesOf(requests[at]), [&](const KeyUse& use) { return use.Is(watched); }))
      ends.push_back(at + 1);
  }
  const auto undivided = static_cast<size_t>(std::ranges::find_if(requests, IsBarrier) - requests.begin());
  const auto guard_until = [&](size_t end) { return end > undivided ? Guarded{end, {watched}} : Guarded{end}; };
  const auto fits = [&](size_t end) { return KeysToHold(requests.first(end), guard_until(end).to_hold).has_value(); };
  return guard_until(*std::prev(std::ranges::partition_point(ends, fits)));
}

// Appends the parts of the requests from the end of `parts` to `end`. The first one covers `guarded`.
void AddHeldParts(std::span<const RedisRequest> requests, size_t end, Guarded guarded, std::vector<HeldPart>* parts) {
  const auto done = [parts] { return parts->empty() ? 0 : parts->back().end; };
  std::map<std::pair<int, std::string_view>, size_t> ends;  // After the last request of each key.
  for (size_t at = done(); at < end; ++at) {
    for (const KeyUse& use : KeyUsesOf(requests[at])) ends[use.key] = at + 1;
  }
  while (done() < end) {
    const size_t from = done();
    size_t to = std::max(from + 1, guarded.end);
    for (size_t at = from; at < to; ++at) {
      for (const KeyUse& use : KeyUsesOf(requests[at])) to = std::max(to, ends.at(use.key));
    }
    if (auto keys = KeysToHold(requests.subspan(from, to - from), guarded.to_hold)) {
      guarded = {};
      if (keys->empty() && !parts->empty() && parts->back().keys.empty()) parts->pop_back();
      parts->push_back({to, *std::move(keys)});
      continue;
    }
    // Each barrier goes with the requests up to the next one, or else alone.
    while (done() < to) {
      const size_t least = std::max(done() + 1, guarded.end);
      size_t next = least;
      while (next < to && !IsBarrier(requests[next])) ++next;
      AddHeldParts(requests, next - done() == to - from ? least : next, std::exchange(guarded, {}), parts);
    }
  }
}

}  // namespace

std::vector<HeldPart> HeldPartsOf(std::span<const RedisRequest> requests, const std::optional<WatchedKey>& watched) {
  if (std::ranges::none_of(requests, CopiesAKey)) return {{requests.size()}};
  std::vector<HeldPart> parts;
  AddHeldParts(requests, requests.size(), watched ? GuardOf(requests, watched->key) : Guarded(), &parts);
  return parts;
}

}  // namespace dynamo
