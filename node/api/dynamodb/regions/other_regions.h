// Handles the requests that name another site: each reaches that site, is refused, or is one that this site answers as
// well. Terraform has one endpoint for all regions, and what it sends for another site must not change this one.
#pragma once

#include <optional>

#include "node/api/dynamodb/operations.h"

namespace dynamo::dynamodb {

// What an operation does if its request names another site.
enum class Reach : uint8_t {
  kItems,         // It runs here, and checks its ARNs when it opens their tables, streams or backups.
  kAnyReplica,    // It runs here if the table has a replica there.
  kNamedReplica,  // That site runs it if the table has a replica there.
  kThisSite,      // It is refused.
};

// By the ARN of its table, or else by its signature.
bool NamesOtherSite(const Request& request);

// For such a request, unless its reach is kItems. nullopt: it runs here. So do reads that name the site only in their
// signature, unless they are about the settings of a replica, because the client may have turned to this site without
// changing its region.
Async<std::optional<Answer>> AnswerForOtherSite(Request* request, Reach reach);

// Asks the sites of all other replicas. kInvalidArgument: one of them lacks volumes-encrypted.
Async<Status> CheckReplicasAreEncrypted(Request* request, table::TablePtr table);
// The operation by which it asks, and the answer of this site.
inline constexpr std::string_view kAskForEncryption = "CheckEncryption";
Answer TellEncryption(const ApiEnv& env);

// For SiteApi::run.
Bytes EncodeForOtherSite(const Answer& answer);

}  // namespace dynamo::dynamodb
