// Client for objects, counters, sets and listings over the HTTP API of a node, or of Riak.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/admin/http_client.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "tools/dynamoctl/object_value.h"

namespace dynamo::ctl {

// TYPE/BUCKET/KEY; the key may contain slashes.
struct ObjectName {
  std::string type, bucket, key;
};
// kInvalidArgument: fewer than three parts, or an empty one.
Result<ObjectName> ParseObjectName(std::string_view text);

struct Found {
  std::vector<Value> values;  // Siblings, sorted by their bytes; empty: not found.
  std::string context;        // Base64, as sent by the server; an object that is not found may have one, too.
  bool deleted = false;       // It is not found, and has left a tombstone.
  std::string coordinator;
};

struct FoundData {
  boost::json::value value;  // The number of a counter or the list of a set's elements; null: not found.
  std::string context;       // Of a set, to remove elements.
};

struct FoundRedisKey {
  boost::json::value key;  // As node/api/riak/http/http_redis.h describes it; null: not found.
  std::string context, coordinator;
};

// Whether these are the properties of a consistent bucket type, or of one of its buckets.
bool IsConsistent(const boost::json::object& properties);
// Whether they are those of the type `default`, in which only writes with a context make siblings.
bool KeepsConflicts(const boost::json::object& properties);
// For a command that needs all data of a bucket type. kConflict: the properties say that this site lacks some, or that
// it refuses what the command does. Properties that the user may not read say nothing; transient errors are returned.
Status CheckSiteState(const Result<boost::json::object>& properties, const std::string& type, bool writes);

// All calls block. Errors: kUnavailable (the message names the endpoint), kTimeout, or the error
// that the node returned.
class ObjectClient {
 public:
  explicit ObjectClient(const admin::Endpoint& endpoint) : http_(endpoint) {}

  // Whether the node responds. kInvalidArgument: the port is one of the DynamoDB API.
  Status Ping();
  // Whether /stats shows that the node of this name and id is of another cluster. False also if it cannot be read.
  bool IsOfAnotherCluster(std::string_view name, std::string_view id);
  // How far the node's clock is ahead of this machine's. 0: too little to tell from the date of a response.
  Result<Duration> ClockAhead();

  using Query = std::map<std::string, std::string>;  // Quorum parameters: r, pr, w, ...
  Result<Found> Get(const ObjectName& name, const Query& query = {});
  // By a majority, whatever the bucket's R is. Nothing is found only if no node that answers has the object.
  Result<Found> GetLatest(const ObjectName& name);
  Status Put(const ObjectName& name, const Value& value, const std::string& context, const Query& query = {});
  // As Put, but a consistent bucket type also takes the value if the object was written since the read.
  Status Replace(const ObjectName& name, const Value& value, const std::string& context, const Query& query = {});
  // Writes only a new object. kConflict: it exists.
  Status Create(const ObjectName& name, const Value& value);
  // Replaces nothing. kConflict: the object was written since the read that gave `context`.
  Status AddSibling(const ObjectName& name, const Value& value, const std::string& context);
  // Without a context, a key of Redis is removed as by DEL.
  Status Delete(const ObjectName& name, const std::string& context, const Query& query);

  // `given`: the database and the name that clients of Redis know. All other calls take stored names.
  Result<FoundRedisKey> GetRedisKey(const ObjectName& given, const Query& query);
  // Changes a key of Redis by a command, which no write of its clients is concurrent to: see
  // node/api/riak/http/http_redis.h. kAddMissing leaves the fields that the key has. With a `context`, the key must be
  // as it was read. True: an addition has found no key. kConflict: kCreate has found one, an addition one of another
  // kind, or the key was written since the read. kUnsupported: the object is no key of Redis, or the value is too
  // large for a command; nothing has changed.
  enum class RedisChange { kReplace, kCreate, kAdd, kAddMissing, kDelete };
  Result<bool> ChangeRedisKey(RedisChange change, const ObjectName& name, const Value& value, const Query& query = {},
                              const std::string& context = {});

  // For bucket types with a datatype. `change`: as Riak's HTTP API takes it.
  Result<FoundData> GetData(const ObjectName& name, const Query& query = {});
  Result<FoundData> GetLatestData(const ObjectName& name);
  Status ChangeData(const ObjectName& name, const boost::json::object& change);

  // Of a bucket, or of a type if `bucket` is empty.
  Result<boost::json::object> GetProperties(const std::string& type, const std::string& bucket);
  Status SetProperties(const std::string& type, const std::string& bucket, const boost::json::object& properties);

  enum class Listed : uint8_t { kByMajorities, kPerhapsInPart };
  // Lists the keys of a bucket, or the buckets of a type if `bucket` is empty. An error may follow after some names.
  using OnName = std::function<void(std::string_view)>;
  Result<Listed> List(const std::string& type, const std::string& bucket, const OnName& on_name);

 private:
  // If a proxy refuses the stored name of a Redis key or database, sends it in the query. kUnsupported: that cannot be.
  Result<http::Answer> Send(const http::Request& request, const admin::HttpClient::OnPiece& on_piece = nullptr);
  Result<Listed> ListFrom(const std::string& target, const OnName& on_name);

  admin::HttpClient http_;
  bool proxy_refuses_paths_ = false;
};

}  // namespace dynamo::ctl
