// The tokens of PartiQL.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dynamo::table {

struct Lexeme {
  // kName is in double quotes, and kString in single ones. kUnclosed: a quote or comment has no end.
  enum class Kind : uint8_t { kWord, kSymbol, kName, kString, kNumber, kUnclosed, kEnd };

  Kind kind = Kind::kEnd;
  std::string text;  // Without quotes.
};

// Leaves comments out. The last token is kEnd.
std::vector<Lexeme> SplitStatement(std::string_view statement);

}  // namespace dynamo::table
