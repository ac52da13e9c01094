#include "node/service/transfer/decommission.h"

namespace dynamo {
namespace {

constexpr Duration kDecideAgain{1'000'000};
constexpr int kAttempts = 30;  // After that, shards must report again.

}  // namespace

void Decommission::OnDrained(NodeId self, uint64_t epoch, ShardIndex shard, ShardIndex shards) {
  if (epoch < epoch_) return;
  if (epoch > epoch_) drained_.clear();
  epoch_ = epoch;
  shards_ = shards;
  drained_.insert(shard);
  self_ = self;
  job_.Wake();
}

Async<Result<Duration>> Decommission::Propose() {
  if (!Drained()) co_return Job::kUntilWoken;
  const uint64_t epoch = epoch_;
  env_->log.Info("decommission_began epoch={}", epoch);
  co_await env_->Sleep(grace_);
  for (int attempt = 0; attempt < kAttempts && epoch == epoch_; ++attempt) {
    TopologyChange change;
    change.what = FinishLeaving{self_};
    const auto decided = co_await decide_(std::move(change));
    if (decided) {
      env_->log.Info("decommissioned epoch={}", *decided);
      drained_.clear();
      break;
    }
    env_->log.Debug("decommission_failed error={}", decided.error().message);
    co_await env_->Sleep(kDecideAgain);
  }
  co_return Job::kUntilWoken;
}

}  // namespace dynamo
