// Reads, compares and copies *definitions* of tables: the answers to DescribeTable and DescribeTimeToLive in one
// object.
#pragma once

#include <vector>

#include "tools/dynamoctl/tables/table_client.h"

namespace dynamo::ctl {

// kConflict: the table is being created or deleted.
Result<boost::json::value> DefinitionAt(const TableAddress& address, Retries* retries);
// Returns the definition in the store. `like`: the description of the source's table; null: unknown.
Result<boost::json::value> FindOrCreate(const TableAddress& target, Retries* retries, const boost::json::value& like);
// Also fails without the permission to read, which would otherwise show only after the writes.
Result<bool> IsEmptyTable(TableClient client);

// Differs between two tables, also if they have had one name.
std::string IdentityOfTable(const boost::json::value& definition);
// Empty: items do not expire.
std::string TtlAttributeOf(const boost::json::value& definition);
// Such as "KEYS_ONLY". Empty: no stream is enabled.
std::string StreamViewOf(const boost::json::value& definition);
// The global indexes that are not active yet.
std::vector<std::string> UnfinishedIndexesOf(const boost::json::value& definition);

// kConflict: the table was deleted and created again, and a Scan or a write has gone on in the new one.
Status CheckSameTable(const TableAddress& address, Retries* retries, const boost::json::value& definition);
// kConflict: the two definitions have different keys.
Status CheckSameKey(const boost::json::value& source, const boost::json::value& target);
// kConflict: the two definitions contradict each other in a key, an index or the TTL.
Status CheckFits(const boost::json::value& source, const boost::json::value& target);
// The names of the indexes that only one of the two has, or that have different keys or projections.
std::vector<std::string> DifferingIndexes(const boost::json::value& one, const boost::json::value& other);

// Sentences without their subject, such as "lacks the source's local index by-date".
std::vector<std::string> WhatIsNotCopied(const boost::json::value& source, const boost::json::value& target);
// Adds those that the target lacks. `note` gets a sentence of that kind for each.
Status AddGlobalIndexes(TableClient* client, const boost::json::value& source, const boost::json::value& target,
                        const std::function<void(const std::string&)>& note);
enum class Expiry : uint8_t { kOff, kOn };
Status SetTtl(TableClient* client, const std::string& attribute, Expiry expiry);
// As SetTtl, but does not wait for the answer, which a node delays while it looks at the items of a large table.
Status BeginTtl(const TableAddress& address, Retries* retries, const std::string& attribute);

}  // namespace dynamo::ctl
