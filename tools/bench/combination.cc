#include "tools/bench/combination.h"

#include <fmt/format.h>

#include "tools/bench/protocol.h"

namespace dynamo::bench {

Status CheckCombination(const Combination& combination) {
  const std::string_view protocol = combination.protocol;
  const bool etcd = protocol == "etcd", cassandra = protocol == "cassandra";
  if (combination.writes == WriteKind::kIncrement && protocol != "redis" && protocol != "redis-wait" &&
      protocol != "dynamodb")
    return Fail(Errc::kInvalidArgument, "--writes increment needs the protocol redis or redis-wait, or dynamodb");
  if (combination.routes_by_ring && (etcd || cassandra || protocol == "redis-wait" || protocol == "dynamodb"))
    return Fail(Errc::kInvalidArgument, "--route ring needs the protocol riak, http or redis");
  if (combination.routes_by_ring && combination.writes == WriteKind::kConditional)
    return Fail(Errc::kInvalidArgument, "--route ring cannot locate the new keys of --writes conditional");
  if (combination.user && (etcd || cassandra))
    return Fail(Errc::kInvalidArgument, fmt::format("--user does not work with {}", protocol));
  if (combination.tls && etcd) return Fail(Errc::kInvalidArgument, "--tls-ca does not work with etcd");
  if (combination.value_bytes > kEtcdValueBytesMax && etcd)
    return Fail(Errc::kInvalidArgument, fmt::format("--value-bytes is at most {} with etcd", kEtcdValueBytesMax));
  return {};
}

}  // namespace dynamo::bench
