// Options of requests: quorums, contexts, conditions, limits.
#include "node/env/handler/entity_tag.h"
#include "node/protocol/error_text.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class Requests : public testing::Test {
 protected:
  explicit Requests(const SimClusterConfig& config = {}) : cluster_(config) {}

  Error ErrorOfGet(const ObjectKey& key, const ReadOptions& options = {}) {
    return cluster_.Get(0, key, options).error();
  }
  Error ErrorOfPut(const ObjectKey& key, const WriteOptions& options = {}, const std::string& value = "v") {
    return cluster_.Put(0, key, value, {}, options).error();
  }

  TestCluster cluster_;
};

TEST_F(Requests, NeedAKnownBucketType) {
  const ObjectKey key{"nosuch", "b", "k"};
  EXPECT_EQ(ErrorOfPut(key).code, Errc::kNotFound);
  EXPECT_EQ(ErrorOfPut(key).message, "No bucket-type named 'nosuch'");
  EXPECT_EQ(ErrorOfGet(key).code, Errc::kNotFound);
  EXPECT_EQ(cluster_.Delete(0, {key, {}, {}, {}}).error().code, Errc::kNotFound);
}

TEST_F(Requests, NeedNamesOfPossibleLength) {
  EXPECT_EQ(ErrorOfGet({"", "b", "k"}).message, "Type cannot be zero-length");
  EXPECT_EQ(ErrorOfGet({"siblings", "", "k"}).message, "Bucket cannot be zero-length");
  EXPECT_EQ(ErrorOfGet({"siblings", "b", ""}).message, "Key cannot be zero-length");
  EXPECT_EQ(ErrorOfGet({"siblings", "b", std::string(70'000, 'k')}).code, Errc::kInvalidArgument);
}

TEST_F(Requests, NeedQuorumsUpToN) {
  for (const uint32_t bad : {4u, 0x7fffffffu}) {
    EXPECT_EQ(ErrorOfGet(kKey, WithR(QuorumValue::Number(bad))).code, Errc::kInvalidArgument) << bad;
    EXPECT_EQ(ErrorOfPut(kKey, WithW(QuorumValue::Number(bad))).code, Errc::kInvalidArgument) << bad;
  }
  EXPECT_EQ(cluster_.Copies(kKey), 0u);
  const QuorumValue none = QuorumValue::Number(0);  // Means one.
  Must(cluster_.Put(0, kKey, "v", {}, WithW(none)));
  Must(cluster_.Get(0, kKey, WithR(none)));
}

TEST_F(Requests, MayLowerNForReadsOnly) {
  ReadOptions read;
  read.n_val = 1;
  Must(cluster_.Get(0, kKey, read));
  read.n_val = 4;
  EXPECT_THAT(FullText(ErrorOfGet(kKey, read)), StartsWith("{n_val_violation,4}"));
  WriteOptions write;
  write.n_val = 2;
  EXPECT_EQ(ErrorOfPut(kKey, write).code, Errc::kInvalidArgument);
}

TEST_F(Requests, WithAnInvalidContextHaveNoEffect) {
  const Bytes context = Must(cluster_.Put(0, kKey, "milk")).context;
  const Bytes foreign = Must(cluster_.Put(0, NumberedKey(1), "x")).context;
  Bytes altered = context;
  altered[altered.size() / 2] = static_cast<char>(altered[altered.size() / 2] ^ 1);
  for (const Bytes& bad : {altered, foreign, context.substr(0, context.size() - 1), Bytes("forged")}) {
    EXPECT_EQ(cluster_.Put(1, kKey, "bread", bad).error().code, Errc::kBadContext);
    EXPECT_EQ(cluster_.Delete(1, {kKey, bad, {}, {}}).error().code, Errc::kBadContext);
  }
  EXPECT_THAT(cluster_.Read(2, kKey), ElementsAre("milk"));
}

TEST_F(Requests, MayReturnTheNewObject) {
  Must(cluster_.Put(0, kKey, "milk", {}, kByAll));
  PutRequest request;
  request.key = kKey;
  request.content.value = "bread";
  request.return_object = true;
  request.context = Must(cluster_.Get(0, kKey)).context;
  const PutReply put = Must(cluster_.Put(0, request));
  EXPECT_THAT(ValuesOf(put.object.value()), ElementsAre("bread"));
  EXPECT_EQ(Must(cluster_.Get(0, kKey)).context, put.context);
}

TEST_F(Requests, OfDwAreSyncedForEveryDurability) {
  Must(cluster_.Change(0, CreateBucketType{"memory", {.durability = BucketType::Durability::kMemory}}));
  ASSERT_TRUE(cluster_.AwaitAgreed({0, 1, 2}));
  WriteOptions dw = kByAll;
  dw.dw = QuorumValue::All();
  Must(cluster_.Put(0, {"memory", "b", "k"}, "v", {}, dw));
  for (const size_t node : {0, 1, 2}) {
    EXPECT_EQ(cluster_.node(node).disk().durable(ColumnFamily::kObjects).size(), 1u);
  }
}

// ---- Conditions

class ConditionalPuts : public Requests {
 protected:
  Status PutIf(PutCondition::Kind kind, const std::string& expected, size_t at = 0, const ObjectKey& key = kKey) {
    PutRequest request;
    request.key = key;
    request.content.value = "new";
    request.condition = {kind, expected};
    const auto put = cluster_.Put(at, std::move(request));
    return put ? Status() : Fail(put.error());
  }
  Status PutIfMatches(const std::string& tags, size_t at = 0) {
    return PutIf(PutCondition::Kind::kMatchesTag, tags, at);
  }
  std::string Tag() { return EntityTagOf(Must(cluster_.Get(0, kKey)).object.siblings[0]); }
};

TEST_F(ConditionalPuts, IfAbsentFailOnlyWhileTheKeyExists) {
  const auto put = [&](size_t at) { return PutIf(PutCondition::Kind::kAbsent, "", at); };
  Must(put(0));
  EXPECT_EQ(put(1).error().code, Errc::kConflict);
  EXPECT_THAT(FullText(put(1).error()), StartsWith("match_found"));
  Must(cluster_.Delete(0, kKey));
  Must(put(2));
}

TEST_F(ConditionalPuts, IfUnmodifiedNeedTheCurrentContext) {
  const Bytes first = Must(cluster_.Put(0, kKey, "milk")).context;
  const auto put = [&](const Bytes& context, const ObjectKey& key = kKey) {
    return PutIf(PutCondition::Kind::kUnmodified, context, 1, key);
  };
  Must(put(first));
  EXPECT_THAT(FullText(put(first).error()), StartsWith("modified"));
  EXPECT_THAT(FullText(put({}, NumberedKey(1)).error()), StartsWith("notfound"));
}

TEST_F(ConditionalPuts, IfMatchNeedTheCurrentTag) {
  EXPECT_EQ(PutIfMatches("*").error().code, Errc::kConflict);
  Must(cluster_.Put(0, kKey, "milk"));
  EXPECT_EQ(PutIfMatches("nope").error().code, Errc::kConflict);
  Must(PutIfMatches(Tag(), 1));
  Must(PutIfMatches("*"));
}

TEST_F(ConditionalPuts, IfMatchNeedTheTagOfAllSiblings) {
  Must(cluster_.Put(0, kKey, "milk"));
  const std::string tag = Tag();
  Must(cluster_.Put(1, kKey, "bread"));
  EXPECT_EQ(PutIfMatches(tag).error().code, Errc::kConflict);
  Must(PutIfMatches(EntityTagOf(Must(cluster_.Get(1, kKey)).object)));
}

TEST_F(ConditionalPuts, IfMatchAcceptSeveralTags) {
  Must(cluster_.Put(0, kKey, "milk"));
  const std::string tag = Tag();
  EXPECT_EQ(PutIfMatches("a, b" + tag + "," + tag + "c").error().code, Errc::kConflict);
  Must(PutIfMatches("a, " + tag + " ,b"));
}

// ---- Other clusters

class LimitedRequests : public Requests {
 protected:
  static SimClusterConfig Limited() {
    SimClusterConfig config;
    config.service.siblings_max = 5;
    config.service.object_bytes_max = 1000;
    return config;
  }
  LimitedRequests() : Requests(Limited()) {}
};

TEST_F(LimitedRequests, AddNoSiblingOverTheLimitAndMayResolveThem) {
  for (int i = 0; i < 5; ++i) Must(cluster_.Put(0, kKey, std::to_string(i)));
  EXPECT_EQ(ErrorOfPut(kKey).code, Errc::kTooManySiblings);
  EXPECT_THAT(ErrorOfPut(kKey).message, StartsWith("{too_many_siblings,5}"));
  EXPECT_EQ(cluster_.Read(1, kKey).size(), 5u);
  Must(cluster_.Replace(1, kKey, "resolved"));
  EXPECT_THAT(cluster_.Read(2, kKey), ElementsAre("resolved"));
}

TEST_F(LimitedRequests, StoreNoObjectOverTheLimit) {
  EXPECT_EQ(ErrorOfPut(kKey, {}, std::string(1001, 'x')).code, Errc::kTooLarge);
  Must(cluster_.Put(0, kKey, std::string(600, 'x')));
  EXPECT_EQ(ErrorOfPut(kKey, {}, std::string(600, 'y')).code, Errc::kTooLarge);
  EXPECT_EQ(cluster_.Read(1, kKey).size(), 1u);
}

TEST_F(LimitedRequests, ReplaceNoSiblingByOneThatExceedsTheLimit) {
  Must(cluster_.Put(0, kKey, "small"));
  const Bytes of_small = Must(cluster_.Get(0, kKey)).context;
  Must(cluster_.Put(0, kKey, std::string(600, 'x')));
  EXPECT_EQ(cluster_.Put(0, kKey, std::string(600, 'y'), of_small).error().code, Errc::kTooLarge);
  PutRequest with_metadata;
  with_metadata.key = kKey;
  with_metadata.context = of_small;
  with_metadata.content.user_metadata.push_back({"name", std::string(600, 'y')});
  EXPECT_EQ(cluster_.Put(0, with_metadata).error().code, Errc::kTooLarge);
  Must(cluster_.Put(0, kKey, "still small", of_small));
}

class RequestsToTwoNodes : public Requests {
 protected:
  RequestsToTwoNodes() : Requests(Nodes(2)) {}
};

TEST_F(RequestsToTwoNodes, WithAQuorumOfThreeAreUnmetNotInvalid) {
  const Error put = ErrorOfPut(kKey, WithW(QuorumValue::Number(3)));
  EXPECT_EQ(put.code, Errc::kQuorumUnmet);
  EXPECT_THAT(FullText(put), StartsWith("{w_val_unsatisfied,3,2} a cluster of 2 nodes cannot give w=3"));
  EXPECT_EQ(cluster_.Copies(kKey), 0u);
  EXPECT_EQ(ErrorOfPut(kKey, WithW(QuorumValue::Number(4))).code, Errc::kInvalidArgument);
  Must(cluster_.Put(0, kKey, "v", {}, kByAll));
  EXPECT_THAT(FullText(ErrorOfGet(kKey, WithR(QuorumValue::Number(3)))),
              StartsWith("{r_val_unsatisfied,3,2} a cluster of 2 nodes cannot give r=3"));
}

class RequestsToFiveNodes : public Requests {
 protected:
  RequestsToFiveNodes() : Requests(Nodes(5)) {}
};

TEST_F(RequestsToFiveNodes, CountOnlyOwnersForPrAndPw) {
  const std::vector<size_t> walk = cluster_.WalkOf(kKey);
  cluster_.Crash({walk[0], walk[1]});
  WriteOptions pw;
  pw.pw = QuorumValue::Number(2);
  EXPECT_THAT(FullText(cluster_.Put(walk[2], kKey, "milk", {}, pw).error()), StartsWith("{pw_val_unsatisfied,2,1}"));
  Must(cluster_.Put(walk[2], kKey, "milk"));
  ReadOptions pr;
  pr.pr = QuorumValue::Number(2);
  EXPECT_THAT(FullText(cluster_.Get(walk[2], kKey, pr).error()), HasSubstr("{pr_val_unsatisfied,2,1}"));
}

TEST(RequestsWithoutACluster, AreRejected) {
  SimClusterConfig config = Nodes(1);
  config.spares = 1;
  TestCluster cluster(config);
  RequestHandler& requests = cluster.node(0).service().requests(0);
  EXPECT_EQ(cluster.Await(requests.Get({kKey, {}})).error().code, Errc::kUnavailable);
  EXPECT_EQ(cluster.Await(requests.GetProperties("default", "b")).error().code, Errc::kUnavailable);
}

}  // namespace
}  // namespace dynamo::sim
