#include "operator/cluster/objects/drift.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace dynamo::op {
namespace {

using boost::json::parse;

TEST(Drift, WhatTheApiServerRewritesIsNoChange) {
  const auto desired =
      parse(R"({"hostNetwork": false, "probe": {"initialDelaySeconds": 0}, "cpu": 2, "requests": {"cpu": 0.1}})");
  const auto there = parse(R"({"probe": {}, "cpu": "2", "requests": {"cpu": "100m"}, "ipFamilies": ["IPv4"]})");
  EXPECT_TRUE(MatchesDesired(there, desired));
  EXPECT_FALSE(HasAdditions(there, desired));
  EXPECT_FALSE(MatchesDesired(parse(R"({"cpu": "3"})"), parse(R"({"cpu": 2})")));
  EXPECT_FALSE(MatchesDesired(parse("{}"), parse(R"({"allowPrivilegeEscalation": false})")));
}

TEST(Drift, ResizePolicyThatAnOlderApiServerDropsIsNoChange) {
  const auto desired = parse(R"({"resizePolicy": [{"restartPolicy": "RestartContainer"}]})");
  EXPECT_TRUE(MatchesDesired(parse("{}"), desired));
  EXPECT_FALSE(MatchesDesired(parse(R"({"resizePolicy": [{"restartPolicy": "NotRequired"}]})"), desired));
}

TEST(Drift, AddedItemsAndListsAreAdditions) {
  const auto desired = parse(R"({"containers": [{"env": [{"name": "a"}]}]})");
  for (const char* there : {R"({"containers": [{"env": [{"name": "a"}, {"name": "b"}]}]})",
                            R"({"containers": [{"env": [{"name": "a"}], "envFrom": [{}]}]})",
                            R"({"containers": [{"env": [{"name": "a"}]}], "initContainers": [{}]})"}) {
    EXPECT_TRUE(HasAdditions(parse(there), desired)) << there;
  }
  EXPECT_FALSE(HasAdditions(parse(R"({"containers": [{"env": [{"name": "b"}]}]})"), desired));
  EXPECT_FALSE(HasAdditions(parse(R"({"containers": [{"env": []}]})"), desired));
}

}  // namespace
}  // namespace dynamo::op
