#include "node/adapter/host/seeds.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

using FoundSeeds = Result<std::vector<std::string>>;

void AddNew(std::vector<std::string> found, std::vector<std::string>* all) {
  for (std::string& seed : found) {
    if (std::ranges::find(*all, seed) == all->end()) all->push_back(std::move(seed));
  }
}

}  // namespace

// Shared with the callback of the look-up, which may run after the coroutine was destroyed.
struct Seeds::Lookup {
  explicit Lookup(Scope& scope) : done(std::make_unique<Event>(scope)) {}

  void Finish(FoundSeeds result) {
    if (!done) return;
    found = std::move(result);
    done->Set();
  }

  std::unique_ptr<Event> done;  // nullptr: the coroutine no longer waits.
  FoundSeeds found = Fail(Errc::kTimeout, "timed out");
};

// Destroys the event together with the waiting coroutine's frame.
struct Seeds::LookupGuard {
  std::shared_ptr<Lookup> lookup;
  ~LookupGuard() { lookup->done.reset(); }
};

Seeds::Seeds(Scope* scope, Clock* clock, std::vector<std::string> listed, std::optional<HostPort> dns, Ask ask)
    : scope_(scope),
      clock_(clock),
      listed_(std::move(listed)),
      dns_(std::move(dns)),
      ask_(std::move(ask)),
      calls_(scope->executor()) {}

Async<FoundSeeds> Seeds::Await(std::shared_ptr<Lookup> lookup) {
  const LookupGuard guard{lookup};
  co_await WaitUntil(*lookup->done, *clock_, clock_->Now() + kLookupTimeout);
  co_return std::move(lookup->found);
}

Async<FoundSeeds> Seeds::ResolveName() {
  auto lookup = std::make_shared<Lookup>(*scope_);
  calls_.LookUp(dns_->host, dns_->port, [lookup, host = dns_->host](Result<BlockingCalls::Endpoints> endpoints) {
    if (!endpoints) {
      const std::string why = fmt::format("look up seeds at {}: {}", host, endpoints.error().message);
      return lookup->Finish(Fail(Errc::kUnavailable, why));
    }
    std::vector<std::string> found;
    for (const auto& endpoint : *endpoints) {
      found.push_back(ToString(HostPort{endpoint.address().to_string(), endpoint.port()}));
    }
    lookup->Finish(std::move(found));
  });
  co_return co_await Await(lookup);
}

Async<FoundSeeds> Seeds::AskBlocking() {
  auto lookup = std::make_shared<Lookup>(*scope_);
  calls_.Run<FoundSeeds>(ask_, [lookup](FoundSeeds found) { lookup->Finish(std::move(found)); });
  co_return co_await Await(lookup);
}

Async<FoundSeeds> Seeds::Resolve() {
  std::vector<std::string> all = listed_;
  Status failed;
  if (dns_) {
    auto found = co_await ResolveName();
    if (!found) failed = Fail(std::move(found.error()));
    if (found) AddNew(std::move(*found), &all);
  }
  if (ask_) {
    auto found = co_await AskBlocking();
    if (!found) failed = Fail(std::move(found.error()));
    if (found) AddNew(std::move(*found), &all);
  }
  if (all.empty() && !failed) co_return Fail(std::move(failed.error()));
  co_return all;
}

}  // namespace dynamo
