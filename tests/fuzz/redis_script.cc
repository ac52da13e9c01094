// Arbitrary Lua scripts: each ends with a reply, and within its limit of work. The bytes after the first zero byte are
// ARGV[1], so that they reach the decoders and the patterns.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "common/base/check.h"
#include "node/core/redis/lua/script.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo;
  using namespace dynamo::redis;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view text = input.substr(0, input.find('\0'));
  const std::vector<Bytes> arguments = {Bytes(input.substr(std::min(text.size() + 1, size)))};
  const auto command = [](const std::vector<Bytes>& words, int /*protocol*/, bool /*read_only*/) {
    return Reply::Map().AddBulk(words.front()).AddBulk(words.back());
  };
  uint64_t work = 0;
  const Reply reply = RunScript({text, {}, arguments, 2, command, &work});
  DYNAMO_CHECK(work <= kScriptWorkMax || reply.is_error());
  if (CheckScript(text)) DYNAMO_CHECK(reply.is_error());
  return 0;
}
