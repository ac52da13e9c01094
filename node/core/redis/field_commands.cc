#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <map>
#include <set>

#include "common/base/rng.h"
#include "common/base/text.h"
#include "node/core/redis/call.h"
#include "node/core/redis/glob.h"

namespace dynamo::redis {
namespace command {
namespace {

using NewFields = std::map<std::string_view, std::string_view>;

// nullptr: the key or the field is not there.
const Bytes* FieldOf(const Call& call, const Bytes& name) {
  const auto found = call.key.fields().find(name);
  return found == call.key.fields().end() ? nullptr : &found->second.value;
}

ReplyView ViewOfField(const Call& call, const Bytes& name) {
  const Bytes* value = FieldOf(call, name);
  return value == nullptr ? ReplyView() : ReplyView{ReplyKind::kBulk, 0, *value};
}

Reply ReplyTooLarge(const Call& call) {
  return call.step.PastLimit(
      fmt::format("ERR the reply would exceed the limit of {} bytes, which follows from object-bytes-max: ask for less",
                  ReplyBytesMax(call.context.value_bytes_max)));
}

// Writes all of the fields or none, and replies how many are new. A key that exceeds the limit already may shrink.
Reply WriteFields(Call& call, Kind kind, const NewFields& fields) {
  uint64_t bytes = call.key.field_bytes(), created = 0;
  for (const auto& [name, value] : fields) {
    const Bytes* before = FieldOf(call, Bytes(name));
    bytes += before == nullptr ? name.size() + value.size() : value.size() - before->size();
    created += before == nullptr ? 1 : 0;
  }
  if (bytes > std::max<uint64_t>(call.context.value_bytes_max, call.key.field_bytes())) {
    return call.step.PastLimit(
        fmt::format("ERR the key would have {} bytes of fields; the limit is {} (object-bytes-max, which a small "
                    "memory-budget-bytes lowers, and at most 8 MiB in a consistent database)",
                    bytes, call.context.value_bytes_max));
  }
  if (created > 0 && call.key.field_count() + created > call.context.fields_max) {
    return call.step.PastLimit(
        fmt::format("ERR the key would have {} fields; the limit is {}, which follows from memory-budget-bytes",
                    call.key.field_count() + created, call.context.fields_max));
  }
  const uint64_t more_bytes = bytes - std::min(bytes, call.key.field_bytes());
  if (!call.step.MayAdd(created, more_bytes)) return NoMemoryForFields();
  for (const auto& [name, value] : fields) call.key.SetField(kind, Bytes(name), Bytes(value));
  return Reply::Count(created);
}

// Replies `done` unless the field does not fit.
Reply WriteField(Call& call, const Bytes& value, Reply done) {
  Reply written = WriteFields(call, Kind::kHash, {{call.words[2], value}});
  return written.is_error() ? std::move(written) : std::move(done);
}

Reply RemoveFields(Call& call, Kind kind) {
  if (!call.Is(kind)) return WrongType();
  uint64_t removed = 0;
  for (size_t at = 2; at < call.words.size(); ++at) removed += call.key.RemoveField(call.words[at]) ? 1 : 0;
  return Reply::Count(removed);
}

Reply HasField(const Call& call, Kind kind) {
  return call.Is(kind) ? Reply::Flag(FieldOf(call, call.words[2]) != nullptr) : WrongType();
}

Reply NamesOfFields(const Call& call, Kind kind, Reply names) {
  if (!call.Is(kind)) return WrongType();
  for (const auto& [name, field] : call.key.fields()) names.AddBulk(name);
  return names;
}

struct ScanOptions {
  FieldsNeeded::Page page;
  std::string_view pattern = "*";
};

std::variant<ScanOptions, Reply> OptionsOfFieldScan(const Command& words) {
  constexpr uint64_t kUsualCount = 10;
  const std::optional<int64_t> cursor = ParseCursor(words[2]);
  if (!cursor) return InvalidCursor();
  ScanOptions options{{static_cast<uint64_t>(*cursor), kUsualCount}};
  for (size_t at = 3; at < words.size(); at += 2) {
    if (at + 1 == words.size()) return SyntaxError();
    if (SameWord(words[at], "match")) {
      options.pattern = words[at + 1];
      continue;
    }
    if (!SameWord(words[at], "count")) return SyntaxError();
    const std::optional<int64_t> count = ParseInteger(words[at + 1]);
    if (!count) return NotAnInteger();
    if (*count < 1) return SyntaxError();
    options.page.count = static_cast<uint64_t>(*count);
  }
  return options;
}

// If all fields are here, it returns all, since the next page would read all of them again.
Reply ScanFields(Call& call, Kind kind) {
  constexpr int64_t kStepsPerWorkUnit = 8;
  auto options = OptionsOfFieldScan(call.words);
  auto* error = std::get_if<Reply>(&options);
  // Redis looks at the cursor, then at the key, and then at the options.
  if (error != nullptr && *error == InvalidCursor()) return std::move(*error);
  if (!call.Is(kind)) return WrongType();
  if (!call.key.exists()) return std::move(Reply::Array().AddBulk("0").Add(Reply::Array()));
  if (error != nullptr) return std::move(*error);
  const SomeFields::Page page = call.key.is_part() ? call.context.some->page.value() : SomeFields::Page();
  const Fields& fields = call.key.fields();
  Reply found = Reply::Array();
  GlobMatcher matcher(std::get<ScanOptions>(options).pattern);
  for (auto at = fields.lower_bound(page.from); at != fields.end() && (!page.next || at->first < *page.next); ++at) {
    if (!page.HasPosition(PositionOfField(at->first))) continue;
    const int64_t before = matcher.steps();
    const bool matches = matcher.Matches(at->first);
    call.step.work += static_cast<uint64_t>((matcher.steps() - before) / kStepsPerWorkUnit);
    if (matcher.gave_up()) {
      call.step.work += found.bytes() / kReplyBytesPerWorkUnit;
      return call.step.PastLimit(
          fmt::format("ERR the pattern exceeds the limit of {} steps: use a simpler one, or a lower COUNT",
                      GlobMatcher::kStepsMax));
    }
    if (!matches) continue;
    found.AddBulk(at->first);
    if (kind == Kind::kHash) found.AddBulk(at->second.value);
  }
  return std::move(Reply::Array().AddBulk(std::to_string(page.cursor())).Add(found));
}

using Chosen = std::vector<const Fields::value_type*>;

// Of a key that is here in part. No command uses up more new names than it has asked for, so there are enough,
// unless parts of the key are lost.
Chosen ChooseDrawn(Call& call, int64_t count) {
  Chosen chosen;
  std::set<std::string_view> names;
  const std::vector<Bytes>& drawn = call.context.some->drawn;
  while (std::ssize(chosen) < std::abs(count) && call.step.draws_used < drawn.size()) {
    const auto found = call.key.fields().find(drawn[call.step.draws_used++]);
    if (found != call.key.fields().end() && (count < 0 || names.insert(found->first).second)) chosen.push_back(&*found);
  }
  return chosen;
}

// Random fields. `count`: negative: so many, perhaps the same one several times.
Chosen ChooseFields(Call& call, int64_t count) {
  if (call.key.is_part()) return ChooseDrawn(call, count);
  Chosen all;
  for (const auto& field : call.key.fields()) all.push_back(&field);
  // The work so far tells the commands of one step apart.
  Rng chance(call.context.now + ++call.step.work);
  if (all.empty()) return all;
  if (count >= 0) {
    chance.Shuffle(&all);
    all.resize(std::min<uint64_t>(all.size(), static_cast<uint64_t>(count)));
    return all;
  }
  Chosen chosen;
  for (int64_t left = -count; left > 0; --left) chosen.push_back(all[chance.Below(all.size())]);
  call.step.work += chosen.size();
  return chosen;
}

Reply RandomFields(Call& call, Kind kind) {
  constexpr int64_t kChosenMax = 1'000'000;
  const bool with_values = call.words.size() == 4 && kind == Kind::kHash && SameWord(call.words[3], "withvalues");
  if (call.words.size() > 3 && !with_values) return SyntaxError();
  const bool many = call.words.size() > 2;
  const std::optional<int64_t> count = many ? call.Integer(2) : 1;
  if (!count) return NotAnInteger();
  if (*count < -kChosenMax)
    return call.step.PastLimit(fmt::format("ERR value is out of range: the limit is {}", -kChosenMax));
  if (!call.Is(kind)) return WrongType();
  const Chosen chosen = ChooseFields(call, *count);
  if (!many) return chosen.empty() ? Reply::Null() : Reply::Bulk(chosen[0]->first);

  size_t bytes = 0;
  for (const auto* field : chosen) bytes += field->first.size() + (with_values ? field->second.value.size() : 0);
  if (bytes > ReplyBytesMax(call.context.value_bytes_max)) return ReplyTooLarge(call);
  if (!call.step.MayReply(bytes)) return Reply::Null();
  Reply reply = Reply::Array();
  for (const auto* field : chosen) {
    if (!with_values) {
      reply.AddBulk(field->first);
    } else if (call.context.protocol >= 3) {
      reply.Add(Reply::Array().AddBulk(field->first).AddBulk(field->second.value));
    } else {
      reply.AddBulk(field->first).AddBulk(field->second.value);
    }
  }
  return reply;
}

}  // namespace

// ---- Hashes

Reply HSet(Call& call) {
  if (call.words.size() % 2 != 0) return ArityError(call.words[0]);
  if (!call.Is(Kind::kHash)) return WrongType();
  NewFields fields;
  for (size_t at = 2; at < call.words.size(); at += 2) fields.insert_or_assign(call.words[at], call.words[at + 1]);
  return WriteFields(call, Kind::kHash, fields);
}

Reply HMSet(Call& call) {
  Reply written = HSet(call);
  return written.is_error() ? std::move(written) : Reply::Ok();
}

Reply HSetNx(Call& call) {
  if (!call.Is(Kind::kHash)) return WrongType();
  if (FieldOf(call, call.words[2]) != nullptr) return Reply::Flag(false);
  return WriteField(call, call.words[3], Reply::Flag(true));
}

Reply HGet(Call& call) { return call.Is(Kind::kHash) ? Reply(ViewOfField(call, call.words[2])) : WrongType(); }

Reply HMGet(Call& call) {
  if (!call.Is(Kind::kHash)) return WrongType();
  std::vector<ReplyView> found;
  found.reserve(call.words.size() - 2);
  size_t bytes = 0;
  for (size_t at = 2; at < call.words.size(); ++at) {
    bytes += found.emplace_back(ViewOfField(call, call.words[at])).text.size();
  }
  if (bytes > ReplyBytesMax(call.context.value_bytes_max)) return ReplyTooLarge(call);
  if (!call.step.MayReply(bytes)) return Reply::Null();
  Reply values = Reply::Array();
  for (const ReplyView& value : found) values.Add(value);
  return values;
}

Reply HGetAll(Call& call) {
  if (!call.Is(Kind::kHash)) return WrongType();
  Reply all = Reply::Map();
  for (const auto& [name, field] : call.key.fields()) all.AddBulk(name).AddBulk(field.value);
  return all;
}

Reply HVals(Call& call) {
  if (!call.Is(Kind::kHash)) return WrongType();
  Reply values = Reply::Array();
  for (const auto& [name, field] : call.key.fields()) values.AddBulk(field.value);
  return values;
}

Reply HStrLen(Call& call) {
  return call.Is(Kind::kHash) ? Reply::Count(ViewOfField(call, call.words[2]).text.size()) : WrongType();
}

Reply HIncrBy(Call& call) {
  const auto by = call.Integer(3);
  if (!by) return NotAnInteger();
  if (!call.Is(Kind::kHash)) return WrongType();
  const Bytes* value = FieldOf(call, call.words[2]);
  const auto before = value == nullptr ? std::optional<int64_t>(0) : ParseInteger(*value);
  if (!before) return Reply::Error("ERR hash value is not an integer");
  int64_t sum = 0;
  if (__builtin_add_overflow(*before, *by, &sum)) return WouldOverflow();
  return WriteField(call, std::to_string(sum), Reply::Integer(sum));
}

Reply HIncrByFloat(Call& call) {
  const auto by = call.Float(call.words[3]);
  if (!by) return NotAFloat();
  if (std::isinf(*by)) return Reply::Error("ERR value is NaN or Infinity");
  if (!call.Is(Kind::kHash)) return WrongType();
  const Bytes* value = FieldOf(call, call.words[2]);
  const auto before = value == nullptr ? std::optional<long double>(0) : call.Float(*value);
  if (!before) return Reply::Error("ERR hash value is not a float");
  if (!std::isfinite(*before + *by)) return NotFinite();
  const std::string sum = call.TextOf(*before + *by);
  return WriteField(call, sum, Reply::Bulk(sum));
}

Reply HDel(Call& call) { return RemoveFields(call, Kind::kHash); }
Reply HExists(Call& call) { return HasField(call, Kind::kHash); }
Reply HLen(Call& call) { return call.Is(Kind::kHash) ? Reply::Count(call.key.field_count()) : WrongType(); }
Reply HKeys(Call& call) { return NamesOfFields(call, Kind::kHash, Reply::Array()); }
Reply HScan(Call& call) { return ScanFields(call, Kind::kHash); }
Reply HRandField(Call& call) { return RandomFields(call, Kind::kHash); }

// ---- Sets

Reply SAdd(Call& call) {
  if (!call.Is(Kind::kSet)) return WrongType();
  NewFields members;
  for (size_t at = 2; at < call.words.size(); ++at) {
    if (FieldOf(call, call.words[at]) == nullptr) members.emplace(call.words[at], "");
  }
  return WriteFields(call, Kind::kSet, members);
}

Reply SMIsMember(Call& call) {
  if (!call.Is(Kind::kSet)) return WrongType();
  Reply flags = Reply::Array();
  for (size_t at = 2; at < call.words.size(); ++at) flags.Add(Reply::Flag(FieldOf(call, call.words[at]) != nullptr));
  return flags;
}

Reply SPop(Call& call) {
  if (call.words.size() > 3) return SyntaxError();
  const bool many = call.words.size() == 3;
  const std::optional<int64_t> count = many ? call.Integer(2) : 1;
  if (!count || *count < 0) return Reply::Error("ERR value is out of range, must be positive");
  if (!call.Is(Kind::kSet)) return WrongType();
  Reply members = Reply::Set();
  for (const auto* member : ChooseFields(call, *count)) members.AddBulk(member->first);
  for (ReplyView left = members.view(); left.number > 0;) call.key.RemoveField(Bytes(left.TakeItem().text));
  if (many) return members;
  return members.number() == 0 ? Reply::Null() : Reply(members.view().TakeItem());
}

Reply SRem(Call& call) { return RemoveFields(call, Kind::kSet); }
Reply SIsMember(Call& call) { return HasField(call, Kind::kSet); }
Reply SCard(Call& call) { return call.Is(Kind::kSet) ? Reply::Count(call.key.field_count()) : WrongType(); }
Reply SMembers(Call& call) { return NamesOfFields(call, Kind::kSet, Reply::Set()); }
Reply SScan(Call& call) { return ScanFields(call, Kind::kSet); }
Reply SRandMember(Call& call) { return RandomFields(call, Kind::kSet); }

}  // namespace command

std::optional<FieldsNeeded::Page> PageNeededBy(const Command& command) {
  const auto options = command::OptionsOfFieldScan(command);
  const auto* valid = std::get_if<command::ScanOptions>(&options);
  return valid == nullptr ? std::nullopt : std::optional(valid->page);
}

uint64_t RandomFieldsNeededBy(const Command& command) {
  // No key has so many, and no sum of such counts overflows.
  constexpr int64_t kAll = int64_t{1} << 32;
  const int64_t count = command.size() > 2 ? ParseInteger(command[2]).value_or(0) : 1;
  return static_cast<uint64_t>(std::abs(std::clamp(count, -kAll, kAll)));
}

}  // namespace dynamo::redis
