#include "node/adapter/backup/thread_backup_storages.h"

#include <gtest/gtest.h>

#include <future>
#include <optional>
#include <string>

#include "node/adapter/loop/asio_clock.h"
#include "tests/lib/s3/fake_s3.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

Async<> ListAndCount(std::shared_ptr<BackupStorage> storage, size_t* listed) {
  EXPECT_TRUE((co_await storage->List("manifests")).has_value());
  ++*listed;
}

TEST(ThreadBackupStorages, SilentStorageDelaysNoOther) {
  const TemporaryDirectory folder;
  FakeS3 s3;
  std::promise<void> answer;
  s3.OnRequest([answered = answer.get_future().share()](const std::string&) { answered.wait(); });
  asio::io_context io{1};
  AsioClock clock(io.get_executor());
  Scope scope(io.get_executor());
  ThreadBackupStorages storages(&scope, &clock, {"", s3.url(), ""},
                                [](const std::string& name) -> std::optional<std::string> {
                                  if (name == "AWS_ACCESS_KEY_ID") return "id";
                                  if (name == "AWS_SECRET_ACCESS_KEY") return "secret";
                                  return std::nullopt;
                                });
  const auto run_until = [&io](const size_t& count, size_t wanted) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (count < wanted && io.run_one_until(deadline) > 0) {
    }
    EXPECT_EQ(count, wanted);
  };

  size_t in_s3 = 0, in_folder = 0;
  for (size_t i = 0; i <= BlockingCalls::kThreadsMax; ++i)
    scope.Spawn(ListAndCount(storages.Open("s3://backups/silent").value(), &in_s3));
  scope.Spawn(ListAndCount(storages.Open("file://" + folder.path()).value(), &in_folder));
  run_until(in_folder, 1);
  EXPECT_EQ(in_s3, 0u);
  answer.set_value();
  run_until(in_s3, BlockingCalls::kThreadsMax + 1);
  scope.Kill();
}

}  // namespace
}  // namespace dynamo
