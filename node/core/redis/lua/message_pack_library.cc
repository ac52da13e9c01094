// The table `cmsgpack`: MessagePack without extension types.
#include <algorithm>
#include <bit>
#include <cmath>

#include "node/core/redis/lua/libraries.h"
#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

constexpr int kPackDepthMax = 16;  // As in Redis, deeper tables become nil.
constexpr int kUnpackDepthMax = 1000;

void PackTag(lua_State* lua, uint64_t tag, uint64_t value = 0, size_t size = 0) {
  char bytes[9] = {static_cast<char>(tag)};
  for (size_t i = size; i > 0; --i, value >>= 8) bytes[i] = static_cast<char>(value);
  AppendScratch(lua, {bytes, size + 1});
}

// `tag_16` is for a size of 16 bits, and the next tag for 32.
void PackSize(lua_State* lua, uint64_t size, uint64_t short_tag, uint64_t short_max, uint64_t tag_16) {
  if (size <= short_max) return PackTag(lua, short_tag | size);
  size <= UINT16_MAX ? PackTag(lua, tag_16, size, 2) : PackTag(lua, tag_16 + 1, size, 4);
}

void PackNumber(lua_State* lua, double number) {
  const int64_t whole = Truncated(number);
  if (static_cast<double>(whole) != number) {
    const auto narrow = static_cast<float>(number);
    return narrow == number ? PackTag(lua, 0xca, std::bit_cast<uint32_t>(narrow), 4)
                            : PackTag(lua, 0xcb, std::bit_cast<uint64_t>(number), 8);
  }
  const auto bits = static_cast<uint64_t>(whole);
  if (whole >= -32 && whole <= 127) return PackTag(lua, bits);
  const uint64_t magnitude = whole < 0 ? ~bits << 1 : bits;
  const unsigned log2 = magnitude <= UINT8_MAX ? 0 : magnitude <= UINT16_MAX ? 1 : magnitude <= UINT32_MAX ? 2 : 3;
  PackTag(lua, (whole < 0 ? 0xd0 : 0xcc) + log2, bits, size_t{1} << log2);
}

void PackValue(lua_State* lua, int depth);

void PackTable(lua_State* lua, int depth) {
  const int table = lua_gettop(lua);
  luaL_checkstack(lua, 4, "the table is nested too deeply");
  Charge(lua, 2 + 2 * TraversalCost(lua, table));
  uint64_t count = 0;
  double highest = 0;  // Infinite if a key is no index.
  for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1), ++count) {
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    highest = key >= 1 && key == std::floor(key) ? std::max(highest, key) : HUGE_VAL;
  }
  if (highest == static_cast<double>(count)) {
    PackSize(lua, count, 0x90, 15, 0xdc);
    for (int i = 1; i <= static_cast<int>(count); ++i) {
      lua_rawgeti(lua, table, i);
      PackValue(lua, depth + 1);
    }
    return;
  }
  PackSize(lua, count, 0x80, 15, 0xde);
  for (lua_pushnil(lua); lua_next(lua, table) != 0;) {
    lua_pushvalue(lua, -2);
    PackValue(lua, depth + 1);
    PackValue(lua, depth + 1);
  }
}

// Pops the value at the top.
void PackValue(lua_State* lua, int depth) {
  Charge(lua, 1);
  switch (lua_type(lua, -1)) {
    case LUA_TBOOLEAN: PackTag(lua, lua_toboolean(lua, -1) != 0 ? 0xc3 : 0xc2); break;
    case LUA_TNUMBER: PackNumber(lua, lua_tonumber(lua, -1)); break;
    case LUA_TTABLE: depth < kPackDepthMax ? PackTable(lua, depth) : PackTag(lua, 0xc0); break;
    case LUA_TSTRING: {
      const std::string_view text = CheckText(lua, -1);
      const size_t size = text.size();
      size > 31 && size <= UINT8_MAX ? PackTag(lua, 0xd9, size, 1) : PackSize(lua, size, 0xa0, 31, 0xda);
      AppendScratch(lua, text);
      break;
    }
    default: PackTag(lua, 0xc0); break;
  }
  lua_pop(lua, 1);
}

int PackMessages(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) > 0, 0, "MessagePack pack needs input.");
  SandboxOf(lua).scratch.clear();
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    lua_pushvalue(lua, i);
    PackValue(lua, 0);
  }
  PushText(lua, SandboxOf(lua).scratch);
  return 1;
}

struct MessageReader {
  std::string_view Take(uint64_t size) {
    if (size > rest.size()) Raise(lua, "Missing bytes in input.");
    const std::string_view part = rest.substr(0, size);
    rest.remove_prefix(size);
    return part;
  }

  uint64_t TakeNumber(unsigned size_log2) {
    uint64_t value = 0;
    for (const char byte : Take(uint64_t{1} << size_log2)) value = value << 8 | static_cast<uint8_t>(byte);
    return value;
  }

  void PushTable(uint64_t count, bool is_map, int depth) {
    if (depth == kUnpackDepthMax) {
      SandboxOf(lua).NoteLimit();
      Raise(lua, "The input is nested too deeply: the limit is 1000 levels.");
    }
    lua_newtable(lua);
    for (uint64_t i = 1; i <= count; ++i) {
      is_map ? PushValue(depth + 1) : lua_pushinteger(lua, static_cast<lua_Integer>(i));
      Charge(lua, StoreCost(lua, -2, -1));
      PushValue(depth + 1);
      lua_rawset(lua, -3);
    }
  }

  void PushValue(int depth) {
    Charge(lua, 2);
    luaL_checkstack(lua, 3, "too many values in the input");
    const auto tag = static_cast<unsigned>(TakeNumber(0));
    const auto among = [&](unsigned first, unsigned last) { return tag >= first && tag <= last; };
    if (tag <= 0x7f || tag >= 0xe0) return lua_pushinteger(lua, static_cast<int8_t>(tag));
    if (among(0x80, 0x9f)) return PushTable(tag & 15, tag < 0x90, depth);
    if (among(0xa0, 0xbf)) return PushText(lua, Take(tag & 31));
    if (tag == 0xc0) return lua_pushnil(lua);
    if (among(0xc2, 0xc3)) return lua_pushboolean(lua, tag == 0xc3 ? 1 : 0);
    if (among(0xc4, 0xc6)) return PushText(lua, Take(TakeNumber(tag - 0xc4)));
    if (tag == 0xca) return lua_pushnumber(lua, std::bit_cast<float>(static_cast<uint32_t>(TakeNumber(2))));
    if (tag == 0xcb) return lua_pushnumber(lua, std::bit_cast<double>(TakeNumber(3)));
    if (among(0xcc, 0xcf)) return lua_pushnumber(lua, static_cast<double>(TakeNumber(tag - 0xcc)));
    if (among(0xd0, 0xd3)) {
      const unsigned unused = 64 - (8u << (tag - 0xd0));
      return lua_pushinteger(lua, static_cast<int64_t>(TakeNumber(tag - 0xd0) << unused) >> unused);
    }
    if (among(0xd9, 0xdb)) return PushText(lua, Take(TakeNumber(tag - 0xd9)));
    if (among(0xdc, 0xdf)) return PushTable(TakeNumber(1 + (tag & 1)), tag >= 0xde, depth);
    Raise(lua, "Bad data format in input.");
  }

  lua_State* lua;
  std::string_view rest;
};

// Returns the next offset, or -1 at the end, and then the values.
int UnpackFrom(lua_State* lua, int64_t offset, int64_t count_max) {
  const std::string_view data = CheckText(lua, 1);
  if (offset < 0 || count_max < 0 || static_cast<size_t>(offset) > data.size()) {
    Raise(lua, "Invalid request to unpack: the offset or the limit is out of range.");
  }
  lua_settop(lua, 1);
  MessageReader reader{lua, data.substr(static_cast<size_t>(offset))};
  for (int64_t i = 0; i < count_max && !reader.rest.empty(); ++i) reader.PushValue(0);
  lua_pushinteger(lua, reader.rest.empty() ? -1 : static_cast<lua_Integer>(data.size() - reader.rest.size()));
  lua_replace(lua, 1);
  return lua_gettop(lua);
}

int UnpackAll(lua_State* lua) { return UnpackFrom(lua, 0, INT32_MAX) - 1; }
int UnpackOne(lua_State* lua) { return UnpackFrom(lua, OptionalPosition(lua, 2, 0), 1); }
int UnpackSome(lua_State* lua) { return UnpackFrom(lua, OptionalPosition(lua, 3, 0), OptionalPosition(lua, 2, -1)); }

}  // namespace

void PushMessagePackLibrary(lua_State* lua) {
  lua_newtable(lua);
  SetFunctions(
      lua, {{"pack", PackMessages}, {"unpack", UnpackAll}, {"unpack_one", UnpackOne}, {"unpack_limit", UnpackSome}});
}

}  // namespace dynamo::redis::scripting
