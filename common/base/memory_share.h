// A part of the memory budget that its users take without waiting.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

namespace dynamo {

// Thread-safe. A copy stands for the same share.
class MemoryShare {
  using Taken = std::shared_ptr<std::atomic<size_t>>;

 public:
  // Holds its bytes until it is destroyed. It may outlive the share.
  class Hold {
   public:
    Hold(Hold&& other) noexcept = default;
    Hold& operator=(Hold&& other) noexcept {
      std::swap(taken_, other.taken_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Hold() {
      if (taken_ != nullptr) taken_->fetch_sub(bytes_, std::memory_order_relaxed);
    }

   private:
    friend class MemoryShare;
    Hold(Taken taken, size_t bytes) : taken_(std::move(taken)), bytes_(bytes) {}

    Taken taken_;
    size_t bytes_;
  };

  explicit MemoryShare(size_t bytes_max) : bytes_max_(bytes_max) {}

  // nullopt: others have the memory. What is larger than the share gets the share alone.
  std::optional<Hold> TryTake(size_t bytes) const {
    size_t before = taken_->load(std::memory_order_relaxed);
    do {
      if (before != 0 && before + bytes > bytes_max_) return std::nullopt;
    } while (!taken_->compare_exchange_weak(before, before + bytes, std::memory_order_relaxed));
    return Hold(taken_, bytes);
  }

 private:
  size_t bytes_max_;
  Taken taken_ = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace dynamo
