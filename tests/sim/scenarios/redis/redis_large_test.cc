// What a busy large hash costs while one of its owners is away or new.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/cluster/elements.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

constexpr std::string_view kWholeForEachWrite = "redis-whole-for-each-write";

// Several clients add fields to one large hash. Only writes and hints bring them to its owners.
class BusyHash : public RedisCluster {
 public:
  static constexpr size_t kFields = 500, kValueBytes = 1000, kWriters = 8;

  BusyHash(size_t members, size_t spares, std::string_view bug)
      : RedisCluster(WithoutAntiEntropy(members, spares, bug)) {
    walk_ = WalkOf(key_);
  }

  // In the order of the ring, as it was at the beginning.
  size_t at(size_t place) const { return walk_.at(place); }
  void AskAt(size_t node) { asked_ = node; }
  void RequireAllCopies() { options_.w = QuorumValue::All(); }

  void Fill() {
    redis::Command fill{"hset", ""};
    for (size_t i = 0; i < kFields; ++i) fill.insert(fill.end(), {fmt::format("old{}", i), Bytes(kValueBytes, 'v')});
    Must(Await(Send({fill})));
    RunFor(std::chrono::seconds(1));
    bytes_before_ = network().counts().bytes;
    records_before_ = RecordsWritten();
  }
  // Both sides of a partition add fields to the filled hash.
  void MakeSiblings() {
    Fill();
    CutOffOneOwner({at(0), at(1), at(2), at(3)});
    for (const size_t side : {0, 1}) {
      AskAt(at(side));
      Write(1);
      AwaitAnswers();
    }
    network().HealAll();
    EXPECT_TRUE(RunUntil([&] { return StoresLargeValue(0) && StoresLargeValue(1) && StoresLargeValue(2); }));
  }

  // Each writer begins a write in each round, whether its last one has ended or not.
  void Write(int rounds, Duration between = std::chrono::milliseconds(50)) {
    for (int round = 0; round < rounds; ++round) {
      for (size_t writer = 0; writer < kWriters; ++writer) {
        answers_.push_back(Begin(Send({{"hset", "", fmt::format("new{}", answers_.size()), "v"}})));
      }
      RunFor(between);
    }
  }
  // Each field that was written is asked for once.
  void ReadAll() {
    AwaitAnswers();
    for (size_t i = 0; i < answers_.size(); ++i) {
      EXPECT_EQ(Must(Await(Send({{"hget", "", fmt::format("new{}", i)}}))).replies.at(0), redis::Reply::Bulk("v"));
    }
  }
  // Each round adds a field at the first node, and reads it at the second one.
  void WriteAndRead(int rounds, size_t writes_at, size_t reads_at) {
    for (int round = 0; round < rounds; ++round) {
      AskAt(writes_at);
      Write(1);
      AwaitAnswers();
      AskAt(reads_at);
      const redis::Command last{"hget", "", fmt::format("new{}", answers_.size() - 1)};
      EXPECT_EQ(Must(Await(Send({last}))).replies.at(0), redis::Reply::Bulk("v"));
    }
  }
  void AwaitAnswers() {
    EXPECT_TRUE(
        RunUntil([&] { return std::ranges::all_of(answers_, [](const auto& one) { return one->has_value(); }); }));
  }

  // The bytes between nodes since Fill, in whole hashes. Small messages add up to a few.
  uint64_t Wholes() { return (network().counts().bytes - bytes_before_) / (kFields * kValueBytes); }
  // Puts and deletions on all nodes since Fill.
  uint64_t RecordsWritten() {
    uint64_t records = 0;
    for (size_t i = 0; i < size(); ++i) records += node(i).disk().written_ops(ColumnFamily::kElements);
    return records - records_before_;
  }
  size_t HintBytes() {
    size_t bytes = 0;
    for (size_t i = 0; i < size(); ++i) {
      for (const auto& [key, hint] : node(i).disk().applied(ColumnFamily::kHints)) bytes += hint.size();
    }
    return bytes;
  }

  // Siblings are stored as one value.
  bool StoresLargeValue(size_t place) {
    const auto is_large = [](const auto& object) { return object.second.size() > kFields * kValueBytes; };
    return std::ranges::any_of(node(at(place)).disk().applied(ColumnFamily::kObjects), is_large);
  }

  void RaiseReapGeneration(size_t place) {
    ReapGenerations& generations = node(at(place)).service().shard(0).generations();
    const PartitionId partition = PlaceOnRing(key_, *NewestTopology())->partition;
    Must(Await(generations.Raise(partition, generations.Of(partition) + 1)));
  }
  void Hold() { Must(Await(Send({{std::string(redis::kHoldCommand), "", "token"}}))); }
  bool CanRead() { return Await(Send({{"hget", "", "old0"}})).has_value(); }
  // nullopt: the hash can be read.
  std::optional<Errc> ErrorOfRead() {
    const Result<CommandsReply> read = Await(Send({{"hgetall", ""}}));
    return read ? std::nullopt : std::optional(read.error().code);
  }
  void DeleteAndCount() {
    const CommandsReply done = Must(Await(Send({{"del", ""}, {"hlen", ""}})));
    EXPECT_EQ(done.replies, (std::vector{redis::Reply::Integer(1), redis::Reply::Integer(0)}));
  }

  // Whether each write was acknowledged, and each owner has it once all hints are gone.
  bool AllOwnersHaveAll() {
    AwaitAnswers();
    EXPECT_EQ(AwaitRest(), "");
    RunFor(std::chrono::seconds(3));
    EXPECT_TRUE(AwaitDelivered());
    for (const auto& answer : answers_) EXPECT_EQ(Must(answer->value()).replies.at(0), redis::Reply::Integer(1));
    const std::vector<size_t> owners = WalkOf(key_);
    const auto records = [&](size_t place) { return node(owners[place]).disk().applied(ColumnFamily::kElements); };
    // One record is the head.
    return records(0).size() == 1 + kFields + answers_.size() && records(1) == records(0) && records(2) == records(0);
  }

 private:
  Async<Result<CommandsReply>> Send(std::vector<redis::Command> commands) {
    CommandsRequest request;
    request.key = key_;
    request.commands = std::move(commands);
    request.options = options_;
    return Execute(asked_.value_or(at(0)), std::move(request), std::chrono::seconds(30));
  }

  const ObjectKey key_ = redis::ObjectOf(0, "busy");
  std::vector<size_t> walk_;
  std::optional<size_t> asked_;
  WriteOptions options_;
  std::vector<Answer<Result<CommandsReply>>> answers_;
  uint64_t bytes_before_ = 0, records_before_ = 0;
};

// Several hundred writes meet each event.
constexpr uint64_t kWholesMax = 12;

uint64_t WholesBeside(const std::function<void(BusyHash&)>& event, size_t members, size_t spares = 0,
                      std::string_view bug = kNoBug) {
  BusyHash hash(members, spares, bug);
  hash.Fill();
  hash.Write(5);
  event(hash);
  hash.Write(40);
  const uint64_t wholes = hash.Wholes();
  EXPECT_TRUE(bug != kNoBug || hash.AllOwnersHaveAll());
  return wholes;
}

void PauseAnOwner(BusyHash& hash) {
  hash.node(hash.at(1)).Pause();
  hash.Write(50);
  hash.node(hash.at(1)).Resume();
}

void RestartAnOwner(BusyHash& hash) {
  hash.node(hash.at(1)).Crash();
  hash.Write(20);
  hash.node(hash.at(1)).Start();
}

TEST(RedisLarge, AnOwnerThatPausesCostsFewWholeHashes) {
  EXPECT_LE(WholesBeside(PauseAnOwner, 3), kWholesMax);
  EXPECT_LE(WholesBeside(PauseAnOwner, 5), kWholesMax);
}

TEST(RedisLarge, AnOwnerThatRestartsCostsFewWholeHashes) {
  EXPECT_LE(WholesBeside(RestartAnOwner, 3), kWholesMax);
  EXPECT_LE(WholesBeside(RestartAnOwner, 5), kWholesMax);
  EXPECT_GT(WholesBeside(RestartAnOwner, 5, 0, kWholeForEachWrite), 5 * kWholesMax);
}

TEST(RedisLarge, AnOwnerWithAFullDiskCostsFewWholeHashes) {
  // The first owner or another one is full, and clients ask it, another owner, or a node without a copy.
  for (const size_t full : {0, 1}) {
    for (const size_t asked : {0, 1, 4}) {
      const auto fill = [full, asked](BusyHash& hash) {
        hash.AwaitAnswers();
        hash.node(hash.at(full)).disk().SetLittleSpace(0);
        hash.AskAt(hash.at(asked));
        hash.Write(1);
        hash.AwaitAnswers();
        hash.Write(30);
        hash.ReadAll();
        hash.node(hash.at(full)).disk().SetLittleSpace(std::nullopt);
      };
      EXPECT_LE(WholesBeside(fill, 5), kWholesMax) << "full " << full << ", asked " << asked;
    }
  }
}

// The second owner gets no changes. Clients write and read at each owner, and at a node without a copy.
uint64_t WholesBesideACutLink(std::string_view bug) {
  const auto cut = [](BusyHash& hash) {
    hash.AwaitAnswers();
    hash.CutLink(hash.at(0), hash.at(1));
    for (const size_t writes_at : {0, 1, 2, 4}) {
      for (const size_t reads_at : {0, 1, 2, 4}) hash.WriteAndRead(10, hash.at(writes_at), hash.at(reads_at));
    }
    hash.network().HealAll();
  };
  return WholesBeside(cut, 5, 0, bug);
}

TEST(RedisLarge, ACutLinkBetweenOwnersCostsFewWholeHashes) {
  EXPECT_LE(WholesBesideACutLink(kNoBug), kWholesMax);
  EXPECT_GT(WholesBesideACutLink("redis-lagging-owner-fetches"), 3 * kWholesMax);
}

// Only the nodes without a copy reach all owners. With R=1 the first owner could go on, with a fallback for W.
uint64_t WholesBesideACutOffFirstOwner(std::string_view bug) {
  BusyHash hash(5, 0, bug);
  hash.SetQuorums(QuorumValue::One(), {});
  hash.Fill();
  hash.CutLink(hash.at(0), hash.at(1));
  hash.CutLink(hash.at(0), hash.at(2));
  for (const size_t writes_at : {0, 1, 4}) {
    hash.AskAt(hash.at(writes_at));
    hash.Write(15);
    hash.AwaitAnswers();
  }
  const uint64_t wholes = hash.Wholes();
  hash.network().HealAll();
  EXPECT_TRUE(bug != kNoBug || hash.AllOwnersHaveAll());
  return wholes;
}

TEST(RedisLarge, AFirstOwnerThatIsCutOffLeavesTheCommandsToTheNext) {
  EXPECT_LE(WholesBesideACutOffFirstOwner(kNoBug), kWholesMax);
  EXPECT_GT(WholesBesideACutOffFirstOwner("redis-cut-off-owner-runs"), 2 * kWholesMax);
}

TEST(RedisLarge, OwnersThatAreAllCutOffReplaceTheKey) {
  BusyHash hash(5, 0, kNoBug);
  hash.Fill();
  hash.CutLink(hash.at(0), hash.at(1));
  hash.CutLink(hash.at(0), hash.at(2));
  hash.CutLink(hash.at(1), hash.at(2));
  EXPECT_EQ(hash.Do(hash.at(4), "busy", {{"set", "", "small"}}), "+OK\r\n");
}

// Clients only read, at a node without a copy.
bool DoReadsMergeSiblings(std::string_view bug) {
  BusyHash hash(5, 0, bug);
  hash.MakeSiblings();
  hash.AskAt(hash.at(4));
  hash.ReadAll();
  hash.RunFor(std::chrono::milliseconds(500));
  return !hash.StoresLargeValue(0) && !hash.StoresLargeValue(1) && !hash.StoresLargeValue(2);
}

uint64_t RecordsWrittenForSiblings(std::string_view bug) {
  BusyHash hash(5, 0, bug);
  hash.MakeSiblings();
  hash.Write(1);
  EXPECT_TRUE(hash.AllOwnersHaveAll());
  hash.RunFor(std::chrono::minutes(1));
  EXPECT_TRUE(hash.AllOwnersHaveAll());
  return hash.RecordsWritten();
}

TEST(RedisLarge, TheMergeOfSiblingsWritesOnlyTheRecordsThatDiffer) {
  EXPECT_LT(RecordsWrittenForSiblings(kNoBug), BusyHash::kFields / 2);
  EXPECT_GT(RecordsWrittenForSiblings("redis-siblings-discard-records"), 3 * BusyHash::kFields);
}

TEST(RedisLarge, TheRecordsOfSiblingsGoIfASmallValueFollows) {
  BusyHash hash(5, 0, kNoBug);
  hash.MakeSiblings();
  hash.DeleteAndCount();
  EXPECT_TRUE(hash.RunUntil([&] { return CheckElements(hash).empty(); }));
}

TEST(RedisLarge, AReadHasLargeSiblingsMerged) {
  EXPECT_TRUE(DoReadsMergeSiblings(kNoBug));
  EXPECT_FALSE(DoReadsMergeSiblings("redis-read-leaves-siblings"));
}

TEST(RedisLarge, TheMergeOfSiblingsDoesNotWaitForAHold) {
  BusyHash hash(5, 0, kNoBug);
  hash.MakeSiblings();
  hash.Hold();
  const TimePoint began = hash.now();
  EXPECT_TRUE(hash.CanRead());
  EXPECT_FALSE(hash.StoresLargeValue(0));
  EXPECT_LT(hash.now() - began, std::chrono::seconds(1));
  hash.DeleteAndCount();
  EXPECT_GT(hash.now() - began, std::chrono::seconds(1));
}

// Each reap generation reaches the second owner while patches wait for it.
uint64_t WholesBesideReaping(std::string_view bug) {
  BusyHash hash(3, 0, bug);
  hash.Fill();
  for (int round = 0; round < 4; ++round) {
    hash.node(hash.at(1)).Pause();
    hash.Write(2);
    hash.node(hash.at(1)).Resume();
    for (const size_t place : {1, 0, 2}) hash.RaiseReapGeneration(place);
    hash.Write(3);
    hash.AwaitAnswers();
  }
  const uint64_t wholes = hash.Wholes();
  EXPECT_GT(hash.Sample("dynamo_reap_stale_refused_total"), 0u);
  EXPECT_TRUE(hash.AllOwnersHaveAll());
  return wholes;
}

TEST(RedisLarge, ReapingCostsNoWholeHash) {
  EXPECT_EQ(WholesBesideReaping(kNoBug), 0u);
  EXPECT_GT(WholesBesideReaping("redis-whole-after-reaping"), 2u);
}

TEST(RedisLarge, AnOwnerThatJoinsCostsFewWholeHashes) {
  const auto replace = [](BusyHash& hash) {
    ChangeMembers change = hash.Joining({3});
    change.leave = hash.Leaving({hash.at(1)}).leave;
    hash.BeginChange(hash.at(0), {hash.NewOperation(), {}, change});
    hash.Write(40);
  };
  EXPECT_LE(WholesBeside(replace, 3, 1), kWholesMax);
}

// It runs the commands again, and all of them find it behind.
TEST(RedisLarge, AFirstOwnerThatReturnsCatchesUpOnce) {
  const auto leave_and_return = [](BusyHash& hash) {
    hash.AwaitAnswers();
    hash.Crash({hash.at(0)});
    hash.AskAt(hash.at(1));
    hash.Write(10);
    hash.AwaitAnswers();
    // The node with the hint goes, so that the commands have to fetch what is missing.
    hash.Crash({hash.at(1)});
    hash.node(hash.at(0)).Start();
    hash.RunFor(std::chrono::seconds(10));
    hash.AskAt(hash.at(0));
    hash.Write(1, Duration(0));
    hash.Write(10);
    hash.StartAll();
  };
  EXPECT_LE(WholesBeside(leave_and_return, 3), kWholesMax);
}

// No write follows the owner's return, and the coordinator has restarted meanwhile.
bool IsDeliveredAfterAnAbsence(size_t members, std::string_view bug) {
  BusyHash hash(members, 0, bug);
  hash.Crash({hash.at(2)});
  // It is small at first, and has a hint with its fields.
  hash.Write(1);
  hash.Fill();
  hash.Write(40);
  EXPECT_LE(hash.Wholes(), 3U);
  EXPECT_LT(hash.HintBytes(), 1000U);
  hash.RunFor(std::chrono::seconds(5));
  hash.Crash({hash.at(0)});
  hash.StartAll();
  return hash.AllOwnersHaveAll();
}

TEST(RedisLarge, AHintRefersToTheReplicaUntilTheOwnerIsBack) {
  EXPECT_TRUE(IsDeliveredAfterAnAbsence(3, kNoBug));
  EXPECT_TRUE(IsDeliveredAfterAnAbsence(5, kNoBug));
  EXPECT_FALSE(IsDeliveredAfterAnAbsence(3, "redis-reference-not-delivered"));
}

TEST(RedisLarge, AHashThatIsDamagedOnAllOwnersIsNamedAndCanBeDeleted) {
  for (const bool first_loses_head : {false, true}) {
    BusyHash hash(3, 0, kNoBug);
    hash.Fill();
    for (const size_t place : {0, 1, 2}) {
      SimNode& owner = hash.node(hash.at(place));
      const Bytes record = owner.disk().applied(ColumnFamily::kElements).rbegin()->first;
      owner.Crash();
      owner.disk().Rot(ColumnFamily::kElements, record, record + '\0');
      if (place == 0 && first_loses_head) owner.disk().Rot(ColumnFamily::kObjects, {}, {});
    }
    hash.StartAll();
    ASSERT_TRUE(hash.AwaitWhole());
    // No owner is intact, so an administrator declares one to be.
    Must(hash.world().Await(hash.node(1).scope(0), hash.node(1).admin().AcceptVolumeOf(hash.IdOf(hash.at(1)))));
    hash.RunFor(std::chrono::minutes(1));
    EXPECT_FALSE(hash.CanRead());
    // Tools go on after this error, and repeat the request after one that says "unavailable".
    for (const size_t place : {1, 2, 0}) {
      hash.AskAt(hash.at(place));
      EXPECT_EQ(hash.ErrorOfRead(), Errc::kCorrupt) << place;
    }
    hash.DeleteAndCount();
    hash.Write(1);
    hash.ReadAll();
  }
}

TEST(RedisLarge, WritesShareTheWholeHashThatAFallbackNeedsForW) {
  BusyHash hash(5, 0, kNoBug);
  hash.Fill();
  hash.Crash({hash.at(2)});
  hash.RequireAllCopies();
  hash.Write(5, Duration(0));
  hash.AwaitAnswers();
  EXPECT_GT(hash.HintBytes(), BusyHash::kFields * BusyHash::kValueBytes);
  EXPECT_LE(hash.Wholes(), kWholesMax);
  hash.StartAll();
  EXPECT_TRUE(hash.AllOwnersHaveAll());
}

}  // namespace
}  // namespace dynamo::sim
