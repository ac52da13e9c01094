// Limits the values that the requests of one shard read and write at the same time. A few bytes can ask for a
// large value, and each is in memory several times while its request runs.
#pragma once

#include <algorithm>
#include <cstddef>
#include <list>
#include <memory>
#include <utility>

#include "common/base/result.h"
#include "node/env/async/scope.h"
#include "node/env/clock.h"

namespace dynamo {

// Small and large values have a queue and `bytes_max` each, so that a small one never waits for large ones. In a queue
// the first to come is served first. A value that is larger than `bytes_max` gets the room alone. Large values
// are admitted one by one, and all other work that is ready runs in between.
class ValueRoom {
  struct State;

 public:
  // The limit of requests in flight bounds the memory of values up to this size.
  static constexpr size_t kUncountedBytes = 16u << 10;
  static constexpr size_t kSmallBytes = 128u << 10;
  // Of a shard, however little memory it has.
  static constexpr size_t kBytesMin = 8u << 20;
  // Values that come from the disk together are handled in a row, and the shard serves no other client meanwhile.
  static constexpr size_t kBytesMax = 64u << 20;

  // The size of a room in a shard with that object cache.
  static size_t BytesBeside(size_t cache_bytes) { return std::clamp(cache_bytes, kBytesMin, kBytesMax); }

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
    friend class ValueRoom;
    void Release();

    std::shared_ptr<State> state_;
    size_t bytes_ = 0;
    std::unique_ptr<Share> kept_;
  };

  // `scope` and `clock` outlive it.
  ValueRoom(Scope* scope, Clock* clock, size_t bytes_max);

  size_t bytes_max() const { return state_->bytes_max; }

  // kOverloaded: there was no room until the deadline.
  Async<Result<Share>> Await(size_t bytes, TimePoint deadline);
  // For a value of unknown size: kSmallBytes if they are free now, else kUncountedBytes.
  Share TakeGuess();

 private:
  struct Queue {
    size_t taken = 0;
    std::list<Event> waiting;

    void WakeFirst();
  };
  struct State {
    size_t bytes_max = 0;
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

}  // namespace dynamo
