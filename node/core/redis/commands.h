// The table of all Redis commands, and how those of a single key run on its state. Dispatch, COMMAND, permissions,
// metrics and scripts all follow from the table. Commands of several keys, as MGET, run for each key alone.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "node/core/redis/key_state.h"
#include "node/core/redis/reply.h"
#include "node/core/redis/some_fields.h"

namespace dynamo::redis {

class CompiledScripts;

// The name, in any letter case, and the arguments.
using Command = std::vector<Bytes>;

// Permissions in a database, as bits.
using Rights = uint8_t;
inline constexpr Rights kMayGet = 1, kMayPut = 2, kMayDelete = 4, kMayList = 8;

// What only a client's session can run.
enum class SessionCommand : uint8_t {
  kAuth,
  kClient,
  kCluster,
  kCommand,
  kConfig,
  kCopy,
  kDbSize,
  kDiscard,
  kEval,
  kExec,
  kFlushAll,
  kFlushDb,
  kHello,
  kInfo,
  kKeys,
  kMulti,
  kQuit,
  kRandomKey,
  kRename,
  kReset,
  kRouting,  // ASKING, READONLY and READWRITE, which change nothing: every node takes every key.
  kScan,
  kScript,
  kSelect,
  kSlowLog,
  kUnwatch,
  kWait,
  kWatch,
};

struct Call;

// `arity`: as Redis counts, with the name; negative: at least.
constexpr bool FitsArity(int arity, size_t words) {
  return arity >= 0 ? words == static_cast<size_t>(arity) : words >= static_cast<size_t>(-arity);
}

struct CommandType {
  // Which arguments are keys.
  enum class Keys : uint8_t {
    kNone,
    kFirst,
    kFirstTwo,
    kAll,      // The command runs for each key.
    kPairs,    // The same, but each key is followed by a value.
    kCounted,  // The second argument is their number.
  };
  // Which fields of a large hash or set it needs.
  enum class Needs : uint8_t {
    kNone,
    kAll,
    kOne,     // The one after the key.
    kNamed,   // All arguments after the key.
    kPairs,   // The same, but each is followed by a value.
    kRandom,  // Any, as many as the argument after the key says.
    kPage,    // As many as COUNT says, from the cursor on.
  };
  enum Flag : uint16_t {
    kLargeReply = 1 << 0,     // A few bytes can ask for a whole value.
    kBeforeAuth = 1 << 1,     // A client may send it before it has logged in.
    kNotQueued = 1 << 2,      // It runs at once between MULTI and EXEC.
    kReadsWithGet = 1 << 3,   // With the option GET it returns the stored value.
    kOneKeyHere = 1 << 4,     // Its keys would have to change in one step, as only consistent ones can.
    kBySha = 1 << 5,          // It names its script by the SHA-1.
    kInternal = 1 << 6,       // The API makes it of other commands; clients cannot send it.
    kRepeats = 1 << 7,        // Its reply can have one field many times.
    kRunsScript = 1 << 8,     // The replies of the commands that it calls go to a script.
    kPrecedesWrite = 1 << 9,  // What its step reads is written elsewhere, so the step needs the quorum of a write.
  };

  std::string_view name;  // In lower case.
  int arity = 0;          // See FitsArity.
  std::variant<Reply (*)(Call&), SessionCommand> run;
  Rights rights = 0;  // What returns a stored value needs kMayGet, also if it writes.
  Keys keys = Keys::kNone;
  Needs needs = Needs::kNone;
  uint16_t flags = 0;
  // Of Keys::kAll and kPairs: makes the reply of those for each key, none of which is an error.
  Reply (*combine)(std::vector<Reply>) = nullptr;

  bool Has(Flag flag) const { return (flags & flag) != 0; }
  bool Is(SessionCommand command) const { return run == decltype(run)(command); }
  bool of_session() const { return std::holds_alternative<SessionCommand>(run); }
  bool of_cluster() const { return Is(SessionCommand::kCluster) || Is(SessionCommand::kRouting); }
  bool writes() const { return (rights & (kMayPut | kMayDelete)) != 0; }
  bool Takes(size_t words) const { return FitsArity(arity, words); }
};

// Sorted by name, with the internal ones.
std::span<const CommandType> CommandTypes();
// nullptr: clients have no such command here. Those of Redis Cluster exist only `with_cluster`.
const CommandType* TypeOf(std::string_view name, bool with_cluster = false);

// The same, also for the commands that only the API makes.
const CommandType* FindCommandType(std::string_view name);

// The command has the right number of words, here and below.
Rights RightsNeededBy(const CommandType& type, const Command& command);
// Whether a few bytes of this command can ask for a long reply.
bool MayReturnValue(const CommandType& type, const Command& command);
// Where its keys are; or the error reply, if it names them wrongly.
std::variant<std::vector<size_t>, Reply> KeysOf(const CommandType& type, const Command& command);
// The commands of one key each that make up a command with Keys::kAll or kPairs. `keys`: see KeysOf.
std::vector<Command> CommandsForEachKey(const CommandType& type, const Command& command,
                                        const std::vector<size_t>& keys);
// The reply to a command of keys from those for each key. The first error stands for all.
Reply Combine(const CommandType& type, std::vector<Reply> replies);

// What Redis replies to a wrong number of arguments.
Reply ArityError(std::string_view name);
Reply UnknownCommand(std::string_view name);
// The replies to the commands of one step, or the reply to one command, may have so many bytes.
size_t ReplyBytesMax(size_t value_bytes_max);

// Commands that the API makes of those of clients. Their first argument is the key, which may be left empty.

// EVAL and EVALSHA: the key, the text of the script, and its arguments.
inline constexpr std::string_view kScriptCommand = "script.run";
inline constexpr std::string_view kReadOnlyScriptCommand = "script.run_ro";
// The same with an empty key, which the script does not get. It can run anywhere, on any state.
inline constexpr std::string_view kKeylessScriptCommand = "script.run_keyless";
// WATCH. The reply is the key's version, which each write changes, and the expiry.
inline constexpr std::string_view kVersionCommand = "watch.version";
// EXEC: the version that the key must still have. Else the reply is null, and no further command runs: their replies
// are null, too.
inline constexpr std::string_view kUnchangedCommand = "watch.unchanged";
// RENAME: a token. As the last command of a step, these make other writes of the key wait, and end that; see KeyHolds.
inline constexpr std::string_view kHoldCommand = "rename.hold", kReleaseCommand = "rename.release";
// RENAME: see KeyState::Mark and RemoveMarked.
inline constexpr std::string_view kMarkCommand = "rename.mark", kRemoveMarkedCommand = "rename.remove";
// FLUSHDB: a time in microseconds. Deletes the key unless it was changed after that time.
inline constexpr std::string_view kDeleteOlderCommand = "flush.older";

struct ExecContext {
  WallMicros now = 0;  // By the wall clock.
  int protocol = 2;    // Of the client.
  size_t value_bytes_max = 0;
  Rights denied = 0;                 // To the commands of scripts. The API has checked the others.
  const Object* object = nullptr;    // What the key's state was made of. Needed by WATCH.
  const SomeFields* some = nullptr;  // Likewise, if it has only the fields that the commands need.
  // Of the key's partition. It tells WATCH that a key which seems never written may have come and gone.
  uint64_t reap_generation = 0;
  Duration (*thread_time)() = nullptr;                           // See ScriptCall.
  size_t memory_bytes_max = std::numeric_limits<size_t>::max();  // For what the commands add; see CheckMemoryOfStep.
  size_t reply_bytes_max = 0;  // Beyond it the replies are counted, and not kept. 0: no limit.
  uint64_t fields_max = std::numeric_limits<uint64_t>::max();  // To which a hash or set may grow.
  CompiledScripts* scripts = nullptr;                          // See ScriptCall.
};

struct Results {
  std::vector<Reply> replies;
  std::vector<std::string> unknown = {};  // Commands that scripts have called, and that there are not.
  size_t bytes = 0;                       // Of the replies. Above Terms::reply_bytes_max the key must not be written.
  bool at_limit = false;                  // A command or script has failed at a limit that Redis does not have.
  uint64_t value_bytes = 0;               // That scripts have read and written, or that a written string has.
};

// Runs the commands of one key in order, as one step. Returns the reply to each. kTooLarge: together they ask for too
// much memory or work; the key must not be written.
Result<Results> Run(const std::vector<Command>& commands, const ExecContext& context, KeyState* key);

// The same for several keys, which the commands name as clients do.
struct NamedKey {
  KeyState state;
  const Object* object = nullptr;  // These two are as in ExecContext.
  SomeFields some = {};
  size_t draws_used = 0;  // Of `some`.
};
using NamedKeys = std::map<Bytes, NamedKey>;
Result<Results> Run(const std::vector<Command>& commands, const ExecContext& context, NamedKeys* keys);
// Such a step also runs RENAME, COPY within a database, and EVAL. EVALSHA has its text in place of the SHA-1.
bool RunsOnNamedKeys(const CommandType& type, const Command& command);

// nullopt: all.
std::optional<FieldsNeeded> FieldsNeededBy(const std::vector<Command>& commands);
// The same for each key that the commands name.
using NeedsOfKeys = std::map<std::string_view, std::optional<FieldsNeeded>>;
NeedsOfKeys FieldsNeededOfKeys(const std::vector<Command>& commands);
// Whether it runs a script.
bool IsScript(const CommandType& type);
// The memory that commands of many fields take while they run, beyond the bytes of their words.
size_t BytesForManyFields(const std::vector<Command>& commands);
// The memory that so many fields take while they are written, beside their names and values.
constexpr size_t BytesForFields(size_t count) { return 400 * count; }
// kTooLarge: a node would take more memory for the step, as far as that is known before it runs. Run checks what
// scripts and RESTORE add, and how strings grow. `whole`: of the key, if the commands read all its fields.
Status CheckMemoryOfStep(const std::vector<Command>& commands, const FieldsSummary& whole, size_t bytes_max);
// The length to which SETRANGE among the commands may fill a string with zeros.
size_t BytesOfPadding(const std::vector<Command>& commands, size_t value_bytes_max);
// The memory to read all fields of a key, if only their bytes are known and not their number.
uint64_t MemoryToReadAtMost(uint64_t bytes);
// False also for what is no command.
bool IsRead(const Command& command);
// For the writes of a transaction that follow a failure. It is short, since each remaining command gets it.
Reply NotRun();
bool PrecedesWrite(const Command& command);
// If few bytes can make these commands take long on a small key: the text of their script, or the name of a command
// that repeats fields, matches a pattern, or is one of several that return the value.
std::optional<std::string_view> KindOfLongStep(const std::vector<Command>& commands);
// Whether the replies do not depend on what is there: the only command replaces it.
bool ReplacesAll(const std::vector<Command>& commands);
// Whether the first command replaces or deletes the value, so that no field of a hash or set is read or kept.
bool EndsValue(const std::vector<Command>& commands);

}  // namespace dynamo::redis
