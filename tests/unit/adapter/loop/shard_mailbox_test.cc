#include "node/adapter/loop/shard_mailbox.h"

#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <thread>

namespace dynamo {
namespace {

TEST(ShardMailbox, AThreadStaysFewBytesAheadOfTheShard) {
  constexpr size_t kPosts = 1000, kBytes = 10, kBytesMax = 30;
  asio::io_context io;
  const auto mailbox = std::make_shared<ShardMailbox>(io.get_executor());
  std::atomic<size_t> posted = 0;
  size_t taken = 0;
  for (size_t i = 0; i < kPosts; ++i) mailbox->KeepLoopAliveUntilPost();
  const std::jthread reader([&] {
    for (; posted < kPosts; ++posted) {
      mailbox->AwaitShard(kBytesMax);
      mailbox->Post([&] { EXPECT_LE(posted, ++taken + kBytesMax / kBytes + 1); }, kBytes);
    }
  });
  io.run();
  EXPECT_EQ(taken, kPosts);
}

TEST(ShardMailbox, ClosingEndsTheWaitForTheShard) {
  asio::io_context io;
  const auto mailbox = std::make_shared<ShardMailbox>(io.get_executor());
  bool has_run = false;
  mailbox->KeepLoopAliveUntilPost();
  mailbox->Post([&] { has_run = true; }, /*bytes=*/2);
  std::thread reader([&] { mailbox->AwaitShard(/*bytes_max=*/1); });
  mailbox->Close();
  reader.join();
  io.run();
  EXPECT_FALSE(has_run);
}

}  // namespace
}  // namespace dynamo
