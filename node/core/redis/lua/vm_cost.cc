#include "node/core/redis/lua/vm_cost.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <vector>

#include "node/core/redis/lua/sandbox.h"

namespace dynamo::redis::scripting {
namespace {

static_assert(std::string_view(LUA_RELEASE) == "Lua 5.1.5" && sizeof(void*) == 8);

// The leading fields of Lua's structures.
struct VmString {
  const VmString* next;
  uint8_t type, marks, reserved;
  uint32_t hash;
  size_t size;  // The bytes follow.
};
struct VmTable;
struct VmClosure;
struct VmValue {
  union {
    const void* pointer;
    const VmString* string;
    const VmTable* table;
    const VmClosure* closure;
    double number;
    int boolean;
  };
  int type;
};
struct VmNode {
  VmValue value;
  VmValue key;
  const VmNode* next;
};
struct VmTable {
  const void* next;
  uint8_t type, marks, flags, nodes_log2;
  const VmTable* metatable;
  const VmValue* array;
  const VmNode* nodes;
  const VmNode* last_free;
  const void* gray;
  int array_size;
};
struct VmPrototype {
  const void* next;
  uint8_t type, marks;
  const VmValue* constants;
};
struct VmClosure {
  const void* next;
  uint8_t type, marks, is_c, upvalues;
  const void* gray;
  const VmTable* globals;
  const VmPrototype* prototype;
};
struct VmFrame {
  const VmValue *base, *function;
};
struct VmStrings {
  const VmString* const* chains;
  uint32_t count;
  int size;
};
struct VmState {
  const void* next;
  uint8_t type, marks, status;
  const VmValue *top, *base;
  const VmStrings* strings;
  const VmFrame* frame;
  const uint32_t* next_instruction;
};

enum VmOpcode : uint8_t {
  kOpGetGlobal = 5,
  kOpGetTable = 6,
  kOpSetGlobal = 7,
  kOpSetTable = 9,
  kOpSelf = 11,
  kOpAdd = 12,
  kOpPower = 17,
  kOpNegate = 18,
  kOpLength = 20,
  kOpJoin = 21,
  kOpLess = 24,
  kOpLessOrEqual = 25,
  kOpCall = 28,
  kOpTailCall = 29,
  kOpReturn = 30,
  kOpForPrepare = 32,
  kOpSetList = 34,
  kOpClosure = 36,
};

constexpr uint64_t kLinksPerUnit = 4;
constexpr uint64_t kSlotsPerUnit = 16;
constexpr uint64_t kUsualLinks = 8;  // Free, so that the addresses of keys have no effect on the count.
constexpr int kMetatableHopsMax = 100;

const VmState& StateOf(lua_State* lua) { return *reinterpret_cast<const VmState*>(lua); }

VmValue ValueAt(lua_State* lua, int index) {
  const VmState& state = StateOf(lua);
  if (index < 0) return state.top[index];
  return index <= state.top - state.base ? state.base[index - 1] : VmValue{{nullptr}, LUA_TNIL};
}

VmValue NumberValue(double number) {
  VmValue value{{nullptr}, LUA_TNUMBER};
  value.number = number;
  return value;
}

uint64_t BytesOf(const VmValue& value) { return value.type == LUA_TSTRING ? value.string->size : 0; }
uint64_t NodesOf(const VmTable& table) { return uint64_t{1} << table.nodes_log2; }
uint64_t SlotsOf(const VmTable& table) { return static_cast<uint64_t>(table.array_size) + NodesOf(table); }
uint64_t CostOfLinks(uint64_t links) { return links > kUsualLinks ? links / kLinksPerUnit : 0; }

bool InArray(const VmTable& table, const VmValue& key) {
  return key.type == LUA_TNUMBER && key.number >= 1 && key.number <= table.array_size &&
         key.number == static_cast<int>(key.number);
}

uint32_t HashOfNumber(double number) {
  const uint64_t bits = number == 0 ? 0 : std::bit_cast<uint64_t>(number);
  return static_cast<uint32_t>(bits + (bits >> 32));
}

const VmNode* ChainOf(const VmTable& table, const VmValue& key) {
  const auto mask = static_cast<uint32_t>(NodesOf(table) - 1);
  switch (key.type) {
    case LUA_TSTRING: return table.nodes + (key.string->hash & mask);
    case LUA_TBOOLEAN: return table.nodes + (static_cast<uint32_t>(key.boolean) & mask);
    case LUA_TNUMBER: return table.nodes + HashOfNumber(key.number) % (mask | 1);
    default: return table.nodes + static_cast<uint32_t>(reinterpret_cast<uintptr_t>(key.pointer)) % (mask | 1);
  }
}

bool IsKey(const VmValue& stored, const VmValue& key) {
  constexpr int kDeadKey = 11;  // Of a removed entry, from which a traversal may still continue.
  if (stored.type != key.type)
    return stored.type == kDeadKey && key.type >= LUA_TSTRING && stored.pointer == key.pointer;
  if (key.type == LUA_TNUMBER) return stored.number == key.number;
  return key.type == LUA_TBOOLEAN ? stored.boolean == key.boolean : stored.pointer == key.pointer;
}

const VmNode* FindNode(const VmTable& table, const VmValue& key, uint64_t* cost) {
  if (key.type == LUA_TNIL) return nullptr;
  uint64_t links = 0;
  const VmNode* node = ChainOf(table, key);
  for (; node != nullptr && !IsKey(node->key, key); node = node->next) ++links;
  *cost += CostOfLinks(2 * links);  // Walked here and by Lua.
  return node;
}

bool Holds(const VmTable& table, const VmValue& key, uint64_t* cost) {
  if (InArray(table, key)) return table.array[static_cast<int>(key.number) - 1].type != LUA_TNIL;
  const VmNode* node = FindNode(table, key, cost);
  return node != nullptr && node->value.type != LUA_TNIL;
}

// Numbers that are spread well in a table can all meet in one of another size, and Lua walks their chain for each that
// it moves there. This is the cost for the worst size that holds them, up to `nodes_max`. Numbers that may go to the
// array are left out: few of them can meet.
uint64_t CostOfMovingNumbers(const VmTable& table, uint64_t nodes_max) {
  constexpr uint64_t kHarmlessKeys = 2048;
  constexpr double kArrayIndexMax = 1 << 26;
  if (NodesOf(table) <= kHarmlessKeys) return 0;
  std::vector<uint32_t> hashes;
  for (uint64_t i = 0; i < NodesOf(table); ++i) {
    const VmNode& node = table.nodes[i];
    if (node.value.type == LUA_TNIL || node.key.type != LUA_TNUMBER) continue;
    const double key = node.key.number;
    if (key < 1 || key > kArrayIndexMax || key != static_cast<int>(key)) hashes.push_back(HashOfNumber(key));
  }
  if (hashes.size() <= kHarmlessKeys) return 0;
  uint64_t worst = 0;
  for (uint64_t nodes = std::bit_ceil(hashes.size()); nodes <= nodes_max; nodes *= 2) {
    std::vector<uint32_t> links(nodes - 1);
    uint64_t cost = 0;
    for (const uint32_t hash : hashes) cost += CostOfLinks(links[hash % links.size()]++);
    worst = std::max(worst, cost);
  }
  return worst;
}

// Lua rebuilds a table for a new key whose place is taken, if no node is left that it has never used.
uint64_t CostOfRebuilding(const VmTable& table, const VmValue& key) {
  constexpr uint64_t kFewSlots = 256;
  if (SlotsOf(table) < kFewSlots || key.type == LUA_TNIL || InArray(table, key)) return 0;
  const VmNode* place = ChainOf(table, key);
  const bool has_no_nodes = table.last_free == table.nodes && place->key.type == LUA_TNIL;
  if (place->value.type == LUA_TNIL && !has_no_nodes) return 0;
  for (const VmNode* node = place; node != nullptr; node = node->next) {
    if (node->key.type == key.type && IsKey(node->key, key)) return 0;
  }
  for (const VmNode* node = table.last_free; node > table.nodes;) {
    if ((--node)->key.type == LUA_TNIL) return 0;
  }
  return SlotsOf(table) / kSlotsPerUnit + CostOfMovingNumbers(table, std::bit_ceil(SlotsOf(table) + 1));
}

uint64_t CostOfRawAccess(const VmValue& table, const VmValue& key, bool stores) {
  if (table.type != LUA_TTABLE) return 0;
  uint64_t cost = 0;
  const bool held = Holds(*table.table, key, &cost);
  return stores && !held ? cost + CostOfRebuilding(*table.table, key) : cost;
}

VmValue Metamethod(const VmTable& metatable, std::string_view name, uint64_t* cost) {
  auto hash = static_cast<uint32_t>(name.size());
  for (size_t i = name.size(); i > 0; --i) hash ^= (hash << 5) + (hash >> 2) + static_cast<uint8_t>(name[i - 1]);
  uint64_t links = 0;
  const VmNode* node = metatable.nodes + (hash & (NodesOf(metatable) - 1));
  for (; node != nullptr; node = node->next, ++links) {
    // The key of an entry without a value may be freed.
    if (node->value.type != LUA_TNIL && BytesOf(node->key) == name.size() &&
        std::memcmp(node->key.string + 1, name.data(), name.size()) == 0) {
      break;
    }
  }
  *cost += 1 + CostOfLinks(2 * links);
  return node != nullptr ? node->value : VmValue{{nullptr}, LUA_TNIL};
}

uint64_t CostOfAccess(const VmTable* table, const VmValue& key, std::string_view metamethod) {
  uint64_t cost = 0;
  for (int hops = 0; hops < kMetatableHopsMax && !Holds(*table, key, &cost); ++hops) {
    // Lua makes a place for the key before it looks for the metamethod.
    if (metamethod == "__newindex") cost += CostOfRebuilding(*table, key);
    if (table->metatable == nullptr) break;
    const VmValue next = Metamethod(*table->metatable, metamethod, &cost);
    if (next.type != LUA_TTABLE) break;
    table = next.table;
  }
  return cost;
}

uint64_t CostOfAccess(const VmValue& table, const VmValue& key, std::string_view metamethod) {
  return table.type == LUA_TTABLE ? CostOfAccess(table.table, key, metamethod) : 0;
}

// Lua doubles an index until it finds nil. If the index overflows first, it counts from 1.
uint64_t CostOfLength(const VmValue& value) {
  if (value.type != LUA_TTABLE) return 0;
  uint64_t cost = 0;
  int64_t index = int64_t{value.table->array_size} + 1;
  for (; index < INT32_MAX - 2 && Holds(*value.table, NumberValue(static_cast<double>(index)), &cost); index *= 2)
    ++cost;
  return index < INT32_MAX - 2 ? cost : cost + SlotsOf(*value.table);
}

uint64_t CostOfCoercion(const VmValue& value) {
  return value.type == LUA_TSTRING ? 2 + value.string->size / kScannedBytesPerUnit : 0;
}

// Lua calls strcoll and strlen for each part between zero bytes, for as long as the parts are equal.
uint64_t CostOfComparison(const VmValue& left, const VmValue& right) {
  const uint64_t size = std::min(BytesOf(left), BytesOf(right));
  if (size == 0) return 0;
  const auto* begin = reinterpret_cast<const char*>(left.string + 1);
  const char* end = std::mismatch(begin, begin + size, reinterpret_cast<const char*>(right.string + 1)).first;
  return static_cast<uint64_t>(end - begin) / kScannedBytesPerUnit +
         static_cast<uint64_t>(std::count(begin, end, 0)) / 2;
}

// Lua compares the bytes of each string of the same size in the chain.
uint64_t CostOfInterning(const VmStrings& strings, const VmValue& value) {
  if (value.type != LUA_TSTRING) return 0;
  uint64_t links = 0, bytes = 0;
  const VmString* other = strings.chains[value.string->hash & static_cast<uint32_t>(strings.size - 1)];
  for (; other != nullptr; other = other->next, ++links) {
    if (other != value.string && other->size == value.string->size) bytes += other->size;
  }
  return CostOfLinks(2 * links) + bytes / kCopiedBytesPerUnit;
}

uint64_t SlotAfter(const VmTable& table, const VmValue& key, uint64_t* cost) {
  if (InArray(table, key)) return static_cast<uint64_t>(key.number);
  const VmNode* node = FindNode(table, key, cost);
  return node == nullptr ? 0 : static_cast<uint64_t>(table.array_size + (node - table.nodes) + 1);
}

}  // namespace

uint64_t InstructionCost(lua_State* lua, int* joined_register) {
  const VmState& state = StateOf(lua);
  const VmClosure& closure = *state.frame->function->closure;
  const VmValue* registers = state.base;
  const uint32_t word = state.next_instruction[-1];
  const uint32_t opcode = word & 63, a = (word >> 6) & 255, c = (word >> 14) & 511, b = word >> 23;
  const auto operand = [&](uint32_t i) -> const VmValue& {
    return i < 256 ? registers[i] : closure.prototype->constants[i - 256];
  };
  uint64_t cost = 1;
  if (*joined_register >= 0) {
    cost += CostOfInterning(*state.strings, registers[*joined_register]);
    *joined_register = -1;
  }
  if (opcode >= kOpAdd && opcode <= kOpPower) return cost + CostOfCoercion(operand(b)) + CostOfCoercion(operand(c));
  switch (opcode) {
    case kOpGetGlobal: return cost + CostOfAccess(closure.globals, closure.prototype->constants[word >> 14], "__index");
    case kOpSetGlobal:
      return cost + CostOfAccess(closure.globals, closure.prototype->constants[word >> 14], "__newindex");
    case kOpGetTable:
    case kOpSelf: return cost + CostOfAccess(registers[b], operand(c), "__index");
    case kOpSetTable: return cost + CostOfAccess(registers[a], operand(b), "__newindex");
    case kOpNegate: return cost + CostOfCoercion(registers[b]);
    case kOpLength: return cost + CostOfLength(registers[b]);
    case kOpLess:
    case kOpLessOrEqual: return cost + CostOfComparison(operand(b), operand(c));
    case kOpForPrepare:
      return cost + CostOfCoercion(registers[a]) + CostOfCoercion(registers[a + 1]) + CostOfCoercion(registers[a + 2]);
    case kOpJoin: {
      bool plain = true;  // Otherwise a metamethod or an error follows, and the next instruction is in another frame.
      for (uint32_t i = b; i <= c; ++i) {
        cost += registers[i].type == LUA_TNUMBER ? kNumberTextUnits : 1 + BytesOf(registers[i]) / kCopiedBytesPerUnit;
        plain = plain && (registers[i].type == LUA_TNUMBER || registers[i].type == LUA_TSTRING);
      }
      if (plain) *joined_register = static_cast<int>(a);
      return cost;
    }
    case kOpCall:
    case kOpTailCall:
    case kOpReturn:
    case kOpSetList:
    case kOpClosure: return cost + static_cast<uint64_t>(state.top - state.base) / kSlotsPerUnit;
    default: return cost;
  }
}

uint64_t CoercionCost(lua_State* lua, int text) { return CostOfCoercion(ValueAt(lua, text)); }

uint64_t ComparisonCost(lua_State* lua, int left, int right) {
  return CostOfComparison(ValueAt(lua, left), ValueAt(lua, right));
}

uint64_t InterningCost(lua_State* lua, int text) { return CostOfInterning(*StateOf(lua).strings, ValueAt(lua, text)); }

uint64_t InterningCostOfAll(lua_State* lua) {
  const VmStrings& strings = *StateOf(lua).strings;
  uint64_t cost = strings.count / kLinksPerUnit;
  for (int i = 0; i < strings.size; ++i) {
    uint64_t links = 0;
    for (const VmString* string = strings.chains[i]; string != nullptr; string = string->next) ++links;
    cost += links * CostOfLinks(links);
  }
  return cost;
}

uint64_t LookupCost(lua_State* lua, int table, int key) {
  return CostOfAccess(ValueAt(lua, table), ValueAt(lua, key), "__index");
}

uint64_t StoreCost(lua_State* lua, int table, int key) {
  return CostOfRawAccess(ValueAt(lua, table), ValueAt(lua, key), /*stores=*/true);
}

uint64_t ItemCost(lua_State* lua, int table, int index) {
  return CostOfRawAccess(ValueAt(lua, table), NumberValue(index), /*stores=*/false);
}

uint64_t ItemStoreCost(lua_State* lua, int table, int index) {
  return CostOfRawAccess(ValueAt(lua, table), NumberValue(index), /*stores=*/true);
}

bool AreInArray(lua_State* lua, int table, int64_t first, int64_t last) {
  const VmValue value = ValueAt(lua, table);
  return value.type == LUA_TTABLE && first >= 1 && last <= value.table->array_size;
}

uint64_t GrowthCost(lua_State* lua, int table) {
  const VmValue value = ValueAt(lua, table);
  return value.type == LUA_TTABLE ? CostOfMovingNumbers(*value.table, 2 * NodesOf(*value.table)) : 0;
}

uint64_t LengthCost(lua_State* lua, int table) { return CostOfLength(ValueAt(lua, table)); }

uint64_t TraversalCost(lua_State* lua, int table) {
  const VmValue value = ValueAt(lua, table);
  if (value.type != LUA_TTABLE) return 0;
  uint64_t cost = SlotsOf(*value.table) / 2;
  for (uint64_t i = 0; i < NodesOf(*value.table) && cost <= kScriptWorkMax; ++i) {
    const VmNode& node = value.table->nodes[i];
    if (node.value.type != LUA_TNIL) FindNode(*value.table, node.key, &cost);
  }
  return cost;
}

uint64_t StepCost(lua_State* lua, int table, int from_key, int to_key) {
  const VmValue value = ValueAt(lua, table), to = ValueAt(lua, to_key);
  if (value.type != LUA_TTABLE) return 0;
  uint64_t cost = 0;
  const uint64_t begin = SlotAfter(*value.table, ValueAt(lua, from_key), &cost);
  const uint64_t end = to.type == LUA_TNIL ? SlotsOf(*value.table) : SlotAfter(*value.table, to, &cost);
  return cost + (end - std::min(begin, end)) / kSlotsPerUnit;
}

}  // namespace dynamo::redis::scripting
