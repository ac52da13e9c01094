// The table `struct`: pack, unpack and size, with the formats that Redis documents. Integers have at most 8 bytes.
#include <algorithm>
#include <bit>

#include "node/core/redis/lua/libraries.h"
#include "node/core/redis/lua/sandbox.h"
#include "node/core/redis/lua/vm_cost.h"

namespace dynamo::redis::scripting {
namespace {

// Goes through the fields of the format in the first argument.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(CheckText(lua, 1)) { Charge(lua, 2 * rest_.size()); }

  // False at the end.
  bool Next() {
    while (!rest_.empty()) {
      code_ = rest_.front();
      rest_.remove_prefix(1);
      if (code_ == '<' || code_ == '>' || code_ == '=') {
        big_endian_ = code_ == '>';
      } else if (code_ == '!') {
        alignment_ = TakeCount(8);
        if (!std::has_single_bit(alignment_)) Raise(lua_, "alignment is not a power of 2");
      } else if (code_ != ' ') {
        size_ = TakeSize();
        return true;
      }
    }
    return false;
  }

  char code() const { return code_; }
  size_t size() const { return size_; }  // 0: the data tells.
  bool is_text() const { return code_ == 'c' || code_ == 's'; }
  size_t PaddingAt(size_t offset) const { return is_text() ? 0 : (0 - offset) & (std::min(size_, alignment_) - 1); }

  void AppendNumber(double number) const {
    auto bits =
        number >= 0x1p63 && number < 0x1p64 ? static_cast<uint64_t>(number) : static_cast<uint64_t>(Truncated(number));
    if (code_ == 'f') bits = std::bit_cast<uint32_t>(static_cast<float>(number));
    if (code_ == 'd') bits = std::bit_cast<uint64_t>(number);
    char bytes[8];
    for (size_t i = 0; i < size_; ++i) bytes[Place(i)] = static_cast<char>(bits >> 8 * i);
    AppendScratch(lua_, {bytes, size_});
  }

  double NumberIn(std::string_view bytes) const {
    uint64_t bits = 0;
    for (size_t i = 0; i < size_; ++i) bits |= uint64_t{static_cast<uint8_t>(bytes[Place(i)])} << 8 * i;
    if (code_ == 'f') return std::bit_cast<float>(static_cast<uint32_t>(bits));
    if (code_ == 'd') return std::bit_cast<double>(bits);
    if (code_ < 'a') return static_cast<double>(bits);
    const size_t unused = 64 - 8 * size_;
    return static_cast<double>(static_cast<int64_t>(bits << unused) >> unused);
  }

 private:
  size_t Place(size_t significance) const { return big_endian_ ? size_ - 1 - significance : significance; }

  size_t TakeCount(size_t absent) {
    size_t count = 0, digits = 0;
    for (; digits < rest_.size() && rest_[digits] >= '0' && rest_[digits] <= '9'; ++digits) {
      count = count * 10 + static_cast<size_t>(rest_[digits] - '0');
      if (count > INT32_MAX) Raise(lua_, "integral size overflow");
    }
    rest_.remove_prefix(digits);
    return digits == 0 ? absent : count;
  }

  size_t TakeSize() {
    const auto among = [&](std::string_view codes) { return codes.find(code_) != std::string_view::npos; };
    if (among("bBx")) return 1;
    if (among("hH")) return 2;
    if (among("f")) return 4;
    if (among("lLTd")) return 8;
    if (among("s")) return 0;
    if (among("c")) return TakeCount(1);
    const char name[] = {code_, '\0'};
    if (!among("iI")) Raise(lua_, "invalid format option '%s'", name);
    const size_t size = TakeCount(4);
    if (size < 1 || size > 8) Raise(lua_, "integral size must be from 1 to 8");
    return size;
  }

  lua_State* lua_;
  std::string_view rest_;
  char code_ = 0;
  size_t size_ = 0, alignment_ = 1;
  bool big_endian_ = false;
};

int PackStruct(lua_State* lua) {
  constexpr std::string_view kZeros("\0\0\0\0\0\0\0\0", 8);
  std::string& out = SandboxOf(lua).scratch;
  out.clear();
  int argument = 2;
  for (StructFormat format(lua); format.Next();) {
    AppendScratch(lua, kZeros.substr(0, format.code() == 'x' ? 1 : format.PaddingAt(out.size())));
    if (format.is_text()) {
      const std::string_view text = CheckText(lua, argument);
      luaL_argcheck(lua, text.size() >= format.size(), argument, "string too short");
      AppendScratch(lua, format.size() == 0 ? text : text.substr(0, format.size()));
      if (format.code() == 's') AppendScratch(lua, kZeros.substr(0, 1));
      ++argument;
    } else if (format.code() != 'x') {
      Charge(lua, CoercionCost(lua, argument));
      format.AppendNumber(luaL_checknumber(lua, argument++));
    }
  }
  PushText(lua, out);
  return 1;
}

int UnpackStruct(lua_State* lua) {
  const std::string_view data = CheckText(lua, 2);
  const int64_t start = OptionalPosition(lua, 3, 1);
  luaL_argcheck(lua, start >= 1, 3, "offset must be 1 or greater");
  lua_settop(lua, 2);
  auto at = static_cast<size_t>(start - 1);
  for (StructFormat format(lua); format.Next();) {
    luaL_checkstack(lua, 2, "too many results");
    at += format.PaddingAt(at);
    size_t size = format.size();
    if (format.code() == 's') {
      const size_t end = data.find('\0', at);
      if (end == std::string_view::npos) Raise(lua, "unfinished string in data");
      size = end - at;
    } else if (size == 0) {
      if (lua_type(lua, -1) != LUA_TNUMBER || lua_gettop(lua) == 2) Raise(lua, "format 'c0' needs a previous size");
      size = static_cast<size_t>(Truncated(lua_tonumber(lua, -1)));
      lua_pop(lua, 1);
    }
    luaL_argcheck(lua, at <= data.size() && size <= data.size() - at, 2, "data string too short");
    if (format.is_text()) {
      PushText(lua, data.substr(at, size));
    } else if (format.code() != 'x') {
      lua_pushnumber(lua, format.NumberIn(data.substr(at)));
    }
    at += size + (format.code() == 's' ? 1 : 0);
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(at + 1));
  return lua_gettop(lua) - 2;
}

int SizeOfStruct(lua_State* lua) {
  size_t size = 0;
  for (StructFormat format(lua); format.Next();) {
    luaL_argcheck(lua, format.size() > 0, 1, "options 'c0' and 's' have no fixed size");
    size += format.PaddingAt(size) + format.size();
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(size));
  return 1;
}

}  // namespace

void PushStructLibrary(lua_State* lua) {
  lua_newtable(lua);
  SetFunctions(lua, {{"pack", PackStruct}, {"unpack", UnpackStruct}, {"size", SizeOfStruct}});
}

}  // namespace dynamo::redis::scripting
