// The settings of a table that only the API reads. Deletion protection has an effect, and the throughputs may have
// one (throughput.h). All others are only reported.
//
// They are a JSON object with the members of CreateTable. "Tags" is an object, and "Indexes" has the throughputs of
// each global index under its name. "Recovery" is in recovery/recovery_window.h, and "Restore" says where a restored
// table comes from.
#pragma once

#include <boost/json/object.hpp>

#include "node/api/dynamodb/parameter.h"
#include "node/core/table/definition.h"

namespace dynamo::dynamodb {

inline constexpr std::string_view kDefaultKey = "alias/aws/dynamodb";  // Of KMS.
inline constexpr std::string_view kShardsTag = "dynamo:stream-shards";

json::value SettingsOf(const table::Definition& definition);
bool IsProvisioned(Parameter settings);
inline bool IsProtected(Parameter settings) { return settings["DeletionProtectionEnabled"].flag(); }

bool AsksForEncryption(Parameter specification);
// These fail with ValidationException. `request`: CreateTable or UpdateTable.
Status ApplySettings(Parameter request, bool creates, WallMicros now, json::value* settings);
// `index`: the creation or the update of a global index.
Status ApplyIndexSettings(Parameter index, json::value* settings);
Status AddTags(Parameter tags, json::value* settings);
// By the tag kShardsTag.
Result<uint32_t> LeastShardsIn(Parameter settings);

// Creates the member if it is absent.
json::object& ObjectIn(json::value* parent, std::string_view name);

}  // namespace dynamo::dynamodb
