#include "node/env/async/async.h"

#include <gtest/gtest.h>

#include <memory>
#include <stdexcept>
#include <string>

#include "node/env/async/scope.h"

namespace dynamo {
namespace {

class Coroutines : public testing::Test {
 protected:
  Async<int> Number(int number, bool waits) {
    if (waits) co_await scope_.Yield();
    if (number < 0) throw std::range_error("negative");
    co_return number;
  }
  static Async<> Keep(std::shared_ptr<int> /*kept*/) { co_return; }
  void RunToItsEnd(Async<> work) {
    scope_.Spawn(std::move(work));
    io_.run();
  }

  asio::io_context io_{1};
  Scope scope_{io_.get_executor()};
};

TEST_F(Coroutines, ALoopOfCallsDoesNotGrowTheStack) {
  static constexpr int kCalls = 1'000'000;
  static constexpr auto kSum = [](auto number, int* sum) -> Async<> {
    for (int i = 0; i < kCalls; ++i) *sum += co_await number(/*waits=*/i == 0);
  };
  int sum = 0;
  RunToItsEnd(kSum([this](bool waits) { return Number(1, waits); }, &sum));
  EXPECT_EQ(sum, kCalls);
}

TEST_F(Coroutines, TheCallerGetsAnException) {
  static constexpr auto kCatch = [](Async<int> work, std::string* caught) -> Async<> {
    try {
      co_await std::move(work);
    } catch (const std::range_error& error) {
      *caught = error.what();
    }
  };
  for (const bool waits : {false, true}) {
    std::string caught;
    io_.restart();
    RunToItsEnd(kCatch(Number(-1, waits), &caught));
    EXPECT_EQ(caught, "negative");
  }
}

// A parameter may be the guard of a lock.
TEST_F(Coroutines, ParametersEndWithTheCall) {
  static constexpr auto kCall = [](Async<> work, std::weak_ptr<int> parameter, bool* ended) -> Async<> {
    co_await std::move(work);
    *ended = parameter.expired();
  };
  auto parameter = std::make_shared<int>();
  const std::weak_ptr<int> watched = parameter;
  bool ended = false;
  Async<> work = Keep(std::move(parameter));
  RunToItsEnd(kCall(std::move(work), watched, &ended));
  EXPECT_TRUE(ended);
}

TEST_F(Coroutines, OneThatWaitsInAKilledScopeIsDestroyedWithItsCallers) {
  static constexpr auto kCall = [](Scope* scope, Async<int> work, std::shared_ptr<int> result) -> Async<> {
    scope->Kill();
    *result = co_await std::move(work);
  };
  const auto result = std::make_shared<int>(0);
  RunToItsEnd(kCall(&scope_, Number(1, /*waits=*/true), result));
  EXPECT_EQ(*result, 0);
  EXPECT_EQ(result.use_count(), 1);
}

}  // namespace
}  // namespace dynamo
