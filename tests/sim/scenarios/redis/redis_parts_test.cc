// Commands on a large set cost what they return.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/elements.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

class RedisParts : public testing::Test {
 protected:
  static constexpr size_t kMembers = 6000, kNodes = 5;

  RedisParts() : cluster_(Config()) {
    Must(CreateType(&cluster_, {"redis", {.policy = ConflictPolicy::kSiblings, .n_val = 3}}));
    walk_ = cluster_.WalkOf(key_);
    // Nearly all names share a long prefix, and more than half of them the next digit.
    members_ = {"", "admin", "zebra"};
    for (size_t i = 0; members_.size() < kMembers; ++i) members_.insert(fmt::format("eu-west:session:{}", 7000 + i));
    Add(members_);
    cluster_.RunFor(std::chrono::seconds(5));
    for (const auto& [name, record] : RecordsAt(0)) whole_ += name.size() + record.size();
    TakeScanned();
  }

  static SimClusterConfig Config() {
    SimClusterConfig config;
    config.nodes = kNodes;
    config.disk.memory_misses = 0;
    config.partitions = 8;
    config.service.anti_entropy_interval = Duration(0);
    return config;
  }

  // `place`: in the order of the ring; the first three nodes are the owners.
  SimNode& NodeAt(size_t place) { return cluster_.node(walk_[place]); }
  const SimDisk::Family& RecordsAt(size_t place) { return NodeAt(place).disk().applied(ColumnFamily::kElements); }
  Async<Result<CommandsReply>> Send(size_t place, redis::Command command) {
    return NodeAt(place).service().redis_requests(0).Execute({key_, {std::move(command)}, 2, {}});
  }
  redis::Reply Do(size_t place, redis::Command command) {
    return Must(cluster_.Await(Send(place, std::move(command)))).replies.at(0);
  }
  void Add(const std::set<Bytes>& members) {
    redis::Command add{"sadd", ""};
    add.insert(add.end(), members.begin(), members.end());
    EXPECT_EQ(Do(0, add).number(), std::ssize(members));
  }
  static std::vector<Bytes> Texts(redis::ReplyView items) {
    std::vector<Bytes> texts;
    while (items.number > 0) texts.emplace_back(items.TakeItem().text);
    return texts;
  }
  // Moves the cursor on.
  std::vector<Bytes> Page(size_t place, Bytes* cursor) {
    const redis::Reply reply = Do(place, {"sscan", "", *cursor, "count", "100"});
    redis::ReplyView parts = reply.view();
    *cursor = parts.TakeItem().text;
    return Texts(parts.TakeItem());
  }
  // What all nodes have read of records since the last call, in whole sets.
  double TakeScanned() {
    uint64_t bytes = 0;
    for (size_t i = 0; i < kNodes; ++i)
      bytes += std::exchange(NodeAt(i).disk().scanned_bytes(ColumnFamily::kElements), 0);
    return static_cast<double>(bytes) / static_cast<double>(whole_);
  }
  void Restart(size_t place) {
    NodeAt(place).Crash();
    NodeAt(place).Start();
    cluster_.RunFor(std::chrono::seconds(20));
    ASSERT_TRUE(cluster_.AwaitWhole());
  }
  void ExpectNothingLeft() {
    const auto has_note = [&](size_t place) {
      return std::ranges::any_of(NodeAt(place).disk().applied(ColumnFamily::kMeta),
                                 [](const auto& entry) { return entry.first.starts_with("discarded/"); });
    };
    EXPECT_TRUE(cluster_.RunUntil([&] { return !has_note(0) && !has_note(1) && !has_note(2); }));
    EXPECT_EQ(CheckElements(cluster_), std::vector<std::string>());
  }

  TestCluster cluster_;
  const ObjectKey key_ = redis::ObjectOf(0, "set");
  std::vector<size_t> walk_;
  std::set<Bytes> members_;
  uint64_t whole_ = 0;
};

TEST_F(RedisParts, RandomMembersHaveTheSameChanceAlsoAfterChanges) {
  Do(0, {"srandmember", "", "100"});
  redis::Command remove{"srem", ""};
  std::set<Bytes> added;
  for (int i = 0; i < 2000; ++i) {
    remove.push_back(members_.extract(fmt::format("eu-west:session:{}", 10'000 + i)).value());
    added.insert(fmt::format("eu-west:session:8000:{}", i));
  }
  Do(0, remove);
  Add(added);
  members_.merge(added);
  constexpr size_t kDrawsOfEach = 20;
  // One by one, and in one pass.
  for (const size_t count : {100, 1000}) {
    std::map<Bytes, double> drawn;
    for (size_t i = 0; i < kMembers * kDrawsOfEach / count; ++i) {
      for (const Bytes& member : Texts(Do(0, {"srandmember", "", fmt::format("-{}", count)}).view())) ++drawn[member];
    }
    ASSERT_EQ(drawn.size(), kMembers);
    double chi_squared = 0;
    for (const Bytes& member : members_) {
      const double off = drawn[member] - kDrawsOfEach;
      chi_squared += off * off / kDrawsOfEach;
    }
    // Five standard deviations.
    EXPECT_LT(chi_squared, kMembers + 550) << count;
  }
}

TEST_F(RedisParts, TakingManyMembersReadsTheSetOnceAndSendsOnlyThose) {
  const uint64_t before = cluster_.network().counts().bytes;
  for (const Bytes& member : Texts(Do(0, {"spop", "", "400"}).view())) EXPECT_EQ(members_.erase(member), 1u);
  EXPECT_EQ(members_.size(), kMembers - 400);
  EXPECT_LE(TakeScanned(), 1.1);
  EXPECT_LT(cluster_.network().counts().bytes - before, whole_ / 2);
  EXPECT_EQ(Texts(Do(1, {"smembers", ""}).view()), std::vector(members_.begin(), members_.end()));
}

TEST_F(RedisParts, AHugeCountForAKeyWithoutRecordsDoesNotWaitForOtherReads) {
  NodeAt(0).disk().SetSlowness(200);
  const auto slow = cluster_.Begin(Send(0, {"srandmember", "", "900"}));
  ASSERT_TRUE(cluster_.RunUntil([this] { return TakeScanned() > 0; }));
  std::vector<Answer<Result<CommandsReply>>> others;
  for (int key = 0; key < 4; ++key) {
    CommandsRequest request{redis::ObjectOf(0, fmt::format("absent{}", key)), {{"srandmember", "", "1000000"}}, 2, {}};
    others.push_back(cluster_.Begin(NodeAt(0).service().redis_requests(0).Execute(std::move(request))));
  }
  for (const auto& other : others)
    EXPECT_TRUE(cluster_.RunUntil([&other] { return other->has_value(); }) && other->value());
  EXPECT_FALSE(slow->has_value());
}

TEST_F(RedisParts, DrawsEndWithTheTimeOfARequestAndChangeNothing) {
  for (const char* command : {"srandmember", "spop"}) {
    NodeAt(0).disk().SetSlowness(75);
    const TimePoint began = cluster_.now();
    const auto drawn = cluster_.Await(Send(0, {command, "", "120"}));
    ASSERT_FALSE(drawn);
    EXPECT_EQ(drawn.error().code, Errc::kTooLarge) << drawn.error().message;
    EXPECT_LT(cluster_.now() - began, std::chrono::seconds(6));
    NodeAt(0).disk().SetSlowness(1);
    EXPECT_EQ(Do(0, {"scard", ""}).number(), kMembers);
  }
}

TEST_F(RedisParts, ReadersBeyondTheQueueOfAKeyAreRefusedAndDoNotReadItWhole) {
  constexpr size_t kReaders = 1100;
  std::vector<Answer<Result<CommandsReply>>> answers(kReaders);
  for (auto& answer : answers) answer = cluster_.Begin(Send(0, {"srandmember", ""}));
  ASSERT_TRUE(
      cluster_.RunUntil([&] { return std::ranges::all_of(answers, [](const auto& a) { return a->has_value(); }); }));
  EXPECT_TRUE(std::ranges::any_of(answers, [](const auto& a) { return !a->value(); }));
  EXPECT_LT(TakeScanned(), 30);
}

TEST_F(RedisParts, ACursorThatIsSentAgainIsNotSearchedFor) {
  Bytes late = "0";
  for (int page = 0; page < 50; ++page) Page(0, &late);
  TakeScanned();
  Bytes cursor = late;
  Page(0, &cursor);
  const double of_a_page = TakeScanned();
  for (int again = 0; again < 10; ++again) {
    cursor = late;
    Page(0, &cursor);
  }
  EXPECT_LT(TakeScanned(), 11 * of_a_page);
}

TEST_F(RedisParts, TheCursorOfAFirstPageIsNotSearchedFor) {
  for (size_t place = 0; place < kNodes; ++place) {
    Bytes cursor = "0";
    Page(place, &cursor);
    redis::Command remove{"srem", ""};
    while (remove.size() < 200) remove.push_back(std::move(members_.extract(members_.begin()).value()));
    Do(0, remove);
    cluster_.RunFor(std::chrono::seconds(1));
    TakeScanned();
    Page(place, &cursor);
    EXPECT_LT(TakeScanned(), 0.5) << place;
  }
}

TEST_F(RedisParts, AWriteDoesNotWaitWhileACursorIsSearchedFor) {
  cluster_.Begin(Send(0, {"sscan", "", "12345"}));
  double scanned = 0;
  ASSERT_TRUE(cluster_.RunUntil([&] { return (scanned += TakeScanned()) > 0; }));
  EXPECT_EQ(Do(0, {"sadd", "", "new"}).number(), 1);
  EXPECT_LT(scanned + TakeScanned(), 1);
}

TEST_F(RedisParts, NoSearchForACursorBeginsAfterItsDeadline) {
  constexpr int kClients = 60;
  NodeAt(0).SetLag(std::chrono::milliseconds(30));
  for (int i = 1; i <= kClients; ++i) cluster_.Begin(Send(0, {"sscan", "", std::to_string(i)}));
  cluster_.RunFor(std::chrono::minutes(2));
  EXPECT_LT(TakeScanned(), kClients * 3 / 4);
}

TEST_F(RedisParts, SearchesForCursorsDoNotHoldUpAScanOfAnotherKey) {
  const auto of_other_key = [&](redis::Command command) {
    const CommandsRequest request{redis::ObjectOf(0, "{set}2"), {std::move(command)}, 2, {}};
    Must(cluster_.Await(NodeAt(0).service().redis_requests(0).Execute(request)));
  };
  redis::Command add{"sadd", ""};
  add.insert(add.end(), members_.begin(), std::next(members_.begin(), 200));
  of_other_key(add);
  NodeAt(0).SetLag(std::chrono::milliseconds(30));
  for (int i = 1; i <= 200; ++i) cluster_.Begin(Send(0, {"sscan", "", std::to_string(i)}));
  cluster_.RunFor(std::chrono::milliseconds(500));
  const TimePoint began = cluster_.now();
  of_other_key({"sscan", "", "0"});
  EXPECT_LT(cluster_.now() - began, std::chrono::seconds(2));
}

TEST_F(RedisParts, EmptyingASetReadsLessThanASmallSetForEachMember) {
  for (size_t i = 0; i < kMembers; ++i) ASSERT_EQ(members_.erase(Do(i % kNodes, {"spop", ""}).text()), 1u);
  EXPECT_EQ(Do(1, {"exists", ""}).number(), 0);
  EXPECT_LT(TakeScanned(), 128);
}

TEST_F(RedisParts, AScanGoesOnAtAnyNodeAndReadsTheSetOnce) {
  std::multiset<Bytes> seen;
  Bytes cursor = "0";
  for (size_t page = 0; page < kMembers / 100; ++page) {
    for (const Bytes& member : Page((page + 1) % kNodes, &cursor)) seen.insert(member);
  }
  EXPECT_EQ(cursor, "0");
  EXPECT_TRUE(std::ranges::equal(seen, members_));
  EXPECT_LT(TakeScanned(), 1.2);
}

// The set keeps its size, and its names grow with time.
TEST_F(RedisParts, AScanEndsAlthoughMembersAreAddedAheadOfIt) {
  constexpr size_t kChangedForAPage = 150;
  std::set<Bytes> seen, added;
  Bytes cursor = "0";
  size_t number = 100'000;
  for (size_t page = 0; page == 0 || cursor != "0"; ++page) {
    ASSERT_LT(page, 2 * kMembers / 100);
    for (Bytes& member : Page(page % kNodes, &cursor)) seen.insert(std::move(member));
    redis::Command remove{"srem", ""};
    for (added.clear(); added.size() < kChangedForAPage; members_.erase(remove.back())) {
      added.insert(fmt::format("zz{}", ++number));
      remove.push_back(*members_.begin());
    }
    Do(0, remove);
    Add(added);
    members_.insert(added.begin(), added.end());
  }
  EXPECT_TRUE(seen.contains(fmt::format("zz{}", number - kChangedForAPage)));
}

TEST_F(RedisParts, PagesKeepTheirSizeAfterAScanOfTheSmallerSetWasGivenUp) {
  Bytes cursor = "0";
  Page(0, &cursor);
  std::set<Bytes> more;
  while (more.size() < 1000) more.insert(fmt::format("zz{}", more.size()));
  Add(more);
  cursor = "0";
  do {
    ASSERT_EQ(Page(0, &cursor).size(), 100u);
  } while (cursor != "0");
}

TEST_F(RedisParts, AScanOutlastsARestartAndTheRemovalOfItsNextMember) {
  Bytes cursor = "0";
  for (int page = 0; page < 10; ++page) Page(0, &cursor);
  Restart(0);
  EXPECT_EQ(Page(0, &cursor).at(0), *std::next(members_.begin(), 1000));
  Do(0, {"srem", "", *std::next(members_.begin(), 1100)});
  EXPECT_EQ(Page(3, &cursor).at(0), *std::next(members_.begin(), 1101));
  Do(0, {"srem", "", *std::next(members_.begin(), 1201)});
  Restart(0);
  EXPECT_EQ(Page(0, &cursor).at(0), *members_.begin());
}

TEST_F(RedisParts, ANodeWithoutACopyReadsNoMembersBesideWriters) {
  std::vector<Answer<Result<CommandsReply>>> answers;
  for (size_t i = 0; i < 100; ++i) {
    answers.push_back(cluster_.Begin(Send(0, {"sadd", "", std::to_string(i)})));
    EXPECT_EQ(Do(3 + i % 2, {"sismember", "", "admin"}).number(), 1);
    EXPECT_EQ(Do(3 + i % 2, {"ttl", ""}).number(), -1);
  }
  cluster_.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(Do(4, {"scard", ""}).number(), kMembers + 100);
  EXPECT_EQ(TakeScanned(), 0);
}

TEST_F(RedisParts, ANodeWithoutACopyReadsWhileAnyOwnerHangs) {
  for (size_t owner = 0; owner < 3; ++owner) {
    Bytes cursor = "0";
    Page(4, &cursor);
    NodeAt(owner).Pause();
    EXPECT_EQ(Do(4, {"scard", ""}).number(), kMembers);
    EXPECT_FALSE(Page(4, &cursor).empty());
    NodeAt(owner).Resume();
    cluster_.RunFor(std::chrono::seconds(20));
  }
}

TEST_F(RedisParts, DelIsAnsweredBeforeTheMembersAreRead) {
  // This owner has nothing in memory.
  Restart(1);
  TakeScanned();
  EXPECT_EQ(Do(0, {"del", ""}).number(), 1);
  EXPECT_GT(RecordsAt(0).size(), kMembers / 2);
  EXPECT_EQ(Do(2, {"scard", ""}).number(), 0);
  ExpectNothingLeft();
  EXPECT_LT(TakeScanned(), 3 * 1.25);
}

TEST_F(RedisParts, MembersOfAReplacedSetGoAfterACrash) {
  Do(0, {"set", "", "small"});
  ASSERT_TRUE(cluster_.RunUntil([&] { return RecordsAt(0).size() < kMembers; }));
  NodeAt(0).Pause();
  NodeAt(0).disk().Sync([] {});
  cluster_.RunFor(std::chrono::seconds(1));
  NodeAt(0).Crash();
  ASSERT_FALSE(RecordsAt(0).empty());
  NodeAt(0).Start();
  cluster_.RunFor(std::chrono::seconds(20));
  ExpectNothingLeft();
  EXPECT_EQ(Do(0, {"get", ""}).text(), "small");
}

TEST_F(RedisParts, ANewSetHasNoMembersOfTheDeletedOneAndLosesNone) {
  const std::set<Bytes> last(std::prev(members_.end(), 2000), members_.end());
  Do(0, {"del", ""});
  ASSERT_GT(RecordsAt(0).size(), last.size());
  Add(last);
  EXPECT_EQ(Do(0, {"sismember", "", "admin"}).number(), 0);
  cluster_.RunFor(std::chrono::seconds(20));
  ExpectNothingLeft();
  EXPECT_EQ(RecordsAt(0).size(), 1 + last.size());
}

// As after a release that knows no notes has stored another set.
TEST_F(RedisParts, ANoteDeletesNoMembersOfASetThatIsThere) {
  const Bytes position = RecordsAt(0).begin()->first.substr(0, kHash128Bytes);
  NodeAt(0).Crash();
  NodeAt(0).disk().ChangeOffline({{WriteOp::Kind::kPut, ColumnFamily::kMeta, "discarded/" + position, {}}});
  NodeAt(0).Start();
  ExpectNothingLeft();
}

TEST_F(RedisParts, MembersOfAnExpiredSetGo) {
  Do(0, {"expire", "", "10"});
  EXPECT_TRUE(cluster_.RunUntil([&] { return RecordsAt(0).empty() && RecordsAt(1).empty() && RecordsAt(2).empty(); }));
  ExpectNothingLeft();
  EXPECT_LT(TakeScanned(), 3 * 1.25);
}

TEST(Redis, LocateComparesTheCopiesOfALargeKeyWithoutSendingThem) {
  RedisCluster cluster(WithoutAntiEntropy(5, 0, kNoBug));
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const size_t first = cluster.WalkOf(key)[0];
  cluster.Do(first, kKeyName, {ManyFields(Bytes(500'000, 'x'))});
  cluster.RunFor(std::chrono::seconds(5));
  const uint64_t before = cluster.network().counts().bytes;
  const KeyLocation location = Must(cluster.Await(cluster.node(first).admin().Locate(key)));
  EXPECT_LT(cluster.network().counts().bytes - before, 50'000u);
  const auto is_copy = [&](const KeyLocation::Holder& holder) {
    return holder.has_object && holder.siblings == 1 && holder.digest == location.holders.front().digest;
  };
  EXPECT_EQ(std::ranges::count_if(location.holders, is_copy), 3);
}

}  // namespace
}  // namespace dynamo::sim
