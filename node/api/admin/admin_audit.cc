#include "node/api/admin/admin_audit.h"

#include "common/admin/cancel_backup.h"
#include "common/admin/exports.h"
#include "common/admin/sites.h"
#include "common/admin/types.h"
#include "node/api/http/json_text.h"

namespace dynamo {
namespace {

// A member that no operation reads may hold anything, such as a secret under a guessed name.
template <class... Bodies>
bool IsReadByAnyOf(std::string_view member) {
  bool is_read = false;
  auto compare = [&](std::string_view name, const auto& /*field*/) { is_read |= name == member; };
  (Bodies().Visit(compare), ...);
  return is_read;
}

bool IsAdminParameter(std::string_view member) {
  return IsReadByAnyOf<admin::CreateOperation, admin::CreateTypeOperation, admin::ChangeTypeOperation,
                       admin::MemberOperation, admin::LossOperation, admin::SiteOperation, admin::RepairOperation,
                       admin::BackupOperation, admin::CancelBackupOperation, admin::BackupLogSettings,
                       admin::ExportOrder>(member);
}

// The node refuses a URL with credentials, but only after the first line.
bool MayHaveCredentials(const boost::json::value& url) {
  return !url.is_string() || (!url.get_string().starts_with("file:///") &&
                              url.get_string().find_first_of("@?") != boost::json::string::npos);
}

std::string FieldsOfParameters(const boost::json::object& body) {
  std::string fields;
  for (const auto& [name, value] : body) {
    if (!IsAdminParameter(name) || name == "token") continue;
    fields += AuditParameter(name, name == "url" && MayHaveCredentials(value) ? boost::json::value("(hidden)") : value);
  }
  return fields;
}

}  // namespace

bool IsAdminChange(const HttpRequest& request) {
  if (request.method() != boost::beast::http::verb::put) return false;
  std::string_view path = PathIn(request.target());
  constexpr std::string_view kOfMember = "/nodes/";
  if (path.starts_with(kOfMember)) path.remove_prefix(std::min(path.size(), path.find('/', kOfMember.size())));
  return path != "/plan";
}

AuditedChange AuditAdminChange(AuditTrail* trail, Requester requester, const HttpRequest& request) {
  const std::string_view path = PathIn(request.target());
  std::string operation(path.substr(path.rfind('/') + 1));
  std::string fields = AuditField("path", path);
  const Result<boost::json::value> body = ParseJson(request.body());
  if (const boost::json::object* const parameters = body ? body->if_object() : nullptr) {
    const boost::json::value* const type = parameters->if_contains("type");
    if (path.contains("/operations/") && type != nullptr && type->is_string()) operation = type->get_string();
    fields += FieldsOfParameters(*parameters);
  }
  return {trail, std::move(requester), std::move(operation), std::move(fields)};
}

std::string AuditOutcomeOf(const HttpResponse& response) {
  if (response.result() == HttpStatus::ok) return std::string(kAuditOk);
  if (response.result() >= HttpStatus::internal_server_error) return std::string(kAuditUnknown);
  return std::to_string(response.result_int());
}

}  // namespace dynamo
