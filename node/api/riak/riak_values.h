// Quorums, names, metadata and errors in the formats of Riak, for both client APIs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "node/api/net/limits.h"
#include "node/core/replication/quorum.h"
#include "node/core/version/object.h"
#include "node/core/version/object_key.h"
#include "node/env/random.h"

namespace dynamo {

// The bucket type whose counters clients of Riak 1.4 use, since their requests name no type.
inline constexpr std::string_view kCountersType = "counters";

// The error for writes that try to set the version of an object.
inline constexpr std::string_view kNoAsIs =
    "asis is not supported by this server: a write always creates a new version";
// Accepts "default" and "backend", which mean the durability of the bucket type. kUnsupported: "one", "all".
Status CheckSyncOnWrite(std::string_view wanted);

// Whether `c` is a control character, such as a line end, which a header cannot contain.
bool IsControl(char c);
// Trims the text and removes quotes around it.
std::string_view Unquoted(std::string_view text);

// Decodes 0xFFFFFFFE as one, 0xFFFFFFFD as quorum, 0xFFFFFFFC as all, 0xFFFFFFFB as default, and others as
// numbers.
QuorumValue QuorumFromWire(uint32_t wire);
uint32_t QuorumToWire(const QuorumValue& value);

// Parses "one", "quorum", "all" or "default" in any letter case, or a decimal number of at most 9 digits.
// kInvalidArgument: the message names `parameter`.
Result<QuorumValue> QuorumFromText(std::string_view parameter, std::string_view text);

// Clients that want the server's timeout may send none, or 0.
std::optional<Duration> TimeoutFromMilliseconds(uint32_t milliseconds);

// Checks type and bucket. kInvalidArgument: "Bucket cannot be zero-length" and the like; kTooLarge.
Status ValidateBucket(const ObjectKey& key, const ApiLimits& limits);
// Checks type, bucket and key in the same way.
Status ValidateKey(const ObjectKey& key, const ApiLimits& limits);

// Normalizes metadata, so that both APIs return it unchanged: index fields become lower case. kInvalidArgument: an
// index field that ends neither in _bin nor in _int with a whole number; a link without a bucket or key; a line
// end in the content type.
Status NormalizeContent(Content* content);

// A random key for an object written without one: 27 characters of [0-9A-Za-z].
std::string GenerateObjectKey(Random& random);

// Siblings in the order of Riak: by the bytes of the value, tombstones first among equals.
std::vector<const Sibling*> SortedSiblings(const Object& object);

// The text of an error for the Protocol Buffers API. It has no details after "timeout", "overload", "match_found",
// "modified", "notfound", "{w_val_unsatisfied,2,1}" and "{n_val_violation,3}", since some clients compare the
// whole text.
std::string RiakErrorText(const Error& error);

}  // namespace dynamo
