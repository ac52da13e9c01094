// What the API servers of a shard need from the node.
#pragma once

#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "common/tls/tls_reloader.h"
#include "node/api/net/limits.h"
#include "node/env/async/scope.h"
#include "node/env/clock.h"
#include "node/env/handler/crdt_handler.h"
#include "node/env/handler/listing_handler.h"
#include "node/env/handler/redis_handler.h"
#include "node/env/handler/request_handler.h"
#include "node/env/random.h"

namespace dynamo {

class AuditTrail;
class ClientAuth;
class ExportHandler;
class RecoveryHandler;
class RequestStats;
namespace usage {
class LargeCalls;
class Meter;
class RateLimits;
}  // namespace usage
namespace table {
class ReplicaHandler;
class TableHandler;
}  // namespace table

// All pointers outlive the servers.
struct ApiEnv {
  RequestHandler* handler = nullptr;
  Random* random = nullptr;
  Metrics* metrics = nullptr;
  ApiLimits limits;
  std::string node_name;
  TlsReloader* tls = nullptr;          // nullptr: plaintext only.
  ClientAuth* auth = nullptr;          // nullptr: authentication is off.
  Scope* scope = nullptr;              // Needed for authentication, and for the Redis API.
  CrdtHandler* data = nullptr;         // Needed once a bucket type has a data type.
  ListingHandler* listings = nullptr;  // Needed for listings.
  RedisHandler* redis = nullptr;       // Needed for the Redis API.
  Clock* clock = nullptr;              // Likewise.
  bool secure_referer_check = true;
  const RequestStats* request_stats = nullptr;     // nullptr: /stats lacks the counts of requests.
  SlotMapSource slot_map = nullptr;                // nullptr: the Redis API lacks the commands of Redis Cluster.
  table::TableHandler* tables = nullptr;           // Needed for the DynamoDB API, with `scope`, `clock` and `redis`.
  std::vector<std::string> dynamodb_origins = {};  // Whose pages may use that API.
  bool volumes_encrypted = false;
  usage::Meter* meter = nullptr;                // Needed for the DynamoDB API. nullptr: requests are not counted.
  usage::RateLimits* rate_limits = nullptr;     // Needed with `meter`, as is `scope`.
  usage::LargeCalls* large_calls = nullptr;     // Likewise.
  bool enforces_throughput = false;             // Of tables.
  RecoveryHandler* recovery = nullptr;          // Needed for the DynamoDB API and the admin API.
  table::ReplicaHandler* replicas = nullptr;    // Needed for the DynamoDB API.
  std::vector<std::string> allowed_hosts = {};  // See HostCheck.
  ExportHandler* exports = nullptr;             // Needed for the DynamoDB API.
  std::string log_url_on_demand = {};  // Where the first request for recovery starts the log. Empty: it is refused.
  AuditTrail* audit = nullptr;         // nullptr: the audit is off.
};

}  // namespace dynamo
