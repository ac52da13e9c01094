#include "node/service/records/redis_format.h"

#include <string_view>
#include <utility>

#include "node/env/synced_write.h"
#include "node/protocol/protocol_versions.h"

namespace dynamo {
namespace {

constexpr std::string_view kRedisAgreementKey = "redis_lives";

}  // namespace

Async<Status> RedisFormat::Load() {
  const auto stored = co_await shard_->env.storage->Get(ColumnFamily::kMeta, Bytes(kRedisAgreementKey));
  if (!stored) co_return Fail(stored.error());
  if (stored->has_value()) agreed_ = true;
  OnView();
  co_return Status{};
}

void RedisFormat::OnView() {
  const ClusterView& view = *shard_->view();
  const UnknownRelease unknown = agreed_ ? UnknownRelease::kIgnored : UnknownRelease::kOlder;
  const bool all_read = CheckMembersSupport(view, kRelease020Version, "", unknown).has_value();
  current_ = all_read ? redis::MetadataFormat::kLives : redis::MetadataFormat::kFirst;
  // Older releases may still join a cluster that lacks the bucket type.
  if (all_read && HasRedisKeys(*view.topology) && !std::exchange(agreed_, true)) storing_.Wake();
}

Async<Result<Duration>> RedisFormat::StoreAgreement() {
  const Status synced = co_await StoreMeta(shard_->env.storage, Bytes(kRedisAgreementKey), {});
  co_return synced.map([] { return Job::kUntilWoken; });
}

}  // namespace dynamo
