#include "node/api/redis/resp_reader.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "common/base/largest_value.h"
#include "node/core/redis/numbers.h"

namespace dynamo {
namespace {

constexpr size_t kLineBytesMax = (64u << 10) + 2;  // With its end.
constexpr size_t kKeptBytes = 32u << 10, kIdleBytes = 4u << 10;
constexpr std::string_view kLineEnd = "\r\n";

auto ProtocolError(std::string_view what) {
  return Fail(Errc::kInvalidArgument, fmt::format("Protocol error: {}", what));
}

bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

// The character that a backslash and the beginning of `rest` stand for, between double quotes. Removes that beginning.
char TakeEscaped(std::string_view* rest) {
  unsigned char byte = 0;
  if (rest->size() >= 3 && rest->front() == 'x' &&
      std::from_chars(rest->data() + 1, rest->data() + 3, byte, 16).ptr == rest->data() + 3) {
    rest->remove_prefix(3);
    return static_cast<char>(byte);
  }
  constexpr std::string_view kLetters = "nrtba", kMeant = "\n\r\t\b\a";
  const char letter = rest->front();
  rest->remove_prefix(1);
  return kLetters.find(letter) == std::string_view::npos ? letter : kMeant[kLetters.find(letter)];
}

// Removes the first word, with Redis' rules for quotes. nullopt: a quote is not closed, or text follows it.
std::optional<Bytes> TakeWord(std::string_view* rest) {
  Bytes word;
  char quote = '\0';
  while (!rest->empty() && (quote != '\0' || !IsBlank(rest->front()))) {
    const char c = rest->front();
    rest->remove_prefix(1);
    if (quote != '\0' && c == quote) {
      return rest->empty() || IsBlank(rest->front()) ? std::optional(std::move(word)) : std::nullopt;
    }
    if (quote == '\0' && (c == '"' || c == '\'')) {
      quote = c;
    } else if (c == '\\' && !rest->empty() && (quote == '"' || (quote == '\'' && rest->front() == quote))) {
      word += TakeEscaped(rest);
    } else {
      word += c;
    }
  }
  return quote == '\0' ? std::optional(std::move(word)) : std::nullopt;
}

std::optional<redis::Command> WordsOf(std::string_view line) {
  redis::Command words;
  while (!line.empty()) {
    if (IsBlank(line.front())) {
      line.remove_prefix(1);
      continue;
    }
    std::optional<Bytes> word = TakeWord(&line);
    if (!word) return std::nullopt;
    words.push_back(*std::move(word));
  }
  return words;
}

}  // namespace

std::optional<std::string_view> RespReader::Line() {
  std::string_view line = std::string_view(buffer_).substr(at_, kLineBytesMax);
  const size_t end = line.find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  line = line.substr(0, end);
  if (line.ends_with('\r')) line.remove_suffix(1);
  at_ += end + 1;
  return line;
}

Result<std::optional<size_t>> RespReader::Length(char kind, size_t most, size_t of_setting, const char* error) {
  if (at_ == buffer_.size()) return std::nullopt;
  if (buffer_[at_] != kind) return ProtocolError(fmt::format("expected '{}', got '{}'", kind, buffer_[at_]));
  const auto line = Line();
  if (!line && buffer_.size() - at_ >= kLineBytesMax) return ProtocolError(error);
  if (!line) return std::nullopt;
  const auto length = redis::ParseInteger(line->substr(1));
  if (!length || (kind == '$' && *length < 0)) return ProtocolError(error);
  if (*length > static_cast<int64_t>(most)) {
    return ProtocolError(fmt::format("{}: {} {}; the limit is {}{}", error, *length,
                                     kind == '$' ? "bytes in one word" : "words in one command", most,
                                     BudgetAdvice(static_cast<uint64_t>(*length), of_setting)));
  }
  return static_cast<size_t>(std::max<int64_t>(*length, 0));
}

Result<std::optional<redis::Command>> RespReader::Typed() {
  const auto line = Line();
  if (!line && buffer_.size() - at_ >= kLineBytesMax)
    return ProtocolError(fmt::format("too big inline request: the limit is {} bytes", kLineBytesMax - 2));
  if (!line) return std::nullopt;
  std::optional<redis::Command> words = WordsOf(*line);
  if (!words) return ProtocolError("unbalanced quotes in request");
  return words;
}

Result<std::optional<redis::Command>> RespReader::Next(const Limits& limits) {
  // What was read goes once it is more than the rest, so that each byte moves once.
  if (at_ > kKeptBytes && at_ > buffer_.size() / 2) {
    buffer_.erase(0, at_);
    at_ = 0;
    if (buffer_.capacity() > 4 * (buffer_.size() + kKeptBytes)) buffer_.shrink_to_fit();
  }
  if (at_ == buffer_.size()) {
    buffer_.clear();
    at_ = 0;
    if (buffer_.capacity() > kIdleBytes) Bytes().swap(buffer_);
  }
  if (left_ == 0) {
    if (at_ == buffer_.size()) return std::nullopt;
    was_typed_ = buffer_[at_] != '*';
    if (was_typed_) return Typed();
    const auto words = Length('*', limits.words_max, /*of_setting=*/0, "invalid multibulk length");
    if (!words) return Fail(words.error());
    if (!*words) return std::nullopt;
    command_.clear();
    left_ = **words;
    if (left_ == 0) return redis::Command();
  }
  while (left_ > 0) {
    if (!bytes_) {
      const auto length = Length('$', limits.word_bytes_max, limits.word_bytes_of_setting, "invalid bulk length");
      if (!length) return Fail(length.error());
      if (!*length) return std::nullopt;
      bytes_ = *length;
    }
    if (buffer_.size() - at_ < *bytes_ + kLineEnd.size()) return std::nullopt;
    command_.emplace_back(buffer_, at_, *bytes_);
    command_bytes_ += sizeof(Bytes) + *bytes_;
    at_ += *bytes_ + kLineEnd.size();
    bytes_.reset();
    --left_;
  }
  command_bytes_ = 0;
  return std::exchange(command_, {});
}

}  // namespace dynamo
