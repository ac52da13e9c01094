#include "node/api/redis/resp_reader.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace dynamo {
namespace {

constexpr RespReader::Limits kLimits{.words_max = 4, .word_bytes_max = 100'000};

// What is read of a text that arrives in pieces of this size; the last command is the error, if there was one.
std::vector<redis::Command> ReadAll(std::string_view text, size_t piece) {
  RespReader reader;
  std::vector<redis::Command> commands;
  for (size_t at = 0; at < text.size(); at += piece) {
    reader.Append(text.substr(at, piece));
    for (;;) {
      auto next = reader.Next(kLimits);
      if (!next) {
        commands.push_back({next.error().message});
        return commands;
      }
      if (!*next) break;
      commands.push_back(std::move(**next));
    }
  }
  return commands;
}

TEST(RespReader, ReadsTheSameHoweverTheBytesArrive) {
  const std::string large(70'000, 'x');
  const std::string text = "*2\r\n$3\r\nGET\r\n$4\r\na\r\nb\r\n*0\r\nSET \"a b\" 'c'\r\n\r\n*1\r\n$70000\r\n" + large +
                           "\r\nping\n*1\r\n$0\r\n\r\n";
  const std::vector<redis::Command> expected{{"GET", "a\r\nb"}, {}, {"SET", "a b", "c"}, {}, {large}, {"ping"}, {""}};
  for (const size_t piece : {size_t{1}, size_t{7}, size_t{4096}, text.size()})
    EXPECT_EQ(ReadAll(text, piece), expected);
}

TEST(RespReader, ReadsEscapesAsRedisDoes) {
  const std::string line = R"(SET "{\"a\":1}\n\x41\xzz\\" 'it\'s\n' a\n)";
  const std::vector<redis::Command> expected{{"SET", "{\"a\":1}\nAxzz\\", "it's\\n", "a\\n"}};
  EXPECT_EQ(ReadAll(line + "\r\n", 3), expected);
}

TEST(RespReader, StopsAtWhatIsNoCommand) {
  const std::vector<std::pair<std::string, std::string>> examples{
      {"*5\r\n", "Protocol error: invalid multibulk length: 5 words in one command; the limit is 4"},
      {"*x\r\n", "Protocol error: invalid multibulk length"},
      {"*1\r\n+OK\r\n", "Protocol error: expected '$', got '+'"},
      {"*1\r\n$-1\r\n", "Protocol error: invalid bulk length"},
      {"*1\r\n$100001\r\n", "Protocol error: invalid bulk length: 100001 bytes in one word; the limit is 100000"},
      {"get \"a\"b\r\n", "Protocol error: unbalanced quotes in request"},
      {"get \"a\r\n", "Protocol error: unbalanced quotes in request"},
      {std::string(70'000, 'a'), "Protocol error: too big inline request: the limit is 65536 bytes"},
      {std::string(70'000, 'a') + "\r\n", "Protocol error: too big inline request: the limit is 65536 bytes"},
  };
  for (const auto& [text, error] : examples) {
    EXPECT_EQ(ReadAll(text, text.size()), std::vector<redis::Command>{{error}}) << text.substr(0, 20);
  }
}

}  // namespace
}  // namespace dynamo
