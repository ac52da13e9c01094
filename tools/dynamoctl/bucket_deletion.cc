#include "tools/dynamoctl/bucket_deletion.h"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ostream>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tools/dynamoctl/name_list.h"
#include "tools/dynamoctl/ordered_work.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/progress.h"
#include "tools/dynamoctl/redis_keys.h"
#include "tools/dynamoctl/retries.h"

namespace dynamo::ctl {
namespace {

constexpr size_t kDeletesAtOnce = 64;
constexpr std::chrono::seconds kRetryFor{60};

struct Deleted {
  ObjectName name;
  Status status;
  size_t bytes = 0;
};

}  // namespace

Status DeleteBucket(const Settings& settings, const BucketDeletion& deletion) {
  WarnOfNoDatabase(settings, deletion.type, deletion.bucket);
  ObjectClient client(settings.http);
  if (Status open = CheckSiteState(client.GetProperties(deletion.type, ""), deletion.type, /*writes=*/true); !open)
    return open;
  const std::string bucket = redis::StoredBucketName(deletion.type, deletion.bucket);
  const auto ambiguous = HidesOrdinaryBucket(client, deletion.type, deletion.bucket);
  if (!ambiguous) return Fail(ambiguous.error());
  if (*ambiguous) {
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("{}, or the database {}", HiddenBucketText(deletion.type, deletion.bucket), PercentEncode(bucket)));
  }
  auto keys = ListNames(client, deletion.type, bucket, [] {});
  if (!keys) return Fail(keys.error());
  if (!deletion.confirmed && keys->size() > 0) {
    if (keys->perhaps_in_part()) *settings.err << "dynamoctl: " << kListedInPart << '\n';
    return Fail(Errc::kInvalidArgument,
                fmt::format("the bucket {}/{} has {}; to delete all its keys, add --yes", LineText(deletion.type),
                            LineText(deletion.bucket), CountText(keys->size(), "key")));
  }
  Retries retries(kRetryFor);
  Progress progress(settings.terminal, "keys");
  Status state;
  uint64_t deleted = 0, failed = 0;
  const auto take = [&](const Deleted& one) {
    if (one.status) ++deleted;
    if (one.status || !state) return;
    const Error& error = one.status.error();
    const std::string message = fmt::format("{}: {}", LineText(one.name), error.message);
    if (IsTransient(error.code)) {
      state = Fail(error.code, message);
      return;
    }
    ++failed;
    progress.Clear();
    PrintMessage(*settings.err, message);
  };
  OrderedWork<ObjectClient, Deleted> work(kDeletesAtOnce, [&settings] { return ObjectClient(settings.http); }, take);
  const Status read = keys->ForEach([&](const std::string& key) {
    progress.Step(static_cast<double>(deleted + failed) / static_cast<double>(keys->size()));
    work.Add(key, 0, [&, name = ObjectName{deletion.type, bucket, key}](ObjectClient& own) {
      return Deleted{name, retries.RunForKey([&] { return own.Delete(name, "", deletion.query); })};
    });
    return state;
  });
  work.Finish();
  progress.Clear();
  *settings.out << (settings.json() ? fmt::format("{{\"deleted\":{}}}\n", deleted)
                                    : fmt::format("deleted {}\n", CountText(deleted, "key")));
  if (!state || !read) return state ? read : state;
  if (failed == 0) return keys->perhaps_in_part() ? Fail(Errc::kQuorumUnmet, kListedInPart) : Status();
  return Fail(Errc::kCorrupt, fmt::format("{} could not be deleted: see the messages above", CountText(failed, "key")));
}

}  // namespace dynamo::ctl
