// The memory that a node has left for values. A value is copied several times on its way, and the copies stay for as
// long as a disk or a peer takes. So the node measures what it has, and counts only what is still to come.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/result.h"

namespace dynamo {

// Work asks for a reservation of the memory that it is about to allocate. It gets one if the measured use and all
// reservations stay below a ceiling. Small reservations have higher ceilings than large ones, and work that has begun
// has higher ones than new work. Thread-safe. A copy stands for the same memory.
class Headroom {
  struct State;

 public:
  // The holder of a reservation waits only for later ranks, here or at another node. The first large reservation of a
  // rank ignores those of earlier ranks, which may be for the same value: so each rank can always go on.
  enum class Rank : uint8_t {
    kScans,     // Stored values that background work reads.
    kRequests,  // The bodies of requests, and what other nodes answer to them.
    kValues,    // Values that are being read or written.
    kMerges,    // The fields of a whole hash or set from another node.
    kReads,     // A stored value that a request or a peer needs.
    kMessages,  // Messages from other nodes, while they arrive.
  };
  // In percent of the budget. Only a reservation of more than half of the budget takes the use above it.
  static constexpr uint64_t kHighestCeiling = 85;
  static constexpr std::chrono::milliseconds kAskAgainAfter{10};

  struct Hooks {
    std::function<uint64_t()> used_bytes;
    // Tries to bring the use down to so many bytes.
    std::function<void(uint64_t)> free_memory;
  };

  // Holds its bytes until it is destroyed.
  class Reservation {
   public:
    Reservation() = default;
    Reservation(Reservation&& other) noexcept = default;
    Reservation& operator=(Reservation&& other) noexcept {
      const Reservation before(std::move(*this));
      state_ = std::move(other.state_);
      bytes_ = other.bytes_;
      use_before_ = other.use_before_;
      rank_ = other.rank_;
      return *this;
    }
    ~Reservation() {
      if (state_ != nullptr) End();
    }

   private:
    friend class Headroom;
    void End();

    std::shared_ptr<State> state_;
    uint64_t bytes_ = 0;
    uint64_t use_before_ = 0;  // When it was first made.
    Rank rank_ = Rank::kScans;
  };

  // Without a limit.
  Headroom() = default;
  Headroom(uint64_t budget_bytes, Hooks hooks);

  // Makes `reservation` one of `bytes`, if that is more. False: not now. What is larger than its rank can ever get
  // needs only a node that is otherwise idle.
  bool Grow(Reservation* reservation, Rank rank, uint64_t bytes) const;
  std::optional<Reservation> TryReserve(Rank rank, uint64_t bytes) const;
  // kTooLarge, with the budget that it needs: not even an idle node has so much.
  Status CheckEverFits(uint64_t bytes) const;

  // Call it often: is_short and is_exhausted are as of the last measurement. Returns the use.
  uint64_t Measure() const;
  // Large values of clients have to wait.
  bool is_short() const;
  // Something that has no reservation has taken the use near the budget.
  bool is_exhausted() const;
  uint64_t promised_bytes() const;

 private:
  std::shared_ptr<State> state_;
};

}  // namespace dynamo
