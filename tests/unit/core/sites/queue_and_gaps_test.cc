// What a shard has yet to bring to another site.
#include <gtest/gtest.h>

#include "common/base/rng.h"
#include "node/core/sites/gaps.h"
#include "node/core/sites/queue.h"

namespace dynamo {
namespace {

TimePoint SiteTime(int64_t micros) { return TimePoint() + Duration(micros); }

TEST(SiteQueue, KnowsTheOldestWriteThatIsNotAnswered) {
  Rng rng(1);
  SiteQueue queue;
  std::map<Bytes, TimePoint> waiting;
  std::vector<SiteQueue::Entry> taken;
  const auto waits = [&waiting](const SiteQueue::Entry& entry) {
    TimePoint& since = waiting.emplace(entry.storage_key, entry.since).first->second;
    since = std::min(since, entry.since);
    return entry;
  };
  for (int now = 0; now < 5000; ++now) {
    if (rng.Chance(0.4)) queue.Add(waits({std::to_string(rng.Below(8)), SiteTime(now)}));
    if (auto entry = rng.Chance(0.5) ? queue.Take() : std::nullopt)
      ASSERT_EQ(waiting.erase(taken.emplace_back(*entry).storage_key), 1U);
    if (!taken.empty() && rng.Chance(0.6)) {
      rng.Chance(0.3) ? queue.PutBack(waits(taken.back())) : queue.Finish(taken.back());
      taken.pop_back();
    }
    if (rng.Chance(0.01)) ASSERT_EQ(queue.Clear().size(), std::exchange(waiting, {}).size());
    TimePoint oldest = kNoneMissing;
    for (const auto& [key, since] : waiting) oldest = std::min(oldest, since);
    for (const SiteQueue::Entry& entry : taken) oldest = std::min(oldest, entry.since);
    ASSERT_EQ(queue.Oldest(), oldest);
    ASSERT_EQ(queue.bytes() == 0, waiting.empty());
  }
}

TEST(SiteQueue, OutdatesOnlyTheEarlierDeltasOfChosenKeys) {
  SiteQueue queue;
  const auto add = [&queue](const Bytes& key) {
    queue.Add({key, SiteTime(1), {{std::make_shared<const Bytes>("delta"), {}, SiteTime(1)}}});
  };
  add("a taken");
  const SiteQueue::Entry taken = queue.Take().value_or(SiteQueue::Entry());
  for (const char* key : {"b waiting", "c not chosen", "z out of range"}) add(key);
  queue.OutdateDeltas({"a", "z"}, [](const Bytes& key) { return key != "c not chosen"; });
  add("d later");
  EXPECT_TRUE(queue.IsOutdated(taken));
  queue.PutBack(taken);

  std::map<char, size_t> deltas;
  while (const auto entry = queue.Take()) {
    EXPECT_FALSE(queue.IsOutdated(*entry));
    deltas[entry->storage_key.front()] = entry->deltas.size();
  }
  EXPECT_EQ(deltas, (std::map<char, size_t>{{'a', 0}, {'b', 0}, {'c', 1}, {'d', 1}, {'z', 1}}));
  EXPECT_EQ(queue.bytes(), 0U);
}

TEST(Gaps, CloseOnlyByALaterComparison) {
  const SharedRange range{1, "carts"};
  Gaps gaps;
  gaps.Open(range, {SiteTime(10), SiteTime(30)});
  gaps.OnCompared({1, "other"}, SiteTime(40));
  EXPECT_EQ(gaps.Oldest(), SiteTime(10));
  gaps.OnCompared(range, SiteTime(30));
  EXPECT_EQ(gaps.Oldest(), SiteTime(30));
  gaps.OnCompared(range, SiteTime(31));
  EXPECT_EQ(gaps.Oldest(), kNoneMissing);
}

}  // namespace

}  // namespace dynamo
