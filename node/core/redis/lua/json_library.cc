// The table `cjson`: encode, decode and null, which behave as Lua CJSON with its default settings. Of the settings,
// only encode_number_precision can be changed.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "node/core/redis/lua/libraries.h"
#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

constexpr int kJsonDepthMax = 1000;
constexpr std::string_view kEscapedBytes = "\"\\/\b\f\n\r\t", kEscapeLetters = "\"\\/bfnrt";

void EncodeJsonText(lua_State* lua, std::string_view text) {
  std::string& out = SandboxOf(lua).scratch;
  Charge(lua, 1 + text.size() / 8);
  out += '"';
  for (const char byte : text) {
    const auto code = static_cast<uint8_t>(byte);
    if (code >= 0x20 && code != 0x7f && byte != '"' && byte != '\\' && byte != '/') {
      out += byte;
    } else if (const size_t at = kEscapedBytes.find(byte); at != std::string_view::npos) {
      const char escape[] = {'\\', kEscapeLetters[at]};
      AppendScratch(lua, {escape, sizeof escape});
    } else {
      const char escape[] = {'\\', 'u', '0', '0', static_cast<char>('0' + code / 16), "0123456789abcdef"[code % 16]};
      AppendScratch(lua, {escape, sizeof escape});
    }
  }
  AppendScratch(lua, "\"");
}

void EncodeJsonNumber(lua_State* lua, double number) {
  if (!std::isfinite(number)) Raise(lua, "Cannot serialise number: must not be NaN or Inf");
  Charge(lua, 4);
  char text[32];
  const char* end =
      std::to_chars(text, text + sizeof text, number, std::chars_format::general, SandboxOf(lua).json_digits).ptr;
  AppendScratch(lua, {text, static_cast<size_t>(end - text)});
}

// Of the table at the top; 0: it is an object.
int JsonArraySize(lua_State* lua) {
  double highest = 0, count = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), ++count) {
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    if (key < 1 || key != std::floor(key)) {
      lua_pop(lua, 2);
      return 0;
    }
    highest = std::max(highest, key);
  }
  if (highest > 10 && highest > 2 * count) Raise(lua, "Cannot serialise table: excessively sparse array");
  return static_cast<int>(highest);
}

void EncodeJsonValue(lua_State* lua, int depth);

void EncodeJsonTable(lua_State* lua, int depth) {
  if (depth > kJsonDepthMax) Raise(lua, "Cannot serialise, excessive nesting (1001)");
  luaL_checkstack(lua, 4, "the table is nested too deeply");
  Charge(lua, 2 * TraversalCost(lua, -1));
  if (const int size = JsonArraySize(lua); size > 0) {
    for (int i = 1; i <= size; ++i) {
      AppendScratch(lua, i == 1 ? "[" : ",");
      lua_rawgeti(lua, -1, i);
      EncodeJsonValue(lua, depth);
    }
    return AppendScratch(lua, "]");
  }
  AppendScratch(lua, "{");
  lua_pushnil(lua);
  for (bool first = true; lua_next(lua, -2) != 0; first = false) {
    if (!first) AppendScratch(lua, ",");
    if (lua_type(lua, -2) == LUA_TSTRING) {
      EncodeJsonText(lua, CheckText(lua, -2));
    } else if (lua_type(lua, -2) == LUA_TNUMBER) {
      AppendScratch(lua, "\"");
      EncodeJsonNumber(lua, lua_tonumber(lua, -2));
      AppendScratch(lua, "\"");
    } else {
      Raise(lua, "Cannot serialise %s: table key must be a number or string", luaL_typename(lua, -2));
    }
    AppendScratch(lua, ":");
    EncodeJsonValue(lua, depth);
  }
  AppendScratch(lua, "}");
}

// Pops the value at the top.
void EncodeJsonValue(lua_State* lua, int depth) {
  switch (lua_type(lua, -1)) {
    case LUA_TNIL:
    case LUA_TLIGHTUSERDATA: AppendScratch(lua, "null"); break;
    case LUA_TBOOLEAN: AppendScratch(lua, lua_toboolean(lua, -1) != 0 ? "true" : "false"); break;
    case LUA_TNUMBER: EncodeJsonNumber(lua, lua_tonumber(lua, -1)); break;
    case LUA_TSTRING: EncodeJsonText(lua, CheckText(lua, -1)); break;
    case LUA_TTABLE: EncodeJsonTable(lua, depth + 1); break;
    default: Raise(lua, "Cannot serialise %s: type not supported", luaL_typename(lua, -1));
  }
  lua_pop(lua, 1);
}

int EncodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  SandboxOf(lua).scratch.clear();
  EncodeJsonValue(lua, 0);
  PushText(lua, SandboxOf(lua).scratch);
  return 1;
}

// Relies on the zero byte behind every string of Lua.
struct JsonTextReader {
  [[noreturn]] void Fail(const char* expected) const {
    Raise(lua, "%s",
          lua_pushfstring(lua, "Expected %s but found %s at character %d", expected,
                          at == end ? "T_END" : "invalid token", static_cast<int>(at - begin + 1)));
  }

  void SkipBlanks() {
    while (*at == ' ' || *at == '\t' || *at == '\n' || *at == '\r') ++at;
  }

  bool Take(std::string_view word) {
    if (!std::string_view(at, end).starts_with(word)) return false;
    at += word.size();
    return true;
  }

  bool TakeToken(std::string_view token) {
    SkipBlanks();
    return Take(token);
  }

  uint32_t TakeCodeUnit() {
    uint32_t unit = 0;
    if (end - at < 4 || std::from_chars(at, at + 4, unit, 16).ptr != at + 4) Fail("four hexadecimal digits");
    at += 4;
    return unit;
  }

  void AppendCodePoint(std::string* out) {
    uint32_t point = TakeCodeUnit();
    if (point >> 11 == 0xd800 >> 11) {
      const uint32_t low = point < 0xdc00 && Take("\\u") ? TakeCodeUnit() : 0;
      if (low >> 10 != 0xdc00 >> 10) Fail("a pair of surrogates");
      point = 0x10000 + ((point & 0x3ff) << 10 | (low & 0x3ff));
    }
    const int more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
    *out += static_cast<char>((more == 0 ? 0 : 0xff80 >> more) | point >> 6 * more);
    for (int i = more - 1; i >= 0; --i) *out += static_cast<char>(0x80 | (point >> 6 * i & 0x3f));
  }

  // After the opening quote.
  void PushString() {
    std::string& out = SandboxOf(lua).scratch;
    out.clear();
    while (*at != '"') {
      if (*at == '\0') Fail("the end of the string");
      if (*at != '\\') {
        out += *at++;
      } else if (Take("\\u")) {
        AppendCodePoint(&out);
      } else {
        const size_t letter = kEscapeLetters.find(at[1]);
        if (letter == std::string_view::npos) Fail("an escape code");
        out += kEscapedBytes[letter];
        at += 2;
      }
    }
    ++at;
    PushText(lua, out);
  }

  void PushArray(int depth) {
    lua_newtable(lua);
    if (TakeToken("]")) return;
    int index = 0;
    do {
      PushValue(depth);
      lua_rawseti(lua, -2, ++index);
    } while (TakeToken(","));
    if (!Take("]")) Fail("comma or array end");
  }

  void PushObject(int depth) {
    lua_newtable(lua);
    if (TakeToken("}")) return;
    do {
      if (!TakeToken("\"")) Fail("object key string");
      PushString();
      Charge(lua, LookupCost(lua, -2, -1));
      if (!TakeToken(":")) Fail("colon");
      PushValue(depth);
      lua_rawset(lua, -3);
    } while (TakeToken(","));
    if (!Take("}")) Fail("comma or object end");
  }

  void PushValue(int depth) {
    Charge(lua, 3);
    luaL_checkstack(lua, 4, "the input is nested too deeply");
    SkipBlanks();
    if (*at == '[' || *at == '{') {
      if (depth == kJsonDepthMax) Raise(lua, "Found too many nested data structures (1001)");
      return *at++ == '[' ? PushArray(depth + 1) : PushObject(depth + 1);
    }
    if (Take("\"")) return PushString();
    if (Take("true")) return lua_pushboolean(lua, 1);
    if (Take("false")) return lua_pushboolean(lua, 0);
    if (Take("null")) return lua_pushlightuserdata(lua, nullptr);
    char* stop = nullptr;
    const double number = std::strtod(at, &stop);
    if (stop == at || *at == '.') Fail("value");
    at = stop;
    lua_pushnumber(lua, number);
  }

  lua_State* lua;
  const char *begin, *at, *end;
};

int DecodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const std::string_view text = CheckText(lua, 1);
  Charge(lua, text.size() / 8);
  JsonTextReader reader{lua, text.data(), text.data(), text.data() + text.size()};
  reader.PushValue(0);
  reader.SkipBlanks();
  if (reader.at != reader.end) reader.Fail("the end");
  return 1;
}

int SetJsonDigits(lua_State* lua) {
  const int64_t digits = OptionalPosition(lua, 1, SandboxOf(lua).json_digits);
  luaL_argcheck(lua, digits >= 1 && digits <= 14, 1, "expected integer between 1 and 14");
  SandboxOf(lua).json_digits = static_cast<int>(digits);
  lua_pushinteger(lua, digits);
  return 1;
}

}  // namespace

void PushJsonLibrary(lua_State* lua) {
  lua_newtable(lua);
  SetFunctions(lua, {{"encode", EncodeJson}, {"decode", DecodeJson}, {"encode_number_precision", SetJsonDigits}});
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
}

}  // namespace dynamo::redis::scripting
