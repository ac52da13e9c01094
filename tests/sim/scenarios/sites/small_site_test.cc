#include <gtest/gtest.h>

#include "tests/lib/fake_memory.h"
#include "tests/sim/scenarios/sites/shared_sites.h"

namespace dynamo::sim {
namespace {

TEST(SmallSite, AValueThatItCanNeverHoldKeepsNoOtherFromCrossing) {
  const FakeMemory memory(400'000);
  SharedSites sites(kNoBug, {.headroom_of_b = memory.headroom});
  sites.network.watch = [](auto&, auto&, const peer::Request& /*request*/) { return Duration(500ms); };
  PutRequest large{SharedSites::Key(100), {}, {}, {}, {}};
  large.content.value = std::string(5u << 20, 'v');
  for (int i = 0; i < 20; ++i) {
    if (i == 10) Must(sites.On(sites.sites.at("a").Put(0, large, 10s)));
    ASSERT_TRUE(sites.Put("a", SharedSites::Key(i)));
  }
  sites.world.RunFor(20s);
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(Must(sites.Has("b", SharedSites::Key(i)))) << i;
  EXPECT_FALSE(Must(sites.Has("b", large.key)));
}

}  // namespace
}  // namespace dynamo::sim
