// Leaves half of a shard's time to other clients while many connections repeat a Redis script, or a command that
// repeats fields, that takes long. After such a step the shard rests for as long from steps of the same kind. A kind is
// the text of a script, or the name of a command.
#pragma once

#include <vector>

#include "common/base/hash.h"
#include "common/base/result.h"
#include "node/core/redis/commands.h"
#include "node/env/clock.h"

namespace dynamo {

class LongSteps {
 public:
  static constexpr Duration kLong{20'000};
  // With so many kinds in one rest, it holds for all kinds: the text of a script may differ in each call.
  static constexpr size_t kKindsMax = 3;

  bool MustWait(const std::vector<redis::Command>& commands, TimePoint now) const;
  // kOverloaded: the rest lasts until the deadline. `commands` outlives the call.
  Async<Status> Await(Scope* scope, Clock* clock, const std::vector<redis::Command>* commands,
                      TimePoint deadline) const;
  // As redis::Run. Measures by `terms.thread_time`.
  Result<redis::Results> Run(const Clock& clock, const std::vector<redis::Command>& commands, const redis::Terms& terms,
                             redis::KeyState* key);

 private:
  TimePoint rest_ends_;
  std::vector<Hash128> kinds_;  // Of the long steps that have caused this rest.
};

}  // namespace dynamo
