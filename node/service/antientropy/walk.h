// Compares all objects of a span with another owner's, one slice after the other: the roots of the slice's Merkle
// trees, then their leaves, then the entries under the leaves that differ, then objects both ways. No tree outlives its
// slice, so a partition can have any size. Dynamo section 4.7.
//
// Errors: the peer's or the transport's; kInternal: malformed response. The comparison outlives each call.
#pragma once

#include <vector>

#include "node/service/antientropy/key_repair.h"

namespace dynamo {

// Compares and repairs the first slice of the span, and returns its last point.
Async<Result<uint64_t>> WalkSlice(Comparison* comparison, Span span);
// The same for the whole partition, until `wanted` is false: kUnavailable. `wanted` may be empty.
Async<Status> WalkPartition(Comparison* comparison, std::function<bool()> wanted = nullptr);
// Repairs nothing. Returns the leaves of leaf_range.h that may differ, ascending.
Async<Result<std::vector<LeafIndex>>> FindDifferingLeaves(Comparison* comparison);

// The peer's side. kInvalidArgument: the span is not within the partition.
Async<Result<peer::WalkStep>> AnswerWalk(SliceReader reader, peer::WalkGet get);

}  // namespace dynamo
