#include "node/core/redis/lua/script.h"

#include <fmt/core.h>

#include <algorithm>

#include "node/core/redis/lua/libraries.h"
#include "node/core/redis/lua/result.h"
#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis {
namespace scripting {
namespace {

// Removes the text up to the first separator, and the separator.
std::string_view TakeUntil(std::string_view* text, char separator) {
  const std::string_view part = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(part.size() + 1, text->size()));
  return part;
}

[[noreturn]] void RaiseAbout(lua_State* lua, const char* format, std::string_view word) {
  PushText(lua, word.substr(0, 100));
  Raise(lua, format, lua_tostring(lua, -1));
}

// Reads a first line "#!lua flags=a,b", and returns the rest. The line end stays, for the numbers of the lines.
std::string_view ReadShebang(lua_State* lua, std::string_view text) {
  if (!text.starts_with("#!")) return text;
  const size_t end = text.find('\n');
  if (end == std::string_view::npos) Raise(lua, "Invalid script shebang");
  std::string_view line = text.substr(0, text[end - 1] == '\r' ? end - 1 : end);
  if (const auto engine = TakeUntil(&line, ' '); engine != "#!lua") {
    RaiseAbout(lua, "Unexpected engine in script shebang: %s", engine);
  }
  while (!line.empty()) {
    std::string_view option = TakeUntil(&line, ' ');
    if (option.empty()) continue;
    if (!option.starts_with("flags=")) RaiseAbout(lua, "Unknown lua shebang option: %s", option);
    for (TakeUntil(&option, '='); !option.empty();) {
      const std::string_view flag = TakeUntil(&option, ',');
      if (flag == "no-writes") {
        SandboxOf(lua).read_only = true;
      } else if (flag != "allow-oom" && flag != "allow-stale" && flag != "no-cluster" &&
                 flag != "allow-cross-slot-keys") {
        RaiseAbout(lua, "Unexpected flag in script shebang: %s", flag);
      }
    }
  }
  return text.substr(end);
}

// At each of these words the compiler may walk a list of the jumps of all earlier ones.
uint64_t JumpListCost(std::string_view text) {
  const auto in_name = [&](size_t at) { return at < text.size() && (text[at] | 32) >= 'a' && (text[at] | 32) <= 'z'; };
  uint64_t jumps = 0;
  for (const std::string_view word : {"and", "or", "elseif", "break"}) {
    for (size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) {
      if (!in_name(at - 1) && !in_name(at + word.size())) ++jumps;
    }
  }
  return jumps * jumps / 24;
}

// Gives the compiler the text in pieces, and between them charges for names and constants with equal hashes.
const char* NextPiece(lua_State* lua, void* user, size_t* size) {
  constexpr size_t kPieceBytes = 32u << 10;
  auto* rest = static_cast<std::string_view*>(user);
  const char* piece = rest->data();
  *size = std::min(rest->size(), kPieceBytes);
  rest->remove_prefix(*size);
  if (rest->empty()) return piece;
  SandboxOf(lua).CountTime();
  Charge(lua, InterningCostOfAll(lua));
  // The compiler keeps the constants of each open function as the keys of a table on the stack.
  for (int i = 1; i <= lua_gettop(lua); ++i) Charge(lua, GrowthCost(lua, i));
  return piece;
}

int AppendCode(lua_State* /*lua*/, const void* piece, size_t size, void* code) {
  static_cast<Bytes*>(code)->append(static_cast<const char*>(piece), size);
  return 0;
}

// Of the function at the top. Raises no error.
Bytes CodeOf(lua_State* lua) {
  Bytes code;
  lua_dump(lua, AppendCode, &code);
  return code;
}

// Pushes the script as a function.
void Compile(lua_State* lua) {
  Sandbox& sandbox = SandboxOf(lua);
  CompiledScripts* const kept = sandbox.call.compiled;
  std::string_view text = sandbox.call.text;
  Charge(lua, text.size());
  text = ReadShebang(lua, text);
  const uint64_t work_before = *sandbox.work;
  if (const CompiledScripts::Compiled* compiled = kept != nullptr ? kept->Find(sandbox.call.text) : nullptr) {
    // A script must reach its limit of work at the same point, whether it was kept or not.
    const uint64_t work = compiled->work;
    if (luaL_loadbuffer(lua, compiled->code.data(), compiled->code.size(), "@user_script") != 0) lua_error(lua);
    Charge(lua, work - std::min(work, *sandbox.work - work_before));
    return;
  }
  // Lua would load bytecode, which it does not verify.
  if (text.starts_with(LUA_SIGNATURE[0])) Raise(lua, "Error compiling script: a script must be text, not bytecode");

  Charge(lua, JumpListCost(text));
  if (lua_load(lua, NextPiece, &text, "@user_script") != 0) {
    Raise(lua, "Error compiling script (new function): %s", lua_tostring(lua, -1));
  }
  if (kept != nullptr && sandbox.passed == Limit::kNone)
    kept->Add(sandbox.call.text, {CodeOf(lua), *sandbox.work - work_before});
}

// The __index of the globals. It opens a library at its first use.
int MissingGlobal(lua_State* lua) {
  constexpr std::pair<std::string_view, void (*)(lua_State*)> kLibraries[] = {{"cjson", PushJsonLibrary},
                                                                              {"cmsgpack", PushMessagePackLibrary},
                                                                              {"struct", PushStructLibrary},
                                                                              {"bit", PushBitLibrary}};
  const std::string_view wanted = CheckText(lua, 2);
  for (const auto& [name, push] : kLibraries) {
    if (name != wanted) continue;
    push(lua);
    lua_pushvalue(lua, 2);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, LUA_GLOBALSINDEX);
    return 1;
  }
  RaiseAbout(lua, "Script attempted to access nonexistent global variable '%s'", wanted);
}

void SetWords(lua_State* lua, const char* name, std::span<const Bytes> words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  int index = 0;
  for (const Bytes& word : words) {
    PushText(lua, word);
    lua_rawseti(lua, -2, ++index);
  }
  lua_setglobal(lua, name);
}

void BeforeInstruction(lua_State* lua, lua_Debug* /*where*/) {
  Sandbox& sandbox = SandboxOf(lua);
  if (sandbox.memory_bytes > sandbox.collect_above_bytes) CollectGarbage(lua);
  if (!sandbox.Spend(InstructionCost(lua, &sandbox.joined_register))) Charge(lua, 0);
}

int CompileOnly(lua_State* lua) {
  Compile(lua);
  return 0;
}

int CompileAndRun(lua_State* lua) {
  Sandbox& sandbox = SandboxOf(lua);
  OpenStandardLibraries(lua);
  PushRedisLibrary(lua);
  lua_setglobal(lua, "redis");
  SetWords(lua, "KEYS", sandbox.call.keys);
  SetWords(lua, "ARGV", sandbox.call.arguments);
  lua_createtable(lua, 0, 1);
  SetFunctions(lua, {{"__index", MissingGlobal}});
  lua_setmetatable(lua, LUA_GLOBALSINDEX);
  Compile(lua);
  lua_sethook(lua, BeforeInstruction, LUA_MASKCOUNT, 1);
  if (lua_pcall(lua, 0, 1, 0) == 0) {
    StoreResult(lua);
    return 0;
  }
  if (lua_istable(lua, -1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == LUA_TSTRING) {
      const std::string_view text = CheckText(lua, -1);
      sandbox.reply = Reply::Error(Bytes(text));
      return 0;
    }
    lua_pushnil(lua);
  }
  if (lua_isstring(lua, -1) != 0) CheckText(lua, -1);
  return lua_error(lua);
}

Reply RunProtected(const ScriptCall& call, lua_CFunction function) {
  Sandbox sandbox(call);
  if (sandbox.lua == nullptr) return Reply::Error("ERR no memory for the script");
  const bool done = lua_cpcall(sandbox.lua, function, nullptr) == 0;
  sandbox.CountTime();
  if (sandbox.passed != Limit::kNone) sandbox.NoteLimit();
  if (sandbox.passed == Limit::kWork) {
    // The charge that passed the limit may be for far more than was done.
    *sandbox.work = std::min(*sandbox.work, sandbox.work_at_start + 2 * kScriptWorkMax);
    return Reply::Error(
        fmt::format("ERR the script runs for too long: the limit is {} units of work or {} s, see docs/redis.md",
                    kScriptWorkMax, kScriptTimeMax.count()));
  }
  if (sandbox.passed == Limit::kMemory) {
    return Reply::Error(fmt::format("ERR not enough memory: the limit of a script is {} MiB", kMemoryBytesMax >> 20));
  }
  if (done) return std::move(sandbox.reply);
  const bool has_text = lua_type(sandbox.lua, -1) == LUA_TSTRING;
  return Reply::Error(fmt::format("ERR {}", has_text ? lua_tostring(sandbox.lua, -1) : "the script has failed"));
}

}  // namespace
}  // namespace scripting

Reply RunScript(const ScriptCall& call) { return scripting::RunProtected(call, scripting::CompileAndRun); }

std::optional<Reply> CheckScript(std::string_view text, Duration (*thread_time)()) {
  ScriptCall call;
  call.text = text;
  call.thread_time = thread_time;
  Reply reply = scripting::RunProtected(call, scripting::CompileOnly);
  if (!reply.is_error()) return std::nullopt;
  return reply;
}

}  // namespace dynamo::redis
