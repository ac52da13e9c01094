// The configured seeds: a list of addresses, a DNS name, and a blocking source such as the Kubernetes API.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/net.h"
#include "node/adapter/loop/blocking_calls.h"
#include "node/env/async/scope.h"
#include "node/env/clock.h"
#include "node/env/seed_source.h"

namespace dynamo {

// Used on shard 0's thread. Both ports must outlive it.
class Seeds final : public SeedSource {
 public:
  // May block: runs on a separate thread that is never waited for, so it must own everything it uses.
  using Ask = std::function<Result<std::vector<std::string>>()>;

  // Each address of the name `dns` is a seed. `ask` may be empty.
  Seeds(Scope* scope, Clock* clock, std::vector<std::string> listed, std::optional<HostPort> dns, Ask ask = nullptr);

  // Returns all seeds found. Fails only if there are none and a source has failed, or has not answered within
  // kLookupTimeout.
  Async<Result<std::vector<std::string>>> Resolve() override;

  static constexpr Duration kLookupTimeout{6'000'000};

 private:
  struct Lookup;
  struct LookupGuard;
  Async<Result<std::vector<std::string>>> Await(std::shared_ptr<Lookup> lookup);
  Async<Result<std::vector<std::string>>> ResolveName();
  Async<Result<std::vector<std::string>>> AskBlocking();

  Scope* scope_;
  Clock* clock_;
  std::vector<std::string> listed_;
  std::optional<HostPort> dns_;
  Ask ask_;
  BlockingCalls calls_;
};

}  // namespace dynamo
