#include "node/core/table/expression/parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "node/core/table/expression/checks.h"
#include "node/core/table/expression/tokens.h"

namespace dynamo::table {
namespace {

constexpr size_t kExpressionBytesMax = 4096, kOperatorsMax = 300;
// Of all paths together. A short placeholder can stand for a long name.
constexpr size_t kRepeatedNameBytesMax = 32u << 10;

// A recursive descent. After a fault of the syntax it is at the end, so that all rules return.
class Parser {
 public:
  Parser(std::string_view text, Placeholders* placeholders) : tokens_(Tokenize(text)), placeholders_(placeholders) {}

  Result<Expression> Parse(Grammar grammar) {
    if (grammar == Grammar::kCondition) Disjunction();
    if (grammar == Grammar::kUpdate) Clauses();
    if (grammar == Grammar::kProjection) List(&Parser::DocumentPath);
    if (Peek().kind != Kind::kEnd) Unexpected();
    if (operators_ > kOperatorsMax) TooManyOperators();
    if (grammar != Grammar::kCondition && rank_ == Rank::kNone)
      Note(Rank::kMeaning, FaultOfPaths(grammar == Grammar::kUpdate ? out_.Targets() : out_.paths));
    if (rank_ != Rank::kNone) return Fail(Errc::kInvalidArgument, std::move(fault_));
    if (grammar == Grammar::kProjection) std::ranges::sort(out_.paths);
    return std::move(out_);
  }

 private:
  using Kind = Token::Kind;
  using Rule = void (Parser::*)();
  // The first fault of the lowest rank is reported.
  enum class Rank : uint8_t { kSyntax, kPlaceholder, kMeaning, kNone };
  static constexpr Op kComparisons[] = {Op::kEqual,   Op::kNotEqual,       Op::kLess,    Op::kLessOrEqual,
                                        Op::kGreater, Op::kGreaterOrEqual, Op::kBetween, Op::kIn};

  // ---- Conditions

  void Disjunction() {
    for (Conjunction(); Take("OR"); Emit(Op::kOr, 2)) Conjunction();
  }

  void Conjunction() {
    for (Negation(); Take("AND"); Emit(Op::kAnd, 2)) Negation();
  }

  void Negation() {
    if (Take("NOT")) {
      Nested(&Parser::Negation);
      return Emit(Op::kNot, 1);
    }
    const size_t open = at_;
    if (AtOperandInParentheses() || !Take("(")) return Predicate();
    Nested(&Parser::Disjunction);
    if (last_group_ == std::pair(open + 1, at_)) Note(Rank::kMeaning, "The expression has redundant parentheses;");
    Expect(")");
    last_group_ = {open, at_};
  }

  // A group of conditions is followed by no comparison.
  bool AtOperandInParentheses() const {
    if (!Is("(")) return false;
    size_t ahead = 1;
    for (int open = 1; open > 0 && Peek(ahead).kind != Kind::kEnd; ++ahead)
      open += Peek(ahead).text == "(" ? 1 : Peek(ahead).text == ")" ? -1 : 0;
    return std::ranges::any_of(kComparisons, [&](Op op) { return SameWord(Peek(ahead).text, OpName(op)); });
  }

  void Predicate() {
    if (!AtFunction() || Is("size")) return Comparison();
    const Op function = Function({Op::kExists, Op::kNotExists, Op::kHasType, Op::kBeginsWith, Op::kContains});
    function < Op::kHasType ? DocumentPath() : Comparand();
    if (function >= Op::kHasType) {
      Expect(",");
      Comparand();
    }
    Expect(")");
    Emit(function, function >= Op::kHasType ? 2 : 1);
  }

  void Comparison() {
    Comparand();
    const std::optional<Op> op = TakeOp(kComparisons);
    if (!op) return Unexpected();
    if (op == Op::kIn) {
      Expect("(");
      Emit(*op, 1 + List(&Parser::Comparand));
      return Expect(")");
    }
    Comparand();
    if (op != Op::kBetween) return Emit(*op, 2);
    Expect("AND");
    Comparand();
    Emit(*op, 3);
  }

  void Comparand() {
    if (Take("(")) {
      Nested(&Parser::Comparand);
      return Expect(")");
    }
    if (!AtFunction() || !Take("size")) return PathOrConstant();
    Expect("(");
    PathOrConstant();
    Expect(")");
    Emit(Op::kSize, 1);
  }

  // ---- Updates

  void Clauses() {
    std::vector<Op> seen;
    do {
      const std::optional<Op> action = TakeOp({Op::kSet, Op::kRemove, Op::kAdd, Op::kDelete});
      if (!action) return Unexpected();
      if (std::ranges::count(seen, *action) != 0)
        Note(Rank::kSyntax,
             fmt::format("The \"{}\" section can only be used once in an update expression;", OpName(*action)));
      seen.push_back(*action);
      for (Action(*action); Take(",");) Action(*action);
    } while (Peek().kind != Kind::kEnd);
  }

  void Action(Op action) {
    DocumentPath();
    if (action == Op::kRemove) return Emit(action, 1);
    if (action == Op::kSet) Expect("=");
    action == Op::kSet ? Sum() : Constant();
    Emit(action, 2);
  }

  void Sum() {
    Term();
    const std::optional<Op> op = TakeOp({Op::kPlus, Op::kMinus});
    if (!op) return;
    Term();
    Emit(*op, 2);
  }

  void Term() {
    if (Take("(")) {
      Nested(&Parser::Sum);
      return Expect(")");
    }
    if (!AtFunction()) return PathOrConstant();
    const Op function = Function({Op::kIfNotExists, Op::kListAppend});
    Emit(function, List(&Parser::Term));
    Expect(")");
  }

  // ---- Operands

  void PathOrConstant() { Peek().kind == Kind::kValuePlaceholder ? Constant() : DocumentPath(); }

  void Constant() {
    if (Peek().kind != Kind::kValuePlaceholder) return Unexpected();
    const auto [known, is_new] = constants_.emplace(Peek().text, out_.constants.size());
    const Value value = Resolve("An expression attribute value used in expression is not defined; attribute value: ");
    is_new ? out_.AddConstant(Copy(value)) : out_.Add(Op::kConstant, known->second);
    operands_.push_back(out_.code.back());
  }

  void DocumentPath() {
    Path path{{Name()}};
    while (Is(".") || Is("[")) path.push_back(Take(".") ? PathStep{Name()} : PathStep{"", ListIndex()});
    if (path.size() > kNestingMax)
      Note(Rank::kMeaning,
           fmt::format("The document path has too many nesting levels; nesting levels: {}", path.size()));
    out_.AddPath(std::move(path));
    operands_.push_back(out_.code.back());
  }

  std::string Name() {
    std::string_view name = Peek().text;
    if (Peek().kind == Kind::kNamePlaceholder) {
      const bool is_repeated = !names_.insert(name).second;
      name = Resolve("An expression attribute name used in the document path is not defined; attribute name: ").payload;
      name_bytes_ += is_repeated ? name.size() : 0;
    } else if (Peek().kind != Kind::kWord) {
      Unexpected();
    } else if (IsReservedWord(tokens_[at_++].text)) {
      Note(Rank::kSyntax, fmt::format("Attribute name is a reserved keyword; reserved keyword: {}", name));
    }
    if (name_bytes_ > kRepeatedNameBytesMax)
      Note(Rank::kSyntax, "The repeated attribute names of the expression exceed 32 KB;");
    return std::string(name);
  }

  uint32_t ListIndex() {
    Expect("[");
    const std::optional<uint32_t> index = IntegerIn<uint32_t>(Peek().text);
    if (!index)
      Note(Rank::kMeaning, fmt::format("List index is not within the allowable range; index: [{}]", Peek().text));
    Peek().kind == Kind::kInteger ? static_cast<void>(++at_) : Unexpected();
    Expect("]");
    return index.value_or(0);
  }

  Value Resolve(std::string_view undefined) {
    const std::string_view name = tokens_[at_++].text;
    const auto found = placeholders_->find(name);
    if (found == placeholders_->end()) {
      Note(Rank::kPlaceholder, std::string(undefined).append(name));
      return {};
    }
    found->second.used = true;
    return found->second.value;
  }

  // ---- Tokens and faults

  const Token& Peek(size_t ahead = 0) const { return tokens_[std::min(at_ + ahead, tokens_.size() - 1)]; }
  bool Is(std::string_view text) const { return SameWord(Peek().text, text); }
  bool AtFunction() const { return Peek().kind == Kind::kWord && Peek(1).text == "("; }

  bool Take(std::string_view text) {
    if (!Is(text)) return false;
    ++at_;
    return true;
  }

  void Expect(std::string_view text) {
    if (!Take(text)) Unexpected();
  }

  template <class Choices = std::initializer_list<Op>>
  std::optional<Op> TakeOp(const Choices& choices) {
    for (const Op op : choices) {
      if (Take(OpName(op))) return op;
    }
    return std::nullopt;
  }

  // Takes the name and the parenthesis.
  Op Function(std::initializer_list<Op> choices) {
    const std::optional<Op> function = TakeOp(choices);
    if (!function) Note(Rank::kSyntax, fmt::format("Invalid function name; function: {}", Peek().text));
    Expect("(");
    return function.value_or(*choices.begin());
  }

  // Returns the number of elements.
  size_t List(Rule element) {
    size_t count = 1;
    for (Nested(element); Take(","); ++count) Nested(element);
    return count;
  }

  void Nested(Rule rule) {
    ++depth_ > kOperatorsMax ? TooManyOperators() : (this->*rule)();
    --depth_;
  }

  void Emit(Op op, size_t count) {
    if (rank_ != Rank::kNone) return;
    Note(Rank::kMeaning, FaultOfOperands(out_, op, std::span(operands_).last(count)));
    out_.Add(op, count);
    operands_.resize(operands_.size() - count);
    operands_.push_back(out_.code.back());
    if (op < Op::kSet) ++operators_;
  }

  void Unexpected() {
    const std::string_view near(tokens_[at_ == 0 ? 0 : at_ - 1].text.begin(), Peek(1).text.end());
    Note(Rank::kSyntax, fmt::format("Syntax error; token: \"{}\", near: \"{}\"",
                                    Peek().kind == Kind::kEnd ? "<EOF>" : Peek().text, near));
  }

  void TooManyOperators() {
    Note(Rank::kSyntax,
         fmt::format("The expression contains too many operators; operator count: {}", std::max(operators_, depth_)));
  }

  void Note(Rank rank, std::string fault) {
    if (fault.empty() || rank >= rank_) return;
    rank_ = rank;
    fault_ = std::move(fault);
    if (rank == Rank::kSyntax) at_ = tokens_.size() - 1;
  }

  std::vector<Token> tokens_;
  Placeholders* placeholders_;
  size_t at_ = 0, depth_ = 0, operators_ = 0, name_bytes_ = 0;
  std::pair<size_t, size_t> last_group_;  // The tokens of the last condition in parentheses.
  Expression out_;
  std::vector<Instruction> operands_;             // What the machine's stack will hold.
  std::map<std::string_view, size_t> constants_;  // Their places, by placeholder.
  std::set<std::string_view> names_;              // The placeholders that were used.
  Rank rank_ = Rank::kNone;
  std::string fault_;
};

}  // namespace

Result<Expression> ParseExpression(std::string_view text, Grammar grammar, Placeholders* placeholders) {
  if (text.empty()) return Fail(Errc::kInvalidArgument, "The expression can not be empty;");
  if (text.size() > kExpressionBytesMax)
    return Fail(Errc::kInvalidArgument, "Expression size has exceeded the maximum allowed size;");
  return Parser(text, placeholders).Parse(grammar);
}

}  // namespace dynamo::table
