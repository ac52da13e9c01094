#include <gtest/gtest.h>
#include <unistd.h>

#include <map>
#include <set>
#include <string>

#include "tools/bench/combination.h"
#include "tools/bench/grpc.h"
#include "tools/bench/latency.h"
#include "tools/bench/protocol.h"
#include "tools/bench/ring.h"
#include "tools/bench/usage.h"
#include "tools/bench/workload.h"

namespace dynamo::bench {
namespace {

using std::string_literals::operator""s;

TEST(LatencyHistogram, QuantilesAreWithinTwoPercent) {
  LatencyHistogram histogram;
  for (uint64_t us = 1; us <= 100'000; ++us) histogram.Record(us);
  for (double quantile : {0.5, 0.9, 0.99, 0.999}) {
    EXPECT_NEAR(static_cast<double>(histogram.QuantileUs(quantile)), quantile * 100'000, quantile * 2000) << quantile;
  }
  EXPECT_EQ(histogram.QuantileUs(1), 100'000u);
  EXPECT_EQ(histogram.max_us(), 100'000u);
  EXPECT_NEAR(histogram.MeanUs(), 50'000, 1);
}

TEST(LatencyHistogram, AcceptsAnyValueAndIsZeroWhenEmpty) {
  LatencyHistogram histogram;
  EXPECT_EQ(histogram.QuantileUs(0.5), 0u);
  histogram.Record(0);
  histogram.Record(UINT64_MAX);
  EXPECT_EQ(histogram.QuantileUs(0.25), 0u);
  EXPECT_EQ(histogram.count(), 2u);
}

TEST(Workload, MixesReadsAndWritesInTheGivenRatio) {
  WorkloadConfig config;
  config.keys = 100;
  config.read_fraction = 0.95;
  Workload workload(config);
  int reads = 0;
  std::set<uint64_t> keys;
  for (int i = 0; i < 10'000; ++i) {
    const auto next = workload.Next();
    reads += next.read ? 1 : 0;
    keys.insert(next.key);
  }
  EXPECT_NEAR(reads, 9500, 150);
  EXPECT_EQ(keys.size(), 100u);
  EXPECT_LT(*keys.rbegin(), 100u);
}

TEST(Workload, ZipfianKeysHaveAFewHotKeysAndALongTail) {
  WorkloadConfig config;
  config.keys = 1000;
  config.zipfian = true;
  Workload workload(config);
  std::map<uint64_t, int> counts;
  for (int i = 0; i < 100'000; ++i) ++counts[workload.Next().key];
  int hottest = 0;
  for (const auto& [key, count] : counts) hottest = std::max(hottest, count);
  // The first rank is drawn with a probability of 1/zeta(1000, 0.99).
  EXPECT_NEAR(hottest, 13'000, 2000);
  EXPECT_GT(counts.size(), 500u);
}

TEST(Workload, ValuesUseAllBytesAndRepeatNothing) {
  Workload workload({.value_bytes = 1021});
  std::set<std::string> pieces;
  std::set<char> bytes;
  for (int i = 0; i < 10; ++i) {
    const std::string_view value = workload.NextValue();
    ASSERT_EQ(value.size(), 1021u);
    bytes.insert(value.begin(), value.end());
    for (size_t at = 0; at + 5 <= value.size(); ++at) ASSERT_TRUE(pieces.emplace(value.substr(at, 5)).second);
  }
  EXPECT_EQ(bytes.size(), 256u);
}

TEST(Workload, NewKeysRepeatNeitherInARunNorInAnotherWithTheSameSeed) {
  std::set<std::string> names = {KeyName(7)};
  for (const uint64_t run : {1u, 0x11u}) {
    Workload workload({.run = run});
    for (int i = 0; i < 1000; ++i) ASSERT_TRUE(names.insert(workload.NewKeyName(7)).second);
  }
}

TEST(Workload, CountersAreLoadedWithZero) {
  EXPECT_EQ(Workload({.writes = WriteKind::kIncrement}).FirstValue(), "0");
  EXPECT_EQ(Workload({.writes = WriteKind::kConditional}).FirstValue().size(), 1024u);
}

std::string RefusalOf(const Combination& combination) {
  const Status possible = CheckCombination(combination);
  return possible ? "" : possible.error().message;
}

TEST(Combination, AllProtocolsWriteConditionallyAndOnlyRedisIncrements) {
  for (const std::string_view protocol : {"riak", "http", "redis", "redis-wait", "cassandra", "etcd"}) {
    EXPECT_EQ(RefusalOf({protocol, WriteKind::kConditional}), "");
    EXPECT_EQ(
        RefusalOf({protocol, WriteKind::kIncrement}),
        protocol.starts_with("redis") ? "" : "--writes increment needs the protocol redis or redis-wait, or dynamodb");
  }
}

TEST(Combination, NamesWhatDoesNotWork) {
  EXPECT_EQ(RefusalOf({.protocol = "riak", .writes = WriteKind::kConditional, .routes_by_ring = true}),
            "--route ring cannot locate the new keys of --writes conditional");
  EXPECT_EQ(RefusalOf({.protocol = "etcd", .routes_by_ring = true}),
            "--route ring needs the protocol riak, http or redis");
  EXPECT_EQ(RefusalOf({.protocol = "etcd", .user = true}), "--user does not work with etcd");
  EXPECT_EQ(RefusalOf({.protocol = "etcd", .tls = true}), "--tls-ca does not work with etcd");
  EXPECT_EQ(RefusalOf({.protocol = "etcd", .value_bytes = 16'001}), "--value-bytes is at most 16000 with etcd");
  EXPECT_EQ(RefusalOf({.protocol = "riak", .value_bytes = 16'001, .routes_by_ring = true, .tls = true, .user = true}),
            "");
}

TEST(Usage, IsReadOnlyForProcessesThatExist) {
  const Result<Usage> usage = UsageOf({getpid()});
  ASSERT_TRUE(usage);
  EXPECT_GT(usage->cpu_seconds, 0);
  EXPECT_GT(usage->resident_bytes, 0);
  EXPECT_TRUE(usage->threads.contains(getpid()));
  EXPECT_EQ(UsageOf({INT32_MAX}).error().code, Errc::kNotFound);
}

TEST(Usage, CostsAllowForThreadsThatBeginAndEnd) {
  Usage before, after;
  before.threads = {{1, {false, 1, 10}}, {2, {true, 1, 0}}, {3, {true, 1, 500}}};
  before.cpu_seconds = 3;
  before.disk_reads = 100;
  after.threads = {{1, {false, 2, 30}}, {2, {true, 3, 0}}, {4, {false, 1, 10}}};
  after.cpu_seconds = 8;
  after.disk_reads = 120;
  const ServerCosts costs = CostsBetween(before, after, 10);
  EXPECT_DOUBLE_EQ(costs.cpu_us, 500'000);
  EXPECT_DOUBLE_EQ(costs.compaction_cpu_us, 300'000);
  EXPECT_DOUBLE_EQ(costs.thread_switches, 3);
  EXPECT_EQ(costs.disk_reads, 2);
  EXPECT_EQ(costs.disk_read_bytes, std::nullopt);
}

// The size of `response` is known once it is complete, whatever follows it.
void ExpectResponse(const Protocol& protocol, const std::string& response, bool read) {
  for (size_t size = 0; size < response.size(); ++size) {
    EXPECT_EQ(protocol.ResponseSize(response.substr(0, size), read), 0u) << size;
  }
  EXPECT_EQ(protocol.ResponseSize(response + "more", read), response.size());
}

TEST(Protocol, SpeaksToRiak) {
  const auto riak = RiakProtocol("lww", "bench");
  const std::string get = riak->Get("user7");
  EXPECT_EQ(static_cast<size_t>(get[3]), get.size() - 4);
  EXPECT_EQ(get[4], 9);
  EXPECT_NE(get.find("user7"), std::string::npos);
  EXPECT_NE(riak->Put("user7", "abc").find("\x22\x05\x0a\x03"), std::string::npos);
  const std::string stored("\0\0\0\x01\x0c", 5), error("\0\0\0\x08\0\x0a\x03why\x10\0", 12);
  ExpectResponse(*riak, stored, false);
  EXPECT_EQ(riak->ErrorIn(stored), std::nullopt);
  EXPECT_EQ(riak->ErrorIn(error), "why");
}

TEST(Protocol, SpeaksHttp) {
  const auto http = HttpProtocol("lww", "a/b", {"ann", "secret"});
  EXPECT_EQ(http->Get("k"),
            "GET /types/lww/buckets/a%2Fb/keys/k HTTP/1.1\r\nHost: dynamo\r\n"
            "Authorization: Basic YW5uOnNlY3JldA==\r\n\r\n");
  EXPECT_TRUE(http->Put("k", "abc").ends_with("Content-Length: 3\r\n\r\nabc"));
  const std::string found = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\nETag: 1\r\n\r\n\r\n\r\n";
  ExpectResponse(*http, found, true);
  ExpectResponse(*http, "HTTP/1.1 204 No Content\r\nDate: today\r\n\r\n", false);
  EXPECT_EQ(http->ErrorIn(found), std::nullopt);
  EXPECT_EQ(http->ErrorIn("HTTP/1.1 404 Not Found\r\n\r\nnot found\n"), std::nullopt);
  EXPECT_EQ(http->ErrorIn("HTTP/1.1 404 Not Found\r\n\r\nno such type\n"), "404 no such type");
}

TEST(Protocol, TellsAMissFromAnEmptyValue) {
  EXPECT_TRUE(RiakProtocol("t", "b")->IsMiss({"\0\0\0\1\12", 5}));
  EXPECT_FALSE(RiakProtocol("t", "b")->IsMiss({"\0\0\0\5\12\12\2\12\0", 9}));
  EXPECT_TRUE(HttpProtocol("t", "b")->IsMiss("HTTP/1.1 404 Not Found\r\n\r\nnot found\n"));
  EXPECT_FALSE(HttpProtocol("t", "b")->IsMiss("HTTP/1.1 200 OK\r\n\r\n"));
  EXPECT_TRUE(RedisProtocol(/*waits=*/false)->IsMiss("$-1\r\n"));
  EXPECT_FALSE(RedisProtocol(/*waits=*/false)->IsMiss("$0\r\n\r\n"));
}

TEST(Protocol, ReportsARefusedUser) {
  std::string asked;
  const Status greeted = RedisProtocol(/*waits=*/false, {"ann", "no"})->Greet([&](const std::string& request) {
    asked = request;
    return "-WRONGPASS invalid\r\n";
  });
  EXPECT_EQ(asked, "*3\r\n$4\r\nAUTH\r\n$3\r\nann\r\n$2\r\nno\r\n");
  ASSERT_FALSE(greeted);
  EXPECT_EQ(greeted.error().message, "WRONGPASS invalid");
}

TEST(Protocol, SpeaksToRedis) {
  const auto redis = RedisProtocol(/*waits=*/true);
  EXPECT_EQ(redis->Get("k"), "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n");
  ExpectResponse(*redis, "$3\r\nabc\r\n", true);
  ExpectResponse(*redis, "$-1\r\n", true);
  ExpectResponse(*redis, "+OK\r\n:1\r\n", false);
  ExpectResponse(*RedisProtocol(/*waits=*/false), "+OK\r\n", false);
  EXPECT_EQ(redis->ErrorIn("-ERR no\r\n:0\r\n"), "ERR no");
}

TEST(Protocol, PutsTheConditionIntoTheWrite) {
  EXPECT_TRUE(RiakProtocol("t", "b")->PutIfAbsent("k", "v").ends_with("\x50\x01"));
  EXPECT_TRUE(HttpProtocol("t", "b")->PutIfAbsent("k", "v").find("\r\nIf-None-Match: *\r\n") != std::string::npos);
  EXPECT_EQ(RedisProtocol(/*waits=*/false)->PutIfAbsent("k", "v"),
            "*4\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n$2\r\nNX\r\n");
  EXPECT_TRUE(EtcdProtocol()->PutIfAbsent("k", "v").ends_with(
      "\x0a\x07\x10\x01\x1a\x01k\x28\0\x12\x08\x12\x06\x0a\x01k\x12\x01v"s));
}

TEST(Protocol, IncrementsOverRedis) {
  EXPECT_EQ(RedisProtocol(/*waits=*/false)->Increment("k"), "*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n");
  ExpectResponse(*RedisProtocol(/*waits=*/false), ":12\r\n", false);
}

TEST(Protocol, ReadsCassandraAtSerialOnRequest) {
  constexpr size_t kLevel = 10;  // Without Greet, no id of a statement precedes it.
  EXPECT_EQ(CassandraProtocol(/*serial_reads=*/true)->Get("k")[kLevel], 8);
  EXPECT_EQ(CassandraProtocol(/*serial_reads=*/false)->Get("k")[kLevel], 4);
}

std::string Http2Frame(char type, char flags, char stream, const std::string& payload) {
  return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} + payload;
}

std::string GrpcResponse(const std::string& message) {
  const std::string data = std::string{0, 0, 0, 0, static_cast<char>(message.size())} + message;
  return Http2Frame(1, 4, 1, "\x88") + Http2Frame(0, 0, 1, data.substr(0, 3)) + Http2Frame(0, 0, 1, data.substr(3)) +
         Http2Frame(1, 5, 1, "trailers");
}

void ExpectCondition(const Protocol& protocol, const std::string& held, const std::string& failed) {
  EXPECT_EQ(protocol.ErrorInConditional(held), std::nullopt);
  EXPECT_NE(protocol.ErrorInConditional(failed), std::nullopt);
}

TEST(Protocol, AConditionThatDoesNotHoldIsAnError) {
  ExpectCondition(*RiakProtocol("t", "b"), "\0\0\0\x01\x0c"s, "\0\0\0\x0f\0\x0a\x0bmatch_found\x10\0"s);
  ExpectCondition(*HttpProtocol("t", "b"), "HTTP/1.1 204 No Content\r\n\r\n",
                  "HTTP/1.1 412 Precondition Failed\r\n\r\n");
  ExpectCondition(*RedisProtocol(/*waits=*/true), "+OK\r\n:1\r\n", "$-1\r\n:1\r\n");
  // The header of the response has a field with the number of `succeeded`.
  ExpectCondition(*EtcdProtocol(), GrpcResponse("\x0a\x02\x10\x01\x10\x01"), GrpcResponse("\x0a\x02\x10\x01"));
  const std::string rows = "\x84\0\0\0\x08\0\0\0\0[applied]\0\4"s;
  ExpectCondition(*CassandraProtocol(/*serial_reads=*/true), rows + "\0\0\0\1\0\0\0\1\1"s,
                  rows + "\0\5value\0\3\0\0\0\1\0\0\0\1\0\0\0\0\1\1"s);
}

TEST(Protocol, SpeaksToEtcd) {
  const auto etcd = EtcdProtocol();
  EXPECT_TRUE(etcd->Get("k").ends_with("\0\0\0\0\x03\x0a\x01k"s));
  const std::string found = GrpcResponse("\x0a\0\x12\0"s), refused = Http2Frame(1, 5, 1, "trailers");
  ExpectResponse(*etcd, found, true);
  ExpectResponse(*etcd, refused, true);
  EXPECT_EQ(etcd->ErrorIn(found), std::nullopt);
  EXPECT_NE(etcd->ErrorIn(refused), std::nullopt);
  EXPECT_FALSE(etcd->IsMiss(found));
  EXPECT_TRUE(etcd->IsMiss(GrpcResponse("\x0a\x02\x10\x01")));
}

TEST(Grpc, TheFirstCallOpensTheConnectionAndEachHasItsOwnStream) {
  std::string first = grpc::Call("/p", "m"), third = first;
  grpc::Number(0, &first);
  grpc::Number(2, &third);
  EXPECT_TRUE(first.starts_with("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Http2Frame(4, 0, 0, "")));
  EXPECT_TRUE(first.ends_with(Http2Frame(0, 1, 1, "\0\0\0\0\1m"s)));
  EXPECT_EQ(third.substr(3, 6), "\1\4\0\0\0\5"s);
  EXPECT_TRUE(third.ends_with(Http2Frame(0, 1, 5, "\0\0\0\0\1m"s)));
}

TEST(Grpc, OnlyAResetWithAnErrorEndsACall) {
  const std::string ping = Http2Frame(6, 0, 0, "12345678"), settings_ack = Http2Frame(4, 1, 0, "");
  const std::string others = Http2Frame(3, 0, 1, "\0\0\0\0"s) + ping + settings_ack,
                    reset = Http2Frame(3, 0, 3, "\0\0\0\7"s);
  EXPECT_EQ(grpc::ResponseSize(others), 0u);
  EXPECT_EQ(grpc::MessageIn(others + GrpcResponse("m")), "m");
  EXPECT_EQ(grpc::ResponseSize(reset), reset.size());
  EXPECT_EQ(grpc::MessageIn(Http2Frame(0, 0, 3, "\0\0\0\0\1m"s) + reset), std::nullopt);
}

TEST(Grpc, ConfirmsSettingsAndGivesTheWindowBack) {
  const std::string settings = Http2Frame(4, 0, 0, ""), settings_ack = Http2Frame(4, 1, 0, "");
  EXPECT_EQ(grpc::Acknowledge(settings + settings_ack + GrpcResponse("abc")),
            settings_ack + Http2Frame(8, 0, 0, "\0\0\0\x08"s));
  EXPECT_EQ(grpc::Acknowledge(Http2Frame(6, 0, 0, "12345678") + Http2Frame(1, 5, 1, "trailers")), "");
}

TEST(Protocol, FindsThePartitionOfAKey) {
  const auto riak = RiakProtocol("lww", "b"), http = HttpProtocol("lww", "b"), redis = RedisProtocol(/*waits=*/false);
  EXPECT_EQ(riak->PartitionOf("k", std::string("\0\0\0\x0a\x22\x0a\x03\x08\xc8\x01\x0a\x02\x08\x07", 14), 256), 200u);
  EXPECT_EQ(riak->PartitionOf("k", std::string("\0\0\0\x01\x22", 5), 256), std::nullopt);
  EXPECT_TRUE(http->Locate("k").starts_with("GET /types/lww/buckets/b/keys/k/preflist "));
  EXPECT_EQ(http->PartitionOf("k", R"({"preflist":[{"partition":200,"node":"a"},{"partition":7}]})", 256), 200u);
  EXPECT_EQ(http->PartitionOf("k", R"({"preflist":[]})", 256), std::nullopt);
  EXPECT_EQ(redis->Locate("foo"), "");
  EXPECT_EQ(redis->PartitionOf("foo", "", 256), 12182u / 64);  // The slot of "foo", and the slots of a partition.
}

// A node of a ring whose partitions belong to a, b, b and a.
admin::Client NodeOfRing(const std::string& id) {
  admin::Identity identity;
  identity.node_id = id;
  admin::Topology topology;
  topology.owners = {"a", "b", "b", "a"};
  for (const char* name : {"a", "b"}) {
    admin::Member& member = topology.members.emplace_back();
    member.id = member.name = name;
  }
  return admin::Client([=](const std::string&, const std::string& path, const std::string&) {
    return admin::Client::Reply{
        200, boost::json::serialize(path == "/identity" ? admin::ToJson(identity) : admin::ToJson(topology))};
  });
}

TEST(Ring, NamesOwnersByTheOrderOfTheEndpoints) {
  const Result<Ring> ring = ReadRing({NodeOfRing("b"), NodeOfRing("a")});
  ASSERT_TRUE(ring);
  EXPECT_EQ(*ring, (Ring{1, 0, 0, 1}));
}

TEST(Ring, RejectsAnEndpointOfAnotherCluster) {
  const Result<Ring> ring = ReadRing({NodeOfRing("a"), NodeOfRing("b"), NodeOfRing("c")});
  ASSERT_FALSE(ring);
  EXPECT_EQ(ring.error().message, "endpoint 3 is no member of the first endpoint's cluster");
}

TEST(Ring, NeedsAnEndpointForEachOwner) {
  const Result<Ring> ring = ReadRing({NodeOfRing("a")});
  ASSERT_FALSE(ring);
  EXPECT_EQ(ring.error().message, "--route ring needs all members: add b to --endpoints");
}

}  // namespace
}  // namespace dynamo::bench
