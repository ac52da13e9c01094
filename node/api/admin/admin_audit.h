// The lines of the audit trail for requests to the admin port.
#pragma once

#include <string_view>

#include "node/api/audit/audit_trail.h"
#include "node/api/http/http_server.h"

namespace dynamo {

// The header of an answer that has the id of the request in the trail.
inline constexpr char kAdminRequestIdHeader[] = "Dynamo-Request-Id";

// Whether the request can change something, also at a member that it is passed on to.
bool IsAdminChange(const HttpRequest& request);
AuditedChange AuditAdminChange(AuditTrail* trail, Requester requester, const HttpRequest& request);
// "ok" means that the node has accepted the operation, which may go on after the answer.
std::string AuditOutcomeOf(const HttpResponse& response);

}  // namespace dynamo
