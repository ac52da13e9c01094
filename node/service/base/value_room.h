// Limits the large values that the Redis commands of one shard read and write at the same time. A few bytes can ask for
// such a value, and each is in memory several times while its command runs.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <utility>

#include "common/base/result.h"
#include "node/env/clock.h"
#include "node/env/scope.h"

namespace dynamo {

// First come, first served. A value that is larger than the whole room gets it alone.
class ValueRoom {
  struct State;

 public:
  // Smaller values are not counted.
  static constexpr size_t kUncountedBytes = 128u << 10;
  // Of a shard, however little memory it has.
  static constexpr size_t kBytesMin = 8u << 20;

  // Holds its bytes until it is destroyed. It may outlive the room.
  class Share {
   public:
    Share() = default;
    Share(Share&& other) noexcept = default;
    Share& operator=(Share&& other) noexcept;
    ~Share();

    // Holds so many bytes from now on, if that is more. False: others have them.
    bool Grow(size_t bytes);

   private:
    friend class ValueRoom;
    std::shared_ptr<State> state_;
    size_t bytes_ = 0;
  };

  // `scope` and `clock` outlive it.
  ValueRoom(Scope* scope, Clock* clock, size_t bytes_max);

  size_t bytes_max() const { return state_->bytes_max; }

  // kOverloaded: there was no room until the deadline.
  Async<Result<Share>> Await(size_t bytes, TimePoint deadline);

 private:
  struct State {
    size_t bytes_max = 0, taken = 0;
    std::list<Event> waiting;

    // `own`: the part of `taken` that the asker has.
    bool Fits(size_t bytes, size_t own) const { return taken == own || taken - own + bytes <= bytes_max; }
    void WakeFirst();
  };
  class Turn;

  Scope* scope_;
  Clock* clock_;
  std::shared_ptr<State> state_;
};

}  // namespace dynamo
