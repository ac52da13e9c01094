// The cost of what Lua's virtual machine does, in the units of kScriptWorkMax.
//
// One instruction can join, compare or parse megabytes without allocating, or walk a long chain of equal hashes. Lua's
// API does not show that, so these functions read the structures of Lua 5.1.5, the last release of 5.1. They change
// nothing and raise no error. Arguments are indexes of Lua's stack; a value of another type than expected costs
// nothing.
//
// Whatever is not priced here is limited by the processor time of the script. That is read only between instructions,
// at allocations and in the loops of libraries, so what can take seconds in one go must have a price.
#pragma once

#include <cstdint>

struct lua_State;

namespace dynamo::redis::scripting {

// Of the instruction that is about to run; for a count hook. *joined_register carries state from call to call.
uint64_t InstructionCost(lua_State* lua, int* joined_register);

uint64_t CoercionCost(lua_State* lua, int text);  // To read a string as a number.
uint64_t ComparisonCost(lua_State* lua, int left, int right);
uint64_t InterningCost(lua_State* lua, int text);  // To find a string among all strings.
uint64_t InterningCostOfAll(lua_State* lua);       // To have found all strings, and to compute this.
uint64_t LookupCost(lua_State* lua, int table, int key);
uint64_t StoreCost(lua_State* lua, int table, int key);  // Includes rebuilding the table, if it is full.
uint64_t ItemCost(lua_State* lua, int table, int index);
uint64_t ItemStoreCost(lua_State* lua, int table, int index);
// Whether both cost nothing for all these items.
bool AreInArray(lua_State* lua, int table, int64_t first, int64_t last);
uint64_t GrowthCost(lua_State* lua, int table);  // Of the numbers whose hashes meet once the table has doubled.
uint64_t LengthCost(lua_State* lua, int table);
uint64_t TraversalCost(lua_State* lua, int table);
// Of lua_next from one key to the other, over empty slots. nil stands for the beginning and for the end.
uint64_t StepCost(lua_State* lua, int table, int from_key, int to_key);

}  // namespace dynamo::redis::scripting
