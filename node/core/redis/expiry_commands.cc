#include <algorithm>

#include "common/base/text.h"
#include "node/core/redis/call.h"

namespace dynamo::redis {
namespace {

// In milliseconds since 1970; nullopt: no such number.
std::optional<int64_t> MomentOf(const Call& call, int64_t time, Unit unit, bool relative) {
  const bool too_far = (unit == Unit::kSeconds && __builtin_mul_overflow(time, 1000, &time)) ||
                       (relative && __builtin_add_overflow(time, call.now_ms(), &time));
  return too_far ? std::nullopt : std::optional(time);
}

Reply ChangeExpiry(Call& call, Unit unit, bool relative) {
  bool nx = false, xx = false, gt = false, lt = false;
  for (size_t at = 3; at < call.words.size(); ++at) {
    const std::string& word = call.words[at];
    if (SameWord(word, "nx")) {
      nx = true;
    } else if (SameWord(word, "xx")) {
      xx = true;
    } else if (SameWord(word, "gt")) {
      gt = true;
    } else if (SameWord(word, "lt")) {
      lt = true;
    } else {
      return Reply::Error("ERR Unsupported option " + word);
    }
  }
  if (nx && (xx || gt || lt)) {
    return Reply::Error("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (gt && lt) return Reply::Error("ERR GT and LT options at the same time are not compatible");
  const auto given = call.Integer(2);
  if (!given) return NotAnInteger();
  const std::optional<int64_t> time = MomentOf(call, *given, unit, relative);
  if (!time) return call.InvalidExpiry();
  if (!call.key.exists()) return Reply::Flag(false);

  const auto before = static_cast<int64_t>(call.key.expires_at());
  const bool has = before != 0;
  if ((nx && has) || (xx && !has) || (gt && (!has || *time <= before)) || (lt && has && *time >= before)) {
    return Reply::Flag(false);
  }
  call.ExpireAt(*time);
  return Reply::Flag(true);
}

// What TTL and its like reply: -2 without the key, -1 without expiry.
Reply TimeOfExpiry(const Call& call, Unit unit, bool relative) {
  if (!call.key.exists()) return Reply::Integer(-2);
  const auto at = static_cast<int64_t>(call.key.expires_at());
  if (at == 0) return Reply::Integer(-1);
  const int64_t time = relative ? std::max<int64_t>(0, at - call.now_ms()) : at;
  return Reply::Integer(unit == Unit::kMilliseconds ? time : time / 1000 + (time % 1000 >= 500 ? 1 : 0));
}

}  // namespace

std::variant<uint64_t, Reply> ExpiryOfValue(const Call& call, size_t at, Unit unit, bool relative) {
  const auto given = call.Integer(at);
  if (!given) return NotAnInteger();
  const std::optional<int64_t> time = *given > 0 ? MomentOf(call, *given, unit, relative) : std::nullopt;
  if (!time) return call.InvalidExpiry();
  return static_cast<uint64_t>(*time);
}

namespace command {

Reply Expire(Call& call) { return ChangeExpiry(call, Unit::kSeconds, true); }
Reply ExpireAt(Call& call) { return ChangeExpiry(call, Unit::kSeconds, false); }
Reply PExpire(Call& call) { return ChangeExpiry(call, Unit::kMilliseconds, true); }
Reply PExpireAt(Call& call) { return ChangeExpiry(call, Unit::kMilliseconds, false); }

Reply Ttl(Call& call) { return TimeOfExpiry(call, Unit::kSeconds, true); }
Reply PTtl(Call& call) { return TimeOfExpiry(call, Unit::kMilliseconds, true); }
Reply ExpireTime(Call& call) { return TimeOfExpiry(call, Unit::kSeconds, false); }
Reply PExpireTime(Call& call) { return TimeOfExpiry(call, Unit::kMilliseconds, false); }

Reply Persist(Call& call) {
  const bool had = call.key.exists() && call.key.expires_at() != 0;
  if (had) call.key.SetExpiry(0);
  return Reply::Flag(had);
}

}  // namespace command
}  // namespace dynamo::redis
