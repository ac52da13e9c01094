// Imports and exports one table through the DynamoDB API. Both can be repeated.
#pragma once

#include <string>

#include "tools/dynamoctl/access/remote_login.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/tables/export_folder.h"
#include "tools/dynamoctl/transfer/importer.h"

namespace dynamo::ctl {

// May refuse an import. It gets the definitions of the source and of the target.
using ImportGuard = std::function<Status(const boost::json::value& source, const TableAddress& target,
                                         const boost::json::value& definition, Retries* retries)>;

struct TableTransfer {
  std::string table;                  // In the store.
  std::vector<std::string> patterns;  // Of the names of several tables.
  uint16_t port = 8000;
  double rate = 0;
  bool ignores_order = false;     // Of the exports that are imported.
  bool copies_definition = true;  // An import adds the source's global indexes and TTL.
  ImportGuard guard = {};
};

// Adds --table, --dynamodb-port and --rate. `transfer` outlives the parsing.
void AddTableOptions(CLI::App* command, TableTransfer* transfer, const std::string& help_of_table);

// Adds --tables, after those.
CLI::Option* AddPatternsOption(CLI::App* command, TableTransfer* transfer);

// The URL of a table, a folder, a manifest, or a file with items.
bool IsTableSource(const std::string& source);

// In the order of their import.
Result<std::vector<ExportManifest>> ReadChainOfExports(const admin::Endpoint& source, bool ignores_order,
                                                       std::ostream& notes);

// `source`: one of these, with the credentials for a URL. Prints each item that fails, and counts it. An error means
// that the import has stopped.
Status ImportTable(const Settings& settings, TableTransfer transfer, const admin::Endpoint& source,
                   const ImportOptions& options, ImportCounts* counts);
Status ExportTable(const Settings& settings, const TableTransfer& transfer, const std::string& folder,
                   std::chrono::seconds retry);

}  // namespace dynamo::ctl
