// Turns Lua values into what leaves a script.
#pragma once

#include <string>

struct lua_State;

namespace dynamo::redis::scripting {

// Sets the reply of the Sandbox to the value at the top of the stack, and charges for its size. May raise an error.
void StoreResult(lua_State* lua);

// A whole number with all its digits, any other as the shortest text that reads back as it.
std::string ExactText(double number);

}  // namespace dynamo::redis::scripting
