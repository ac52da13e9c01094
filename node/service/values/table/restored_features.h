// What a restored table has of its source's TTL, stream and point-in-time recovery.
//
// Under another name it is a *copy*, which has none of them, as on AWS. Under its own name it is a *replacement*, which
// has all of them before its first write.
#pragma once

#include <optional>
#include <string>

#include "node/core/table/definition.h"

namespace dynamo {

// Removes the TTL and the recovery. AsEmptyTable removes the stream.
void MakeCopy(table::Definition* definition);
// Gives the table a new stream with the settings of `source`.
void RenewStream(table::Stream source, WallMicros now, table::Definition* definition);
// If the table `source_id` had recovery, this one has it from `now` on.
void RenewRecovery(uint64_t source_id, WallMicros now, table::Definition* definition);

// A line for the administrator; nullopt: the source had none of the features.
std::optional<std::string> NoteOnFeatures(const table::Definition& source, const std::string& restored_name);

}  // namespace dynamo
