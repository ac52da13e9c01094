#include "node/protocol/protocol_versions.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>

namespace dynamo {
namespace {

ProtocolVersions AnyRange() {
  const auto one = *rc::gen::inRange<int>(1, 256), other = *rc::gen::inRange<int>(1, 256);
  return {static_cast<uint8_t>(std::min(one, other)), static_cast<uint8_t>(std::max(one, other))};
}

RC_GTEST_PROP(ProtocolVersions, BothSidesChooseTheNewestCommonVersion, ()) {
  const ProtocolVersions ours = AnyRange(), peers = AnyRange();
  const Result<uint8_t> common = CommonVersion(ours, peers);
  const Result<uint8_t> as_seen_there = CommonVersion(peers, ours);
  RC_ASSERT(common.has_value() == as_seen_there.has_value());
  const auto both = [&](int version) {
    return version >= ours.oldest && version <= ours.newest && version >= peers.oldest && version <= peers.newest;
  };
  int newest = 0;
  for (int version = 1; version < 256; ++version) newest = both(version) ? version : newest;
  RC_ASSERT(common.has_value() == (newest > 0));
  if (common) RC_ASSERT(*common == newest && *as_seen_there == newest);
}

RC_GTEST_PROP(ProtocolVersions, HelloRoundTrips, ()) {
  const ProtocolVersions said = AnyRange();
  const Bytes hello = EncodeHello(said);
  RC_ASSERT(hello.size() == kHelloBytes);
  const Result<ProtocolVersions> heard = ParseHello(hello);
  RC_ASSERT(heard.has_value());
  RC_ASSERT(*heard == said);
}

TEST(ProtocolVersions, RejectsMalformedHello) {
  const Bytes hello = EncodeHello({1, 2});
  EXPECT_FALSE(ParseHello(hello.substr(0, kHelloBytes - 1)).has_value());
  EXPECT_FALSE(ParseHello(hello + "x").has_value());
  EXPECT_FALSE(ParseHello("GET / ").has_value());
  EXPECT_FALSE(ParseHello(EncodeHello({0, 2})).has_value());
  EXPECT_FALSE(ParseHello(EncodeHello({3, 2})).has_value());
}

TEST(ProtocolVersions, AcceptsRelease030AndTellsOlderOnesTheStep) {
  const ProtocolVersions release_030{1, 13}, release_020{1, 9};
  EXPECT_EQ(CommonVersion(kProtocolVersions, release_030), 13);
  EXPECT_TRUE(CommonVersion(kProtocolVersions, release_020).error().message.ends_with(kUpgradeStep));
  EXPECT_FALSE(CommonVersion(kProtocolVersions, {254, 255}).error().message.ends_with(kUpgradeStep));
}

TEST(ProtocolVersions, NeighbouringReleasesAreCompatible) {
  EXPECT_LE(kProtocolVersions.oldest, kProtocolVersions.newest);
  EXPECT_TRUE(CommonVersion(kProtocolVersions, {kProtocolVersions.newest, 255}).has_value());
}

}  // namespace
}  // namespace dynamo
