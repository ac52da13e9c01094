#include "node/core/listing/names_page.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "common/base/rng.h"

namespace dynamo {
namespace {

TEST(JoinPages, ReachesAsFarAsTheShortestPage) {
  EXPECT_EQ(JoinPages({{{"a", "d"}, "d"}, {{"b", "c", "e"}, "f"}}), (NamesPage{{"a", "b", "c", "d"}, "d"}));
  EXPECT_EQ(JoinPages({{{"a", "d"}, std::nullopt}, {{"b"}, "c"}}), (NamesPage{{"a", "b"}, "c"}));
  EXPECT_EQ(JoinPages({{{"b"}, std::nullopt}, {{"a"}, std::nullopt}}), (NamesPage{{"a", "b"}, std::nullopt}));
}

TEST(JoinPages, BucketOfSeveralNodesIsListedOnce) {
  EXPECT_EQ(JoinPages({{{"a", "b"}, std::nullopt}, {{"b", "c"}, std::nullopt}}),
            (NamesPage{{"a", "b", "c"}, std::nullopt}));
}

// A page of `count` names, which may all be of partitions that were not asked for.
NamesPage ReadAfter(const std::set<Bytes>& names, const Bytes& after, size_t count, Rng& rng) {
  NamesPage page;
  for (auto name = names.upper_bound(after); name != names.end(); ++name) {
    page.names.push_back(*name);
    if (--count == 0) {
      if (rng.Chance(0.5)) page.through = *name;
      if (page.through) return page;
      count = 1;
    }
  }
  return page;
}

TEST(JoinPages, PagesInARowHaveEachNameOnce) {
  Rng rng(1);
  for (int i = 0; i < 500; ++i) {
    std::vector<std::set<Bytes>> nodes(1 + rng.Below(5));
    std::set<Bytes> all;
    for (uint64_t name = rng.Below(40); name > 0; --name) {
      const Bytes drawn = std::to_string(rng.Below(1000));
      all.insert(drawn);
      nodes[rng.Below(nodes.size())].insert(drawn);
    }
    std::vector<Bytes> listed;
    std::optional<Bytes> after = "";
    while (after) {
      std::vector<NamesPage> pages;
      for (const std::set<Bytes>& names : nodes) pages.push_back(ReadAfter(names, *after, 1 + rng.Below(4), rng));
      const NamesPage page = JoinPages(std::move(pages));
      listed.insert(listed.end(), page.names.begin(), page.names.end());
      after = page.through;
    }
    EXPECT_EQ(listed, std::vector<Bytes>(all.begin(), all.end()));
  }
}

}  // namespace
}  // namespace dynamo
