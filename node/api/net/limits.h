// Limits of the client APIs, checked before a request allocates memory.
#pragma once

#include <chrono>
#include <cstddef>

namespace dynamo {

class BodyBudget;
class ConnectionLimiter;

struct ApiLimits {
  size_t object_bytes_max = 50u << 20;
  size_t key_bytes_max = 4096;          // Maximum length of a bucket type, bucket or key.
  size_t header_bytes_max = 64u << 10;  // Maximum size of an HTTP request header.
  // All four outlive the servers; nullptr: no limit.
  ConnectionLimiter* connections = nullptr;  // Connections of one API on all shards.
  BodyBudget* request_memory = nullptr;      // For the request bodies of all APIs.
  BodyBudget* response_memory = nullptr;     // For the responses of all APIs.
  BodyBudget* redis_key_memory = nullptr;    // For the keys of Redis commands that have many.
  // Maximum time between two requests.
  std::chrono::milliseconds idle_timeout{std::chrono::minutes(10)};
  // Maximum time to receive a whole request, and to send a whole response, or each part of one that is sent in parts.
  std::chrono::milliseconds transfer_timeout{std::chrono::seconds(60)};
  // For a request that the client sent before it could know that the connection ends.
  std::chrono::milliseconds last_request_timeout{std::chrono::seconds(1)};
  // Maximum time for a TLS handshake.
  std::chrono::milliseconds handshake_timeout{std::chrono::seconds(10)};
};

// The reported version of Riak's API; clients choose features by it.
inline constexpr char kRiakApiVersion[] = "3.0.0";

}  // namespace dynamo
