// The functions that run Redis commands on the state of one key, and what they have in common.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "node/core/redis/commands.h"
#include "node/core/redis/key_state.h"
#include "node/core/redis/numbers.h"
#include "node/core/redis/reply.h"

namespace dynamo::redis {

inline Reply NotAnInteger() { return Reply::Error("ERR value is not an integer or out of range"); }
inline Reply NotAFloat() { return Reply::Error("ERR value is not a valid float"); }
inline Reply SyntaxError() { return Reply::Error("ERR syntax error"); }
inline Reply NoSuchKey() { return Reply::Error("ERR no such key"); }
inline Reply SameKeys() { return Reply::Error("ERR source and destination objects are the same"); }
inline Reply InvalidCursor() { return Reply::Error("ERR invalid cursor"); }
inline Reply WouldOverflow() { return Reply::Error("ERR increment or decrement would overflow"); }
inline Reply NotFinite() { return Reply::Error("ERR increment would produce NaN or Infinity"); }
inline Reply WrongType() { return Reply::Error("WRONGTYPE Operation against a key holding the wrong kind of value"); }

inline Reply NoMemoryForFields() { return Reply::Error("ERR too many fields for memory-budget-bytes"); }

inline constexpr uint64_t kReplyBytesPerWorkUnit = 32;

// What the commands of one step share.
struct Step {
  const ExecContext& context;
  KeyState* key;               // Of the running command.
  NamedKeys* keys = nullptr;   // nullptr: the step has one key, whose name the commands may leave out.
  uint64_t bytes_of_keys = 0;  // That the named keys have gained or returned.
  uint64_t work = 0;           // In the units of kScriptWorkMax, beyond what the size of the request explains.
  std::vector<std::string> unknown = {};
  size_t draws_used = 0;      // Of SomeFields::drawn.
  bool has_read_all = false;  // So that all fields are written again.
  uint64_t added_fields = 0, added_bytes = 0;
  uint64_t memory_bytes = 0;  // The most that it was found to need.
  uint64_t reply_bytes = 0;   // Of the commands that have run, and of a reply that MayReply has refused.
  uint64_t script_bytes = 0;  // Of the commands of scripts, and of their replies.
  uint64_t string_bytes = 0;  // Of the longest string that a command has written.
  bool in_script = false;     // The replies go to a script, which has its own limits.
  bool at_limit = false;      // The running command has met a limit that Redis does not have.

  // The error reply for such a limit.
  Reply PastLimit(Bytes text) {
    at_limit = true;
    return Reply::Error(std::move(text));
  }
  // Precedes a reply of at least so many bytes. False: the step's replies are dropped, so it need not be built.
  bool MayReply(uint64_t bytes);
  // Precedes new fields. False: there is no memory for them. The step then fails whatever the command replies.
  bool MayAdd(uint64_t fields, uint64_t bytes);
};

// One command on its way through the function for it.
struct Call {
  const Command& words;
  const ExecContext& context;
  KeyState& key;
  Step& step;

  int64_t now_ms() const { return static_cast<int64_t>(context.now / 1000); }
  // False: the key has a value of another kind.
  bool Is(Kind kind) const { return !key.exists() || key.kind() == kind; }
  std::optional<int64_t> Integer(size_t at) const { return ParseInteger(words[at]); }
  // As ParseFloat and FloatText, whose time grows with the square of the digits. They count it as work.
  std::optional<long double> Float(std::string_view text) const;
  std::string TextOf(long double number) const;
  Reply InvalidExpiry() const;
  // A time that has passed removes the key, so that the next command of the step does not see it.
  void ExpireAt(int64_t at_ms) { at_ms <= now_ms() ? key.Remove() : key.SetExpiry(static_cast<uint64_t>(at_ms)); }
};

// Runs a command of the table whose number of words is right, and counts its work. That includes its reply, so a
// command must find its errors before it copies a value.
Reply RunOne(const CommandType& type, const Command& command, const ExecContext& context, Step* step);

// The same in a step with named keys, for a command that RunsOnNamedKeys.
Reply RunOnItsKeys(const CommandType& type, const Command& command, const ExecContext& context, Step* step);

struct ScriptWords {
  std::string_view text;
  std::span<const Bytes> keys, arguments;
  bool read_only = false;
};
Reply RunScriptOn(const ScriptWords& words, const ExecContext& context, Step* step);

// Of commands with Needs::kPage and kRandom. nullopt and 0 also if their arguments are wrong.
std::optional<FieldsNeeded::Page> PageNeededBy(const Command& command);
uint64_t RandomFieldsNeededBy(const Command& command);

enum class Unit : uint8_t { kSeconds, kMilliseconds };

// When a value of SET or GETEX expires, in milliseconds since 1970; or the error reply.
std::variant<uint64_t, Reply> ExpiryOfValue(const Call& call, size_t at, Unit unit, bool relative);

namespace command {

// ---- string_commands.cc
Reply Append(Call& call);
Reply Decr(Call& call);
Reply DecrBy(Call& call);
Reply Get(Call& call);
Reply GetDel(Call& call);
Reply GetEx(Call& call);
Reply GetRange(Call& call);
Reply GetSet(Call& call);
Reply Incr(Call& call);
Reply IncrBy(Call& call);
Reply IncrByFloat(Call& call);
Reply MGet(Call& call);
Reply PSetEx(Call& call);
Reply Set(Call& call);
Reply SetEx(Call& call);
Reply SetNx(Call& call);
Reply SetRange(Call& call);
Reply StrLen(Call& call);

// ---- expiry_commands.cc
Reply Expire(Call& call);
Reply ExpireAt(Call& call);
Reply ExpireTime(Call& call);
Reply Persist(Call& call);
Reply PExpire(Call& call);
Reply PExpireAt(Call& call);
Reply PExpireTime(Call& call);
Reply PTtl(Call& call);
Reply Ttl(Call& call);

// ---- field_commands.cc
Reply HDel(Call& call);
Reply HExists(Call& call);
Reply HGet(Call& call);
Reply HGetAll(Call& call);
Reply HIncrBy(Call& call);
Reply HIncrByFloat(Call& call);
Reply HKeys(Call& call);
Reply HLen(Call& call);
Reply HMGet(Call& call);
Reply HMSet(Call& call);
Reply HRandField(Call& call);
Reply HScan(Call& call);
Reply HSet(Call& call);
Reply HSetNx(Call& call);
Reply HStrLen(Call& call);
Reply HVals(Call& call);
Reply SAdd(Call& call);
Reply SCard(Call& call);
Reply SIsMember(Call& call);
Reply SMembers(Call& call);
Reply SMIsMember(Call& call);
Reply SPop(Call& call);
Reply SRandMember(Call& call);
Reply SRem(Call& call);
Reply SScan(Call& call);

// ---- key_commands.cc
Reply Del(Call& call);
Reply DelOlder(Call& call);
Reply Dump(Call& call);
Bytes DumpOf(const KeyState& key);
Reply Exists(Call& call);
Reply Hold(Call& call);
Reply Mark(Call& call);
Reply RemoveMarked(Call& call);
Reply Restore(Call& call);
// That RESTORE would write; nullopt: it has not the layout of a dump.
std::optional<uint64_t> FieldsInDump(std::string_view dump);
Reply Type(Call& call);
Reply Unchanged(Call& call);
Reply Version(Call& call);

// ---- script_commands.cc, with the commands without a key that scripts may call
Reply Echo(Call& call);
Reply Ping(Call& call);
Reply Script(Call& call);
Reply Time(Call& call);

// ---- combined_replies.cc
Reply AllInOrder(std::vector<Reply> replies);
Reply Difference(std::vector<Reply> replies);
Reply Intersection(std::vector<Reply> replies);
Reply TheFirst(std::vector<Reply> replies);
Reply TheSum(std::vector<Reply> replies);
Reply Union(std::vector<Reply> replies);

}  // namespace command
}  // namespace dynamo::redis
