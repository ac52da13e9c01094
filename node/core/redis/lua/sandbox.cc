#include "node/core/redis/lua/sandbox.h"

#include <algorithm>
#include <cstdlib>

#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

void* Allocate(void* user, void* old, size_t old_size, size_t size) {
  Sandbox& sandbox = *static_cast<Sandbox*>(user);
  if (size == 0) {
    std::free(old);
    sandbox.memory_bytes -= old_size;
    return nullptr;
  }
  if (size > old_size) {
    if (sandbox.passed != Limit::kNone) return nullptr;
    if (size - old_size > kMemoryBytesMax - sandbox.memory_bytes) {
      sandbox.passed = Limit::kMemory;
      return nullptr;
    }
    // Lua may be about to fill the block slowly, as when it rebuilds a table.
    sandbox.Tick(size / kScannedBytesPerUnit);
    // This pays for the garbage collector too, whose work follows what is allocated.
    if (!sandbox.Spend(6 + size / kCopiedBytesPerUnit)) return nullptr;
  }
  void* block = std::realloc(old, size);
  if (block != nullptr) sandbox.memory_bytes += size - old_size;
  return block;
}

}  // namespace

Sandbox::Sandbox(const ScriptCall& script_call)
    : call(script_call),
      work(call.work != nullptr ? call.work : &own_work),
      work_at_start(*work),
      time_at_start(call.thread_time != nullptr ? call.thread_time() : Duration()),
      lua(lua_newstate(Allocate, this)) {}

Sandbox::~Sandbox() {
  if (lua != nullptr) lua_close(lua);
}

void Sandbox::CountTime() {
  ticks = 0;
  if (call.thread_time == nullptr) return;
  const auto used = static_cast<uint64_t>((call.thread_time() - time_at_start).count());
  *work = std::max(*work, work_at_start + used * kScriptWorkMax / uint64_t{Duration(kScriptTimeMax).count()});
}

Sandbox& SandboxOf(lua_State* lua) {
  void* user = nullptr;
  lua_getallocf(lua, &user);
  return *static_cast<Sandbox*>(user);
}

void Charge(lua_State* lua, uint64_t units) {
  // The allocator refuses this. Unlike lua_error, that skips the handler of xpcall, which would run uncounted when the
  // error comes from the hook.
  if (!SandboxOf(lua).Spend(units)) lua_newuserdata(lua, 1);
}

void CollectGarbage(lua_State* lua) {
  constexpr size_t kLiveBytesPerUnit = 64, kBytesBetweenMin = kMemoryBytesMax / 16;
  Sandbox& sandbox = SandboxOf(lua);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  const size_t live = sandbox.memory_bytes;
  sandbox.collect_above_bytes = live + std::max(kBytesBetweenMin, (kMemoryBytesMax - live) / 3);
  Charge(lua, live / kLiveBytesPerUnit);
}

void Raise(lua_State* lua, const char* format, const char* detail) {
  luaL_error(lua, format, detail);
  std::abort();
}

void CheckFits(lua_State* lua, uint64_t bytes) {
  if (bytes <= kMemoryBytesMax) return;
  SandboxOf(lua).passed = Limit::kMemory;
  Charge(lua, 0);
}

std::string_view CheckText(lua_State* lua, int index) {
  if (lua_type(lua, index) == LUA_TNUMBER) Charge(lua, kNumberTextUnits);
  size_t size = 0;
  const char* text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

int64_t OptionalPosition(lua_State* lua, int index, int64_t absent) {
  if (lua_isnoneornil(lua, index)) return absent;
  Charge(lua, CoercionCost(lua, index));
  return Truncated(std::min(std::max(double{INT32_MIN}, luaL_checknumber(lua, index)), double{INT32_MAX}));
}

int64_t Truncated(double number) {
  return number >= -0x1p63 && number < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN;
}

void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.empty() ? "" : text.data(), text.size());
  Charge(lua, 1 + text.size() / kCopiedBytesPerUnit + InterningCost(lua, -1));
}

void AppendScratch(lua_State* lua, std::string_view text) {
  std::string& scratch = SandboxOf(lua).scratch;
  CheckFits(lua, scratch.size() + text.size());
  Charge(lua, 1 + text.size() / kCopiedBytesPerUnit);
  scratch += text;
}

void PushItem(lua_State* lua, int table, int64_t index) {
  Charge(lua, ItemCost(lua, table, static_cast<int>(index)));
  lua_rawgeti(lua, table, static_cast<int>(index));
}

void SetItem(lua_State* lua, int table, int64_t index) {
  Charge(lua, ItemStoreCost(lua, table, static_cast<int>(index)));
  lua_rawseti(lua, table, static_cast<int>(index));
}

void SetFunctions(lua_State* lua, std::initializer_list<luaL_Reg> functions) {
  for (const auto& [name, function] : functions) {
    lua_pushcfunction(lua, function);
    lua_setfield(lua, -2, name);
  }
}

}  // namespace dynamo::redis::scripting
