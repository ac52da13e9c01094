// What a restore or an import writes under a Redis key: as core/version/restored_object.h, by the values that commands
// see.
#pragma once

#include <optional>

#include "node/core/redis/key_metadata.h"
#include "node/core/version/restored_object.h"

namespace dynamo::redis {

// The value is written as if a client had set it when the restore began. With the stamps of the backup, any removal
// since then would apply to it. A value that has expired by `now` is not written. One that `there` has, and that
// had expired when the restore began, counts as deleted.
RestoredObject RestoreKey(Object there, Object backed_up, const RestoreTerms& terms, WallMicros now);

// The same for a copy that a client writes over another API, as an import does: gives `copy` the stamp `write`.
void StampCopy(const Object& there, const Stamp& write, Content* copy);

// Then a value without the key's metadata needs a stamp too. Otherwise a concurrent INCR would add all earlier
// increments of its node to the value.
bool HasSums(const Object& there);

// For a deletion over another API. It removes the fields and increments that were read also from siblings
// that commands write meanwhile.
Content TombstoneOf(const Object& read);

// Clients and proxies of HTTP change the case of the name of the key's metadata.
void RestoreNameOfMetadata(Content* copy);

// Whether a client has put a string with the metadata of a get. That is a SET, whatever its context has seen. Imports
// write the first format, to stay beside what clients write.
bool IsStringWrittenBack(const Content& copy);

// The time for StampCopy. A copy of a key that seemed absent counts as written `in_flight` earlier, so that it removes
// nothing that clients write meanwhile. nullopt: they have written already; the copy is to stay beside their value.
std::optional<WallMicros> TimeOfCopy(const Object& there, const VersionVector& seen, WallMicros now,
                                     WallMicros in_flight);

}  // namespace dynamo::redis
