#include "node/core/replication/local_state.h"

#include "node/core/values/encoded_value.h"

namespace dynamo {

Result<Bytes> JoinStates(Bytes a, const Bytes& b) {
  if (b.empty()) return a;
  if (a.empty()) return b;
  return JoinEncoded(a, b);
}

bool CoversSeen(const VersionVector& vector, std::string_view seen) {
  if (seen.empty()) return false;
  ByteReader in(seen);
  const VersionVector theirs = VersionVector::DecodeFrom(in);
  return in.at_end() && vector.Dominates(theirs);
}

Relation RelationOf(const ObjectHeader& known, const ObjectHeader& incoming) {
  if (Dominates(known, incoming)) return Relation::kContained;
  return Dominates(incoming, known) ? Relation::kNewer : Relation::kUnknown;
}

bool SupersedesAll(const ObjectHeader& known, ConflictPolicy policy, const CausalContext& context) {
  if (known.never_written()) return true;
  if (policy == ConflictPolicy::kLastWriterWins) return known.vclock.empty();
  return context.timestamp >= known.timestamp && context.vclock.Dominates(known.vclock);
}

}  // namespace dynamo
