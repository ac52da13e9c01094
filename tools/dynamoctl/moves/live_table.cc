#include "tools/dynamoctl/moves/live_table.h"

#include <boost/asio/post.hpp>
#include <future>
#include <map>

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

Status AwaitEach(std::vector<std::future<Status>> futures) {
  Status all;
  for (std::future<Status>& future : futures) {
    const Status done = future.get();
    if (all) all = done;
  }
  return all;
}

Status ForEachBatchOf(const json::array& keys, const std::function<Status(json::array)>& work) {
  for (size_t first = 0; first < keys.size(); first += kKeysPerBatch) {
    const size_t end = std::min(first + kKeysPerBatch, keys.size());
    if (Status done = work(json::array(keys.begin() + first, keys.begin() + end)); !done) return done;
  }
  return {};
}

Result<json::array> DifferingKeys(const json::array& keys, LiveTable* source, LiveTable* target) {
  const auto wanted = source->ReadDigests(keys);
  if (!wanted) return Fail(wanted.error());
  const auto there = target->ReadDigests(keys);
  if (!there) return Fail(there.error());
  json::array differing;
  for (size_t i = 0; i < keys.size(); ++i) {
    if ((*wanted)[i] != (*there)[i]) differing.push_back(keys[i]);
  }
  return differing;
}

}  // namespace

Status ForEachSegment(const std::function<Status(size_t)>& work) {
  std::vector<std::future<Status>> segments;
  segments.reserve(kScanSegments);
  for (size_t segment = 0; segment < kScanSegments; ++segment)
    segments.push_back(std::async(std::launch::async, work, segment));
  return AwaitEach(std::move(segments));
}

LiveTable::LiveTable(TableAddress address, const json::value& definition, Shared* shared, Pace* pace)
    : address_(std::move(address)),
      key_(MemberOf(definition, "Table")),
      shared_(shared),
      pace_(pace),
      retries_(shared->retry) {}

template <class Work>
auto LiveTable::WithClient(const Work& work) {
  std::unique_lock lock(mutex_);
  if (idle_clients_.empty()) idle_clients_.push_back(NewClient());
  TableClient client = std::move(idle_clients_.back());
  idle_clients_.pop_back();
  lock.unlock();
  auto result = work(&client);
  if (!result) result = Fail(retries_.gave_up().value_or(result.error()));
  lock.lock();
  idle_clients_.push_back(std::move(client));
  return result;
}

Result<ScannedPage> LiveTable::Scan(size_t segment, const json::value& after) {
  Result<ScannedPage> page =
      WithClient([&](TableClient* client) { return ScanSegment(client, segment, after, pace_->per_second()); });
  if (page) pace_->AwaitTurns(page->items.size());
  return page;
}

Status LiveTable::Read(const json::array& keys, const std::function<void(json::value)>& take) {
  return ForEachBatchOf(keys, [&](json::array batch) {
    pace_->AwaitTurns(batch.size());
    return WithClient([&](TableClient* client) {
      return ReadBatch(client, &retries_, std::move(batch), &shared_->long_answers, take);
    });
  });
}

Result<std::vector<std::optional<Hash128>>> LiveTable::ReadDigests(const json::array& keys) {
  return ReadSummaries<std::optional<Hash128>>(keys, [](const json::value& item) { return DigestOfItem(item); });
}

Status LiveTable::Write(ItemChanges changes, const WriteTerms& terms) {
  std::vector<std::future<Status>> batches;
  for (auto next = changes.begin(); next != changes.end();) {
    ItemChanges batch;
    for (size_t bytes = 0; next != changes.end() && batch.size() < kItemsPerBatch && bytes < kBytesOfABatch; ++next) {
      bytes += PrepareForBatch(&*next);
      batch.push_back(std::move(*next));
    }
    pace_->AwaitTurns(batch.size());
    std::packaged_task<Status()> write(
        [this, &terms, batch = std::move(batch)]() mutable { return WriteBatch(std::move(batch), terms); });
    batches.push_back(write.get_future());
    boost::asio::post(shared_->writers, [write = std::move(write)]() mutable { write(); });
  }
  return AwaitEach(std::move(batches));
}

Status LiveTable::WriteBatch(ItemChanges batch, const WriteTerms& terms) {
  Status written = WithClient([&](TableClient* client) {
    return SendUntilEmpty(&retries_, batch, [&] {
      const Status may = terms.may_write();
      return may ? WriteBatchOnce(client, key_, &batch) : may;
    });
  });
  if (written || written.error().code != Errc::kCorrupt) return written;
  if (batch.size() == 1) return terms.on_refused(key_.Of(batch.front().item), written.error().message);
  // One invalid item makes a whole batch invalid.
  for (const ItemChange& change : batch) {
    if (Status alone = WriteBatch(ItemChanges(1, change), terms); !alone) return alone;
  }
  return {};
}

Status CopyKeys(const json::array& keys, LiveTable* source, LiveTable* target, const WriteTerms& terms) {
  return ForEachBatchOf(keys, [&](const json::array& batch) {
    std::map<Hash128, ItemChange> by_key;
    for (const json::value& key : batch) by_key[source->key().DigestOf(key)] = {key, /*deletes=*/true};
    Status read = source->Read(batch, [&](json::value item) {
      const Hash128 key = source->key().DigestOf(item);
      by_key[key] = {std::move(item)};
    });
    if (!read) return read;
    ItemChanges changes;
    for (auto& [key, change] : by_key) changes.push_back(std::move(change));
    return target->Write(std::move(changes), terms);
  });
}

Result<json::array> MendKeys(json::array keys, LiveTable* source, LiveTable* target, const WriteTerms& terms) {
  constexpr int kCopiesMax = 3;
  for (int copies = 0;; ++copies) {
    Result<json::array> differing = DifferingKeys(keys, source, target);
    if (!differing || differing->empty() || copies == kCopiesMax) return differing;
    keys = *std::move(differing);
    if (Status copied = CopyKeys(keys, source, target, terms); !copied) return Fail(std::move(copied.error()));
  }
}

}  // namespace dynamo::ctl
