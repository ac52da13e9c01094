#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>

#include "common/base/text.h"
#include "node/core/redis/call.h"

namespace dynamo::redis::command {
namespace {

// The options of SET and GETEX.
struct ValueOptions {
  bool only_new = false, only_old = false, get = false, keep = false, persist = false;
  size_t expiry_at = 0;  // The argument; 0: none.
  Unit unit = Unit::kSeconds;
  bool relative = true;

  // 0: none is given.
  std::variant<uint64_t, Reply> ExpiryIn(const Call& call) const {
    return expiry_at == 0 ? uint64_t{0} : ExpiryOfValue(call, expiry_at, unit, relative);
  }
};

// nullopt: a syntax error.
std::optional<ValueOptions> ReadOptions(const Call& call, size_t from, bool of_set) {
  ValueOptions options;
  std::string_view time_option;
  for (size_t at = from; at < call.words.size(); ++at) {
    const std::string_view word = call.words[at];
    const auto is = [word](std::string_view name) { return SameWord(word, name); };
    const bool timed = !time_option.empty();
    if (of_set && is("nx") && !options.only_old) {
      options.only_new = true;
    } else if (of_set && is("xx") && !options.only_new) {
      options.only_old = true;
    } else if (of_set && is("get")) {
      options.get = true;
    } else if (of_set && is("keepttl") && !timed) {
      options.keep = true;
    } else if (!of_set && is("persist") && !timed) {
      options.persist = true;
    } else if ((is("ex") || is("px") || is("exat") || is("pxat")) && !options.keep && !options.persist &&
               (!timed || SameWord(time_option, word)) && at + 1 < call.words.size()) {
      time_option = word;
      options.unit = is("ex") || is("exat") ? Unit::kSeconds : Unit::kMilliseconds;
      options.relative = is("ex") || is("px");
      options.expiry_at = ++at;
    } else {
      return std::nullopt;
    }
  }
  return options;
}

Reply StoredString(const Call& call) { return call.key.exists() ? Reply::Bulk(call.key.value()) : Reply::Null(); }

bool StringFits(const Call& call, size_t bytes) { return bytes <= call.context.value_bytes_max; }

Reply StringTooLong(const Call& call) {
  return call.step.PastLimit(
      fmt::format("ERR string exceeds maximum allowed size of {} bytes (object-bytes-max, which a small "
                  "memory-budget-bytes lowers, and at most 8 MiB in a consistent database)",
                  call.context.value_bytes_max));
}

Reply SetFor(Call& call, Unit unit) {
  auto expiry = ExpiryOfValue(call, 2, unit, /*relative=*/true);
  if (auto* error = std::get_if<Reply>(&expiry)) return std::move(*error);
  if (!StringFits(call, call.words[3].size())) return StringTooLong(call);
  call.key.Set(call.words[3]);
  call.key.SetExpiry(std::get<uint64_t>(expiry));
  return Reply::Ok();
}

// Writes `part` over the string from `begin` on, and replies the new length.
Reply WriteAt(Call& call, size_t begin, const Bytes& part) {
  if (!StringFits(call, begin + part.size())) return StringTooLong(call);
  Bytes value = call.key.TakeValue();
  constexpr size_t kPaddingPerWorkUnit = 32;
  call.step.work += (begin - std::min(begin, value.size())) / kPaddingPerWorkUnit;
  value.resize(std::max(value.size(), begin + part.size()), '\0');
  value.replace(begin, part.size(), part);
  const size_t length = value.size();
  call.key.Set(std::move(value), /*keep_expiry=*/true);
  return Reply::Count(length);
}

Reply AddTo(Call& call, int64_t by) {
  if (!call.Is(Kind::kString)) return WrongType();
  if (call.key.exists() && !ParseInteger(call.key.value())) return NotAnInteger();
  if (!call.key.Add(by)) return WouldOverflow();
  return Reply::Integer(ParseInteger(call.key.value()).value_or(0));
}

}  // namespace

Reply Get(Call& call) { return call.Is(Kind::kString) ? StoredString(call) : WrongType(); }

// MGET shows no value of another kind, instead of failing for all keys.
Reply MGet(Call& call) { return call.Is(Kind::kString) ? StoredString(call) : Reply::Null(); }

Reply Set(Call& call) {
  const auto options = ReadOptions(call, 3, /*of_set=*/true);
  if (!options) return SyntaxError();
  auto expiry = options->ExpiryIn(call);
  if (auto* error = std::get_if<Reply>(&expiry)) return std::move(*error);
  if (!StringFits(call, call.words[2].size())) return StringTooLong(call);
  if (options->get && !call.Is(Kind::kString)) return WrongType();
  const bool sets = call.key.exists() ? !options->only_new : !options->only_old;
  Reply reply = options->get ? StoredString(call) : sets ? Reply::Ok() : Reply::Null();
  if (!sets) return reply;
  call.key.Set(call.words[2], options->keep);
  if (options->expiry_at != 0) call.ExpireAt(static_cast<int64_t>(std::get<uint64_t>(expiry)));
  return reply;
}

Reply SetNx(Call& call) {
  if (!StringFits(call, call.words[2].size())) return StringTooLong(call);
  const bool is_new = !call.key.exists();
  if (is_new) call.key.Set(call.words[2]);
  return Reply::Flag(is_new);
}

Reply SetEx(Call& call) { return SetFor(call, Unit::kSeconds); }
Reply PSetEx(Call& call) { return SetFor(call, Unit::kMilliseconds); }

Reply GetSet(Call& call) {
  if (!StringFits(call, call.words[2].size())) return StringTooLong(call);
  Reply before = Get(call);
  if (!before.is_error()) call.key.Set(call.words[2]);
  return before;
}

Reply GetDel(Call& call) {
  Reply before = Get(call);
  if (before.kind() == ReplyKind::kBulk) call.key.Remove();
  return before;
}

Reply GetEx(Call& call) {
  const auto options = ReadOptions(call, 2, /*of_set=*/false);
  if (!options) return SyntaxError();
  if (!call.key.exists() || !call.Is(Kind::kString)) return Get(call);
  auto expiry = options->ExpiryIn(call);
  if (auto* error = std::get_if<Reply>(&expiry)) return std::move(*error);
  Reply value = Get(call);
  const uint64_t at_ms = std::get<uint64_t>(expiry);
  if (at_ms != 0) {
    call.ExpireAt(static_cast<int64_t>(at_ms));
  } else if (options->persist && call.key.expires_at() != 0) {
    call.key.SetExpiry(0);
  }
  return value;
}

Reply Append(Call& call) {
  return call.Is(Kind::kString) ? WriteAt(call, call.key.value().size(), call.words[2]) : WrongType();
}

Reply StrLen(Call& call) { return call.Is(Kind::kString) ? Reply::Count(call.key.value().size()) : WrongType(); }

Reply GetRange(Call& call) {
  const auto first = call.Integer(2), last = call.Integer(3);
  if (!first || !last) return NotAnInteger();
  if (!call.Is(Kind::kString)) return WrongType();
  const Bytes& value = call.key.value();
  const auto size = static_cast<int64_t>(value.size());
  if (*first < 0 && *last < 0 && *first > *last) return Reply::Bulk("");
  const int64_t begin = std::max<int64_t>(0, *first < 0 ? *first + size : *first);
  const int64_t end = std::min(size - 1, std::max<int64_t>(0, *last < 0 ? *last + size : *last));
  if (begin > end || size == 0) return Reply::Bulk("");
  return Reply::Bulk(value.substr(static_cast<size_t>(begin), static_cast<size_t>(end - begin + 1)));
}

Reply SetRange(Call& call) {
  const auto offset = call.Integer(2);
  if (!offset) return NotAnInteger();
  if (*offset < 0) return Reply::Error("ERR offset is out of range");
  if (!call.Is(Kind::kString)) return WrongType();
  return call.words[3].empty() ? StrLen(call) : WriteAt(call, static_cast<size_t>(*offset), call.words[3]);
}

// ---- Numbers

Reply Incr(Call& call) { return AddTo(call, 1); }
Reply Decr(Call& call) { return AddTo(call, -1); }

Reply IncrBy(Call& call) {
  const auto by = call.Integer(2);
  return by ? AddTo(call, *by) : NotAnInteger();
}

Reply DecrBy(Call& call) {
  const auto by = call.Integer(2);
  if (!by) return NotAnInteger();
  if (*by == std::numeric_limits<int64_t>::min()) return Reply::Error("ERR decrement would overflow");
  return AddTo(call, -*by);
}

Reply IncrByFloat(Call& call) {
  if (!call.Is(Kind::kString)) return WrongType();
  const auto before = call.key.exists() ? call.Float(call.key.value()) : 0;
  const auto by = call.Float(call.words[2]);
  if (!before || !by) return NotAFloat();
  if (!std::isfinite(*before + *by)) return NotFinite();
  call.key.Set(call.TextOf(*before + *by), /*keep_expiry=*/true);
  return Reply::Bulk(call.key.value());
}

}  // namespace dynamo::redis::command
