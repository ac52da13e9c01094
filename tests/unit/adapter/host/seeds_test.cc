#include "node/adapter/host/seeds.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/asio/executor_work_guard.hpp>
#include <future>
#include <memory>
#include <optional>

#include "node/adapter/loop/asio_clock.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;

class SeedsTest : public ::testing::Test {
 protected:
  using Answer = Result<std::vector<std::string>>;

  void Ask(std::vector<std::string> listed, std::optional<HostPort> dns, Seeds::Ask ask = nullptr) {
    seeds_ = std::make_unique<Seeds>(scope_.get(), &clock_, std::move(listed), std::move(dns), std::move(ask));
    scope_->Spawn(Keep(seeds_.get(), &answer_));
  }
  Answer Resolve(std::vector<std::string> listed, std::optional<HostPort> dns = std::nullopt,
                 Seeds::Ask ask = nullptr) {
    Ask(std::move(listed), std::move(dns), std::move(ask));
    const auto work = asio::make_work_guard(io_);
    io_.restart();
    while (!answer_) io_.run_one();
    return *answer_;
  }
  static Async<> Keep(Seeds* seeds, std::optional<Answer>* out) { *out = co_await seeds->Resolve(); }

  asio::io_context io_{1};
  AsioClock clock_{io_.get_executor()};
  std::unique_ptr<Scope> scope_ = std::make_unique<Scope>(io_.get_executor());
  std::unique_ptr<Seeds> seeds_;
  std::optional<Answer> answer_;
};

TEST_F(SeedsTest, ReturnsTheList) {
  EXPECT_THAT(*Resolve({"10.0.0.1:8099", "b:8099"}), ElementsAre("10.0.0.1:8099", "b:8099"));
}

TEST_F(SeedsTest, ReturnsAllAddressesOfAName) {
  EXPECT_THAT(*Resolve({"a:1"}, HostPort{"127.0.0.1", 8099}), ElementsAre("a:1", "127.0.0.1:8099"));
}

TEST_F(SeedsTest, RemovesDuplicates) {
  EXPECT_THAT(*Resolve({"127.0.0.1:8099"}, HostPort{"127.0.0.1", 8099}), ElementsAre("127.0.0.1:8099"));
}

TEST_F(SeedsTest, UnresolvedNameFailsOnlyWithoutOtherSeeds) {
  const std::string no_name(64, 'x');  // Longer than a DNS label may be: fails without a query.
  const auto none = Resolve({}, HostPort{no_name, 8099});
  ASSERT_FALSE(none.has_value());
  EXPECT_EQ(none.error().code, Errc::kUnavailable);
  answer_.reset();
  EXPECT_THAT(*Resolve({"a:1"}, HostPort{no_name, 8099}), ElementsAre("a:1"));
}

TEST_F(SeedsTest, AddsSeedsOfTheBlockingSource) {
  const auto answer = Resolve({"a:1"}, std::nullopt, [] { return std::vector<std::string>{"b:1", "a:1"}; });
  EXPECT_THAT(*answer, ElementsAre("a:1", "b:1"));
}

TEST_F(SeedsTest, BlockingSourceFailsOnlyWithoutOtherSeeds) {
  const auto refuse = [] { return Fail(Errc::kUnavailable, "the API server is unreachable"); };
  EXPECT_THAT(*Resolve({"a:1"}, std::nullopt, refuse), ElementsAre("a:1"));
  answer_.reset();
  EXPECT_EQ(Resolve({}, std::nullopt, refuse).error().message, "the API server is unreachable");
}

TEST_F(SeedsTest, KillDuringABlockingCallLeavesNothing) {
  struct Call {
    std::promise<void> asked, go_on, gone;
    ~Call() { gone.set_value(); }
  };
  auto call = std::make_shared<Call>();
  std::future<void> asked = call->asked.get_future(), gone = call->gone.get_future();
  std::promise<void>* go_on = &call->go_on;
  Ask({}, std::nullopt, [call = std::move(call)] {
    call->asked.set_value();
    call->go_on.get_future().wait();
    return std::vector<std::string>{"a:1"};
  });
  io_.poll();
  asked.wait();
  scope_->Kill();
  io_.restart();
  io_.poll();
  seeds_.reset();  // While the call is running.
  scope_.reset();
  go_on->set_value();
  gone.wait();
  io_.restart();
  io_.poll();
  EXPECT_FALSE(answer_.has_value());
}

TEST_F(SeedsTest, KillDuringALookupLeavesNothing) {
  Ask({}, HostPort{"127.0.0.1", 8099});
  // One handler at a time, so that the handler with the answer does not run.
  while (scope_->suspended() == 0) io_.run_one();
  scope_->Kill();
  io_.restart();
  io_.poll();
  scope_.reset();
  seeds_.reset();
  io_.restart();
  io_.run_for(std::chrono::milliseconds(200));
  EXPECT_FALSE(answer_.has_value());
}

}  // namespace
}  // namespace dynamo
