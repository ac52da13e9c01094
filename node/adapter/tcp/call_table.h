// The calls on one connection that wait for an answer.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "node/env/clock.h"
#include "node/env/transport.h"

namespace dynamo {

struct OpenCall {
  ReplyCallback reply;
  TimerId timer = 0;
  uint64_t end_offset = 0;  // Offset of the request's last byte in the connection's stream.
  NodeId to = {};           // None: any node at that address.
};

// Ids are never zero (kAllCalls) and never reused, so an answer after the deadline matches no call.
class CallTable {
 public:
  uint64_t Add(OpenCall call) {
    if (free_.empty()) {
      free_.push_back(static_cast<uint32_t>(slots_.size()));
      slots_.emplace_back();
    }
    const uint32_t index = free_.back();
    free_.pop_back();
    Slot& slot = slots_[index];
    ++slot.generation;
    slot.call.emplace(std::move(call));
    ++size_;
    return (uint64_t{slot.generation} << 32) | index;
  }

  // nullptr: no such call, or no longer.
  OpenCall* Find(uint64_t id) {
    const auto index = static_cast<uint32_t>(id);
    if (index >= slots_.size() || slots_[index].generation != id >> 32 || !slots_[index].call) return nullptr;
    return &*slots_[index].call;
  }

  std::optional<OpenCall> Take(uint64_t id) {
    if (Find(id) == nullptr) return std::nullopt;
    const auto index = static_cast<uint32_t>(id);
    free_.push_back(index);
    --size_;
    return std::exchange(slots_[index].call, std::nullopt);
  }

  std::vector<OpenCall> TakeAll() {
    std::vector<OpenCall> all;
    for (uint32_t index = 0; index < slots_.size(); ++index) {
      if (!slots_[index].call) continue;
      all.push_back(std::move(*slots_[index].call));
      slots_[index].call.reset();
      free_.push_back(index);
    }
    size_ = 0;
    return all;
  }

  size_t size() const { return size_; }

 private:
  struct Slot {
    uint32_t generation = 0;
    std::optional<OpenCall> call;
  };
  std::vector<Slot> slots_;
  std::vector<uint32_t> free_;
  size_t size_ = 0;
};

}  // namespace dynamo
