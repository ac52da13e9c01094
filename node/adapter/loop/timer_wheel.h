// Timers in a hierarchical wheel (Varghese and Lauck 1987): the cost of adding and cancelling does not depend on
// their number, and almost all timers are cancelled.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "common/base/time.h"

namespace dynamo {

// Has no clock: the caller passes the time. Single-threaded.
class TimerWheel {
 public:
  using Id = uint64_t;  // Never zero; never reused for a live timer.
  static constexpr Duration kTick{1024};

  explicit TimerWheel(TimePoint now) : current_(FloorTick(now)) {}
  TimerWheel(const TimerWheel&) = delete;
  TimerWheel& operator=(const TimerWheel&) = delete;

  // The timer is due at the first Advance at or after `when`, rounded up to a tick, but not before the next tick.
  Id Add(TimePoint when, std::function<void()> fire);
  // Does nothing if the timer has fired or was cancelled.
  void Cancel(Id id);

  // Fires the timers that are due, in the order of their ticks. They may add and cancel timers.
  void Advance(TimePoint now);

  // Returns the time of the next useful Advance, at the latest when the first timer is due; nullopt: no timers.
  std::optional<TimePoint> Next() const;

  size_t size() const { return size_; }

 private:
  static constexpr int kLevels = 4;
  static constexpr int kSlotBits = 6;
  static constexpr uint64_t kSlots = 1 << kSlotBits;
  static constexpr uint64_t kHorizon = uint64_t{1} << (kLevels * kSlotBits);
  static constexpr uint32_t kNone = UINT32_MAX;

  struct Timer {
    std::function<void()> fire;
    uint64_t due = 0;  // In ticks.
    uint32_t generation = 0;
    uint32_t previous = kNone;
    uint32_t next = kNone;
    uint8_t level = 0;
    uint8_t slot = 0;
    bool live = false;
  };
  struct Level {
    std::array<uint32_t, kSlots> first;
    uint64_t occupied = 0;  // One bit per slot.
    Level() { first.fill(kNone); }
  };

  static uint64_t FloorTick(TimePoint time) {
    return static_cast<uint64_t>(time.time_since_epoch().count()) / kTick.count();
  }
  void Place(uint32_t index);
  void Unlink(uint32_t index);
  std::function<void()> Release(uint32_t index);
  std::optional<uint64_t> NextTick() const;
  void Cascade();
  void FireCurrent();

  uint64_t current_;
  std::array<Level, kLevels> levels_;
  std::vector<Timer> timers_;
  std::vector<uint32_t> free_;
  size_t size_ = 0;
};

}  // namespace dynamo
