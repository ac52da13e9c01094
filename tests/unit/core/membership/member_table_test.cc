#include "node/core/membership/member_table.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <limits>
#include <string>
#include <vector>

namespace dynamo {
namespace {

using Outcome = MemberTable::Outcome;

NodeInfo InfoOfNode(uint64_t id, uint64_t incarnation = 1, Liveness liveness = Liveness::kAlive) {
  NodeInfo info;
  info.id = NodeId{id};
  info.name = "node-" + std::to_string(id);
  info.peer_address = "127.0.0." + std::to_string(id) + ":8099";
  info.incarnation = incarnation;
  info.liveness = liveness;
  return info;
}

NodeInfo AnyUpdate() {
  NodeInfo info = InfoOfNode(*rc::gen::inRange<uint64_t>(2, 6), *rc::gen::inRange<uint64_t>(0, 4),
                             static_cast<Liveness>(*rc::gen::inRange(1, 4)));
  info.topology = {*rc::gen::inRange<uint64_t>(0, 2), *rc::gen::inRange<uint64_t>(0, 3)};
  info.capacity = *rc::gen::inRange<uint32_t>(1, 3);
  return info;
}

std::vector<NodeInfo> AnyUpdates() {
  const auto count = *rc::gen::inRange<size_t>(0, 30);
  std::vector<NodeInfo> updates;
  for (size_t i = 0; i < count; ++i) updates.push_back(AnyUpdate());
  return updates;
}

NodeInfo Decoded(const Bytes& encoded, bool* ok) {
  ByteReader in(encoded);
  NodeInfo info = DecodeNodeInfo(in);
  *ok = in.at_end();
  return info;
}

Bytes Encoded(const NodeInfo& info) {
  Bytes out;
  ByteWriter writer(&out);
  EncodeNodeInfo(info, writer);
  return out;
}

RC_GTEST_PROP(Precedence, IsTotalOrder, ()) {
  const NodeInfo a = AnyUpdate(), b = AnyUpdate(), c = AnyUpdate();
  RC_ASSERT((Precedence(a, b) == 0) == (a == b));
  RC_ASSERT((Precedence(a, b) < 0) == (Precedence(b, a) > 0));
  if (Precedence(a, b) <= 0 && Precedence(b, c) <= 0) RC_ASSERT((Precedence(a, c) <= 0));
}

TEST(Precedence, ComparesIncarnationThenLiveness) {
  EXPECT_TRUE(Precedence(InfoOfNode(2, 2, Liveness::kAlive), InfoOfNode(2, 1, Liveness::kDead)) > 0);
  EXPECT_TRUE(Precedence(InfoOfNode(2, 1, Liveness::kSuspect), InfoOfNode(2, 1, Liveness::kAlive)) > 0);
  EXPECT_TRUE(Precedence(InfoOfNode(2, 1, Liveness::kDead), InfoOfNode(2, 1, Liveness::kSuspect)) > 0);
  NodeInfo ahead = InfoOfNode(2);
  ahead.topology = {1, 2};
  EXPECT_TRUE(Precedence(ahead, InfoOfNode(2)) > 0);
  EXPECT_TRUE(Precedence(InfoOfNode(2, 1, Liveness::kSuspect), ahead) > 0);
}

RC_GTEST_PROP(MemberTable, TableDoesNotDependOnOrderOrRepetitionOfUpdates, ()) {
  const std::vector<NodeInfo> updates = AnyUpdates();
  std::vector<NodeInfo> shuffled = updates;
  if (!updates.empty()) {
    for (size_t i = *rc::gen::inRange<size_t>(0, 20); i > 0; --i) shuffled.push_back(*rc::gen::elementOf(updates));
    for (size_t i = shuffled.size(); i > 1; --i) std::swap(shuffled[i - 1], shuffled[*rc::gen::inRange<size_t>(0, i)]);
  }
  MemberTable first(InfoOfNode(1)), second(InfoOfNode(1));
  for (const NodeInfo& update : updates) first.Hear(update);
  for (const NodeInfo& update : shuffled) second.Hear(update);
  RC_ASSERT(first.All() == second.All());
  RC_ASSERT(first.hash() == second.hash());
}

RC_GTEST_PROP(MemberTable, ApplyingWholeTableOfPeerMakesTablesEqual, ()) {
  MemberTable left(InfoOfNode(1)), right(InfoOfNode(9));
  for (const NodeInfo& update : AnyUpdates()) left.Hear(update);
  for (const NodeInfo& update : AnyUpdates()) right.Hear(update);
  for (const NodeInfo& info : left.All()) right.Hear(info);
  for (const NodeInfo& info : right.All()) left.Hear(info);
  RC_ASSERT(left.All() == right.All());
  RC_ASSERT(left.hash() == right.hash());
}

RC_GTEST_PROP(MemberTable, SendingEntriesWithDifferentFingerprintsMakesTablesEqual, ()) {
  MemberTable left(InfoOfNode(1)), right(InfoOfNode(9));
  for (const NodeInfo& update : AnyUpdates()) left.Hear(update);
  for (const NodeInfo& update : AnyUpdates()) right.Hear(update);
  const MemberTable::Difference difference = left.Compare(right.Fingerprints());
  for (const NodeId id : difference.missing) {
    RC_ASSERT(left.Find(id) == nullptr);
    RC_ASSERT(right.Find(id) != nullptr);
  }
  for (const NodeId id : difference.differ) {
    const NodeInfo* theirs = right.Find(id);
    const bool differs = theirs == nullptr || *theirs != *left.Find(id);
    RC_ASSERT(differs);
  }
  for (const NodeId id : difference.differ) right.Hear(*left.Find(id));
  for (const NodeId id : difference.missing) left.Hear(*right.Find(id));
  for (const NodeId id : difference.differ) left.Hear(*right.Find(id));
  RC_ASSERT(left.All() == right.All());
  RC_ASSERT(left.Compare(right.Fingerprints()).differ.empty());
}

RC_GTEST_PROP(MemberTable, HashDependsOnlyOnEntries, ()) {
  MemberTable table(InfoOfNode(1));
  for (const NodeInfo& update : AnyUpdates()) {
    table.Hear(update);
    if (*rc::gen::inRange(0, 4) == 0) table.Forget(NodeId{*rc::gen::inRange<uint64_t>(2, 6)});
    if (*rc::gen::inRange(0, 4) == 0) table.Declare(NodeId{*rc::gen::inRange<uint64_t>(2, 6)}, Liveness::kDead);
  }
  MemberTable again(table.self());
  for (const auto& [id, info] : table.others()) again.Hear(info);
  RC_ASSERT(again.hash() == table.hash());
  RC_ASSERT(again.Fingerprints() == table.Fingerprints());
}

TEST(Fingerprints, DecodesValidAndRejectsInvalidFingerprints) {
  const std::vector<MemberTable::Fingerprint> two{{NodeId{1}, 7}, {NodeId{2}, 8}};
  EXPECT_EQ(DecodeFingerprints(EncodeFingerprints(two)), two);
  EXPECT_TRUE(DecodeFingerprints("")->empty());
  EXPECT_EQ(DecodeFingerprints(EncodeFingerprints({two[1], two[0]})), std::nullopt);
  EXPECT_EQ(DecodeFingerprints(EncodeFingerprints({two[0], two[0]})), std::nullopt);
  EXPECT_EQ(DecodeFingerprints(EncodeFingerprints(two).substr(1)), std::nullopt);
  std::vector<MemberTable::Fingerprint> many;
  for (uint64_t id = 1; id <= MemberTable::kNodesMax; ++id) many.push_back({NodeId{id}, id});
  EXPECT_EQ(DecodeFingerprints(EncodeFingerprints(many)), many);
  many.push_back({NodeId{MemberTable::kNodesMax + 1}, 0});
  EXPECT_EQ(DecodeFingerprints(EncodeFingerprints(many)), std::nullopt);
}

RC_GTEST_PROP(MemberTable, OutcomeTellsWhetherTableChanged, ()) {
  MemberTable table(InfoOfNode(1));
  for (const NodeInfo& update : AnyUpdates()) {
    const auto before = table.All();
    const Outcome outcome = table.Hear(update);
    RC_ASSERT((outcome == Outcome::kUpdated) == (before != table.All()));
    RC_ASSERT(table.Hear(update) == Outcome::kIgnored);
  }
}

RC_GTEST_PROP(MemberTable, RefutationWinsOverUpdatesThatCausedIt, ()) {
  MemberTable self(InfoOfNode(2, *rc::gen::inRange<uint64_t>(0, 4))), other(InfoOfNode(1));
  other.Hear(self.self());
  for (NodeInfo update : AnyUpdates()) {
    update.id = NodeId{2};
    other.Hear(update);
    if (self.Hear(update) == Outcome::kRefute) RC_ASSERT((Precedence(self.self(), update) > 0));
    RC_ASSERT(self.self().liveness == Liveness::kAlive);
  }
  other.Hear(self.self());
  RC_ASSERT(*other.Find(NodeId{2}) == self.self());
}

TEST(MemberTable, RestartedNodeRefutesHigherIncarnationKnownToPeers) {
  // A disk that was restored from a snapshot leads to a boot number that was used before.
  MemberTable rolled_back(InfoOfNode(2, uint64_t{3} << 32));
  EXPECT_EQ(rolled_back.Hear(InfoOfNode(2, (uint64_t{5} << 32) + 7)), Outcome::kRefute);
  EXPECT_EQ(rolled_back.self().incarnation, (uint64_t{5} << 32) + 8);
}

TEST(MemberTable, RejectsIncarnationTooFarAhead) {
  const uint64_t known = uint64_t{7} << 32;
  const uint64_t too_far = known + MemberTable::kIncarnationJumpMax + 1;
  MemberTable table(InfoOfNode(1, known));
  table.Hear(InfoOfNode(2, known));
  EXPECT_EQ(table.Hear(InfoOfNode(2, too_far)), Outcome::kForged);
  EXPECT_EQ(table.Hear(InfoOfNode(1, too_far, Liveness::kDead)), Outcome::kForged);
  EXPECT_EQ(table.self().incarnation, known);
  EXPECT_EQ(table.Hear(InfoOfNode(2, too_far - 1)), Outcome::kUpdated);

  EXPECT_EQ(table.Hear(InfoOfNode(3, MemberTable::kIncarnationJumpMax + 1)), Outcome::kForged);
  EXPECT_EQ(table.Find(NodeId{3}), nullptr);
}

TEST(MemberTable, RejectsMaximumIncarnation) {
  const uint64_t last = std::numeric_limits<uint64_t>::max();
  MemberTable table(InfoOfNode(1, last - 5));
  EXPECT_EQ(table.Hear(InfoOfNode(1, last, Liveness::kDead)), Outcome::kForged);
  EXPECT_EQ(table.Hear(InfoOfNode(1, last - 1, Liveness::kDead)), Outcome::kRefute);
  EXPECT_EQ(table.self().incarnation, last);
}

TEST(MemberTable, DeclareOnlyWorsensLivenessOfKnownNodes) {
  MemberTable table(InfoOfNode(1));
  table.Hear(InfoOfNode(2));
  EXPECT_FALSE(table.Declare(NodeId{1}, Liveness::kDead));
  EXPECT_FALSE(table.Declare(NodeId{7}, Liveness::kDead));
  EXPECT_FALSE(table.Declare(NodeId{2}, Liveness::kAlive));
  EXPECT_TRUE(table.Declare(NodeId{2}, Liveness::kSuspect));
  EXPECT_FALSE(table.Declare(NodeId{2}, Liveness::kSuspect));
  EXPECT_TRUE(table.Declare(NodeId{2}, Liveness::kDead));
  EXPECT_EQ(table.Find(NodeId{2})->liveness, Liveness::kDead);
  EXPECT_EQ(table.Hear(InfoOfNode(2, 2)), Outcome::kUpdated);
  EXPECT_EQ(table.Find(NodeId{2})->liveness, Liveness::kAlive);
}

TEST(MemberTable, ListsSelfInOrderOfIds) {
  for (const uint64_t self : {1, 5, 9}) {
    MemberTable table(InfoOfNode(self));
    for (const uint64_t id : {1, 5, 9}) table.Hear(InfoOfNode(id));
    const auto all = table.All();
    ASSERT_EQ(all.size(), 3u);
    EXPECT_TRUE(std::is_sorted(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.id < b.id; }));
  }
}

TEST(MemberTable, HashFollowsEveryChange) {
  MemberTable table(InfoOfNode(1));
  std::vector<Hash128> seen{table.hash()};
  const auto expect_new = [&] {
    for (const Hash128& hash : seen) EXPECT_NE(hash, table.hash());
    seen.push_back(table.hash());
  };
  table.Hear(InfoOfNode(2));
  expect_new();
  table.Declare(NodeId{2}, Liveness::kSuspect);
  expect_new();
  table.SetTopology({1, 1});
  expect_new();
  table.Hear(InfoOfNode(1, 1, Liveness::kDead));
  expect_new();
  table.Forget(NodeId{2});
  expect_new();
}

TEST(MemberTable, LimitsNumberOfNodes) {
  MemberTable table(InfoOfNode(1));
  for (uint64_t id = 2; id < MemberTable::kNodesMax + 10; ++id) table.Hear(InfoOfNode(id));
  EXPECT_EQ(table.size(), MemberTable::kNodesMax);
  EXPECT_EQ(table.Hear(InfoOfNode(2, 2)), Outcome::kUpdated);
  table.Forget(NodeId{2});
  EXPECT_EQ(table.Hear(InfoOfNode(2, 2)), Outcome::kUpdated);
}

RC_GTEST_PROP(NodeInfo, SurvivesEncodingAndDecoding, (const std::string& name, const std::string& zone)) {
  NodeInfo info = AnyUpdate();
  info.name = name.substr(0, 255);
  info.zone = zone.substr(0, 255);
  info.shards = 3;
  info.http_address = "h:1";
  info.pb_address = "p:2";
  info.admin_address = "a:3";
  info.software_version = "0.1.0";
  info.protocol_version = 2;
  bool ok = false;
  RC_ASSERT(Decoded(Encoded(info), &ok) == info);
  RC_ASSERT(ok);
}

TEST(NodeInfo, RejectsTruncatedInput) {
  const Bytes whole = Encoded(InfoOfNode(2));
  for (size_t size = 0; size < whole.size(); ++size) {
    bool ok = true;
    Decoded(whole.substr(0, size), &ok);
    EXPECT_FALSE(ok) << size;
  }
}

TEST(NodeInfo, RejectsValueOutOfBounds) {
  const auto refused = [](auto change) {
    NodeInfo info = InfoOfNode(2);
    change(&info);
    bool ok = true;
    Decoded(Encoded(info), &ok);
    return !ok;
  };
  EXPECT_TRUE(refused([](NodeInfo* info) { info->id = NodeId{}; }));
  EXPECT_TRUE(refused([](NodeInfo* info) { info->name = std::string(256, 'x'); }));
  EXPECT_FALSE(refused([](NodeInfo* info) { info->name = std::string(255, 'x'); }));
  EXPECT_TRUE(refused([](NodeInfo* info) { info->capacity = 0; }));
  EXPECT_TRUE(refused([](NodeInfo* info) { info->shards = 0; }));
  EXPECT_TRUE(refused([](NodeInfo* info) { info->liveness = static_cast<Liveness>(4); }));
  EXPECT_TRUE(refused([](NodeInfo* info) { info->liveness = static_cast<Liveness>(0); }));
  Bytes other_version = Encoded(InfoOfNode(2));
  other_version[0] = 2;
  bool ok = true;
  Decoded(other_version, &ok);
  EXPECT_FALSE(ok);
}

}  // namespace
}  // namespace dynamo
