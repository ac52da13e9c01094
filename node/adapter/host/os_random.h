// The Random port over the operating system.
#pragma once

#include "node/env/random.h"

namespace dynamo {

// Each shard has its own, because the generator is not thread-safe.
class OsRandom final : public Random {
 public:
  // Seeds the generator from the kernel.
  OsRandom();

  uint64_t Secret() override;
  Rng& rng() override { return rng_; }

 private:
  Rng rng_;
};

}  // namespace dynamo
