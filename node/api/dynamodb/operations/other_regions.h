// Carries a request about the settings of a global table to the replica that its region names. Terraform has one
// endpoint for all regions, and what it sends for another replica must not change this one.
#pragma once

#include <optional>

#include "node/api/dynamodb/operations.h"

namespace dynamo::dynamodb {

bool IsAboutOneReplica(std::string_view operation);

// nullopt: the request is for this site. So is a read whose site does not answer, because the client may have turned to
// this site without changing its region.
Async<std::optional<Answer>> AskOtherRegion(Request* request);

// For SiteApi::run.
Bytes EncodeForOtherSite(const Answer& answer);

}  // namespace dynamo::dynamodb
