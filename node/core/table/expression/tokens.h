// The tokens of expressions.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace dynamo::table {

struct Token {
  // kSymbol: an operator, a keyword of the grammar, or any character that begins no other token.
  enum class Kind : uint8_t { kWord, kNamePlaceholder, kValuePlaceholder, kInteger, kSymbol, kEnd };
  Kind kind = Kind::kEnd;
  std::string_view text;  // Points into the expression.
};

// The last token is kEnd.
std::vector<Token> Tokenize(std::string_view expression);

// Whether an attribute of this name needs a placeholder. Ignores letter case.
bool IsReservedWord(std::string_view word);

}  // namespace dynamo::table
