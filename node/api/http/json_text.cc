#include "node/api/http/json_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/stream_parser.hpp>
#include <string>

#include "common/base/text.h"

namespace dynamo {
namespace {

// Line and column, counted from 1.
std::string PlaceOf(std::string_view text, size_t offset) {
  const std::string_view before = text.substr(0, offset);
  const auto line = 1 + std::ranges::count(before, '\n');
  const size_t line_end = before.rfind('\n');
  const size_t column = 1 + (line_end == std::string_view::npos ? before.size() : before.size() - line_end - 1);
  return fmt::format("line {}, column {}", line, column);
}

}  // namespace

Result<boost::json::value> ParseJson(std::string_view text) {
  // Some editors on Windows write a byte-order mark before UTF-8.
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) {
    return Fail(Errc::kInvalidArgument, "the JSON is UTF-16; expected UTF-8");
  }
  boost::json::stream_parser parser;
  boost::system::error_code error;
  const size_t read = parser.write(text.data(), text.size(), error);
  if (error) {
    const size_t invalid = FindInvalidUtf8(text);
    if (invalid != std::string_view::npos) {
      return Fail(Errc::kInvalidArgument, fmt::format("the JSON is not UTF-8 at {}", PlaceOf(text, invalid)));
    }
    return Fail(Errc::kInvalidArgument, fmt::format("malformed JSON at {}: {}", PlaceOf(text, read), error.message()));
  }
  parser.finish(error);
  if (error) return Fail(Errc::kInvalidArgument, "the JSON is incomplete");
  return parser.release();
}

}  // namespace dynamo
