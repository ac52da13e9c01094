// Message authentication: HMAC-SHA-256, truncated to 128 bits.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string_view>

namespace dynamo {

using MacTag = std::array<uint8_t, 16>;

// Compares in constant time.
bool SameSecret(std::string_view a, std::string_view b);

// A prepared key, because preparing one costs far more than computing a tag. Not thread-safe.
class MacKey {
 public:
  // `secret` may have any length; use 32 random bytes.
  explicit MacKey(std::string_view secret);
  ~MacKey();
  MacKey(MacKey&&) noexcept;
  MacKey& operator=(MacKey&&) noexcept;

  MacTag Sign(std::string_view data) const;
  // Not truncated.
  std::array<uint8_t, 32> SignInFull(std::string_view data) const;
  // Runs in constant time. False if `tag` is not 16 bytes long.
  bool Verify(std::string_view data, std::string_view tag) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace dynamo
