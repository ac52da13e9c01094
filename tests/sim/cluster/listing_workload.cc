#include "tests/sim/cluster/listing_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/core/values/key_text.h"
#include "tests/sim/cluster/workload.h"

namespace dynamo::sim {
namespace {

constexpr std::string_view kType = "default";  // Other clients use only the bucket of Workload.
constexpr std::string_view kBucket = "keys";   // Its keys are listed. Each other bucket has a single key.
constexpr int kFirstLister = 2001;             // Above the clients of the other workloads.
constexpr int kStay = 16, kComeAndGo = 12;
constexpr double kSwitches = 0.05;  // Of the operations.
constexpr int kPageTries = 20;
constexpr Duration kTryAgainAfter{200'000};

ObjectKey KeyOf(const std::string& name, bool bucket) {
  if (bucket) return {std::string(kType), name, "key"};
  return {std::string(kType), std::string(kBucket), name};
}

bool Ascends(const std::string& a, const std::string& b, bool buckets) {
  return buckets && a.size() != b.size() ? a.size() < b.size() : a < b;
}

}  // namespace

Status ListingWorkload::Create() {
  if (plan_.clients == 0) return {};
  for (int i = 0; i < kStay; ++i) {
    const std::string name = fmt::format("stays{}", i);
    for (const bool bucket : {false, true}) {
      PutRequest put;
      put.key = KeyOf(name, bucket);
      put.options.w = put.options.dw = QuorumValue::All();
      put.options.sloppy_quorum = false;
      const auto stored = cluster_->world().Await(cluster_->clients(), cluster_->Put(0, put, std::chrono::seconds(10)));
      if (!stored) return Fail(stored.error());
    }
    stay_.insert(name);
  }
  return {};
}

void ListingWorkload::Start(Clients* clients) {
  clients_ = clients;
  clients->Start(kFirstLister, plan_.clients, plan_.think_max, std::bind_front(&ListingWorkload::Operate, this));
}

Async<> ListingWorkload::Operate(int /*id*/, Rng rng, std::string* changed) {
  if (plan_.switches && rng.Chance(kSwitches)) co_return co_await Switch(&rng);
  co_await Change(&rng, changed);
  const Status listed = co_await List(&rng, std::nullopt, /*buckets=*/rng.Chance(0.5));
  ++(listed ? counts_.reads : counts_.reads_failed);
}

Async<> ListingWorkload::Switch(Rng* rng) {
  SimCluster::BucketChange change{std::string(kType), std::string(kBucket), {}};
  change.change.allow_mult = rng->Chance(0.5);
  const size_t node = rng->Below(cluster_->size());
  if (say_) say_(fmt::format("allow_mult of {} at {}: {}", kBucket, node, *change.change.allow_mult));
  const Status set = co_await cluster_->SetProperties(node, std::move(change), DrawTimeout(requests_, *rng));
  ++(set ? counts_.writes_ok : counts_.writes_unknown);
}

Async<> ListingWorkload::Change(Rng* rng, std::string* changed) {
  const std::string name = fmt::format("comes{}", rng->Below(kComeAndGo));
  const ObjectKey key = KeyOf(name, /*bucket=*/rng->Chance(0.5));
  *changed = ToString(key);
  const size_t node = rng->Below(cluster_->size());
  const Duration timeout = DrawTimeout(requests_, *rng);
  Status done;
  if (rng->Chance(0.5)) {
    written_.insert(name);
    PutRequest put;
    put.key = key;
    put.options = WriteOptionsOf(requests_, timeout);
    const auto stored = co_await cluster_->Put(node, std::move(put), timeout + kExtraWait);
    if (!stored) done = Fail(stored.error());
  } else {
    DeleteRequest remove;
    remove.key = key;
    remove.options = WriteOptionsOf(requests_, timeout);
    done = co_await cluster_->Delete(node, std::move(remove), timeout + kExtraWait);
  }
  ++(done ? counts_.writes_ok : counts_.writes_unknown);
}

// Each page through another node, unless `through` names one.
Async<Status> ListingWorkload::List(Rng* rng, std::optional<size_t> through, bool buckets) {
  ListRequest request;
  request.type = kType;
  if (!buckets) request.bucket = kBucket;
  std::vector<std::string> names;
  for (int failures = 0;;) {
    const size_t node = through.value_or(rng->Below(cluster_->size()));
    request.timeout = DrawTimeout(requests_, *rng);
    const auto page = co_await cluster_->List(node, request, *request.timeout + kExtraWait);
    if (say_) {
      say_(fmt::format("list {} after '{}' at {}: {}", buckets ? "buckets" : "keys", request.after, node,
                       page ? fmt::format("{} names, more {}", page->names.size(), page->more) : page.error().message));
    }
    if (!page) {
      if (++failures == kPageTries || (!through && clients_->stopping())) co_return Fail(page.error());
      const TimePoint again = cluster_->client_clock().Now() + kTryAgainAfter;
      co_await SleepUntil(cluster_->clients(), cluster_->client_clock(), again);
      continue;
    }
    names.insert(names.end(), page->names.begin(), page->names.end());
    if (!page->more) break;
    request.after = page->through;
  }
  Check(names, buckets);
  co_return Status{};
}

void ListingWorkload::Check(const std::vector<std::string>& names, bool buckets) {
  const auto wrong = [&](const std::string& name, const char* what) {
    report_(
        {"P18", ToString(KeyOf(name, buckets)), fmt::format("a listing of {} {}", buckets ? "buckets" : "keys", what)});
  };
  for (size_t i = 1; i < names.size(); ++i) {
    if (!Ascends(names[i - 1], names[i], buckets)) wrong(names[i], "has it twice, or out of order");
  }
  for (const std::string& name : names) {
    const bool is_bucket = name == kBucket || name == Workload::kBucket;
    const bool known = stay_.contains(name) || written_.contains(name) || (buckets && is_bucket);
    if (!known) wrong(name, "has it, though it was never written");
  }
  for (const ObjectKey& key : found_ ? keys() : std::vector<ObjectKey>()) {
    if ((key.bucket != kBucket) != buckets) continue;
    const std::string& name = buckets ? key.bucket : key.key;
    const bool listed = std::ranges::find(names, name) != names.end();
    if (listed && !found_->contains(key)) wrong(name, "has it, though reads do not find it");
    if (!listed && found_->contains(key)) wrong(name, "lacks it, though reads find it");
  }
  // A node with a damaged disk lacks names until the other owners repair it.
  if (cluster_->DisksHurt() > 0) return;
  for (const std::string& name : stay_) {
    if (std::ranges::find(names, name) == names.end()) wrong(name, "lacks it, though it was there all the time");
  }
}

std::vector<ObjectKey> ListingWorkload::keys() const {
  std::vector<ObjectKey> keys;
  for (const auto* names : {&stay_, &written_}) {
    for (const std::string& name : *names) {
      for (const bool bucket : {false, true}) keys.push_back(KeyOf(name, bucket));
    }
  }
  return keys;
}

Async<std::vector<std::string>> ListingWorkload::ReadAll() {
  co_await RepairOwners(cluster_, keys());
  std::vector<std::string> failures;
  found_.emplace();
  for (const ObjectKey& key : keys()) {
    for (size_t node = 0; node < cluster_->size(); ++node) {
      if (cluster_->IsOut(node)) continue;
      const auto reply = co_await ReadOwners(cluster_, node, key);
      if (!reply) failures.push_back(fmt::format("{} cannot be read: {}", ToString(key), reply.error().message));
      if (reply && !reply->object.never_written() && !reply->object.deleted()) found_->insert(key);
    }
  }
  co_return failures;
}

Async<std::vector<std::string>> ListingWorkload::ListAll() {
  std::vector<std::string> failures;
  if (plan_.clients == 0) co_return failures;
  Rng rng = cluster_->world().MakeRng("final listings");
  for (size_t node = 0; node < cluster_->size(); ++node) {
    if (cluster_->IsOut(node)) continue;
    for (const bool buckets : {false, true}) {
      const Status listed = co_await List(&rng, node, buckets);
      if (!listed) failures.push_back(fmt::format("node {} cannot list: {}", node, listed.error().message));
    }
  }
  co_return failures;
}

}  // namespace dynamo::sim
