#include "node/adapter/loop/blocking_calls.h"

#include <gtest/gtest.h>

#include <boost/asio/executor_work_guard.hpp>
#include <future>
#include <memory>
#include <optional>
#include <string>

namespace dynamo {
namespace {

class BlockingCallsTest : public ::testing::Test {
 protected:
  template <class Condition>
  void Until(Condition condition) {
    const auto work = asio::make_work_guard(io_);
    io_.restart();
    while (!condition()) io_.run_one();
  }

  asio::io_context io_{1};
  std::optional<BlockingCalls> calls_{io_.get_executor()};
};

TEST_F(BlockingCallsTest, BlockedCallDoesNotDelayOthers) {
  const auto go_on = std::make_shared<std::promise<int>>();
  int first = 0, second = 0;
  calls_->Run<int>([go_on] { return go_on->get_future().get(); }, [&](int got) { first = got; });
  calls_->Run<int>([] { return 2; }, [&](int got) { second = got; });
  Until([&] { return second == 2; });
  EXPECT_EQ(first, 0);
  go_on->set_value(1);
  Until([&] { return first == 1; });
}

TEST_F(BlockingCallsTest, RunsMoreCallsThanThreads) {
  size_t done = 0;
  for (size_t i = 0; i < 5 * BlockingCalls::kThreadsMax; ++i) {
    calls_->Run<size_t>([i] { return i; }, [&](size_t) { ++done; });
  }
  Until([&] { return done == 5 * BlockingCalls::kThreadsMax; });
}

TEST_F(BlockingCallsTest, DestructorDoesNotWaitForBlockedCalls) {
  const auto go_on = std::make_shared<std::promise<void>>();
  const auto began = std::make_shared<std::promise<void>>();
  const auto over = std::make_shared<std::promise<void>>();
  bool heard = false;
  calls_->Run<int>(
      [began, go_on, over] {
        began->set_value();
        go_on->get_future().wait();
        over->set_value();
        return 1;
      },
      [&heard](int) { heard = true; });
  began->get_future().wait();
  calls_.reset();
  go_on->set_value();
  over->get_future().wait();
  io_.restart();
  io_.run_for(std::chrono::milliseconds(10));
  EXPECT_FALSE(heard);
}

TEST_F(BlockingCallsTest, ResolvesNames) {
  std::optional<Result<BlockingCalls::Endpoints>> found;
  calls_->LookUp("127.0.0.1", 80, [&](Result<BlockingCalls::Endpoints> got) { found = std::move(got); });
  Until([&] { return found.has_value(); });
  ASSERT_TRUE(found->has_value());
  EXPECT_EQ((*found)->front().port(), 80);
  found.reset();
  const std::string no_name(64, 'x');  // Longer than a DNS label may be: fails without a query.
  calls_->LookUp(no_name, 80, [&](Result<BlockingCalls::Endpoints> got) { found = std::move(got); });
  Until([&] { return found.has_value(); });
  EXPECT_EQ(found->error().code, Errc::kUnavailable);
}

}  // namespace
}  // namespace dynamo
