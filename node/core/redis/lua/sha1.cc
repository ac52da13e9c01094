// SHA-1 as in FIPS 180-4. It names scripts and protects nothing.
#include <array>
#include <bit>

#include "node/core/redis/lua/script.h"

namespace dynamo::redis {
namespace {

constexpr size_t kSha1BlockBytes = 64;

void AddSha1Block(std::string_view block, std::array<uint32_t, 5>* state) {
  std::array<uint32_t, 80> words{};
  for (size_t i = 0; i < kSha1BlockBytes; ++i) words[i / 4] = words[i / 4] << 8 | static_cast<uint8_t>(block[i]);
  for (size_t i = 16; i < 80; ++i) words[i] = std::rotl(words[i - 3] ^ words[i - 8] ^ words[i - 14] ^ words[i - 16], 1);
  auto [a, b, c, d, e] = *state;
  for (size_t i = 0; i < 80; ++i) {
    const uint32_t mixed = i < 20   ? ((b & c) | (~b & d)) + 0x5a827999
                           : i < 40 ? (b ^ c ^ d) + 0x6ed9eba1
                           : i < 60 ? ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc
                                    : (b ^ c ^ d) + 0xca62c1d6;
    const uint32_t next = std::rotl(a, 5) + mixed + e + words[i];
    e = d;
    d = c;
    c = std::rotl(b, 30);
    b = a;
    a = next;
  }
  *state = {(*state)[0] + a, (*state)[1] + b, (*state)[2] + c, (*state)[3] + d, (*state)[4] + e};
}

}  // namespace

std::string Sha1Hex(std::string_view text) {
  std::array<uint32_t, 5> state = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
  const size_t whole = text.size() - text.size() % kSha1BlockBytes;
  std::string tail(text.substr(whole));
  tail += '\x80';
  tail.resize(tail.size() + 8 > kSha1BlockBytes ? 2 * kSha1BlockBytes - 8 : kSha1BlockBytes - 8);
  for (int shift = 56; shift >= 0; shift -= 8) tail += static_cast<char>(uint64_t{text.size()} * 8 >> shift);
  for (const std::string_view part : {text.substr(0, whole), std::string_view(tail)}) {
    for (size_t at = 0; at < part.size(); at += kSha1BlockBytes) AddSha1Block(part.substr(at), &state);
  }
  std::string hex;
  for (const uint32_t word : state) {
    for (int shift = 28; shift >= 0; shift -= 4) hex += "0123456789abcdef"[word >> shift & 15];
  }
  return hex;
}

}  // namespace dynamo::redis
