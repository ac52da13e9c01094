// The table `redis`: commands, and their replies as Lua values.
#include <cstdlib>

#include "node/core/redis/lua/libraries.h"
#include "node/core/redis/lua/result.h"
#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

constexpr uint64_t kCommandUnits = 8;

// Replaces the value at the top by {field = value}.
void WrapInField(lua_State* lua, const char* field) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, field);
}

int PushTextInField(lua_State* lua, const char* field, std::string_view text) {
  PushText(lua, text);
  WrapInField(lua, field);
  return 1;
}

void PushReply(lua_State* lua, ReplyView reply, bool typed);

void PushReplyItems(lua_State* lua, ReplyView reply, bool typed) {
  luaL_checkstack(lua, 6, "the reply is nested too deeply");
  if (!typed || reply.kind == ReplyKind::kArray) {
    lua_createtable(lua, static_cast<int>(reply.number), 0);
    for (int i = 1; reply.number > 0; ++i) {
      PushReply(lua, reply.TakeItem(), typed);
      lua_rawseti(lua, -2, i);
    }
    return;
  }
  const bool is_map = reply.kind == ReplyKind::kMap;
  lua_newtable(lua);
  while (reply.number > (is_map ? 1 : 0)) {
    PushReply(lua, reply.TakeItem(), typed);
    Charge(lua, LookupCost(lua, -2, -1));
    is_map ? PushReply(lua, reply.TakeItem(), typed) : lua_pushboolean(lua, 1);
    lua_rawset(lua, -3);
  }
  WrapInField(lua, is_map ? "map" : "set");
}

// `typed`: as in version 3 of the protocol.
void PushReply(lua_State* lua, ReplyView reply, bool typed) {
  switch (reply.kind) {
    case ReplyKind::kNull:
    case ReplyKind::kNullArray: return typed ? lua_pushnil(lua) : lua_pushboolean(lua, 0);
    case ReplyKind::kStatus: PushTextInField(lua, "ok", reply.text); return;
    case ReplyKind::kError: PushTextInField(lua, "err", reply.text); return;
    case ReplyKind::kInteger: return lua_pushinteger(lua, reply.number);
    case ReplyKind::kBulk:
    case ReplyKind::kBigNumber: return PushText(lua, reply.text);
    case ReplyKind::kVerbatim: return PushText(lua, reply.text.substr(kVerbatimPrefixBytes));
    case ReplyKind::kBoolean:
      return typed ? lua_pushboolean(lua, reply.number != 0) : lua_pushinteger(lua, reply.number);
    case ReplyKind::kDouble:
      PushText(lua, reply.text);
      if (!typed) return;
      lua_pushnumber(lua, std::strtod(lua_tostring(lua, -1), nullptr));
      lua_replace(lua, -2);
      return WrapInField(lua, "double");
    case ReplyKind::kArray:
    case ReplyKind::kSet:
    case ReplyKind::kMap: return PushReplyItems(lua, reply, typed);
  }
}

// Takes the words from the stack. Raises no error.
Reply RunCommand(lua_State* lua, Sandbox& sandbox) {
  const int count = lua_gettop(lua);
  if (count == 0) return Reply::Error("ERR Please specify at least one argument for this redis lib call");
  std::vector<Bytes> words;
  words.reserve(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {
      words.push_back(ExactText(lua_tonumber(lua, i)));
    } else if (lua_type(lua, i) == LUA_TSTRING) {
      words.emplace_back(lua_tostring(lua, i), lua_objlen(lua, i));
    } else {
      return Reply::Error("ERR Lua redis lib command arguments must be strings or integers");
    }
  }
  sandbox.Tick(kTicksPerTiming / 4);
  return sandbox.call.command(std::move(words), sandbox.protocol, sandbox.read_only);
}

int ProtectedCall(lua_State* lua) {
  Sandbox& sandbox = SandboxOf(lua);
  uint64_t cost = kCommandUnits;
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    cost += 2 + (lua_type(lua, i) == LUA_TSTRING ? lua_objlen(lua, i) / kCodedBytesPerUnit : 2);
  }
  Charge(lua, cost);
  sandbox.reply = RunCommand(lua, sandbox);
  Charge(lua, sandbox.reply.bytes() / kCodedBytesPerUnit);
  PushReply(lua, sandbox.reply.view(), sandbox.protocol == 3);
  return 1;
}

int RaisingCall(lua_State* lua) {
  ProtectedCall(lua);
  return SandboxOf(lua).reply.is_error() ? lua_error(lua) : 1;
}

int StatusReply(lua_State* lua) { return PushTextInField(lua, "ok", CheckText(lua, 1)); }

int ErrorReply(lua_State* lua) {
  std::string_view text = CheckText(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  Charge(lua, text.size() / kCodedBytesPerUnit);
  // As in Redis, the first of several words is the code of the error.
  SandboxOf(lua).scratch.assign(text.find(' ') == std::string_view::npos ? "ERR " : "").append(text);
  return PushTextInField(lua, "err", SandboxOf(lua).scratch);
}

int Sha1OfText(lua_State* lua) {
  if (lua_gettop(lua) != 1) Raise(lua, "wrong number of arguments");
  const std::string_view text = lua_isstring(lua, 1) != 0 ? CheckText(lua, 1) : "";
  Charge(lua, 20 + text.size() / kCodedBytesPerUnit);
  SandboxOf(lua).scratch = Sha1Hex(text);
  PushText(lua, SandboxOf(lua).scratch);
  return 1;
}

int SetProtocol(lua_State* lua) {
  const int64_t version = OptionalPosition(lua, 1, 0);
  if (version != 2 && version != 3) Raise(lua, "RESP version must be 2 or 3.");
  SandboxOf(lua).protocol = static_cast<int>(version);
  return 0;
}

int ReturnNothing(lua_State* /*lua*/) { return 0; }

int ReturnTrue(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

}  // namespace

void PushRedisLibrary(lua_State* lua) {
  lua_createtable(lua, 0, 20);
  // Core has no log, and every write is replicated.
  SetFunctions(lua, {{"call", RaisingCall},
                     {"pcall", ProtectedCall},
                     {"status_reply", StatusReply},
                     {"error_reply", ErrorReply},
                     {"sha1hex", Sha1OfText},
                     {"setresp", SetProtocol},
                     {"log", ReturnNothing},
                     {"set_repl", ReturnNothing},
                     {"replicate_commands", ReturnTrue}});
  constexpr std::pair<const char*, int> kConstants[] = {
      {"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2},   {"LOG_WARNING", 3}, {"REPL_NONE", 0},
      {"REPL_AOF", 1},  {"REPL_SLAVE", 2},  {"REPL_REPLICA", 2}, {"REPL_ALL", 3},    {"REDIS_VERSION_NUM", 0x070200}};
  for (const auto& [name, value] : kConstants) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  lua_pushliteral(lua, "7.2.0");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace dynamo::redis::scripting
