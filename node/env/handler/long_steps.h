// Leaves half of a shard's time to other clients while many connections repeat Redis scripts or commands that take
// long. After such a step the shard rests for as long from steps of the same kind (redis::KindOfLongStep).
#pragma once

#include <functional>
#include <set>
#include <string_view>
#include <vector>

#include "common/base/hash.h"
#include "common/base/result.h"
#include "node/core/redis/commands.h"
#include "node/env/clock.h"

namespace dynamo {

class LongSteps {
 public:
  // Of processor time, so that a step does not count as long because its thread had to wait.
  static constexpr Duration kLong{1'000};
  // With so many kinds in one rest, it holds for all kinds that are not known to be short: the text of a script may
  // differ in each call.
  static constexpr size_t kKindsMax = 3;
  // For steps that have no deadline.
  static constexpr Duration kWaitMax{5'000'000};

  // Their last step was not short. Commands other than scripts count as short unless they have caused the last rest.
  bool MayBeLong(const std::vector<redis::Command>& commands) const;
  bool MustWait(const std::vector<redis::Command>& commands, TimePoint now) const;
  // The earliest deadline has the next turn. kOverloaded: the rest lasts until the deadline. `commands` outlives the
  // call.
  Async<Status> Await(Scope* scope, Clock* clock, const std::vector<redis::Command>* commands,
                      TimePoint deadline) const;
  // As redis::Run. Measures by `terms.thread_time`.
  Result<redis::Results> Run(const Clock& clock, const std::vector<redis::Command>& commands,
                             const redis::ExecContext& context, redis::KeyState* key);

  // The same for other work. AwaitKind takes the HashOf a kind.
  Async<Status> AwaitKind(Scope* scope, Clock* clock, Hash128 kind, TimePoint deadline) const;
  void Measure(const Clock& clock, Clock::ThreadTime thread_time, std::string_view kind,
               const std::function<void()>& step);

 private:
  bool Holds(const Hash128& kind, TimePoint now) const;

  TimePoint rest_ends_;
  std::vector<Hash128> kinds_;  // Of the long steps that have caused this rest.
  std::set<Hash128> short_;     // Kinds whose last step was short.
};

}  // namespace dynamo
