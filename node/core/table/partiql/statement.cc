#include "node/core/table/partiql/statement.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "node/core/table/expression/checks.h"
#include "node/core/table/item/number.h"
#include "node/core/table/partiql/lexer.h"

namespace dynamo::table {
namespace {

constexpr size_t kStatementDepthMax = 100, kListedValuesMax = 1000, kStatementOperatorsMax = 500;
constexpr char kWrongParameterCount[] = "Number of parameters in request and statement don't match.";

// The name of the last attribute, with the indexes that follow it.
std::string ColumnName(const Path& path) {
  std::string column;
  for (const auto& [name, index] : path) column = name.empty() ? fmt::format("{}[{}]", column, index) : name;
  return column;
}

// A recursive descent. After a fault it is at the end, so that all rules return.
class StatementParser {
 public:
  StatementParser(std::string_view text, std::span<const OwnedValue> parameters)
      : tokens_(SplitStatement(text)), parameters_(parameters) {}

  Result<Statement> Parse() {
    if (Take("INSERT")) {
      Insert();
    } else if (Is("UPDATE") || Is("FROM")) {
      Update();
    } else if (Take("DELETE")) {
      Delete();
    } else if (TakeFunction("EXISTS")) {
      statement_.kind = Statement::Kind::kExists;
      Select();
      Expect(")");
    } else {
      Is("SELECT") ? Select() : Malformed("Expected data manipulation");
    }
    if (Is("LIMIT")) Refuse("Unsupported clause: LIMIT; use the parameter Limit");
    Take(";");
    if (Peek().kind != Kind::kEnd) Unexpected("the end of the statement");
    if (!parameters_.empty()) Refuse(kWrongParameterCount);
    if (!fault_.empty()) return Fail(Errc::kInvalidArgument, std::move(fault_));
    return std::move(statement_);
  }

 private:
  using Kind = Lexeme::Kind;

  // ---- Statements

  void Select() {
    Expect("SELECT");
    if (!Take("*")) Columns();
    Expect("FROM");
    Source();
    Where();
    if (!Take("ORDER")) return;
    Expect("BY");
    do {
      statement_.order.push_back({Name(), !Take("ASC") && Take("DESC")});
    } while (Take(","));
  }

  void Columns() {
    std::vector<Path> paths;
    do {
      const std::string name = ColumnName(paths.emplace_back(DocumentPath()));
      if (!statement_.columns.emplace(name, paths.back()).second)
        Refuse("Duplicate identifiers in select clause: " + name);
    } while (Take(","));
    Refuse(FaultOfPaths(paths));
  }

  void Insert() {
    statement_.kind = Statement::Kind::kInsert;
    Expect("INTO");
    Source();
    Expect("VALUE");
    OwnedValue item = Literal();
    if (item.type != Type::kMap) Refuse("Unsupported operation: The value of an INSERT statement must be one map");
    statement_.item = std::move(item.payload);
    if (!MeasureItem(statement_.item)) Refuse(NestedTooDeeply().message);
  }

  void Update() {
    statement_.kind = Statement::Kind::kUpdate;
    const bool where_follows = Either("UPDATE", "FROM");
    Source();
    if (!where_follows) Where();
    out_ = &statement_.update;
    do {
      const bool removes = Take("REMOVE");
      if (!removes) Expect("SET");
      for (Action(removes); Take(",");) Action(removes);
    } while (Is("SET") || Is("REMOVE"));
    Refuse(FaultOfPaths(out_->Targets()));
    if (where_follows) Where();
    Returning();
  }

  void Delete() {
    statement_.kind = Statement::Kind::kDelete;
    Expect("FROM");
    Source();
    Where();
    Returning();
  }

  void Source() {
    statement_.table = Name();
    if (Take(".")) statement_.index = Name();
    if (Is("-") || Is(".")) Malformed("The name of a table or an index needs double quotes if it has a dash or a dot");
    if (!statement_.index.empty() && statement_.kind != Statement::Kind::kSelect)
      Refuse("This operation is not supported on an index");
  }

  void Where() {
    out_ = &statement_.where;
    if (Take("WHERE")) Disjunction();
  }

  void Returning() {
    using enum WriteItem::Returns;
    if (!Take("RETURNING")) return;
    const bool all = Either("ALL", "MODIFIED"), old = Either("OLD", "NEW");
    Expect("*");
    statement_.returns = old ? (all ? kAllOld : kUpdatedOld) : (all ? kAllNew : kUpdatedNew);
    if (statement_.kind == Statement::Kind::kUpdate || statement_.returns == kAllOld) return;
    Refuse(fmt::format(
        "Invalid returning clause: RETURNING {} {} *. Only RETURNING ALL OLD * is allowed in DELETE statements.",
        all ? "ALL" : "MODIFIED", old ? "OLD" : "NEW"));
  }

  // ---- Updates

  void Action(bool removes) {
    const Path target = DocumentPath();
    Push(target);
    if (removes) return Emit(Op::kRemove, 1);
    Expect("=");
    const bool adds = TakeFunction("set_add");
    if (!adds && !TakeFunction("set_delete")) {
      Sum();
      return Emit(Op::kSet, 2);
    }
    if (DocumentPath() != target)
      Refuse("The first argument of set_add or set_delete must be the attribute that is set");
    Expect(",");
    Push(Literal());
    if (!IsSet(out_->constants.back().type)) Refuse("The second argument of set_add or set_delete must be a set");
    Expect(")");
    Emit(adds ? Op::kAdd : Op::kDelete, 2);
  }

  void Sum() {
    for (Term(); Is("+") || Is("-");) {
      const bool adds = Either("+", "-");
      Term();
      Emit(adds ? Op::kPlus : Op::kMinus, 2);
    }
  }

  void Term() {
    if (Function({Op::kListAppend, Op::kIfNotExists}, &StatementParser::Sum)) return;
    if (!Take("(")) return PathOrLiteral();
    Nested(&StatementParser::Sum);
    Expect(")");
  }

  // ---- Conditions

  void Disjunction() {
    for (Conjunction(); Take("OR"); Emit(Op::kOr, 2)) Conjunction();
  }

  void Conjunction() {
    for (Negation(); Take("AND"); Emit(Op::kAnd, 2)) Negation();
  }

  void Negation() {
    if (Take("NOT")) {
      Nested(&StatementParser::Negation);
      Emit(Op::kNot, 1);
    } else if (Take("(")) {
      Nested(&StatementParser::Disjunction);
      Expect(")");
    } else if (!Function({Op::kBeginsWith, Op::kContains, Op::kHasType, Op::kExists, Op::kNotExists},
                         &StatementParser::Comparand)) {
      Comparison();
    } else if (Take("=") && !Either("TRUE", "FALSE")) {
      Emit(Op::kNot, 1);
    }
  }

  void Comparison() {
    Comparand();
    for (const Op op : {Op::kEqual, Op::kNotEqual, Op::kLess, Op::kLessOrEqual, Op::kGreater, Op::kGreaterOrEqual}) {
      if (!Take(OpName(op)) && !(op == Op::kNotEqual && Take("!="))) continue;
      Comparand();
      return Emit(op, 2);
    }
    const bool is = Take("IS"), negated = Take("NOT");
    if (const std::optional<Type> type = is ? TakeTypeName() : std::nullopt) {
      Push(Copy({Type::kString, TypeName(*type)}));
      Emit(Op::kHasType, 2);
    } else if (is && Either("MISSING", "NULL")) {
      Emit(Op::kNotExists, 1);
    } else if (is) {
      Push(OwnedValue());
      Emit(Op::kEqual, 2);
    } else if (Take("BETWEEN")) {
      Comparand();
      Expect("AND");
      Comparand();
      Emit(Op::kBetween, 3);
    } else {
      Take("IN") ? In() : Unexpected("a comparison");
    }
    if (negated) Emit(Op::kNot, 1);
  }

  std::optional<Type> TakeTypeName() {
    constexpr std::pair<std::string_view, Type> kNames[] = {
        {"STRING", Type::kString}, {"NUMBER", Type::kNumber}, {"DECIMAL", Type::kNumber}, {"BINARY", Type::kBinary},
        {"BLOB", Type::kBinary},   {"BOOLEAN", Type::kBool},  {"BOOL", Type::kBool},      {"LIST", Type::kList},
        {"MAP", Type::kMap},       {"TUPLE", Type::kMap},     {"STRUCT", Type::kMap}};
    for (const auto& [name, type] : kNames) {
      if (Take(name)) return type;
    }
    return std::nullopt;
  }

  void In() {
    const OwnedValue list = Take("(") ? List(")") : Literal();
    size_t count = 0;
    for (Elements each(list); each != Elements::end() && ++listed_ <= kListedValuesMax; ++each, ++count)
      Push(Copy((*each).value));
    if (listed_ > kListedValuesMax) Refuse("The IN operators of a statement can have 1000 values");
    if (count == 0 || list.type == Type::kMap) Refuse("The IN operator needs a list of values");
    Emit(Op::kIn, 1 + count);
  }

  void Comparand() {
    if (!Function({Op::kSize}, &StatementParser::PathOrLiteral)) PathOrLiteral();
  }

  // False: none of them is next.
  bool Function(std::initializer_list<Op> choices, void (StatementParser::*argument)()) {
    const Op* const op = std::ranges::find_if(choices, [this](Op each) { return TakeFunction(OpName(each)); });
    if (op == choices.end()) return false;
    const size_t count = *op == Op::kSize || *op == Op::kExists || *op == Op::kNotExists ? 1 : 2;
    for (size_t i = 1; i <= count; Expect(i++ < count ? "," : ")")) Nested(argument);
    Emit(*op, count);
    return true;
  }

  // ---- Paths and values

  void PathOrLiteral() { AtName() ? Push(DocumentPath()) : Push(Literal()); }

  bool AtName() const {
    constexpr std::string_view kOfTheGrammar[] = {"SELECT", "FROM", "WHERE",   "SET",  "AND",   "OR",   "NOT",
                                                  "IN",     "IS",   "BETWEEN", "TRUE", "FALSE", "NULL", "MISSING"};
    if (Peek().kind == Kind::kName) return !Peek().text.empty();
    return Peek().kind == Kind::kWord && std::ranges::none_of(kOfTheGrammar, [this](auto word) { return Is(word); });
  }

  std::string Name() {
    if (!AtName()) Unexpected(Peek().kind == Kind::kString ? "a name, which takes double quotes" : "a name");
    std::string name = Advance();
    if (Is("(") && statement_.kind == Statement::Kind::kInsert) Unexpected("VALUE {'name': value, ...}");
    if (Is("(")) Refuse("Unrecognized function: " + name + "; it is unknown, quoted, or not allowed in this place");
    return name;
  }

  Path DocumentPath() {
    Path path{{Name()}};
    while (Is(".") || Is("[")) path.push_back(Either(".", "[") ? PathStep{Name()} : Subscript());
    if (path.size() > kNestingMax) Refuse("The document path has too many nesting levels");
    return path;
  }

  PathStep Subscript() {
    const std::optional<uint32_t> index =
        Peek().kind == Kind::kNumber ? IntegerIn<uint32_t>(Peek().text) : std::nullopt;
    if (!index && (Peek().kind != Kind::kString || Peek().text.empty())) Unexpected("a list index");
    const std::string text = Advance();
    Expect("]");
    return {index ? "" : text, index.value_or(0)};
  }

  OwnedValue Literal() {
    if (Peek().kind == Kind::kString) return {Type::kString, Advance()};
    if (Is("TRUE") || Is("FALSE")) return {Type::kBool, Either("TRUE", "FALSE") ? "\1" : ""};
    if (Take("NULL")) return {};
    if (Take("?")) return Parameter();
    // Each level copies its parameters. An item and a member of a set are levels only here.
    if (++literal_depth_ > kNestingMax + 3) Refuse(NestedTooDeeply().message);
    OwnedValue value = Take("[") ? List("]") : Take("<<") ? Set() : Take("{") ? Map() : Number();
    --literal_depth_;
    return value;
  }

  OwnedValue Parameter() {
    if (!parameters_.empty()) return std::exchange(parameters_, parameters_.subspan(1)).front();
    Refuse(kWrongParameterCount);
    return {};
  }

  OwnedValue Number() {
    const bool negative = !Take("+") && Take("-");
    if (Peek().kind != Kind::kNumber) Unexpected("a value");
    const Result<Bytes> number = ParseNumber((negative ? "-" : "") + Advance());
    if (!number) Refuse(number.error().message);
    return number ? OwnedValue{Type::kNumber, *number} : OwnedValue();
  }

  OwnedValue List(std::string_view end) {
    OwnedValue list{Type::kList, ""};
    for (bool more = !Is(end); more; more = Take(",")) AppendElement(list.type, {{}, Literal()}, &list.payload);
    Expect(end);
    return list;
  }

  OwnedValue Set() {
    const OwnedValue list = List(">>");
    std::vector<Element> members = Elements(list).All();
    std::ranges::sort(members);
    const Type type = members.empty() ? Type::kNull : members.front().value.type;
    if (!IsScalar(type) || members.back().value.type != type) {
      Refuse(members.empty() ? "Empty bags are not supported"
                             : "A set must have only strings, only numbers or only binaries");
      return {};
    }
    if (std::ranges::adjacent_find(members) != members.end())
      Refuse(InvalidParameter("Input collection contains duplicates.").message);
    OwnedValue set{type == Type::kString   ? Type::kStringSet
                   : type == Type::kNumber ? Type::kNumberSet
                                           : Type::kBinarySet,
                   ""};
    for (const Element& member : members) AppendElement(set.type, member, &set.payload);
    return set;
  }

  OwnedValue Map() {
    std::map<Bytes, OwnedValue> members;
    for (bool more = !Is("}"); more; more = Take(",")) {
      const OwnedValue name = Literal();
      if (name.type != Type::kString || name.payload.empty() || name.payload.size() > kAttributeNameBytesMax)
        Refuse("The name of an attribute must be a string of 1 to 65535 bytes");
      Expect(":");
      if (!members.emplace(name.payload, Literal()).second) Refuse("Duplicate keys in a map: " + name.payload);
    }
    Expect("}");
    OwnedValue map{Type::kMap, ""};
    for (const auto& [name, value] : members) AppendElement(map.type, {name, value}, &map.payload);
    return map;
  }

  // ---- Code, tokens and faults

  void Push(Path path) {
    out_->AddPath(std::move(path));
    operands_.push_back(out_->code.back());
  }

  void Push(OwnedValue constant) {
    out_->AddConstant(std::move(constant));
    operands_.push_back(out_->code.back());
  }

  void Emit(Op op, size_t count) {
    if (op < Op::kSet && ++operators_ > kStatementOperatorsMax) Refuse("The statement has more than 500 operators");
    if (!fault_.empty()) return;
    Refuse(FaultOfOperands(*out_, op, std::span(operands_).last(count)));
    out_->Add(op, count);
    operands_.resize(operands_.size() - count + 1);
    operands_.back() = out_->code.back();
  }

  void Nested(void (StatementParser::*rule)()) {
    ++depth_ > kStatementDepthMax ? Refuse("The statement is nested more than 100 levels deep") : (this->*rule)();
    --depth_;
  }

  const Lexeme& Peek(size_t ahead = 0) const { return tokens_[std::min(at_ + ahead, tokens_.size() - 1)]; }
  const std::string& Advance() { return tokens_[std::min(at_++, tokens_.size() - 1)].text; }
  bool Is(std::string_view text, size_t ahead = 0) const {
    return Peek(ahead).kind <= Kind::kSymbol && SameWord(Peek(ahead).text, text);
  }
  bool Take(std::string_view text) { return Is(text) && !Advance().empty(); }
  bool TakeFunction(std::string_view name) { return Is("(", 1) && Take(name) && Take("("); }

  void Expect(std::string_view text) {
    if (!Take(text)) Unexpected(text);
  }

  // Takes one of the two, and returns whether that is the first.
  bool Either(std::string_view first, std::string_view second) {
    if (Take(first)) return true;
    if (!Take(second)) Unexpected(fmt::format("{} or {}", first, second));
    return false;
  }

  void Unexpected(std::string_view expected) {
    const Lexeme& found = Peek();
    if (found.kind == Kind::kSymbol && (found.text.front() & 0x80) != 0)
      return Malformed(Quoted(found.text) + " is only allowed within quotes; a name takes double quotes");
    Malformed(fmt::format("Expected {}, but found {}{}", expected,
                          found.kind == Kind::kUnclosed ? "the unclosed "
                          : found.kind == Kind::kName   ? "the name "
                                                        : "",
                          found.kind == Kind::kEnd ? "the end of the statement" : Quoted(found.text)));
  }

  void Malformed(const std::string& why) { Refuse("Statement wasn't well formed, can't be processed: " + why); }

  void Refuse(std::string fault) {
    if (fault.empty() || !fault_.empty()) return;
    fault_ = std::move(fault);
    at_ = tokens_.size();
  }

  std::vector<Lexeme> tokens_;
  std::span<const OwnedValue> parameters_;  // Those that are left.
  size_t at_ = 0, depth_ = 0, literal_depth_ = 0, listed_ = 0, operators_ = 0;
  Statement statement_;
  Expression* out_ = nullptr;          // Within `statement_`.
  std::vector<Instruction> operands_;  // What the machine's stack will hold.
  std::string fault_;
};

}  // namespace

Result<Statement> ParseStatement(std::string_view text, std::span<const OwnedValue> parameters) {
  return StatementParser(text, parameters).Parse();
}

}  // namespace dynamo::table
