// Parses the target of an HTTP request: resource, object name and options.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/core/version/object_key.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

struct HttpRoute {
  enum class Kind : uint8_t {
    kUnknown,
    kResources,       // /
    kPing,            // /ping
    kStats,           // /stats
    kObject,          // [/types/T]/buckets/B/keys/K, /riak/B/K
    kKeys,            // [/types/T]/buckets/B/keys, /riak/B?keys=true: POST creates an object with a new key
    kDataType,        // [/types/T]/buckets/B/datatypes/K: a counter or set
    kDataTypes,       // [/types/T]/buckets/B/datatypes: POST creates one with a new key
    kCounter,         // /buckets/B/counters/K: a counter of the bucket type kCountersType
    kBuckets,         // [/types/T]/buckets, /riak
    kBucket,          // /riak/B: bucket properties, and POST as for kKeys
    kProperties,      // [/types/T]/buckets/B/props
    kTypeProperties,  // /types/T/props
    kPreferenceList,  // [/types/T]/buckets/B/keys/K/preflist
    kRedisKey,        // /redis/DATABASE/keys/NAME, /redis/DATABASE/keys?name=NAME
    kRedisKeys,       // /redis/DATABASE/keys
    kNotOffered,      // An unsupported resource of Riak; not a 404, which means that a key does not exist
  };
  Kind kind = Kind::kUnknown;
  ObjectKey key;             // The parts that the resource has.
  bool names_type = false;   // /types/T/...
  bool old_form = false;     // /riak/B/K
  std::string_view feature;  // For kNotOffered: the name of the feature.
  // Parameters by their trimmed names in lower case.
  std::map<std::string, std::string> query;

  std::optional<std::string_view> Parameter(const std::string& name) const;
};

// Ignores empty parts of the path, since base URLs often end in a slash.
HttpRoute ParseTarget(std::string_view target);

// The target for `resource` ("buckets", "keys", "datatypes" or "redis") and a query that has the names as its
// parameters type, bucket and key. Browsers and proxies rewrite paths, but leave queries alone. Other parameters stay.
// kInvalidArgument: the resource is unknown, or a name is missing or empty.
Result<std::string> TargetByNames(std::string_view resource, std::string_view query);

// The path of the object in the form of the request (/riak, /types or /buckets), as clients expect it in a
// Location header.
std::string PathOf(const HttpRoute& route);

// Checks the options of a request for an object. kInvalidArgument: the message names an option that Riak does
// not have; kUnsupported: an option of Riak that has no effect here.
Status CheckOptions(const HttpRoute& route);
// Reads r, pr, node_confirms, basic_quorum, notfound_ok, sloppy_quorum, n_val and timeout.
// kInvalidArgument: the message names the invalid parameter.
Result<ReadOptions> ReadOptionsFrom(const HttpRoute& route);
// Reads w, dw, pw, node_confirms, sloppy_quorum, n_val and timeout.
Result<WriteOptions> WriteOptionsFrom(const HttpRoute& route);
// The value of a boolean parameter; nullopt: missing or "default".
Result<std::optional<bool>> FlagFrom(const HttpRoute& route, const std::string& name);

}  // namespace dynamo
