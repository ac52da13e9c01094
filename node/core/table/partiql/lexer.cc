#include "node/core/table/partiql/lexer.h"

#include <algorithm>
#include <utility>

namespace dynamo::table {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::string_view kWordCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_$0123456789";

size_t EndOfRun(std::string_view text, size_t from, std::string_view characters) {
  return std::min(text.find_first_not_of(characters, from), text.size());
}

// 0: the text begins with no number.
size_t EndOfNumeral(std::string_view text) {
  size_t end = EndOfRun(text, 0, kDecimalDigits);
  if (text.substr(end).starts_with('.')) end = EndOfRun(text, end + 1, kDecimalDigits);
  if (end == 0 || text.substr(0, end) == ".") return 0;
  if (EndOfRun(text, end, "eE") != end + 1) return end;
  const size_t digits = EndOfRun(text, end + 1, "+-"), after = EndOfRun(text, digits, kDecimalDigits);
  return after > digits ? after : end;
}

// A doubled quote stands for itself.
Lexeme TakeQuoted(std::string_view* rest) {
  const char quote = rest->front();
  for (Lexeme quoted{quote == '"' ? Lexeme::Kind::kName : Lexeme::Kind::kString, ""};; quoted.text += quote) {
    const size_t end = rest->find(quote, 1);
    if (end == std::string_view::npos) return {Lexeme::Kind::kUnclosed, std::string(std::exchange(*rest, ""))};
    quoted.text += rest->substr(1, end - 1);
    rest->remove_prefix(end + 1);
    if (!rest->starts_with(quote)) return quoted;
  }
}

Lexeme TakeLexeme(std::string_view* rest) {
  const auto take = [rest](Lexeme::Kind kind, size_t length) {
    return Lexeme{kind, std::string(std::exchange(*rest, rest->substr(length)).substr(0, length))};
  };
  if (rest->front() == '"' || rest->front() == '\'') return TakeQuoted(rest);
  if (rest->starts_with("/*")) return take(Lexeme::Kind::kUnclosed, rest->size());
  if (const size_t end = EndOfNumeral(*rest)) return take(Lexeme::Kind::kNumber, end);
  if (const size_t end = EndOfRun(*rest, 0, kWordCharacters)) return take(Lexeme::Kind::kWord, end);
  for (const std::string_view pair : {"<=", ">=", "<>", "!=", "<<", ">>"}) {
    if (rest->starts_with(pair)) return take(Lexeme::Kind::kSymbol, pair.size());
  }
  size_t length = 1;
  while (length < rest->size() && ((*rest)[length] & 0xc0) == 0x80) ++length;
  return take(Lexeme::Kind::kSymbol, length);
}

// 0: the text begins with a token.
size_t EndOfBlank(std::string_view text) {
  if (text.starts_with("--")) return std::min(text.find_first_of("\r\n"), text.size());
  if (const size_t end = text.starts_with("/*") ? text.find("*/", 2) : text.npos; end != text.npos) return end + 2;
  return EndOfRun(text, 0, " \t\r\n\f");
}

}  // namespace

std::vector<Lexeme> SplitStatement(std::string_view statement) {
  std::vector<Lexeme> tokens;
  while (!statement.empty()) {
    const size_t blank = EndOfBlank(statement);
    blank > 0 ? statement.remove_prefix(blank) : tokens.push_back(TakeLexeme(&statement));
  }
  tokens.emplace_back();
  return tokens;
}

}  // namespace dynamo::table
