#include "node/protocol/reap_messages.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <set>
#include <string>
#include <vector>

#include "node/core/antientropy/leaf_range.h"
#include "node/core/version/object_key.h"

namespace dynamo {
namespace {

constexpr uint32_t kReapPartitions = 4;
constexpr uint64_t kRingSeed = 7;

// Entries of one partition, in storage order.
std::vector<LeafEntry> EntriesOf(uint32_t partition, size_t count) {
  const KeyRange range = LeafKeyRange(partition, kReapPartitions, 0, kTreeLeaves - 1);
  std::set<Bytes> keys;
  for (int i = 0; keys.size() < count; ++i) {
    const Bytes key = StorageKeyOf({"t", "b", std::to_string(i)}, kRingSeed);
    if (range.Contains(key)) keys.insert(key);
  }
  std::vector<LeafEntry> entries;
  entries.reserve(keys.size());
  for (const Bytes& key : keys) entries.push_back({key, HashOf(key), false});
  return entries;
}

Result<ReapItems> Read(const ReapItems& items, uint32_t partition = 1) {
  peer::ReapCheck check;
  ToProto(items, check.mutable_keys(), check.mutable_vectors());
  return ItemsToReap(check.keys(), check.vectors(), partition, kReapPartitions);
}
Result<ReapItems> Read(const std::vector<LeafEntry>& objects, uint32_t partition = 1) {
  return Read(ReapItems{objects, {}}, partition);
}

VersionVector Vector(std::initializer_list<uint64_t> actors) {
  VersionVector vector;
  for (const uint64_t actor : actors) vector.Add({ActorId{actor}, 10 * actor});
  return vector;
}

TEST(ReapMessages, ItemsRoundTrip) {
  const std::vector<LeafEntry> objects = EntriesOf(1, 5);
  const auto read = Read({objects, {{objects[1].storage_key, Vector({3, 5})}, {objects[4].storage_key, Vector({9})}}});
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->objects, objects);
  ASSERT_EQ(read->vectors.size(), 2u);
  EXPECT_EQ(read->vectors[0].storage_key, objects[1].storage_key);
  EXPECT_EQ(read->vectors[0].entries, Vector({3, 5}));
  EXPECT_EQ(read->vectors[1].entries, Vector({9}));
  EXPECT_EQ(read->size(), 8u);
  EXPECT_TRUE(Read(ReapItems{}).has_value());
}

TEST(ReapMessages, RejectsMisplacedOrMalformedItems) {
  std::vector<LeafEntry> entries = EntriesOf(1, 3);
  EXPECT_FALSE(Read(entries, 2).has_value());
  EXPECT_FALSE(Read(entries, kReapPartitions).has_value());
  const EntriesToPrune first{entries[0].storage_key, Vector({1})}, second{entries[1].storage_key, Vector({1})};
  EXPECT_TRUE(Read(ReapItems{{}, {first, second}}).has_value());
  EXPECT_FALSE(Read(ReapItems{{}, {second, first}}).has_value());
  EXPECT_FALSE(Read(ReapItems{{}, {first, first}}).has_value());
  EXPECT_FALSE(Read(ReapItems{{}, {first}}, 2).has_value());
  EXPECT_FALSE(Read(ReapItems{{}, {{entries[0].storage_key, {}}}}).has_value()) << "nothing to cut";
  std::swap(entries[0], entries[1]);
  EXPECT_FALSE(Read(entries).has_value());
  entries = EntriesOf(1, 1);
  EXPECT_FALSE(Read({entries[0], entries[0]}).has_value());
  entries[0].storage_key.resize(17);
  entries[0].storage_key.back() = '\x7f';
  EXPECT_FALSE(Read(entries).has_value());
  peer::ReapCheck check;
  ToProto({EntriesOf(1, 1), {}}, check.mutable_keys(), check.mutable_vectors());
  check.mutable_keys(0)->set_digest("short");
  EXPECT_EQ(ItemsToReap(check.keys(), {}, 1, kReapPartitions).error().code, Errc::kInvalidArgument);
  check.Clear();
  ToProto({{}, {first}}, check.mutable_keys(), check.mutable_vectors());
  check.mutable_vectors(0)->mutable_entries()->append("more");
  EXPECT_EQ(ItemsToReap({}, check.vectors(), 1, kReapPartitions).error().code, Errc::kInvalidArgument);
}

TEST(ReapMessages, RejectsTooManyItems) {
  const LeafEntry entry = EntriesOf(1, 1).front();
  EXPECT_FALSE(Read(std::vector<LeafEntry>(kReapKeysMax + 1, entry)).has_value());
}

TEST(ReapMessages, AnswerRoundTrips) {
  ReapAnswer answer;
  answer.generation = 9;
  answer.clean = answer.busy = true;
  answer.run = 0xfedcba9876543210u;
  answer.clock = 0x0123456789abcdefu;
  answer.version = {2, 30};
  answer.differing = {0, 4, 7};
  peer::ReapState state;
  ToProto(answer, &state);
  const auto read = AnswerOf(state, 8, 0);
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->generation, 9u);
  EXPECT_TRUE(read->clean);
  EXPECT_TRUE(read->busy);
  EXPECT_EQ(read->run, answer.run);
  EXPECT_EQ(read->clock, answer.clock);
  EXPECT_EQ(read->version, answer.version);
  EXPECT_EQ(read->differing, answer.differing);
}

TEST(ReapMessages, RejectsAnswerWithInvalidIndices) {
  ReapAnswer answer;
  answer.differing = {0, 4};
  peer::ReapState state;
  ToProto(answer, &state);
  EXPECT_EQ(AnswerOf(state, 4, 0).error().code, Errc::kCorrupt);
  state.set_differing(0, 4);
  EXPECT_EQ(AnswerOf(state, 8, 0).error().code, Errc::kCorrupt);
}

TEST(ReapMessages, UncheckedVectorEntriesCountAsDiffering) {
  ReapAnswer answer;
  answer.differing = {1, 3};
  answer.entries = 3;
  peer::ReapState state;
  ToProto(answer, &state);
  EXPECT_EQ(AnswerOf(state, 2, 3)->differing, (std::vector<uint32_t>{1, 3}));
  state.clear_entries();
  EXPECT_EQ(AnswerOf(state, 2, 3).error().code, Errc::kCorrupt);
  state.mutable_differing()->RemoveLast();
  EXPECT_EQ(AnswerOf(state, 2, 3)->differing, (std::vector<uint32_t>{1, 2, 3, 4}));
}

}  // namespace
}  // namespace dynamo
