// Cuts what a client of the Redis API sends into commands: arrays of strings, and lines as people type them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/core/redis/commands.h"

namespace dynamo {

class RespReader {
 public:
  struct Limits {
    size_t words_max = 1u << 20;
    size_t word_bytes_max = 0;
    size_t word_bytes_of_setting = 0;  // Before the memory budget has lowered it.
  };

  void Append(std::string_view received) { buffer_.append(received); }
  // Takes the next command. nullopt: it has not arrived as a whole. An empty line is a command without words.
  // kInvalidArgument: no command begins here, so that nothing after it can be read; the message is Redis'.
  Result<std::optional<redis::Command>> Next(const Limits& limits);
  bool empty() const { return buffer_.size() == at_ && left_ == 0; }
  // The last command was a line. Its words were never among bytes(), and may take 16 times as much memory as the line.
  bool was_typed() const { return was_typed_; }
  // The memory of what has arrived and was not taken.
  size_t bytes() const { return buffer_.size() - at_ + command_bytes_; }
  // Of the word that is arriving, by the length that was announced.
  size_t missing_bytes() const { return bytes_ ? *bytes_ - std::min(*bytes_, buffer_.size() - at_) : 0; }

 private:
  // The line at the current position, without its end, which is skipped; nullopt: it has not arrived, or is too long.
  std::optional<std::string_view> Line();
  // The number in a line such as "*3" or "$5".
  Result<std::optional<size_t>> Length(char kind, size_t most, size_t of_setting, const char* error);
  Result<std::optional<redis::Command>> Typed();

  // Memory grows with what has arrived, never with a length that was announced.
  Bytes buffer_;
  size_t at_ = 0;
  redis::Command command_;       // The words of the current one so far.
  size_t command_bytes_ = 0;     // Their memory.
  size_t left_ = 0;              // Those that are missing.
  std::optional<size_t> bytes_;  // The length of the next word, if it is known.
  bool was_typed_ = false;
};

}  // namespace dynamo
