// A node's own state of one key: the join of its replica and its hints. Reads, new versions and incoming states are
// based on it (Dynamo section 4.4).
#pragma once

#include <cstdint>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/core/version/object.h"

namespace dynamo {

// Like JoinEncoded, but empty input means "no object". kCorrupt: a state cannot be decoded.
Result<Bytes> JoinStates(Bytes a, const Bytes& b);

// Whether the vector has all of the encoded one, as a replica of a large hash or set reports it. False if that is
// empty.
bool CoversSeen(const VersionVector& vector, std::string_view seen);

// How an incoming state relates to the known one.
enum class Relation : uint8_t {
  kNewer,      // The incoming state is the join: store it as it is.
  kContained,  // The known state is the join: nothing to write.
  kUnknown,    // The headers do not decide: read the object and join.
};
Relation RelationOf(const ObjectHeader& known, const ObjectHeader& incoming);

// Whether a write with this context supersedes all values, so that only the header is needed to create its version.
// `policy`: of a type whose allow_mult is the default; otherwise the times of all values are needed.
bool SupersedesAll(const ObjectHeader& known, ConflictPolicy policy, const CausalContext& context);

}  // namespace dynamo
