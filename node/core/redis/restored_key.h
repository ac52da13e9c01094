// What a restore writes under a Redis key: as core/version/restored_object.h, by the values that commands see.
#pragma once

#include "node/core/redis/key_metadata.h"
#include "node/core/version/restored_object.h"

namespace dynamo::redis {

// The value is written as if a client had set it when the restore began. With the stamps of the backup, any removal
// since then would apply to it. A value that had expired when the restore began counts as deleted.
RestoredObject RestoreKey(Object there, Object backed_up, const RestoreTerms& terms, MetadataFormat format);

}  // namespace dynamo::redis
