// Reap messages, encoded and decoded. Data from a peer is bounded and well-formed once it has passed here.
#pragma once

#include <cstdint>

#include "common/base/result.h"
#include "node/core/reap/items.h"
#include "node/core/reap/round.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

// Limits of one round: objects to remove, and objects whose version vectors to cut.
inline constexpr size_t kReapKeysMax = 1024;

using LeafKeysProto = google::protobuf::RepeatedPtrField<peer::LeafKey>;
using ReapVectorsProto = google::protobuf::RepeatedPtrField<peer::ReapVector>;

void ToProto(const ReapItems& items, LeafKeysProto* keys, ReapVectorsProto* vectors);
// kInvalidArgument: too many, not ascending within the partition, or malformed.
Result<ReapItems> ItemsToReap(const LeafKeysProto& keys, const ReapVectorsProto& vectors, uint32_t partition,
                              uint32_t partitions);

using SiteProofsProto = google::protobuf::RepeatedPtrField<peer::ProofOfSite>;
void ToProto(const SiteProofs& proofs, SiteProofsProto* out);
SiteProofs ProofsOf(const SiteProofsProto& message);

void ToProto(const ReapAnswer& answer, peer::ReapState* out);
// The response to a request with this many objects and entries of version vectors. If the node has not checked the
// entries, all of them count as differing. kCorrupt: indices out of order or range.
Result<ReapAnswer> AnswerOf(const peer::ReapState& state, size_t objects, size_t entries);

}  // namespace dynamo
