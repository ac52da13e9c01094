// The list of what a script may use of Lua's own libraries, and the price of each function.
#include <algorithm>
#include <cmath>

#include "node/core/redis/lua/libraries.h"
#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

// Runs Lua's function, the first upvalue, in this frame, so that its errors name it.
int Original(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

// For a function that reads its arguments from `first` on, and makes its results byte by byte.
int ScanFrom(lua_State* lua, int first) {
  uint64_t cost = 1;
  for (int i = first; i <= lua_gettop(lua); ++i) cost += 1 + CoercionCost(lua, i);
  Charge(lua, cost);
  const int results = Original(lua);
  Charge(lua, static_cast<uint64_t>(results) / 4 + (results == 1 ? CoercionCost(lua, -1) + InterningCost(lua, -1) : 0));
  return results;
}
int Scanning(lua_State* lua) { return ScanFrom(lua, 1); }

int Slicing(lua_State* lua) {
  CheckText(lua, 1);
  return ScanFrom(lua, 2);
}

// fmod takes a step for each bit by which the exponents differ.
int Remainder(lua_State* lua) {
  int dividend = 0, divisor = 0;
  std::frexp(luaL_checknumber(lua, 1), &dividend);
  std::frexp(luaL_checknumber(lua, 2), &divisor);
  Charge(lua, static_cast<uint64_t>(std::max(dividend - divisor, 0)) / 8);
  return Scanning(lua);
}

int ToString(lua_State* lua) {
  Charge(lua, lua_type(lua, 1) == LUA_TSTRING ? 1 : kNumberTextUnits);
  return Original(lua);
}

int Formatting(lua_State* lua) {
  for (int i = 2; i <= lua_gettop(lua); ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER || lua_type(lua, i) == LUA_TSTRING) Charge(lua, kNumberTextUnits);
    // The digits of a very large or small number come from long divisions.
    const double number = lua_type(lua, i) == LUA_TNUMBER ? lua_tonumber(lua, i) : 1;
    const int bits = std::isnormal(number) ? std::abs(std::ilogb(number)) : 0;
    if (bits > 64) Charge(lua, static_cast<uint64_t>(bits) / 3);
  }
  const int results = Scanning(lua);
  Charge(lua, lua_objlen(lua, -1) / kCodedBytesPerUnit);
  return results;
}

int Repeating(lua_State* lua) {
  const size_t size = CheckText(lua, 1).size();
  luaL_checkany(lua, 2);
  const int64_t times = size == 0 ? 0 : std::max<int64_t>(OptionalPosition(lua, 2, 0), 0);
  CheckFits(lua, size * static_cast<uint64_t>(times));
  Charge(lua, static_cast<uint64_t>(times) / 8);
  lua_settop(lua, 1);
  lua_pushinteger(lua, times);
  return Scanning(lua);
}

int Selecting(lua_State* lua) {
  Charge(lua, CoercionCost(lua, 1));
  return Original(lua);
}

int RawAccess(lua_State* lua) {
  Charge(lua, 1 + LookupCost(lua, 1, 2));
  return Original(lua);
}

int RawStore(lua_State* lua) {
  Charge(lua, 1 + StoreCost(lua, 1, 2));
  return Original(lua);
}

int NextEntry(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 2);
  lua_pushvalue(lua, 2);
  const bool found = lua_next(lua, 1) != 0;
  if (!found) lua_pushnil(lua);
  Charge(lua, 2 + StepCost(lua, 1, 2, 3));
  return found ? 2 : 1;
}

int Pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// Lua's own iterator converts a string to the index, however long the string is.
int NextElement(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  Charge(lua, CoercionCost(lua, 2));
  lua_pushnumber(lua, std::trunc(luaL_checknumber(lua, 2)) + 1);
  const int index = lua_gettop(lua);
  Charge(lua, LookupCost(lua, 1, index));
  lua_pushvalue(lua, index);
  lua_rawget(lua, 1);
  return lua_isnil(lua, -1) ? 0 : 2;
}

int IndexedPairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_pushvalue(lua, 1);
  lua_pushinteger(lua, 0);
  return 3;
}

int64_t CheckLength(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  Charge(lua, 2 + 2 * LengthCost(lua, 1));
  return static_cast<int64_t>(lua_objlen(lua, 1));
}

// Lua's own overflows when it computes the size of the range.
int Unpack(lua_State* lua) {
  const int64_t length = CheckLength(lua);
  const int64_t first = OptionalPosition(lua, 2, 1), count = OptionalPosition(lua, 3, length) - first + 1;
  if (count <= 0) return 0;
  if (count > LUAI_MAXCSTACK || lua_checkstack(lua, static_cast<int>(count)) == 0) {
    Raise(lua, "too many results to unpack");
  }
  Charge(lua, static_cast<uint64_t>(count) / 4);
  for (int64_t i = 0; i < count; ++i) PushItem(lua, 1, first + i);
  return static_cast<int>(count);
}

// Moves so many items of the first argument by one place, beginning with the one that goes to `to`. `step`: 1 moves
// them down, -1 up.
void MoveItems(lua_State* lua, int64_t to, int64_t count, int step) {
  bool in_array = false;
  for (; count > 0; --count, to += step) {
    const int64_t last = to + count * step;
    in_array = in_array || AreInArray(lua, 1, std::min(to, last), std::max(to, last));
    if (in_array) {
      lua_rawgeti(lua, 1, static_cast<int>(to + step));
      lua_rawseti(lua, 1, static_cast<int>(to));
    } else {
      PushItem(lua, 1, to + step);
      SetItem(lua, 1, to);
    }
  }
}

int Inserting(lua_State* lua) {
  const int64_t end = CheckLength(lua) + 1;
  const int arguments = lua_gettop(lua);
  if (arguments != 2 && arguments != 3) Raise(lua, "wrong number of arguments to 'insert'");
  if (arguments == 3 && lua_isnil(lua, 2)) luaL_typerror(lua, 2, "number");
  const int64_t position = arguments == 3 ? OptionalPosition(lua, 2, end) : end;
  const auto moved = static_cast<uint64_t>(std::max<int64_t>(end - position, 0));
  Charge(lua, position < 1 ? 2 * moved : moved / 3);
  MoveItems(lua, end, end - position, -1);
  SetItem(lua, 1, position);
  return 0;
}

int Removing(lua_State* lua) {
  const int64_t length = CheckLength(lua), position = OptionalPosition(lua, 2, length);
  if (position < 1 || position > length) return 0;
  Charge(lua, static_cast<uint64_t>(length - position) / 3);
  PushItem(lua, 1, position);
  MoveItems(lua, position, length - position, 1);
  lua_pushnil(lua);
  SetItem(lua, 1, length);
  return 1;
}

int Measuring(lua_State* lua) {
  CheckLength(lua);
  return Original(lua);
}

int Traversing(lua_State* lua) {
  Charge(lua, 4 * TraversalCost(lua, 1));
  return Original(lua);
}

int Enumerating(lua_State* lua) {
  const int64_t length = CheckLength(lua);
  luaL_checktype(lua, 2, LUA_TFUNCTION);
  for (int64_t i = 1; i <= length; ++i) {
    Charge(lua, 2);
    lua_pushvalue(lua, 2);
    lua_pushinteger(lua, i);
    PushItem(lua, 1, i);
    lua_call(lua, 2, 1);
    if (!lua_isnil(lua, -1)) return 1;
    lua_pop(lua, 1);
  }
  return 0;
}

int JoinItems(lua_State* lua) {
  const int64_t length = CheckLength(lua);
  const std::string_view separator = lua_isnoneornil(lua, 2) ? "" : CheckText(lua, 2);
  const int64_t last = OptionalPosition(lua, 4, length);
  SandboxOf(lua).scratch.clear();
  for (int64_t i = OptionalPosition(lua, 3, 1); i <= last; ++i) {
    PushItem(lua, 1, i);
    if (lua_isstring(lua, -1) == 0) {
      return luaL_error(lua, "invalid value (%s) at index %d in table for 'concat'", luaL_typename(lua, -1),
                        static_cast<int>(i));
    }
    AppendScratch(lua, CheckText(lua, -1));
    if (i < last) AppendScratch(lua, separator);
    lua_pop(lua, 1);
  }
  PushText(lua, SandboxOf(lua).scratch);
  return 1;
}

// The upvalue is the script's order, or nil.
int SortsBefore(lua_State* lua) {
  Charge(lua, 3 + ComparisonCost(lua, 1, 2));
  if (lua_isnil(lua, lua_upvalueindex(1))) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  } else {
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 2, 1);
  }
  return 1;
}

int Sorting(lua_State* lua) {
  CheckLength(lua);
  if (!lua_isnoneornil(lua, 2)) luaL_checktype(lua, 2, LUA_TFUNCTION);
  lua_settop(lua, 2);
  lua_pushcclosure(lua, SortsBefore, 1);
  return Original(lua);
}

// To name a variable in a message, Lua reads the whole function in which the error is.
void ChargeCaughtError(lua_State* lua) {
  Charge(lua, 30 + SandboxOf(lua).call.text.size() / kScannedBytesPerUnit + CoercionCost(lua, -1));
}

int Catching(lua_State* lua) {
  const int results = Original(lua);
  if (lua_toboolean(lua, -results) == 0) ChargeCaughtError(lua);
  return results;
}

// An error in the handler of xpcall, the upvalue, calls the handler again.
int HandleError(lua_State* lua) {
  ChargeCaughtError(lua);
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 1, 1);
  return 1;
}

int CatchingWithHandler(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_pushcclosure(lua, HandleError, 1);
  return Catching(lua);
}

// As in Redis, pcall gives the error of a command as a text.
int CatchingAsText(lua_State* lua) {
  const int results = Catching(lua);
  if (lua_toboolean(lua, -results) == 0 && lua_istable(lua, -1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    lua_type(lua, -1) == LUA_TSTRING ? lua_replace(lua, -2) : lua_pop(lua, 1);
  }
  return results;
}

// The generator of POSIX's lrand48, which Redis uses.
void SeedRandom(lua_State* lua, int64_t seed) {
  SandboxOf(lua).random_state = uint64_t{static_cast<uint32_t>(seed)} << 16 | 0x330e;
}

int RandomSeed(lua_State* lua) {
  luaL_checkany(lua, 1);
  Charge(lua, CoercionCost(lua, 1));
  SeedRandom(lua, Truncated(luaL_checknumber(lua, 1)));
  return 0;
}

int RandomNumber(lua_State* lua) {
  uint64_t& state = SandboxOf(lua).random_state;
  state = (state * 0x5deece66d + 11) & ((uint64_t{1} << 48) - 1);
  const double fraction = static_cast<double>((state >> 17) % INT32_MAX) / INT32_MAX;
  const int arguments = lua_gettop(lua);
  if (arguments > 2) Raise(lua, "wrong number of arguments");
  if (arguments == 0) {
    lua_pushnumber(lua, fraction);
    return 1;
  }
  const int64_t low = arguments == 2 ? OptionalPosition(lua, 1, 1) : 1, high = OptionalPosition(lua, arguments, 0);
  luaL_argcheck(lua, low <= high, arguments, "interval is empty");
  lua_pushnumber(lua, std::floor(fraction * static_cast<double>(high - low + 1)) + static_cast<double>(low));
  return 1;
}

// Opens a library of Lua, and copies from it to the table at the top: a value as it is, or a function in its wrapper.
void AllowFrom(lua_State* lua, lua_CFunction open, std::initializer_list<luaL_Reg> allowed) {
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 1);
  for (const auto& [name, wrapper] : allowed) {
    lua_getfield(lua, -1, name);
    if (wrapper != nullptr) lua_pushcclosure(lua, wrapper, 1);
    lua_setfield(lua, -3, name);
  }
  lua_pop(lua, 1);
}

void PushBaseLibrary(lua_State* lua) {
  lua_createtable(lua, 0, 32);
  AllowFrom(lua, luaopen_base,
            {{"_VERSION", nullptr},
             {"assert", nullptr},
             {"error", Scanning},
             {"gcinfo", nullptr},
             {"getmetatable", nullptr},
             {"pcall", CatchingAsText},
             {"rawequal", nullptr},
             {"rawget", RawAccess},
             {"rawset", RawStore},
             {"select", Selecting},
             {"setmetatable", nullptr},
             {"tonumber", Scanning},
             {"tostring", ToString},
             {"type", nullptr},
             {"xpcall", CatchingWithHandler}});
  SetFunctions(lua, {{"next", NextEntry}, {"unpack", Unpack}});
  lua_getfield(lua, -1, "next");
  lua_pushcclosure(lua, Pairs, 1);
  lua_setfield(lua, -2, "pairs");
  lua_pushcfunction(lua, NextElement);
  lua_pushcclosure(lua, IndexedPairs, 1);
  lua_setfield(lua, -2, "ipairs");
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -2, "_G");
}

void PushStringLibrary(lua_State* lua) {
  lua_createtable(lua, 0, 16);
  AllowFrom(lua, luaopen_string,
            {{"byte", Slicing},
             {"char", Scanning},
             {"format", Formatting},
             {"len", Slicing},
             {"lower", Scanning},
             {"rep", Repeating},
             {"reverse", Scanning},
             {"sub", Slicing},
             {"upper", Scanning}});
  AddPatternFunctions(lua);
  // The methods of strings would still lead to Lua's own table.
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 2);
}

void PushTableLibrary(lua_State* lua) {
  lua_createtable(lua, 0, 8);
  AllowFrom(lua, luaopen_table,
            {{"foreach", Traversing}, {"getn", Measuring}, {"maxn", Traversing}, {"sort", Sorting}});
  SetFunctions(lua, {{"concat", JoinItems}, {"foreachi", Enumerating}, {"insert", Inserting}, {"remove", Removing}});
}

void PushMathLibrary(lua_State* lua) {
  lua_createtable(lua, 0, 32);
  AllowFrom(lua, luaopen_math,
            {{"abs", Scanning},   {"acos", Scanning},  {"asin", Scanning},  {"atan", Scanning}, {"atan2", Scanning},
             {"ceil", Scanning},  {"cos", Scanning},   {"cosh", Scanning},  {"deg", Scanning},  {"exp", Scanning},
             {"floor", Scanning}, {"fmod", Remainder}, {"frexp", Scanning}, {"huge", nullptr},  {"ldexp", Scanning},
             {"log", Scanning},   {"log10", Scanning}, {"max", Scanning},   {"min", Scanning},  {"mod", Remainder},
             {"modf", Scanning},  {"pi", nullptr},     {"pow", Scanning},   {"rad", Scanning},  {"sin", Scanning},
             {"sinh", Scanning},  {"sqrt", Scanning},  {"tan", Scanning},   {"tanh", Scanning}});
  SetFunctions(lua, {{"random", RandomNumber}, {"randomseed", RandomSeed}});
  SeedRandom(lua, 0);
}

}  // namespace

void OpenStandardLibraries(lua_State* lua) {
  PushBaseLibrary(lua);
  PushStringLibrary(lua);
  lua_setfield(lua, -2, "string");
  PushTableLibrary(lua);
  lua_setfield(lua, -2, "table");
  PushMathLibrary(lua);
  lua_setfield(lua, -2, "math");
  lua_replace(lua, LUA_GLOBALSINDEX);
}

}  // namespace dynamo::redis::scripting
