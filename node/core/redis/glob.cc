#include "node/core/redis/glob.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <limits>

namespace dynamo::redis {
namespace {

// Matches one character against the set that begins after `at`, which is moved behind it. A set without "]" ends with
// the pattern.
bool MatchesSet(std::string_view pattern, size_t* at, char c) {
  const bool negated = *at < pattern.size() && pattern[*at] == '^';
  if (negated) ++*at;
  bool found = false;
  while (*at < pattern.size() && pattern[*at] != ']') {
    if (pattern[*at] == '\\' && *at + 1 < pattern.size()) {
      ++*at;
      found |= pattern[*at] == c;
    } else if (*at + 2 < pattern.size() && pattern[*at + 1] == '-') {
      const auto [low, high] =
          std::minmax({static_cast<unsigned char>(pattern[*at]), static_cast<unsigned char>(pattern[*at + 2])});
      const auto byte = static_cast<unsigned char>(c);
      found |= byte >= low && byte <= high;
      *at += 2;
    } else {
      found |= pattern[*at] == c;
    }
    ++*at;
  }
  if (*at < pattern.size()) ++*at;
  return found != negated;
}

// Matches one character against what begins at `at`, which is moved behind it.
bool MatchesOne(std::string_view pattern, size_t* at, char c) {
  const char first = pattern[(*at)++];
  if (first == '?') return true;
  if (first == '[') return MatchesSet(pattern, at, c);
  if (first == '\\' && *at < pattern.size()) return pattern[(*at)++] == c;
  return first == c;
}

}  // namespace

bool MatchesGlob(std::string_view pattern, std::string_view text) {
  int64_t steps = std::numeric_limits<int64_t>::max();
  return MatchesGlob(pattern, text, &steps);
}

bool MatchesGlob(std::string_view pattern, std::string_view text, int64_t* steps) {
  size_t at = 0, done = 0;
  // Where to go on if what follows the last "*" does not match: it then takes one character more.
  size_t after_star = std::string_view::npos, taken = 0;
  while (done < text.size()) {
    if (--*steps < 0) return false;
    if (at < pattern.size() && pattern[at] == '*') {
      after_star = ++at;
      taken = done;
      continue;
    }
    const size_t before = at;
    const bool matches = at < pattern.size() && MatchesOne(pattern, &at, text[done]);
    *steps -= static_cast<int64_t>(at - before);
    if (matches) {
      ++done;
      continue;
    }
    if (after_star == std::string_view::npos) return false;
    at = after_star;
    done = ++taken;
  }
  const size_t end = std::min(pattern.find_first_not_of('*', at), pattern.size());
  *steps -= static_cast<int64_t>(end - at);
  return end == pattern.size();
}

Error GlobMatcher::TooManySteps() {
  return {Errc::kInvalidArgument,
          fmt::format("the pattern exceeds the limit of {} steps: use a simpler one", kStepsMax)};
}

}  // namespace dynamo::redis
