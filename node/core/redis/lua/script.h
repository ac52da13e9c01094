// Runs the Lua scripts of Redis clients. Each run has a new interpreter, and its memory and work are limited. Work is
// counted, so a script ends at the same place on every machine. Processor time is a backstop for what the count misses.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/time.h"
#include "node/core/redis/lua/compiled_scripts.h"
#include "node/core/redis/reply.h"

namespace dynamo::redis {

// In units of about one Lua instruction, or 30 ns. Four bytes of a command, of its reply or of the result are one unit.
inline constexpr uint64_t kScriptWorkMax = 4'000'000;
// So much processor time counts as kScriptWorkMax, if less was counted.
inline constexpr std::chrono::seconds kScriptTimeMax{1};

struct ScriptCall {
  std::string_view text;
  std::span<const Bytes> keys, arguments;
  int protocol = 2;  // Of the client.
  // Runs a command for redis.call and redis.pcall; never throws. `protocol`: as redis.setresp chose. `read_only`: the
  // script has the flag no-writes. It adds the cost of the command beyond its words and its reply to *work itself.
  std::function<Reply(std::vector<Bytes> words, int protocol, bool read_only)> command;
  // Grows by all that the script does. The script may add kScriptWorkMax to the value that it has at the start.
  uint64_t* work = nullptr;
  bool* at_limit = nullptr;  // Is set when the script meets one of its limits.
  // Tells the processor time of this thread. nullptr: only counted work is limited.
  Duration (*thread_time)() = nullptr;
  CompiledScripts* compiled = nullptr;  // nullptr: the text is compiled in any case.
};

// Every failure is an error reply. The commands that a failed script has run stay done.
Reply RunScript(const ScriptCall& call);
// The error reply if the text does not compile within the limits of a script.
std::optional<Reply> CheckScript(std::string_view text, Duration (*thread_time)() = nullptr);
// The name of a script: 40 digits in lower case.
std::string Sha1Hex(std::string_view text);

}  // namespace dynamo::redis
