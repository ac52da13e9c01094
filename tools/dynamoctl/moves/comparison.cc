#include "tools/dynamoctl/moves/comparison.h"

#include <charconv>
#include <map>

#include "common/base/steady_now.h"
#include "tools/dynamoctl/streams/problems.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// What one table has for a key.
struct Sighting {
  std::optional<Hash128> digest = {};  // nullopt: no item.
  bool has_expired = false;            // By the TTL of the other table.

  friend bool operator==(const Sighting&, const Sighting&) = default;
};

// AWS leaves an item whose time is more than five years ago.
bool HasExpiredBy(const json::value& item, const std::string& attribute) {
  constexpr double kFiveYears = 5 * 365.0 * 86'400;
  const std::string text = StringIn(MemberOf(item, attribute), "N");
  double time = 0;
  std::from_chars(text.data(), text.data() + text.size(), time);
  const double now = static_cast<double>(SystemTime()) / 1e6;
  return !attribute.empty() && time <= now && time > now - kFiveYears;
}

// The comparison of one segment of each table.
class SegmentComparison {
 public:
  using Take = std::function<Status(std::vector<Difference>)>;

  // The references outlive it.
  SegmentComparison(const ComparedSide& remote, const ComparedSide& store, Duration settling, const Take& take)
      : remote_(remote), store_(store), settling_(settling), take_(take) {}

  // Returns the number of the remote table's items.
  Result<uint64_t> Run(size_t segment, const std::stop_token& stop) {
    uint64_t items = 0;
    for (const ComparedSide* scanned : {&remote_, &store_}) {
      json::value after;
      do {
        Result<ScannedPage> page = scanned->table->Scan(segment, after);
        if (!page) return Fail(std::move(page.error()));
        if (scanned == &remote_) items += page->items.size();
        if (Status looked = LookUp(*scanned, page->items); !looked) return Fail(std::move(looked.error()));
        after = std::move(page->last_key);
      } while (!after.is_null() && !stop.stop_requested());
    }
    return Settle().map([items] { return items; });
  }

 private:
  static constexpr size_t kSuspectsMax = 10'000;
  static constexpr int kFurtherLooksMax = 3;

  struct Suspect {
    json::value key;
    Sighting remote, store;

    bool is_equal() const {
      return remote.digest == store.digest || (!store.digest && remote.has_expired) ||
             (!remote.digest && store.has_expired);
    }
    Difference::Kind kind() const {
      if (!store.digest) return Difference::Kind::kOnlyRemote;
      return remote.digest ? Difference::Kind::kUnequal : Difference::Kind::kOnlyInStore;
    }
  };

  const ComparedSide& OtherThan(const ComparedSide& side) const { return &side == &remote_ ? store_ : remote_; }

  Sighting SightingOf(const json::value& item, const ComparedSide& side) const {
    return {DigestOfItem(item), HasExpiredBy(item, OtherThan(side).ttl_attribute)};
  }

  // In the order of the keys.
  Result<std::vector<Sighting>> Look(const ComparedSide& side, const json::array& keys) const {
    return side.table->ReadSummaries<Sighting>(keys, [&](const json::value& item) { return SightingOf(item, side); });
  }

  Status LookUp(const ComparedSide& scanned, const json::array& items) {
    json::array keys;
    for (const json::value& item : items) keys.push_back(scanned.table->key().Of(item));
    const Result<std::vector<Sighting>> others = Look(OtherThan(scanned), keys);
    if (!others) return Fail(others.error());
    for (size_t i = 0; i < keys.size(); ++i) {
      // The Scan of the remote table has judged the keys that both have.
      if (&scanned == &store_ && (*others)[i].digest) continue;
      Suspect suspect{std::move(keys[i]), SightingOf(items[i], scanned), (*others)[i]};
      if (&scanned == &store_) std::swap(suspect.remote, suspect.store);
      if (suspect.is_equal()) continue;
      const Hash128 key = DigestOfItem(suspect.key);
      suspects_[key] = std::move(suspect);
      last_suspected_at_ = SteadyNow();
    }
    return suspects_.size() >= kSuspectsMax ? Settle() : Status();
  }

  Status Settle() {
    std::vector<Difference> differences;
    for (int look = 0; look < kFurtherLooksMax && !suspects_.empty(); ++look) {
      std::this_thread::sleep_for(last_suspected_at_ + settling_ - SteadyNow());
      if (Status looked = LookAgain(&differences); !looked) return looked;
      last_suspected_at_ = SteadyNow();
    }
    for (auto& [digest, suspect] : std::exchange(suspects_, {}))
      differences.push_back({std::move(suspect.key), Difference::Kind::kChanging});
    return take_(std::move(differences));
  }

  // Keeps the suspects that have changed.
  Status LookAgain(std::vector<Difference>* differences) {
    json::array keys;
    for (const auto& [digest, suspect] : suspects_) keys.push_back(suspect.key);
    const Result<std::vector<Sighting>> remote = Look(remote_, keys);
    if (!remote) return Fail(remote.error());
    const Result<std::vector<Sighting>> store = Look(store_, keys);
    if (!store) return Fail(store.error());
    size_t i = 0;
    for (auto& [digest, before] : std::exchange(suspects_, {})) {
      Suspect now{std::move(before.key), (*remote)[i], (*store)[i]};
      ++i;
      if (now.is_equal()) continue;
      if (now.remote == before.remote && now.store == before.store) {
        differences->push_back({now.key, now.kind()});
      } else {
        suspects_[digest] = std::move(now);
      }
    }
    return {};
  }

  const ComparedSide &remote_, &store_;
  const Duration settling_;
  const Take& take_;
  std::map<Hash128, Suspect> suspects_;  // By the digests of their keys.
  TimePoint last_suspected_at_{};
};

}  // namespace

Result<uint64_t> CompareItems(const ComparedSide& remote, const ComparedSide& store, Duration settling,
                              const std::function<Status(std::vector<Difference>)>& take) {
  std::atomic<uint64_t> items = 0;
  std::stop_source failed;
  const Status compared = ForEachSegment([&](size_t segment) {
    const Result<uint64_t> counted = SegmentComparison(remote, store, settling, take).Run(segment, failed.get_token());
    if (!counted) failed.request_stop();
    return counted.map([&items](uint64_t count) { items += count; });
  });
  return compared.map([&items] { return items.load(); });
}

}  // namespace dynamo::ctl
