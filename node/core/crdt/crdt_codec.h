// The encoding of counters and sets: stored objects of version 3.
//
// Layout: version byte 3, 8 bytes XXH3-64 of everything after them, a byte that says which part follows, the part.
//  state      the head and all elements: what nodes send each other, and what is stored if it is small
//  head       stored alone; each element is a record of its own
//  operation  what a coordinator sends to the other replicas, and what hints hold
#pragma once

#include <string_view>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/result.h"
#include "node/core/crdt/crdt_state.h"

namespace dynamo {

enum class CrdtPart : uint8_t { kState = 1, kHead = 2, kOperation = 3 };

// Whether the encoding is of a counter or set. It may still be malformed.
bool IsCrdt(std::string_view encoded);

Bytes EncodeState(const CrdtState& state);
Bytes EncodeHead(const CrdtHead& head);
Bytes EncodeOperation(const CrdtOperation& operation);

// Returns whether it has a value; an operation counts as one. kCorrupt: not a well-formed encoding of any part. Does
// not decode the elements of a state.
Result<bool> CheckCrdt(std::string_view encoded);

// The errors of all: kCorrupt, if truncated, modified, not canonical, or another part.
Result<CrdtPart> CrdtPartOf(std::string_view encoded);
Result<CrdtState> DecodeState(std::string_view encoded);
// Of a state or a stored head.
Result<CrdtHead> DecodeHead(std::string_view encoded);
Result<CrdtOperation> DecodeOperation(std::string_view encoded);

// The dots of an element that is a record of its own.
Bytes EncodeElementDots(const ElementDots& dots);
Result<ElementDots> DecodeElementDots(std::string_view encoded);

// The operations that a state or stored head includes, encoded as a DotSet; empty if it cannot be decoded.
Bytes SeenOf(std::string_view encoded);
// Whether the first includes all operations of the second.
bool HasSeen(std::string_view seen, std::string_view other);

// Whether both are operations, and the first includes the second.
bool IncludesOperation(std::string_view operation, std::string_view other);

// As JoinEncoded and DigestOf for other objects. A state and its stored head have the same digest. That of an operation
// is its last dot, so that hints are delivered in order. Operations join only with a state.
Result<Bytes> JoinEncodedCrdts(std::string_view a, std::string_view b);
Hash128 DigestOfCrdt(std::string_view encoded);

}  // namespace dynamo
