// The state of one run of a script, and its limits.
//
// Lua raises an error by longjmp, and almost every function of its API can raise one. So no function in this folder
// holds an object with a destructor while it calls Lua; such objects live in the Sandbox.
#pragma once

#include <cstdint>
#include <lua.hpp>
#include <string>
#include <string_view>

#include "node/core/redis/lua/script.h"

namespace dynamo::redis::scripting {

inline constexpr size_t kMemoryBytesMax = 8u << 20;

// Prices in the units of kScriptWorkMax.
inline constexpr uint64_t kCopiedBytesPerUnit = 128;  // By memcpy or memcmp.
inline constexpr uint64_t kScannedBytesPerUnit = 16;  // One at a time.
inline constexpr uint64_t kCodedBytesPerUnit = 4;     // Parsed, escaped, hashed, or passed to or from the node.
inline constexpr uint64_t kNumberTextUnits = 10;      // To print a number.

inline constexpr uint64_t kTicksPerTiming = 2048;

enum class Limit : uint8_t { kNone, kWork, kMemory };

struct Sandbox {
  explicit Sandbox(const ScriptCall& script_call);
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;
  ~Sandbox();

  // False once any limit is passed. Raises no error.
  bool Spend(uint64_t units) {
    *work += units;
    Tick(1 + units);
    if (*work - work_at_start > kScriptWorkMax && passed == Limit::kNone) passed = Limit::kWork;
    return passed == Limit::kNone;
  }
  // Reading the time is a system call, so it is done once in kTicksPerTiming.
  void Tick(uint64_t more) {
    ticks += more;
    if (ticks >= kTicksPerTiming) CountTime();
  }
  // Raises the work to what the processor time so far stands for.
  void CountTime();
  void NoteLimit() const {
    if (call.at_limit != nullptr) *call.at_limit = true;
  }

  const ScriptCall& call;
  uint64_t own_work = 0;  // Counts if the call has no counter.
  uint64_t* work;
  uint64_t work_at_start;
  Duration time_at_start;
  uint64_t ticks = 0;
  size_t memory_bytes = 0;
  size_t collect_above_bytes = kMemoryBytesMax / 2;
  Limit passed = Limit::kNone;

  int protocol = 2;  // As redis.setresp chose.
  bool read_only = false;
  uint64_t random_state = 0;
  int json_digits = 14;
  int joined_register = -1;  // Where the previous instruction has put a new string.
  Reply reply;               // To the latest command, and at last to the script.
  std::string scratch;       // For a function that runs no code of the script while it uses it.

  lua_State* lua;  // nullptr: no memory.
};

Sandbox& SandboxOf(lua_State* lua);

// Ends the script if it has passed a limit. Whatever catches that error gets it again at its next instruction.
void Charge(lua_State* lua, uint64_t units);
// Frees all garbage, and sets `collect_above_bytes`. The steps of Lua's own collector fall behind long strings, and the
// allocator may not collect.
void CollectGarbage(lua_State* lua);
// Raises an error with the position in the script. The format is that of lua_pushfstring.
[[noreturn]] void Raise(lua_State* lua, const char* format, const char* detail = "");
// Ends the script if so many bytes cannot fit into its memory.
void CheckFits(lua_State* lua, uint64_t bytes);

// The value must be a string or a number; a number is replaced by its text.
std::string_view CheckText(lua_State* lua, int index);
// As luaL_optinteger, but cut to the range of 32 bits, so that sums of positions cannot overflow.
int64_t OptionalPosition(lua_State* lua, int index, int64_t absent);
// Rounds toward zero; out of range it is the lowest integer, as in Redis on x86.
int64_t Truncated(double number);

// These charge for what they copy.
void PushText(lua_State* lua, std::string_view text);
void AppendScratch(lua_State* lua, std::string_view text);

// As lua_rawgeti and lua_rawseti, but they charge for chains of equal hashes and for rebuilding the table.
void PushItem(lua_State* lua, int table, int64_t index);
void SetItem(lua_State* lua, int table, int64_t index);

// Sets fields of the table at the top.
void SetFunctions(lua_State* lua, std::initializer_list<luaL_Reg> functions);

}  // namespace dynamo::redis::scripting
