// Limits the values that the requests of one shard read and write at the same time. A few bytes can ask for a
// large value, and each is in memory several times while its request runs.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "common/base/headroom.h"
#include "common/base/result.h"
#include "node/core/fairness/fair_queue.h"
#include "node/env/async/scope.h"
#include "node/env/clock.h"

namespace dynamo {

// Small and large values have a queue and `bytes_max` each, so that a small one never waits for large ones. In a queue
// the tenants take turns, by bytes. A value that is larger than `bytes_max` gets the room alone. Large values
// are admitted one by one, and all other work that is ready runs in between. A room with a rank also waits until the
// node has the memory for the copies of the value.
class MemoryQuota {
  struct State;

 public:
  // The limit of requests in flight bounds the memory of values up to this size.
  static constexpr size_t kUncountedBytes = 16u << 10;
  static constexpr size_t kSmallBytes = 128u << 10;
  // Of a shard, however little memory it has.
  static constexpr size_t kBytesMin = 8u << 20;
  // Values that come from the disk together are handled in a row, and the shard serves no other client meanwhile.
  static constexpr size_t kBytesMax = 64u << 20;

  // Of a value that is being written: as decoded, as stored, in the message to the replicas, and in the disk's batch.
  static constexpr size_t kCopies = 4;

  // Holds its bytes until it is destroyed. It may outlive the room.
  class Share {
   public:
    Share() = default;
    Share(Share&& other) noexcept = default;
    Share& operator=(Share&& other) noexcept;
    ~Share() { Release(); }

    // Holds so many bytes from now on, if that is more. False: others have them.
    bool Grow(size_t bytes);
    // Holds a share of another room for as long as this one.
    void Keep(Share other) { kept_ = std::make_unique<Share>(std::move(other)); }
    // The largest value that it has room for.
    size_t bytes() const { return bytes_ == 0 ? kUncountedBytes : bytes_; }

   private:
    friend class MemoryQuota;
    void Release();

    std::shared_ptr<State> state_;
    size_t bytes_ = 0;
    Headroom::Reservation copies_;
    std::unique_ptr<Share> kept_;
  };

  // `scope` and `clock` outlive it.
  MemoryQuota(Scope* scope, Clock* clock, size_t bytes_max, Headroom headroom = {},
              Headroom::Rank rank = Headroom::Rank::kValues);

  size_t bytes_max() const { return state_->bytes_max; }

  // kOverloaded: there was no room until the deadline.
  Async<Result<Share>> Await(size_t bytes, TimePoint deadline);
  // Holds nothing until it grows.
  Share TakeNothing();
  // For a value of unknown size: kSmallBytes if they are free now, else kUncountedBytes.
  Share TakeGuess();

 private:
  struct Queue {
    size_t taken = 0;
    FairQueue<Event*> waiting;

    void WakeFirst();
  };
  struct State {
    size_t bytes_max = 0;
    Headroom headroom;
    Headroom::Rank rank = Headroom::Rank::kValues;
    Queue small, large;

    Queue& QueueOf(size_t bytes) { return bytes <= kSmallBytes ? small : large; }
    // `own`: what the asker has taken from the same queue.
    bool Fits(size_t bytes, size_t own) {
      const size_t of_others = QueueOf(bytes).taken - own;
      return of_others == 0 || of_others + bytes <= bytes_max;
    }
  };
  class Turn;

  Scope* scope_;
  Clock* clock_;
  std::shared_ptr<State> state_;
};

// The detail of an error that had no effect: the work succeeds if it has a share of so many bytes.
struct NeedsRoom {
  size_t bytes = 0;
};
inline Error NeedsRoomError(size_t bytes) {
  return {Errc::kOverloaded, "overload: no room for the value", Effect::kUnstated, NeedsRoom{bytes}};
}

// Repeats `attempt` while it fails with NeedsRoom, after `wait(bytes)` has given `share` that room. It gives the share
// back before it waits, since two that held a part would wait for each other. `share` outlives the call.
template <class Wait, class Attempt>
auto WithRoom(Wait wait, MemoryQuota::Share* share, Attempt attempt) -> decltype(attempt()) {
  for (;;) {
    auto result = co_await attempt();
    const NeedsRoom* const needs = result ? nullptr : result.error().template As<NeedsRoom>();
    if (needs == nullptr) co_return result;
    *share = {};
    Result<MemoryQuota::Share> larger = co_await wait(needs->bytes);
    if (!larger) co_return Fail(std::move(larger.error()));
    *share = *std::move(larger);
  }
}

template <class Attempt>
auto WithRoom(MemoryQuota* room, MemoryQuota::Share* share, TimePoint deadline, Attempt attempt) {
  return WithRoom([room, deadline](size_t bytes) { return room->Await(bytes, deadline); }, share, std::move(attempt));
}

// For memory that is in no room. kOverloaded: the node did not have it by the deadline.
Async<Result<Headroom::Reservation>> AwaitHeadroom(Scope* scope, Clock* clock, Headroom headroom, Headroom::Rank rank,
                                                   size_t bytes, TimePoint deadline);

}  // namespace dynamo
