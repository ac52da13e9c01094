// What a script can call. All of it charges the Sandbox for its work.
//
// The patterns, cjson, cmsgpack, struct and bit are written here, because the usual C modules cannot be charged or
// stopped while they run, and some allocate memory past Lua's allocator.
#pragma once

struct lua_State;

namespace dynamo::redis::scripting {

// Replaces the globals by the allowed parts of Lua's base, string, table and math libraries.
void OpenStandardLibraries(lua_State* lua);
// Adds find, match, gmatch and gsub to the table at the top.
void AddPatternFunctions(lua_State* lua);

// Each pushes the table of a library.
void PushRedisLibrary(lua_State* lua);
void PushJsonLibrary(lua_State* lua);
void PushMessagePackLibrary(lua_State* lua);
void PushStructLibrary(lua_State* lua);
void PushBitLibrary(lua_State* lua);

}  // namespace dynamo::redis::scripting
