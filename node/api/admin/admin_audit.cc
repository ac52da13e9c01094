#include "node/api/admin/admin_audit.h"

#include <boost/json/serialize.hpp>

#include "node/api/http/json_text.h"

namespace dynamo {
namespace {

// The node refuses a URL with credentials, but only after the first line.
void RemoveCredentialsOfUrls(boost::json::object* parameters) {
  for (boost::json::key_value_pair& parameter : *parameters) {
    boost::json::string* const text = parameter.value().if_string();
    const size_t scheme = text != nullptr ? text->find("://") : boost::json::string::npos;
    if (scheme == boost::json::string::npos || text->starts_with("file://")) continue;
    if (text->find_first_of("@?") != boost::json::string::npos) text->replace(scheme, text->size(), "://...");
  }
}

std::string_view PathOfRequest(const HttpRequest& request) {
  const std::string_view target = request.target();
  return target.substr(0, target.find('?'));
}

}  // namespace

bool IsAdminChange(const HttpRequest& request) {
  if (request.method() != boost::beast::http::verb::put) return false;
  std::string_view path = PathOfRequest(request);
  constexpr std::string_view kOfMember = "/nodes/";
  if (path.starts_with(kOfMember)) path.remove_prefix(std::min(path.size(), path.find('/', kOfMember.size())));
  return path != "/plan";
}

AuditedChange AuditAdminChange(AuditTrail* trail, Requester requester, const HttpRequest& request) {
  const std::string_view path = PathOfRequest(request);
  std::string operation(path.substr(path.rfind('/') + 1));
  std::string fields = AuditField("path", path);
  Result<boost::json::value> body = ParseJson(request.body());
  if (boost::json::object* const parameters = body ? body->if_object() : nullptr) {
    const boost::json::value* const type = parameters->if_contains("type");
    if (path.contains("/operations/") && type != nullptr && type->is_string()) operation = type->get_string();
    RemoveCredentialsOfUrls(parameters);
    fields += AuditField("parameters", serialize(*parameters));
  }
  return {trail, requester, std::move(operation), std::move(fields)};
}

std::string AuditOutcomeOf(const HttpResponse& response) {
  if (response.result() == HttpStatus::ok) return std::string(kAuditOk);
  if (response.result() >= HttpStatus::internal_server_error) return std::string(kAuditUnknown);
  return std::to_string(response.result_int());
}

}  // namespace dynamo
