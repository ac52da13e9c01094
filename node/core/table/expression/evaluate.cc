#include "node/core/table/expression/evaluate.h"

#include <algorithm>
#include <cstring>
#include <forward_list>
#include <span>
#include <utility>

#include "node/core/table/expression/document.h"
#include "node/core/table/item/codec.h"
#include "node/core/table/item/number.h"

namespace dynamo::table {
namespace {

// Of all that an update computes or assigns. An encoding has at most three times the size that DynamoDB counts.
constexpr size_t kComputedBytesMax = 12 * kItemSizeMax;

// PathFinder searches only small containers element by element.
constexpr size_t kPathStepWorkMax = 256, kIndexedElementWork = 16;

Error UpdateTooLarge() { return {Errc::kInvalidArgument, "Item size to update has exceeded the maximum allowed size"}; }

Value Truth(bool holds) { return {Type::kBool, holds ? "\1" : ""}; }
bool IsText(Type type) { return type == Type::kString || type == Type::kBinary; }

std::partial_ordering Order(const std::optional<Value>& a, const std::optional<Value>& b) {
  if (!a || !b || a->type != b->type || !IsScalar(a->type)) return std::partial_ordering::unordered;
  return a->payload <=> b->payload;
}

bool ContainsValue(Value whole, Value part) {
  // Unlike string_view::find, memmem takes linear time.
  if (IsText(whole.type) && whole.type == part.type)
    return memmem(whole.payload.data(), whole.payload.size(), part.payload.data(), part.payload.size()) != nullptr;
  if (whole.type == Type::kMap) return false;
  for (const Element& element : Elements(whole)) {
    if (element.value == part) return true;
  }
  return false;
}

// DynamoDB counts a string in the units of UTF-16.
std::optional<size_t> LengthOf(Value value) {
  if (value.type == Type::kNumber || value.type >= Type::kBool) return std::nullopt;
  if (value.type == Type::kBinary) return value.payload.size();
  size_t length = 0;
  for (Elements element(value); element != Elements::end(); ++element) ++length;
  if (value.type != Type::kString) return length;
  for (const unsigned char byte : value.payload) length += ((byte & 0xc0) != 0x80) + (byte >= 0xf0);
  return length;
}

Bytes CombineSets(Op op, Value a, Value b) {
  const std::vector<Element> first = Elements(a).All(), second = Elements(b).All();
  std::vector<Element> members;
  if (op == Op::kAdd) {
    std::ranges::set_union(first, second, std::back_inserter(members));
  } else {
    std::ranges::set_difference(first, second, std::back_inserter(members));
  }
  Bytes payload;
  for (const Element& member : members) AppendElement(a.type, member, &payload);
  return payload;
}

uint64_t WorkOf(Op op, Value first, size_t operands) {
  if (op == Op::kSize || op == Op::kContains) return first.payload.size() / (IsText(first.type) ? 8 : 1);
  return first.payload.size() * (operands - 1) / 64;
}

class Machine {
 public:
  struct Operand {
    std::optional<Value> value;  // nullopt: absent.
    const Path* path = nullptr;
  };

  // Both outlive it.
  Machine(const Expression& expression, std::string_view item) : finder_(item), is_legacy_(expression.is_legacy) {
    stack_.reserve(4);
    for (const auto& [op, argument] : expression.code) {
      if (op == Op::kPath && argument < expression.paths.size()) {
        work_ += expression.paths[argument].size() * std::min(item.size() / 8, kPathStepWorkMax);
        stack_.push_back({finder_.Find(expression.paths[argument]), &expression.paths[argument]});
      } else if (op == Op::kConstant && argument < expression.constants.size()) {
        stack_.push_back({Value(expression.constants[argument])});
      } else if (op > Op::kConstant && argument > 0 && argument <= stack_.size()) {
        Execute(op, argument);
      } else {
        Refuse(MalformedRecord());
      }
      if (!status_) return;
    }
  }

  Result<bool> holds() const {
    return status_.map([this] { return stack_.size() == 1 && stack_.back().value == Truth(true); });
  }
  uint64_t work() const { return work_ + kIndexedElementWork * finder_.indexed_elements(); }
  // Valid as long as the machine is.
  Result<std::vector<Edit>> TakeEdits() {
    return status_.map([this] { return std::move(edits_); });
  }

 private:
  void Execute(Op op, size_t count) {
    const std::span<const Operand> operands = std::span(stack_).last(count);
    const Operand first = operands.front();
    work_ += count + (first.value ? WorkOf(op, *first.value, count) : 0);
    if (work_ > kItemWorkMax) Refuse(TooMuchWork());
    const std::optional<Value> result =
        op >= Op::kEqual && op < Op::kSet ? Truth(Test(op, operands)) : Compute(op, first.value, operands.back().value);
    stack_.resize(stack_.size() - count);
    if (op < Op::kSet) return stack_.push_back({result});
    if (first.path == nullptr) Refuse(MalformedRecord());
    if (result) Count(result->payload.size());
    edits_.push_back({first.path, result});
  }

  static bool Test(Op op, std::span<const Operand> operands) {
    const std::optional<Value>&a = operands.front().value, &b = operands.back().value;
    switch (op) {
      case Op::kEqual: return a && a == b;
      case Op::kNotEqual: return !a || a != b;
      case Op::kLess: return Order(a, b) < 0;
      case Op::kLessOrEqual: return Order(a, b) <= 0;
      case Op::kGreater: return Order(a, b) > 0;
      case Op::kGreaterOrEqual: return Order(a, b) >= 0;
      case Op::kBetween: return Order(a, operands[operands.size() / 2].value) >= 0 && Order(a, b) <= 0;
      case Op::kIn: return a && std::ranges::count(operands, a, &Operand::value) > 1;
      case Op::kExists: return a.has_value();
      case Op::kNotExists: return !a;
      case Op::kHasType: return a && b == Value{Type::kString, TypeName(a->type)};
      case Op::kBeginsWith:
        return a && b && a->type == b->type && IsText(a->type) && a->payload.starts_with(b->payload);
      case Op::kContains: return a && b && ContainsValue(*a, *b);
      case Op::kAnd: return a == Truth(true) && b == Truth(true);
      case Op::kOr: return a == Truth(true) || b == Truth(true);
      default: return a != Truth(true);
    }
  }

  // A function of an absent operand is absent, which only its assignment makes an error.
  std::optional<Value> Compute(Op op, const std::optional<Value>& a, const std::optional<Value>& b) {
    switch (op) {
      case Op::kSize: {
        const std::optional<size_t> length = a ? LengthOf(*a) : std::nullopt;
        return length ? Keep(Type::kNumber, ParseNumber(std::to_string(*length))) : std::nullopt;
      }
      case Op::kIfNotExists: return a ? a : b;
      case Op::kSet:
        return b ? b
                 : Refuse({Errc::kInvalidArgument,
                           "The provided expression refers to an attribute that does not exist in the item"});
      case Op::kRemove: return std::nullopt;
      case Op::kAdd: return a && b ? Combine(op, *a, *b) : b;
      default: return a && b ? Combine(op, *a, *b) : std::nullopt;
    }
  }

  std::optional<Value> Combine(Op op, Value a, Value b) {
    const Type type = a.type == b.type ? a.type : Type::kNull;
    if (type == Type::kNumber && (op == Op::kPlus || op == Op::kAdd))
      return Keep(type, AddNumbers(a.payload, b.payload));
    if (type == Type::kNumber && op == Op::kMinus) return Keep(type, SubtractNumbers(a.payload, b.payload));
    // Only the legacy parameters can add a list.
    if (type == Type::kList && (op == Op::kListAppend || op == Op::kAdd))
      return Keep(type, Bytes(a.payload).append(b.payload));
    if (!IsSet(type) || op < Op::kAdd)
      return Refuse({Errc::kInvalidArgument, is_legacy_
                                                 ? "Type mismatch for attribute to update"
                                                 : "An operand in the update expression has an incorrect data type"});
    Bytes members = CombineSets(op, a, b);
    return members.empty() ? std::nullopt : Keep(type, std::move(members));
  }

  std::optional<Value> Keep(Type type, Result<Bytes> payload) {
    if (!payload) return Refuse(std::move(payload.error()));
    Count(payload->size());
    return Value{type, computed_.emplace_front(*std::move(payload))};
  }

  void Count(size_t bytes) {
    computed_bytes_ += bytes;
    if (computed_bytes_ > kComputedBytesMax) Refuse(UpdateTooLarge());
  }

  std::optional<Value> Refuse(Error error) {
    status_ = Fail(std::move(error));
    return std::nullopt;
  }

  PathFinder finder_;
  bool is_legacy_;
  std::vector<Operand> stack_;
  std::forward_list<Bytes> computed_;
  size_t computed_bytes_ = 0;
  uint64_t work_ = 0;
  std::vector<Edit> edits_;
  Status status_;
};

}  // namespace

Error TooMuchWork() {
  return {Errc::kInvalidArgument,
          "The expression searches large values too often; use fewer operators or a lower Limit"};
}

size_t SearchesIn(const Expression& condition) {
  // A later element of a list makes PathFinder index the whole list.
  constexpr size_t kSearchesPerIndex = 4;
  size_t indexed = 0;
  for (const Path& path : condition.paths) {
    for (const PathStep& step : path) indexed += step.index >= PathFinder::kSearchedElementsMax ? 1 : 0;
  }
  return indexed * kSearchesPerIndex +
         static_cast<size_t>(std::ranges::count_if(
             condition.code, [](Op op) { return op == Op::kSize || op == Op::kContains; }, &Instruction::op));
}

Result<bool> Holds(const Expression& condition, std::string_view item, uint64_t* work) {
  if (condition.code.empty()) return true;
  const Machine machine(condition, item);
  if (work != nullptr) *work += machine.work();
  return machine.holds();
}

Result<Item> Update(const Expression& update, std::string_view item) {
  Machine machine(update, item);
  Result<std::vector<Edit>> edits = machine.TakeEdits();
  if (!edits) return Fail(std::move(edits.error()));
  Result<Item> updated = ApplyEdits(item, *std::move(edits));
  if (!updated) return updated;
  const std::optional<size_t> size = MeasureItem(*updated);
  if (!size || *size > kItemSizeMax) return Fail(size ? UpdateTooLarge() : NestedTooDeeply());
  return updated;
}

}  // namespace dynamo::table
