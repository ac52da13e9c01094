// The protocols of the stores that the benchmark can drive, with one request at a time on each connection.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo::bench {

// Without a name, connections do not log in.
struct User {
  std::string name, password;
};

class Protocol {
 public:
  virtual ~Protocol() = default;

  // Sends a request and returns its response.
  using Ask = std::function<Result<std::string>(const std::string& request)>;
  // What a connection says before the handshake of TLS, if there is one.
  virtual Status AskForTls(const Ask& ask);
  // What it says before its first request.
  virtual Status Greet(const Ask& ask);

  virtual std::string Get(std::string_view key) const = 0;
  virtual std::string Put(std::string_view key, std::string_view value) const = 0;
  // One request that writes only if the key has no value.
  virtual std::string PutIfAbsent(std::string_view key, std::string_view value) const = 0;
  // Adds 1 to a decimal number. Empty: the protocol has no such request.
  virtual std::string Increment(std::string_view key) const;
  // Adapts a request to the connection that carries it, and that has carried `earlier` requests since Greet.
  virtual void Number(uint64_t earlier, std::string* request) const;
  // What the connection owes the server for a response, and sends with its next request.
  virtual std::string Acknowledge(std::string_view response) const;

  // The size of the response at the start of `in`; 0: more bytes are needed.
  virtual size_t ResponseSize(std::string_view in, bool read) const = 0;
  // nullopt: the request succeeded.
  virtual std::optional<std::string> ErrorIn(std::string_view response) const = 0;
  // As ErrorIn, for PutIfAbsent: a condition that does not hold is an error.
  std::optional<std::string> ErrorInConditional(std::string_view response) const;
  // Whether a read that succeeded has found no value.
  virtual bool IsMiss(std::string_view response) const = 0;
  // Whether the server closes the connection after this response, as proxies do after some requests.
  virtual bool IsLast(std::string_view response) const;

  // The request for the key's preference list. Clients cannot compute the position of an object, since the nodes keep
  // the seed of the hash secret. Empty: the protocol needs no request.
  virtual std::string Locate(std::string_view key) const;
  // The key's partition in a ring of `partitions`, given the response to Locate. nullopt: unknown.
  virtual std::optional<uint32_t> PartitionOf(std::string_view key, std::string_view response,
                                              uint32_t partitions) const;

 protected:
  // As `ask`, but an error in the response is kUnavailable.
  Result<std::string> Succeed(const Ask& ask, const std::string& request) const;
  // As Succeed, without the response.
  Status Tell(const Ask& ask, const std::string& request) const;

 private:
  // Whether a PutIfAbsent without an error has written. The default suits servers that refuse it with an error.
  virtual bool WasAbsent(std::string_view response) const;
};

// Riak's Protocol Buffers.
std::unique_ptr<Protocol> RiakProtocol(std::string bucket_type, std::string bucket, User user = {});
// Riak's HTTP API.
std::unique_ptr<Protocol> HttpProtocol(std::string_view bucket_type, std::string_view bucket, const User& user = {});
struct TableWorkload {
  std::string name;
  uint64_t collection_items = 1;  // So many neighbouring keys share a partition key.
  uint64_t query_items = 0;       // A read is a Query of so many items; 0: a GetItem.
  bool consistent_reads = false;
  uint32_t transaction_items = 0, batch_items = 0;  // A write has so many items; both 0: it is a PutItem.
};
// Creates the table if there is none. `user`: the id and the secret of an access key.
std::unique_ptr<Protocol> DynamodbProtocol(TableWorkload table, User user = {});
// `waits`: a write ends when a replica has it (WAIT 1).
std::unique_ptr<Protocol> RedisProtocol(bool waits, User user = {}, uint32_t database = 0);
// CQL, at the consistency level QUORUM. Creates the keyspace `bench` with three copies if there is none.
// PutIfAbsent is a lightweight transaction, which only reads at SERIAL are sure to see.
std::unique_ptr<Protocol> CassandraProtocol(bool serial_reads);
// etcd's gRPC API, without TLS. Reads are linearizable. A value has at most kEtcdValueBytesMax bytes.
std::unique_ptr<Protocol> EtcdProtocol();
// With its key, such a value fits into one frame of HTTP/2.
inline constexpr uint64_t kEtcdValueBytesMax = 16'000;

}  // namespace dynamo::bench
