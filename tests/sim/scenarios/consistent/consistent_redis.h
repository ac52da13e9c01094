// A Redis client at each node of a simulated cluster whose bucket type `redis` is consistent.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/core/table/layout.h"
#include "node/core/values/encoded_value.h"
#include "tests/sim/cluster/redis_connection.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"
#include "tests/unit/core/redis/redis_testing.h"

namespace dynamo::sim {

class ConsistentRedis : public ::testing::Test {
 protected:
  static constexpr Duration kReplyMax = std::chrono::seconds(30);

  ConsistentRedis() {
    for (size_t node = 0; node < cluster_.size(); ++node) clients_.emplace_back(&cluster_, node, Rng(node));
  }

  std::vector<redis::Reply> RepliesTo(size_t node, std::vector<redis::Command> commands) {
    return Must(cluster_.Await(clients_[node].Send(std::move(commands), kReplyMax)));
  }
  // The reply to the last command.
  std::string Do(size_t node, std::vector<redis::Command> commands) {
    return redis::RespOf({RepliesTo(node, std::move(commands)).back()});
  }

  // All nodes get the commands at the same time. Returns their replies to the last command.
  std::multiset<std::string> Race(const std::vector<redis::Command>& commands) {
    std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
    answers.reserve(clients_.size());
    for (RedisConnection& client : clients_) answers.push_back(cluster_.Begin(client.Send(commands, kReplyMax)));
    cluster_.RunFor(std::chrono::seconds(2));
    std::multiset<std::string> replies;
    for (const auto& answer : answers) replies.insert(redis::RespOf({Must(answer->value()).back()}));
    return replies;
  }

  // The objects with a value that the node has in the ordered buckets of a kind.
  size_t StoredOf(table::BucketKind kind, size_t node) {
    return static_cast<size_t>(
        std::ranges::count_if(cluster_.node(node).disk().applied(ColumnFamily::kObjects), [kind](const auto& object) {
          return table::KindOf(ParseStorageKey(object.first).value().bucket) == kind && HasValue(object.second);
        }));
  }
  size_t StoredOf(table::BucketKind kind) {
    size_t objects = 0;
    for (size_t node = 0; node < cluster_.size(); ++node) objects += StoredOf(kind, node);
    return objects;
  }

  ConsistentCluster cluster_;
  std::deque<RedisConnection> clients_;
};

}  // namespace dynamo::sim
