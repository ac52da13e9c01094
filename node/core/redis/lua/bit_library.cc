// The table `bit`, with the interface of LuaBitOp: operations on 32 bits, whose results are signed.
#include <algorithm>
#include <bit>
#include <cstdlib>

#include "node/core/redis/lua/libraries.h"
#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

// The sum leaves the rounded number, modulo 2^32, in the lowest bits of its mantissa.
uint32_t BitsAt(lua_State* lua, int index) {
  Charge(lua, 1 + CoercionCost(lua, index));
  return static_cast<uint32_t>(std::bit_cast<uint64_t>(luaL_checknumber(lua, index) + 0x1.8p52));
}

int ShiftAt(lua_State* lua, int index) { return static_cast<int>(BitsAt(lua, index) & 31); }

int PushBits(lua_State* lua, uint32_t bits) {
  lua_pushinteger(lua, static_cast<int32_t>(bits));
  return 1;
}

template <typename Operation>
int FoldBits(lua_State* lua) {
  uint32_t bits = BitsAt(lua, 1);
  for (int i = 2; i <= lua_gettop(lua); ++i) bits = Operation()(bits, BitsAt(lua, i));
  return PushBits(lua, bits);
}

int BitsAsHex(lua_State* lua) {
  uint32_t bits = BitsAt(lua, 1);
  const int64_t wanted = lua_isnone(lua, 2) ? 8 : static_cast<int32_t>(BitsAt(lua, 2));
  const char* digits = wanted < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  const auto size = static_cast<size_t>(std::min<int64_t>(std::abs(wanted), 8));
  char text[8];
  for (size_t i = size; i > 0; --i, bits >>= 4) text[i - 1] = digits[bits & 15];
  PushText(lua, {text, size});
  return 1;
}

int ShiftWithSign(lua_State* lua) {
  return PushBits(lua, static_cast<uint32_t>(static_cast<int32_t>(BitsAt(lua, 1)) >> ShiftAt(lua, 2)));
}

}  // namespace

void PushBitLibrary(lua_State* lua) {
  lua_newtable(lua);
  SetFunctions(lua, {
                        {"tobit", [](lua_State* l) { return PushBits(l, BitsAt(l, 1)); }},
                        {"bnot", [](lua_State* l) { return PushBits(l, ~BitsAt(l, 1)); }},
                        {"band", FoldBits<std::bit_and<>>},
                        {"bor", FoldBits<std::bit_or<>>},
                        {"bxor", FoldBits<std::bit_xor<>>},
                        {"lshift", [](lua_State* l) { return PushBits(l, BitsAt(l, 1) << ShiftAt(l, 2)); }},
                        {"rshift", [](lua_State* l) { return PushBits(l, BitsAt(l, 1) >> ShiftAt(l, 2)); }},
                        {"arshift", ShiftWithSign},
                        {"rol", [](lua_State* l) { return PushBits(l, std::rotl(BitsAt(l, 1), ShiftAt(l, 2))); }},
                        {"ror", [](lua_State* l) { return PushBits(l, std::rotr(BitsAt(l, 1), ShiftAt(l, 2))); }},
                        {"bswap", [](lua_State* l) { return PushBits(l, __builtin_bswap32(BitsAt(l, 1))); }},
                        {"tohex", BitsAsHex},
                    });
}

}  // namespace dynamo::redis::scripting
