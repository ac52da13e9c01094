// Connections to the Redis that is imported, and whether the servers behind them have all keys.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "tools/dynamoctl/transfer/redis_client.h"
#include "tools/dynamoctl/transfer/redis_values.h"

namespace dynamo::ctl {

// The value of a line of INFO; empty: there is none.
std::string FieldOfInfo(std::string_view info, std::string_view name);

// Of a key that clients of the source change while it is read.
inline constexpr int kReadsPerKeyMax = 10;

// A replica that is cut off from its master answers with old keys, or with none.
enum class SourceLink : uint8_t { kSound, kReplicaIsCutOff, kReplicaDoesNotTell };

// Asks the server, and changes `link` if the server may lack keys. Errors are those of RedisClient::Run.
Status CheckSourceLink(RedisClient& client, int database, std::atomic<SourceLink>* link);

// A connection that several threads use in turn. Each new connection has its link checked, since one address can lead
// to several servers.
class SharedSource {
 public:
  // `link` outlives this.
  SharedSource(RedisAddress address, std::atomic<SourceLink>* link) : client_(std::move(address)), link_(link) {}

  // As RedisClient::Run.
  Result<std::vector<RedisReply>> Run(int database, const std::vector<RedisCommand>& commands);
  // The reply to `kind.read`, from pages of about `elements`: a server counts a reply as its memory until it is sent,
  // and serves nobody while it builds one. nullopt: the server refuses a page. An error reply: each scan was cut short.
  // The errors are those of Run.
  Result<std::optional<RedisReply>> ReadInPages(int database, const KindOfValue& kind, const std::string& key,
                                                size_t elements);
  // The same for a hash, field by field: a page has at least the fields of one slot of the server's table.
  Result<std::optional<RedisReply>> ReadByFields(int database, const std::string& key);
  // For a server without MEMORY USAGE: the mean size of a few elements of each hash or set. 0: unknown.
  struct NamedKey {
    const KindOfValue* kind;
    std::string name;
  };
  Result<std::vector<int64_t>> SampleElementBytes(int database, const std::vector<NamedKey>& keys);

 private:
  // One pass of ReadInPages. `ends_empty`: whether the last page is.
  Result<std::optional<RedisReply>> Scan(int database, const KindOfValue& kind, const std::string& key, size_t elements,
                                         bool* ends_empty);
  Result<std::vector<RedisReply>> RunLocked(int database, const std::vector<RedisCommand>& commands);

  std::mutex mutex_;
  RedisClient client_;
  std::atomic<SourceLink>* link_;
  uint64_t checked_connection_ = 0;
};

}  // namespace dynamo::ctl
