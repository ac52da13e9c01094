// What the DynamoDB API and the admin API have in common when they order an export from the log.
#pragma once

#include "common/admin/exports.h"
#include "node/api/dynamodb/request.h"
#include "node/env/handler/export_handler.h"

namespace dynamo::dynamodb {

// As on AWS. The log's list of files for a longer time would fill the memory.
inline constexpr WallMicros kIncrementMicrosMax = uint64_t{86'400} * 1'000'000;

// False: the table lacks items, because it is being filled or deleted, or is a stale replica.
bool MayBeExported(const table::Definition& table);
// A full export of the present. Its times are whole milliseconds, as a manifest shows them.
ExportOrder OrderOfExport(const Request& request, const table::Definition& table, std::string_view url);

// For the admin API, which takes any time that the log has, and any URL that backups take. `env` outlives the calls.
Async<Result<admin::Export>> ExportAsAdministrator(const ApiEnv* env, admin::ExportOrder wanted);
Async<Result<admin::Export>> LoadExportAsAdministrator(const ApiEnv* env, std::string id);

}  // namespace dynamo::dynamodb
