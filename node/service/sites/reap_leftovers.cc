#include "node/service/sites/reap_leftovers.h"

namespace dynamo {
namespace {

// Further tombstones wait for the regular comparison, and further vectors for that of the leaves.
constexpr size_t kLeftoversMax = 16'384;

}  // namespace

void ReapLeftovers::Add(const ReapItems& items) {
  // The round has ended by then, and the other sites no longer prune the entries that return.
  const ServiceConfig& config = *shard_->config;
  const TimePoint due = shard_->Now() + 2 * config.site_timeout + config.reap_interval;
  const auto add = [&](const Bytes& key) {
    if (due_.size() < kLeftoversMax || due_.contains(key)) due_[key] = due;
  };
  for (const LeafEntry& object : items.objects) add(object.storage_key);
  for (const EntriesToPrune& vector : items.vectors) add(vector.storage_key);
  job_.Wake(config.site_timeout);
}

void ReapLeftovers::OnRemoved(const ReapItems& items) {
  for (const LeafEntry& object : items.objects) due_.erase(object.storage_key);
}

Async<Result<Duration>> ReapLeftovers::OfferDue() {
  const auto is_due = [now = shard_->Now()](const auto& leftover) { return leftover.second <= now; };
  std::set<SharedRange> ranges;
  for (const auto& leftover : due_) {
    if (!is_due(leftover)) continue;
    const Result<KeyPtr> key = PlaceStorageKey(leftover.first, shard_->topology());
    if (!key || !shard_->IsOwner(shard_->self, **key)) continue;
    shard_->journal.NoteAgain(**key);
    ranges.insert({(*key)->partition, (*key)->key.type});
  }
  std::erase_if(due_, is_due);
  for (const SharedRange& range : ranges) {
    for (auto& [site, sender] : *senders_) sender.OpenGap(range, kNoneMissing);
  }
  co_return due_.empty() ? Job::kUntilWoken : shard_->config->site_timeout;
}

}  // namespace dynamo
