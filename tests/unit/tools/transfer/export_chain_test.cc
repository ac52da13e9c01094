#include "tools/dynamoctl/tables/export_chain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace dynamo::ctl {
namespace {

using ::testing::HasSubstr;

constexpr WallMicros kMinuteMicros = 60'000'000;

// A full export if both minutes are the same.
ExportManifest ExportOfMinutes(WallMicros from, WallMicros to, const char* table_id = "id") {
  ExportManifest manifest;
  manifest.folder = std::to_string(from) + "-" + std::to_string(to);
  manifest.table_id = table_id;
  manifest.window = ExportManifest::Window{from * kMinuteMicros, to * kMinuteMicros};
  manifest.incremental = from != to;
  return manifest;
}

// The folders, or the error.
std::string OrderOfExports(std::vector<ExportManifest> exports, bool ignores_order = false) {
  std::vector<std::string> warnings;
  const auto chain = ChainOf(std::move(exports), ignores_order, &warnings);
  if (!chain) return chain.error().message;
  std::string text;
  for (const ExportManifest& each : *chain) text += each.folder.string() + ' ';
  return text;
}

TEST(ExportTime, IsReadWithAnyFractionAndZone) {
  for (const char* text : {"2026-01-14T10:18:00.25Z", "2026-01-14T11:18:00.250000000+01:00"})
    EXPECT_EQ(ExportTimeText(ParseExportTime(text).value()), "2026-01-14T10:18:00.250Z");
  EXPECT_EQ(ParseExportTime("1970-01-01T00:01:00Z"), kMinuteMicros);
  for (const char* text : {"", "2026-01-14", "2026-01-14T10:18:00.", "2026-01-14T10:18:00Zx", "1969-01-01T00:00:00Z"})
    EXPECT_EQ(ParseExportTime(text), std::nullopt) << text;
}

TEST(ExportChain, IsSortedByTimeFromAnyOrder) {
  std::vector exports{ExportOfMinutes(9, 9), ExportOfMinutes(8, 20), ExportOfMinutes(20, 30), ExportOfMinutes(30, 100)};
  std::ranges::sort(exports, {}, &ExportManifest::folder);
  do {
    EXPECT_EQ(OrderOfExports(exports), "9-9 8-20 20-30 30-100 ");
  } while (std::ranges::next_permutation(exports, {}, &ExportManifest::folder).found);
}

TEST(ExportChain, HasAGapOrAStepBackOnlyIfTheUserInsists) {
  const std::vector gap{ExportOfMinutes(9, 9), ExportOfMinutes(10, 20)},
      back{ExportOfMinutes(9, 9), ExportOfMinutes(1, 8)};
  EXPECT_THAT(OrderOfExports(gap), HasSubstr("from 1970-01-01T00:09:00.000Z to 1970-01-01T00:10:00.000Z"));
  EXPECT_THAT(OrderOfExports(back), HasSubstr("goes back in time"));
  EXPECT_EQ(OrderOfExports(gap, true), "9-9 10-20 ");
  EXPECT_EQ(OrderOfExports(back, true), "9-9 ");
}

TEST(ExportChain, HasOneSourceOneFullExportAndTimes) {
  EXPECT_THAT(OrderOfExports({ExportOfMinutes(9, 9), ExportOfMinutes(9, 20, "other")}, true),
              HasSubstr("different source tables"));
  EXPECT_THAT(OrderOfExports({ExportOfMinutes(9, 9), ExportOfMinutes(20, 20)}, true), HasSubstr("both full"));
  EXPECT_THAT(OrderOfExports({ExportOfMinutes(9, 9), ExportManifest()}, true), HasSubstr("does not name its time"));
}

TEST(ImportPosition, LetsATableSkipWhatItHasOnceAFullExportIsImported) {
  const std::vector chain{ExportOfMinutes(9, 9), ExportOfMinutes(9, 20), ExportOfMinutes(20, 30)};
  const auto skipped_after = [&chain](const std::vector<ExportManifest>& imported) {
    std::optional<ImportPosition> position;
    for (const ExportManifest& each : imported) position = ParsePosition(PositionText(PositionAfter(position, each)));
    EXPECT_TRUE(CheckContinues(position.value(), chain));
    return CountImported(*position, chain);
  };
  EXPECT_EQ(skipped_after({chain[0]}), 1u);
  EXPECT_EQ(skipped_after(chain), 3u);
  EXPECT_EQ(skipped_after({chain[1]}), 0u);
  EXPECT_EQ(skipped_after({chain[0], chain[2]}), 3u);
  EXPECT_EQ(skipped_after({chain[0], ExportOfMinutes(20, 20)}), 2u);
  EXPECT_EQ(skipped_after({chain[2], chain[0], chain[1]}), 2u);
  const ImportPosition at_end{"id", 30 * kMinuteMicros, true};
  for (const ExportManifest& each : chain) {
    EXPECT_TRUE(CheckContinues(at_end, {each}));
    EXPECT_EQ(CountImported(at_end, {each}), 1u);
  }
  EXPECT_EQ(CountImported(at_end, {ExportOfMinutes(9, 9, "other")}), 0u);
  EXPECT_FALSE(ParsePosition("v2 1970-01-01T00:09:00.000Z whole id"));
}

}  // namespace
}  // namespace dynamo::ctl
