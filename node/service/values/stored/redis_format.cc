#include "node/service/values/stored/redis_format.h"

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
  if (stored->has_value()) agreed_ = stored_ = true;
  OnView();
  co_return Status{};
}

void RedisFormat::OnView() {
  const ClusterView& view = *shard_->view();
  const UnknownRelease unknown = agreed_ ? UnknownRelease::kIgnored : UnknownRelease::kOlder;
  const bool all_read = CheckMembersSupport(view, kRedisLivesVersion, "", unknown).has_value();
  current_ = all_read ? redis::MetadataFormat::kLives : redis::MetadataFormat::kFirst;
  // Older releases may still join a cluster that lacks the bucket type.
  if (!all_read || !HasRedisKeys(*view.topology)) return;
  agreed_ = true;
  if (!std::exchange(stored_, true)) shard_->env.scope->Spawn(StoreAgreement());
}

Async<> RedisFormat::StoreAgreement() {
  WriteOps ops;
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, Bytes(kRedisAgreementKey), {}});
  const Status synced = co_await WriteAndSync(shard_->env.storage, std::move(ops));
  stored_ = synced.has_value();
}

}  // namespace dynamo
