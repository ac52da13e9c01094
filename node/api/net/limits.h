// Limits of the client APIs, checked before a request allocates memory.
#pragma once

#include <chrono>
#include <cstddef>

namespace dynamo {

class BodyBudget;
class ClientRegister;
class ConnectionLimiter;

class Strangers;

struct ApiLimits {
  size_t object_bytes_max = 50u << 20;
  size_t object_bytes_of_setting = 0;   // Before the memory budget has lowered it.
  size_t key_bytes_max = 4096;          // Maximum length of a bucket type, bucket or key.
  size_t header_bytes_max = 64u << 10;  // Maximum size of an HTTP request header.
  size_t header_fields_max = 4096;
  // All five outlive the servers; nullptr: no limit.
  ConnectionLimiter* connections = nullptr;  // Connections of one API on all shards.
  BodyBudget* transfer_memory = nullptr;     // See Connection::AwaitMemory.
  BodyBudget* request_memory = nullptr;      // For the request bodies of all APIs.
  BodyBudget* response_memory = nullptr;     // For the responses of all APIs.
  BodyBudget* redis_key_memory = nullptr;    // For the keys of Redis commands that have many.
  // Outlives the servers. nullptr: the port demands all that it offers, so no client lacks anything.
  ClientRegister* client_register = nullptr;
  // Outlives the servers, and needs `connections`. nullptr: the port needs no credentials.
  Strangers* strangers = nullptr;
  // Maximum time between two requests.
  std::chrono::milliseconds idle_timeout{std::chrono::minutes(10)};
  // Maximum time to receive a whole request, and to send a whole response, or each part of one that is sent in parts.
  std::chrono::milliseconds transfer_timeout{std::chrono::seconds(60)};
  // While memory is short, a connection is closed if its client takes longer to send or read the next 64 KiB.
  std::chrono::milliseconds stall_timeout{std::chrono::seconds(2)};
  // For a request that the client sent before it could know that the connection ends.
  std::chrono::milliseconds last_request_timeout{std::chrono::seconds(1)};
  // Maximum time for a TLS handshake.
  std::chrono::milliseconds handshake_timeout{std::chrono::seconds(10)};
};

// The reported version of Riak's API; clients choose features by it.
inline constexpr char kRiakApiVersion[] = "3.0.0";

}  // namespace dynamo
