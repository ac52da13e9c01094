// The patterns of KEYS and SCAN: "*", "?", "[a-z]", "[^a]", and a backslash before a character that stands for itself.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/result.h"

namespace dynamo::redis {

// Takes time in proportion to the product of both lengths at most.
bool MatchesGlob(std::string_view pattern, std::string_view text);
// The same in so many steps, which it subtracts. If they become negative, it has given up.
bool MatchesGlob(std::string_view pattern, std::string_view text, int64_t* steps);

// Matches the names of one page. Usual patterns take a few steps for each byte of a name; the limit is for the steps
// beyond these.
class GlobMatcher {
 public:
  static constexpr int64_t kStepsMax = 16'000'000;

  // `pattern` outlives this.
  explicit GlobMatcher(std::string_view pattern) : pattern_(pattern) {}

  bool Matches(std::string_view name) {
    const int64_t allowed = left_ += kUsualStepsPerByte * (std::ssize(name) + 1);
    const bool matches = MatchesGlob(pattern_, name, &left_);
    steps_ += allowed - left_;
    return matches;
  }
  // Then the last result means nothing.
  bool gave_up() const { return left_ < 0; }
  static Error TooManySteps();
  int64_t steps() const { return steps_; }

 private:
  static constexpr int64_t kUsualStepsPerByte = 8;

  std::string_view pattern_;
  int64_t left_ = kStepsMax, steps_ = 0;
};

}  // namespace dynamo::redis
