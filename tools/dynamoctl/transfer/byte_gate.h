// Limits the bytes that several threads work on at the same time.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>

namespace dynamo::ctl {

// Thread-safe. First come, first served; work that is larger than the limit runs alone.
class ByteGate {
 public:
  explicit ByteGate(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Blocks until there is room, and holds it until it is destroyed.
  class Pass {
   public:
    Pass(ByteGate* gate, size_t bytes) : gate_(gate), bytes_(bytes) {
      std::unique_lock lock(gate_->mutex_);
      const uint64_t turn = gate_->arrived_++;
      gate_->changed_.wait(lock, [&] {
        return turn == gate_->admitted_ && (gate_->taken_ == 0 || gate_->taken_ + bytes_ <= gate_->bytes_max_);
      });
      ++gate_->admitted_;
      gate_->taken_ += bytes_;
      gate_->changed_.notify_all();
    }
    ~Pass() {
      const std::lock_guard lock(gate_->mutex_);
      gate_->taken_ -= bytes_;
      gate_->changed_.notify_all();
    }
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;

   private:
    ByteGate* gate_;
    size_t bytes_;
  };

 private:
  const size_t bytes_max_;
  std::mutex mutex_;  // Guards the members below.
  std::condition_variable changed_;
  uint64_t arrived_ = 0, admitted_ = 0;
  size_t taken_ = 0;
};

}  // namespace dynamo::ctl
