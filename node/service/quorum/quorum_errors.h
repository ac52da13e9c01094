// Errors for too few answers of replicas.
#pragma once

#include <optional>
#include <string_view>

#include "common/base/result.h"
#include "node/core/replication/quorum.h"
#include "node/core/version/object_key.h"

namespace dynamo {

// kQuorumUnmet, with the shortfall as its detail.
Error QuorumUnmet(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, Effect effect);
// As QuorumUnmet, for a write that may still appear, with the reason for which a replica has refused it.
Error QuorumRefused(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, const Error& why);
// As QuorumUnmet, but known before anything was sent. `n`: the number of owners of a key now.
Error QuorumOutOfReach(const QuorumShortfall& shortfall, uint32_t n, const ObjectKey& key);
// kUnavailable, so that another node coordinates the write.
Error OwnStateUnreadable(const Error& why);
// kCorrupt: no retry helps.
Error DamagedOnAllOwners(const ObjectKey& key);
// kInvalidArgument: a request asks for an N that the bucket does not have.
Error NotTheBucketsN(uint32_t n);
// kTimeout, with the number of answers.
Error QuorumTimeout(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, Effect effect);
// kTimeout of a write that has not begun.
Error TimeoutBeforeWrite(std::string_view why);
// The error of a forwarded write. After a timeout the write may still take effect, unless the other node has answered
// with TimeoutBeforeWrite.
Error OfForwardedWrite(Error error);

}  // namespace dynamo
