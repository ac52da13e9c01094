#include "node/core/redis/lua/result.h"

#include <fmt/core.h>

#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

constexpr int kResultDepthMax = 100;
constexpr const char* kResultFields[] = {"err",    "ok",    "double", "map", "set", "big_number", "verbatim_string",
                                         "string", "format"};
enum ResultField : uint8_t {
  kErrorField,
  kStatusField,
  kDoubleField,
  kMapField,
  kSetField,
  kBigNumberField,
  kVerbatimField,
  kStringField,
  kFormatField
};

// Calls nothing of Lua that allocates, so no error jumps over its replies. For that the stack has room for the greatest
// depth, and holds kResultFields from `first_field` on.
struct ResultReader {
  // Pops the value at the top.
  Reply Take(int depth) {
    const int value = lua_gettop(lua);
    Reply reply = Going(3) ? Read(value, depth) : Reply();
    lua_settop(lua, value - 1);
    return reply;
  }

  bool Going(uint64_t units) { return sandbox.Spend(units) && !too_deep; }

  Bytes TextAtTop() {
    const size_t size = lua_objlen(lua, -1);
    return Going(size / kCodedBytesPerUnit) ? Bytes(lua_tostring(lua, -1), size) : Bytes();
  }

  Reply Read(int value, int depth) {
    switch (lua_type(lua, value)) {
      case LUA_TNUMBER: return Reply::Integer(Truncated(lua_tonumber(lua, value)));
      case LUA_TSTRING: return Reply::Bulk(TextAtTop());
      case LUA_TTABLE: return ReadTable(value, depth);
      case LUA_TBOOLEAN:
        if (sandbox.protocol == 3) return Reply::Boolean(lua_toboolean(lua, value) != 0);
        return lua_toboolean(lua, value) != 0 ? Reply::Integer(1) : Reply::Null();
      default: return Reply::Null();
    }
  }

  // Pushes the field if it has the type.
  bool PushField(int table, ResultField field, int type) {
    sandbox.Spend(1 + LookupCost(lua, table, first_field + field));
    lua_pushvalue(lua, first_field + field);
    lua_rawget(lua, table);
    if (lua_type(lua, -1) == type) return true;
    lua_pop(lua, 1);
    return false;
  }

  Reply ReadTable(int table, int depth) {
    if (PushField(table, kErrorField, LUA_TSTRING)) return Reply::Error(TextAtTop());
    if (PushField(table, kStatusField, LUA_TSTRING)) return Reply::Status(TextAtTop());
    if (PushField(table, kDoubleField, LUA_TNUMBER)) return Reply::Double(ExactText(lua_tonumber(lua, -1)));
    if (PushField(table, kBigNumberField, LUA_TSTRING)) return Reply::BigNumber(TextAtTop());
    if (PushField(table, kVerbatimField, LUA_TTABLE)) {
      const int verbatim = lua_gettop(lua);
      const Bytes format = PushField(verbatim, kFormatField, LUA_TSTRING) ? TextAtTop() : "txt";
      if (PushField(verbatim, kStringField, LUA_TSTRING)) return Reply::Verbatim(TextAtTop(), format);
    }
    if (depth == kResultDepthMax) {
      too_deep = true;
      return {};
    }
    if (PushField(table, kMapField, LUA_TTABLE)) return ReadEntries(Reply::Map(), depth);
    if (PushField(table, kSetField, LUA_TTABLE)) return ReadEntries(Reply::Set(), depth);
    Reply array = Reply::Array();
    for (int i = 1; Going(0); ++i) {
      lua_rawgeti(lua, table, i);
      if (lua_isnil(lua, -1)) break;
      TakeInto(&array, depth);
    }
    return array;
  }

  Reply ReadEntries(Reply entries, int depth) {
    const int table = lua_gettop(lua);
    sandbox.Spend(TraversalCost(lua, table));
    for (lua_pushnil(lua); Going(0) && lua_next(lua, table) != 0;) {
      lua_pushvalue(lua, -2);
      TakeInto(&entries, depth);
      entries.kind() == ReplyKind::kMap ? TakeInto(&entries, depth) : lua_pop(lua, 1);
    }
    return entries;
  }

  void TakeInto(Reply* parent, int depth) {
    const Reply item = Take(depth + 1);
    if (Going(item.bytes() / kCopiedBytesPerUnit)) parent->Add(item);
  }

  lua_State* lua;
  Sandbox& sandbox;
  int first_field;
  bool too_deep = false;
};

}  // namespace

void StoreResult(lua_State* lua) {
  const int value = lua_gettop(lua);
  ResultReader reader{lua, SandboxOf(lua), value + 1};
  if (lua_istable(lua, value)) {
    for (const char* field : kResultFields) lua_pushstring(lua, field);
    luaL_checkstack(lua, 6 * (kResultDepthMax + 2), "no room for the result");
    lua_pushvalue(lua, value);
  }
  reader.sandbox.reply = reader.Take(0);
  if (reader.too_deep) {
    reader.sandbox.NoteLimit();
    reader.sandbox.reply = Reply::Error(
        fmt::format("ERR the result of the script is nested too deeply: the limit is {} levels", kResultDepthMax));
  }
}

std::string ExactText(double number) {
  const int64_t whole = Truncated(number);
  return static_cast<double>(whole) == number ? std::to_string(whole) : fmt::format("{}", number);
}

}  // namespace dynamo::redis::scripting
