// Limits the objects that one shard keeps in memory for replicas after their clients have the answer.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "node/service/base/value_room.h"

namespace dynamo {

// Nothing waits for it: work that gets no share is left to anti-entropy.
class KeptBytes {
 public:
  // Holds its bytes until it is destroyed. It may outlive the counter.
  class Share {
   public:
    Share(std::shared_ptr<size_t> all, size_t bytes) : all_(std::move(all)), bytes_(bytes) { *all_ += bytes_; }
    Share(Share&& other) noexcept = default;
    Share& operator=(Share&& other) noexcept {
      std::swap(all_, other.all_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Share() {
      if (all_ != nullptr) *all_ -= bytes_;
    }

   private:
    std::shared_ptr<size_t> all_;
    size_t bytes_;
  };

  // nullopt: others have the room. An object above the limit gets the room alone.
  std::optional<Share> TryTake(size_t bytes) {
    if (*all_ != 0 && *all_ + bytes > ValueRoom::kBytesMin) return std::nullopt;
    return Share(all_, bytes);
  }

 private:
  std::shared_ptr<size_t> all_ = std::make_shared<size_t>();
};

}  // namespace dynamo
