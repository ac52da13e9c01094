#include "node/core/antientropy/journal_format.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

TEST(JournalFormat, AChunkWithAnyChangedOrMissingByteHasAnotherPosition) {
  Bytes entries;
  AppendEntry({"name", 7}, &entries);
  const Bytes encoded = EncodeChunk({/*origin=*/3, {10, 99}, /*began=*/11, /*time=*/12, /*object_bytes=*/500, entries});
  const JournalChunk chunk = DecodeChunk(encoded).value();
  EXPECT_EQ(chunk.previous, (JournalPosition{10, 99}));
  EXPECT_EQ(ReadEntries(chunk.entries).value(), (std::vector<JournalEntry>{{"name", 7}}));
  for (size_t i = 0; i < encoded.size(); ++i) {
    Bytes changed = encoded;
    changed[i] ^= 1;
    for (const Bytes& other : {changed, encoded.substr(0, i)})
      EXPECT_NE(DecodeChunk(other).value_or(JournalChunk()).position(), chunk.position()) << i;
  }
}

TEST(JournalFormat, AStateKeepsAllItsFields) {
  JournalState state{1, 2, {3, 4}, 5, 6, 7, {{NodeId{8}, {{9, 10}, {}, {"type"}}}}, 11, 12, 13, 14, 15};
  state.cursors[NodeId{8}].owed.Add({16, UINT64_MAX});
  state.site_cursors[{"eu", "type"}] = {{17, 18}, 19, 20, 21};
  state.types = {"default", "redis"};
  const Bytes encoded = EncodeJournalState(state);
  EXPECT_EQ(DecodeJournalState(encoded).value(), state);
  for (size_t i = 0; i < encoded.size(); ++i) EXPECT_FALSE(DecodeJournalState(std::string_view(encoded).substr(0, i)));
}

}  // namespace
}  // namespace dynamo
