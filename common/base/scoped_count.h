// Adds one to a counter for as long as it exists.
#pragma once

#include <cstdint>
#include <utility>

namespace dynamo {

class ScopedCount {
 public:
  explicit ScopedCount(uint32_t* count) : count_(count) { ++*count_; }
  ~ScopedCount() {
    if (count_ != nullptr) --*count_;
  }
  ScopedCount(const ScopedCount&) = delete;
  ScopedCount& operator=(const ScopedCount&) = delete;
  ScopedCount(ScopedCount&& other) noexcept : count_(std::exchange(other.count_, nullptr)) {}
  ScopedCount& operator=(ScopedCount&&) = delete;

 private:
  uint32_t* count_;
};

}  // namespace dynamo
