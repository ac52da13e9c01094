// A condition or an update, as a program for a stack machine. The parser and the legacy parameters both make one.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "node/core/table/item/value.h"

namespace dynamo::table {

// A name in a map or, if the name is empty, an index in a list.
struct PathStep {
  std::string name;
  uint32_t index = 0;

  friend auto operator<=>(const PathStep&, const PathStep&) = default;
  static auto Fields(auto& self) { return std::tie(self.name, self.index); }
};
using Path = std::vector<PathStep>;

// Nodes send these as numbers.
enum class Op : uint8_t {
  // Operands.
  kPath,
  kConstant,
  kSize,
  kIfNotExists,
  kListAppend,
  kPlus,
  kMinus,
  // Conditions.
  kEqual,
  kNotEqual,
  kLess,
  kLessOrEqual,
  kGreater,
  kGreaterOrEqual,
  kBetween,
  kIn,
  kExists,
  kNotExists,
  kHasType,
  kBeginsWith,
  kContains,
  kAnd,
  kOr,
  kNot,
  // Actions, whose first operand is the path that they change.
  kSet,
  kRemove,
  kAdd,
  kDelete,
};

// The comparison with its operands swapped.
inline Op Mirrored(Op op) {
  using enum Op;
  return op == kLess             ? kGreater
         : op == kGreater        ? kLess
         : op == kLessOrEqual    ? kGreaterOrEqual
         : op == kGreaterOrEqual ? kLessOrEqual
                                 : op;
}

struct Instruction {
  Op op = Op::kPath;
  uint32_t argument = 0;  // The place of the path or constant; otherwise the number of operands.

  static auto Fields(auto& self) { return std::tie(self.op, self.argument); }
};

struct Expression {
  std::vector<Instruction> code;  // In postfix order. An empty condition holds.
  std::vector<Path> paths;
  std::vector<OwnedValue> constants;
  bool is_legacy = false;  // Some errors have other texts.

  void Add(Op op, size_t argument) { code.push_back({op, static_cast<uint32_t>(argument)}); }
  void AddPath(Path path) {
    Add(Op::kPath, paths.size());
    paths.push_back(std::move(path));
  }
  void AddConstant(OwnedValue value) {
    Add(Op::kConstant, constants.size());
    constants.push_back(std::move(value));
  }
  // The paths that the actions of an update change.
  std::vector<Path> Targets() const {
    std::vector<Path> targets;
    for (size_t i = 0; i < code.size(); ++i) {
      const bool begins_action = code[i].op == Op::kPath && (i == 0 || code[i - 1].op >= Op::kSet);
      if (begins_action && code[i].argument < paths.size()) targets.push_back(paths[code[i].argument]);
    }
    return targets;
  }
  // The update has actions, but none that sets or adds. Such an update creates no item.
  bool OnlyRemoves() const {
    return !code.empty() &&
           std::ranges::none_of(code, [](Op op) { return op == Op::kSet || op == Op::kAdd; }, &Instruction::op);
  }

  static auto Fields(auto& self) { return std::tie(self.code, self.paths, self.constants, self.is_legacy); }
};

}  // namespace dynamo::table
