// Patterns as in section 5.4.1 of the manual of Lua 5.1. Every step of a match is charged, and its depth is limited.
#include <algorithm>
#include <cctype>

#include "node/core/redis/lua/libraries.h"
#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

constexpr size_t kNoMatch = std::string_view::npos;

bool InClass(uint8_t byte, uint8_t name) {
  bool in = false;
  switch (std::tolower(name)) {
    case 'a': in = std::isalpha(byte) != 0; break;
    case 'c': in = std::iscntrl(byte) != 0; break;
    case 'd': in = std::isdigit(byte) != 0; break;
    case 'l': in = std::islower(byte) != 0; break;
    case 'p': in = std::ispunct(byte) != 0; break;
    case 's': in = std::isspace(byte) != 0; break;
    case 'u': in = std::isupper(byte) != 0; break;
    case 'w': in = std::isalnum(byte) != 0; break;
    case 'x': in = std::isxdigit(byte) != 0; break;
    case 'z': in = byte == 0; break;
    default: return byte == name;
  }
  return in != (std::isupper(name) != 0);
}

// `set` is the text between the brackets.
bool InSet(uint8_t byte, std::string_view set) {
  const bool negated = set.starts_with('^');
  for (size_t i = negated ? 1 : 0; i < set.size(); ++i) {
    const auto first = static_cast<uint8_t>(set[i]);
    if (first == '%' && i + 1 < set.size()) {
      if (InClass(byte, static_cast<uint8_t>(set[++i]))) return !negated;
    } else if (i + 2 < set.size() && set[i + 1] == '-') {
      i += 2;
      if (first <= byte && byte <= static_cast<uint8_t>(set[i])) return !negated;
    } else if (first == byte) {
      return !negated;
    }
  }
  return negated;
}

class PatternMatcher {
 public:
  PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern)
      : lua_(lua), text_(text), pattern_(pattern) {}

  // Removes a leading '^' from the pattern.
  bool TakeAnchor() {
    if (!pattern_.starts_with('^')) return false;
    pattern_.remove_prefix(1);
    return true;
  }

  // The end of the match that begins here, or kNoMatch.
  size_t MatchAt(size_t begin) {
    count_ = 0;
    begin_ = begin;
    return end_ = Match(begin, pattern_, 0);
  }

  // Without captures, the first one is the whole match.
  void PushCapture(int index) {
    if (index == 0 && count_ == 0) return PushText(lua_, text_.substr(begin_, end_ - begin_));
    if (index >= count_) Raise(lua_, "invalid capture index");
    const auto [begin, size] = captures_[index];
    if (size == kOpen) Raise(lua_, "unfinished capture");
    if (size == kPosition) return lua_pushinteger(lua_, static_cast<lua_Integer>(begin + 1));
    PushText(lua_, text_.substr(begin, size));
  }

  int PushCaptures(int at_least) {
    const int count = std::max(count_, at_least);
    luaL_checkstack(lua_, count, "too many captures");
    for (int i = 0; i < count; ++i) PushCapture(i);
    return count;
  }

 private:
  static constexpr int kDepthMax = 200;
  static constexpr uint64_t kStepsPerUnit = 4;
  static constexpr size_t kOpen = SIZE_MAX, kPosition = SIZE_MAX - 1;
  struct Capture {
    size_t begin, size;
  };

  void Step(uint64_t steps) {
    steps_ += steps;
    if (steps_ < 4 * kStepsPerUnit) return;
    Charge(lua_, steps_ / kStepsPerUnit);
    steps_ = 0;
  }

  // Removes from the pattern what stands for one byte.
  std::string_view TakeItem(std::string_view* pattern) {
    size_t size = 1;
    if (pattern->front() == '%') {
      if (++size > pattern->size()) Raise(lua_, "%s", "malformed pattern (ends with '%')");
    } else if (pattern->front() == '[') {
      if (pattern->starts_with("[^")) ++size;
      do {
        size += size < pattern->size() && (*pattern)[size] == '%' ? 2 : 1;
      } while (size < pattern->size() && (*pattern)[size] != ']');
      Step(size);
      if (++size > pattern->size()) Raise(lua_, "malformed pattern (missing ']')");
    }
    const std::string_view item = pattern->substr(0, size);
    pattern->remove_prefix(size);
    return item;
  }

  bool Accepts(std::string_view item, char byte) {
    Step(item.size());
    switch (item.front()) {
      case '.': return true;
      case '%': return InClass(static_cast<uint8_t>(byte), static_cast<uint8_t>(item[1]));
      case '[': return InSet(static_cast<uint8_t>(byte), item.substr(1, item.size() - 2));
      default: return item.front() == byte;
    }
  }
  bool AcceptsAt(std::string_view item, size_t at) { return at < text_.size() && Accepts(item, text_[at]); }

  size_t Match(size_t at, std::string_view pattern, int depth) {
    if (depth > kDepthMax) Raise(lua_, "pattern too complex: the limit is 200 repetitions and captures");
    while (at != kNoMatch && !pattern.empty()) {
      Step(2);
      if (pattern.front() == '(') return Open(at, pattern.substr(1), depth + 1);
      if (pattern.front() == ')') return Close(at, pattern.substr(1), depth + 1);
      if (pattern == "$") return at == text_.size() ? at : kNoMatch;
      const std::string_view item = TakeItem(&pattern);
      if (item == "%b") {
        at = Balanced(at, &pattern);
      } else if (item == "%f") {
        at = Frontier(at, &pattern);
      } else if (item.front() == '%' && item[1] >= '0' && item[1] <= '9') {
        at = SameAsCapture(at, item[1] - '1');
      } else if (!pattern.empty() && std::string_view("?*+-").find(pattern.front()) != kNoMatch) {
        return Repeated(at, item, pattern, depth + 1);
      } else {
        at = AcceptsAt(item, at) ? at + 1 : kNoMatch;
      }
    }
    return at;
  }

  size_t Repeated(size_t at, std::string_view item, std::string_view pattern, int depth) {
    const char kind = pattern.front();
    pattern.remove_prefix(1);
    if (kind == '-') {
      for (;; ++at) {
        const size_t end = Match(at, pattern, depth);
        if (end != kNoMatch || !AcceptsAt(item, at)) return end;
      }
    }
    size_t times = 0;
    while ((kind != '?' || times == 0) && AcceptsAt(item, at + times)) ++times;
    for (++times; times-- > (kind == '+' ? 1u : 0u);) {
      if (const size_t end = Match(at + times, pattern, depth); end != kNoMatch) return end;
    }
    return kNoMatch;
  }

  size_t Open(size_t at, std::string_view pattern, int depth) {
    if (count_ == LUA_MAXCAPTURES) Raise(lua_, "too many captures");
    const bool position = pattern.starts_with(')');
    captures_[count_++] = {at, position ? kPosition : kOpen};
    const size_t end = Match(at, pattern.substr(position ? 1 : 0), depth);
    if (end == kNoMatch) --count_;
    return end;
  }

  size_t Close(size_t at, std::string_view pattern, int depth) {
    int index = count_ - 1;
    while (index >= 0 && captures_[index].size != kOpen) --index;
    if (index < 0) Raise(lua_, "invalid pattern capture");
    captures_[index].size = at - captures_[index].begin;
    const size_t end = Match(at, pattern, depth);
    if (end == kNoMatch) captures_[index].size = kOpen;
    return end;
  }

  size_t Balanced(size_t at, std::string_view* pattern) {
    if (pattern->size() < 2) Raise(lua_, "unbalanced pattern");
    const char open = (*pattern)[0], close = (*pattern)[1];
    pattern->remove_prefix(2);
    if (at == text_.size() || text_[at] != open) return kNoMatch;
    for (size_t level = 1; ++at < text_.size(); Step(1)) {
      if (text_[at] == close) {
        if (--level == 0) return at + 1;
      } else if (text_[at] == open) {
        ++level;
      }
    }
    return kNoMatch;
  }

  size_t Frontier(size_t at, std::string_view* pattern) {
    if (!pattern->starts_with('[')) Raise(lua_, "%s", "missing '[' after '%f' in pattern");
    const std::string_view set = TakeItem(pattern);
    const char before = at == 0 ? '\0' : text_[at - 1], here = at == text_.size() ? '\0' : text_[at];
    return !Accepts(set, before) && Accepts(set, here) ? at : kNoMatch;
  }

  size_t SameAsCapture(size_t at, int index) {
    if (index < 0 || index >= count_ || captures_[index].size == kOpen) Raise(lua_, "invalid capture index");
    const auto [begin, size] = captures_[index];
    if (size == kPosition) return kNoMatch;
    Step(size / 32);
    return text_.substr(at).starts_with(text_.substr(begin, size)) ? at + size : kNoMatch;
  }

  lua_State* lua_;
  std::string_view text_, pattern_;
  size_t begin_ = 0, end_ = 0;
  uint64_t steps_ = 0;
  int count_ = 0;
  Capture captures_[LUA_MAXCAPTURES] = {};
};

size_t FindPlain(lua_State* lua, std::string_view text, std::string_view part, size_t at) {
  if (part.empty()) return at;
  for (;; ++at) {
    const size_t next = text.find(part.front(), at);
    Charge(lua, 1 + (std::min(next, text.size()) - at + part.size()) / kCopiedBytesPerUnit);
    if (next == kNoMatch || text.substr(next).starts_with(part)) return next;
    at = next;
  }
}

int PushRange(lua_State* lua, size_t begin, size_t end) {
  lua_pushinteger(lua, static_cast<lua_Integer>(begin + 1));
  lua_pushinteger(lua, static_cast<lua_Integer>(end));
  return 2;
}

int SearchText(lua_State* lua, bool with_range) {
  const std::string_view text = CheckText(lua, 1), pattern = CheckText(lua, 2);
  const auto size = static_cast<int64_t>(text.size());
  const int64_t start = OptionalPosition(lua, 3, 1);
  auto at = static_cast<size_t>(std::clamp<int64_t>(start < 0 ? size + start : start - 1, 0, size));
  Charge(lua, 4 + pattern.size() / kCodedBytesPerUnit);
  if (with_range && (lua_toboolean(lua, 4) != 0 || pattern.find_first_of("^$*+?.([%-") == kNoMatch)) {
    at = FindPlain(lua, text, pattern, at);
    if (at != kNoMatch) return PushRange(lua, at, at + pattern.size());
  } else {
    PatternMatcher matcher(lua, text, pattern);
    for (const size_t last = matcher.TakeAnchor() ? at : text.size(); at <= last; ++at) {
      const size_t end = matcher.MatchAt(at);
      if (end == kNoMatch) continue;
      if (!with_range) return matcher.PushCaptures(1);
      PushRange(lua, at, end);
      return 2 + matcher.PushCaptures(0);
    }
  }
  lua_pushnil(lua);
  return 1;
}
int FindInText(lua_State* lua) { return SearchText(lua, true); }
int MatchInText(lua_State* lua) { return SearchText(lua, false); }

// The upvalues are the text, the pattern and the offset.
int NextMatch(lua_State* lua) {
  Charge(lua, 4);
  const std::string_view text = CheckText(lua, lua_upvalueindex(1));
  PatternMatcher matcher(lua, text, CheckText(lua, lua_upvalueindex(2)));
  for (auto at = static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3))); at <= text.size(); ++at) {
    const size_t end = matcher.MatchAt(at);
    if (end == kNoMatch) continue;
    lua_pushinteger(lua, static_cast<lua_Integer>(std::max(end, at + 1)));
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.PushCaptures(1);
  }
  return 0;
}

int AllMatches(lua_State* lua) {
  CheckText(lua, 1);
  CheckText(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

// By the third argument of gsub.
void AddReplacement(lua_State* lua, PatternMatcher* matcher, std::string_view match, luaL_Buffer* out) {
  if (lua_isstring(lua, 3) != 0) {
    const std::string_view form = CheckText(lua, 3);
    Charge(lua, 1 + form.size() / kCodedBytesPerUnit);
    for (size_t i = 0; i < form.size(); ++i) {
      const bool escaped = form[i] == '%' && i + 1 < form.size();
      const char byte = form[escaped ? ++i : i];
      if (escaped && byte >= '0' && byte <= '9') {
        byte == '0' ? PushText(lua, match) : matcher->PushCapture(byte - '1');
        CheckText(lua, -1);
        luaL_addvalue(out);
      } else {
        luaL_addchar(out, byte);
      }
    }
    return;
  }
  if (lua_istable(lua, 3)) {
    matcher->PushCapture(0);
    Charge(lua, LookupCost(lua, 3, -1));
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher->PushCaptures(1), 1);
  }
  if (lua_toboolean(lua, -1) == 0) {
    lua_pop(lua, 1);
    PushText(lua, match);
  }
  if (lua_isstring(lua, -1) == 0) Raise(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  Charge(lua, 2 + CheckText(lua, -1).size() / kCopiedBytesPerUnit);
  luaL_addvalue(out);
}

int Substitute(lua_State* lua) {
  const std::string_view text = CheckText(lua, 1);
  PatternMatcher matcher(lua, text, CheckText(lua, 2));
  luaL_argcheck(lua, lua_isstring(lua, 3) != 0 || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                "string/function/table expected");
  const int64_t count_max = OptionalPosition(lua, 4, INT32_MAX);
  const bool anchored = matcher.TakeAnchor();
  Charge(lua, 4 + text.size() / kScannedBytesPerUnit);
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  size_t at = 0;
  int64_t count = 0;
  while (count < count_max) {
    const size_t end = matcher.MatchAt(at);
    if (end != kNoMatch) {
      ++count;
      AddReplacement(lua, &matcher, text.substr(at, end - at), &out);
    }
    if (end != kNoMatch && end > at) {
      at = end;
    } else if (at < text.size()) {
      luaL_addchar(&out, text[at++]);
    } else {
      break;
    }
    if (anchored) break;
  }
  luaL_addlstring(&out, text.data() + at, text.size() - at);
  luaL_pushresult(&out);
  Charge(lua, InterningCost(lua, -1));
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void AddPatternFunctions(lua_State* lua) {
  SetFunctions(lua, {{"find", FindInText},
                     {"match", MatchInText},
                     {"gmatch", AllMatches},
                     {"gfind", AllMatches},
                     {"gsub", Substitute}});
}

}  // namespace dynamo::redis::scripting
