// Reads ranges of a group's ordered buckets from this node's key index.
//
// Errors: kStorage if the index is incomplete or cannot be read, kInvalidArgument if the bucket is not ordered.
#pragma once

#include <optional>
#include <vector>

#include "node/service/consistent/decided_objects.h"

namespace dynamo::consistent {

// `loaded` counts the page's bytes, and outlives the call. kOverloaded: as for LoadObjects.
Async<Result<Page>> LoadPage(GroupContext* group, Range range, LoadedObjects* loaded);

// Entries that the key index lacks. It holds only until the caller suspends.
struct EmptyNames {
  Bytes begin, end;
};
// As LoadPage for a small page. nullopt: that needs a wait or fails. `known_empty`: nullptr, or the reads of one bucket
// in ascending partitions share it, so that one seek passes over all empty partitions.
std::optional<Page> TryLoadPage(GroupContext* group, const Range& range, EmptyNames* known_empty);

// The first keys of the range that have a value on this node, with their versions.
Async<Result<peer::GroupListing>> ListVersions(GroupContext* group, Range range);

// What the listings of several owners show about one range (rule 14).
struct ComparedListings {
  std::optional<Bytes> through;  // Where the shortest listing ends; nullopt: all reach the end of the range.
  std::vector<Bytes> differing;  // The keys up to there that not all owners have in the same version.
};
ComparedListings Compare(Range range, const std::vector<peer::GroupListing>& listings);

}  // namespace dynamo::consistent
