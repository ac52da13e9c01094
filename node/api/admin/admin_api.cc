#include "node/api/admin/admin_api.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "common/admin/cancel_backup.h"
#include "common/admin/json.h"
#include "common/admin/metrics_text.h"
#include "common/admin/reserved_types.h"
#include "common/base/text.h"
#include "node/api/admin/admin_audit.h"
#include "node/api/admin/admin_backups.h"
#include "node/api/admin/admin_convert.h"
#include "node/api/admin/admin_gate.h"
#include "node/api/admin/admin_loss.h"
#include "node/api/admin/admin_member_changes.h"
#include "node/api/admin/admin_sites.h"
#include "node/api/admin/console_files.h"
#include "node/api/admin/limit_exchange.h"
#include "node/api/admin/table_disk.h"
#include "node/api/http/csrf_check.h"
#include "node/api/riak/http/http_auth.h"
#include "node/core/redis/key_name.h"
#include "node/env/handler/recovery_handler.h"

namespace dynamo {
namespace {

namespace beast_http = boost::beast::http;
namespace json = boost::json;

HttpResponse Json(HttpStatus status, const json::value& value) {
  return JsonResponse(status, json::serialize(value) + "\n");
}

// Errors of the admin API are JSON: {"error": "...", "code": "already_exists"}.
HttpResponse JsonError(const Error& error) {
  const HttpStatus status = ErrorResponse(error).result();
  return Json(status, json::object{{"error", error.message}, {"code", ErrcName(error.code)}});
}

constexpr std::string_view kOperationsPath = "/operations/";
constexpr std::string_view kNodesPath = "/nodes/";
constexpr std::string_view kExportsPath = "/exports/";
constexpr std::string_view kTablesPath = "/tables/";
constexpr std::string_view kTableOperationsPath = "/table-operations/";
constexpr std::string_view kClientPath = "/client/";
constexpr std::string_view kByNamePath = "/by-name/";
constexpr std::string_view kUsagePath = "/usage";
// Asks a member for its usage::Report, with the name of a table as the body. It has no slash, and so /nodes/ of no
// release can name it.
constexpr char kReportTarget[] = "usage-report";
constexpr std::string_view kCreate = "create";
constexpr std::string_view kCreateType = "create-bucket-type";
constexpr std::string_view kChangeType = "change-bucket-type";
constexpr std::string_view kDeleteType = "delete-bucket-type";
constexpr std::string_view kRepair = "repair";
constexpr std::string_view kAcceptVolume = "accept-volume";
constexpr std::string_view kCancelBackup = "cancel-backup";

// Operations that continue after their decision, while partitions move.
bool IsChange(std::string_view type) {
  return type == kChangeType || IsMemberOperation(type) || IsLossOperation(type) || KindOfSiteOperation(type);
}

std::optional<std::string> FindText(const std::string& body, std::string_view name) {
  boost::system::error_code error;
  const json::value parsed = json::parse(body, error);
  const json::value* text = !error && parsed.is_object() ? parsed.get_object().if_contains(name) : nullptr;
  if (text == nullptr || !text->is_string()) return std::nullopt;
  return std::string(text->get_string());
}

// A member of an operation; empty if missing.
std::string TextIn(const std::string& body, std::string_view name) { return FindText(body, name).value_or(""); }

Result<TopologyChange> ChangeOf(const admin::Operation& operation, const std::string& body, const KnownNodes& known) {
  if (IsLossOperation(operation.type)) {
    const auto wanted = admin::FromJson<admin::LossOperation>(body);
    if (!wanted) return Fail(wanted.error());
    return FromAdmin(*wanted, operation.type, operation.id, known);
  }
  if (const auto kind = KindOfSiteOperation(operation.type))
    return admin::FromJson<admin::SiteOperation>(body).map(
        [&](const auto& wanted) { return TopologyChange{operation.id, {}, FromAdmin(wanted, *kind)}; });
  if (operation.type == kChangeType) {
    const auto wanted = admin::FromJson<admin::ChangeTypeOperation>(body);
    return wanted ? FromAdmin(*wanted, operation.id) : Fail(wanted.error());
  }
  const auto wanted = admin::FromJson<admin::MemberOperation>(body);
  if (!wanted) return Fail(wanted.error());
  return FromAdmin(*wanted, operation.type, operation.id, known);
}

// A node runs one job at a time, so a job that runs is the one that CancelJob ends.
Status CheckNamedJobRuns(const BackupHandler& backups, const std::string& body) {
  const auto wanted = admin::FromJson<admin::CancelBackupOperation>(body);
  if (!wanted) return Fail(wanted.error());
  if (wanted->operation_id.empty()) return {};
  const auto job = backups.Job(wanted->operation_id);
  if (job && job->state == BackupProgress::State::kRunning) return {};
  return Fail(Errc::kNotFound,
              fmt::format("operation {} is not running here, so nothing was cancelled", wanted->operation_id));
}

bool IsCostlyOpenPage(std::string_view target) {
  const std::string_view path = PathIn(target);
  return path == "/metrics" || IsConsolePath(path);
}

bool ReadsOnly(beast_http::verb method) { return method == beast_http::verb::get || method == beast_http::verb::head; }

// A member's answer within a larger document.
json::value Embedded(const AdminReply& reply) {
  boost::system::error_code error;
  json::value parsed = json::parse(reply.body, error);
  return error ? json::value(ReplaceInvalidUtf8(reply.body)) : parsed;
}

// Turns a request for /client/ into the one that the HTTP port would get.
Status AsForHttpPort(HttpRequest* request) {
  std::string target(request->target().substr(kClientPath.size() - 1));
  if (target.starts_with(kByNamePath)) {
    const std::string_view rest = std::string_view(target).substr(kByNamePath.size());
    const size_t mark = rest.find('?');
    auto named = TargetByNames(rest.substr(0, mark), mark == std::string_view::npos ? "" : rest.substr(mark + 1));
    if (!named) return Fail(named.error());
    target = std::move(*named);
  }
  request->target(target);
  const std::string user((*request)[kUserHeader]);
  request->erase(kUserHeader);
  request->erase(beast_http::field::authorization);  // That of the administrator, or of a proxy.
  if (!user.empty()) request->set(beast_http::field::authorization, user);
  // The HTTP port compares it with Host, which a proxy may have replaced.
  if (IsFromOwnPage(*request)) request->erase(beast_http::field::referer);
  return {};
}

}  // namespace

Async<HttpAnswer> AdminApi::AnswerOn(std::shared_ptr<Connection> connection, HttpApi* clients, HttpRequest request,
                                     std::string administrator) {
  const bool for_client = std::string_view(request.target()).starts_with(kClientPath);
  if (for_client || !ReadsOnly(request.method())) {
    std::optional<HttpResponse> refusal = RefuseCrossSiteRequest(request);
    if (refusal && sources_.audit != nullptr)
      sources_.audit->RecordDenial({"admin", connection->stream().ClientAddress(), administrator}, "CrossSiteRequest",
                                   "");
    if (refusal) co_return std::move(*refusal);
  }
  if (for_client && clients != nullptr) {
    co_return co_await AnswerClient(std::move(connection), clients, std::move(request));
  }
  if (IsAdminChange(request)) {
    const std::string address = connection->stream().ClientAddress();
    const uint64_t request_id = sources_.audit != nullptr ? sources_.audit->NewRequestId() : 0;
    HttpResponse response = co_await AnswerChange(
        std::move(request), {.api = "admin", .client = address, .user = administrator, .request_id = request_id});
    if (sources_.audit != nullptr) response.set(kAdminRequestIdHeader, fmt::format("{:016X}", request_id));
    co_return response;
  }
  if (IsCostlyOpenPage(request.target()) && !co_await open_pages_.AwaitTurn(connection->stream().get_executor()))
    co_return ErrorResponse({Errc::kOverloaded, "overload: too many requests for the metrics or the console at once"});
  HttpResponse response = co_await Answer(std::move(request));
  // A shared cache would show an old state, and does not know that Admin-Authorization is a credential.
  if (response.count(beast_http::field::cache_control) == 0)
    response.set(beast_http::field::cache_control, "private, no-cache");
  co_return response;
}

Async<HttpResponse> AdminApi::AnswerChange(HttpRequest request, Requester requester) {
  if (const std::string_view path = PathIn(request.target());
      path.starts_with(kTableOperationsPath) && sources_.administer_table) {
    // The operation has the lines that it has at the DynamoDB port.
    const Result<std::string> answer = co_await sources_.administer_table(
        std::string(path.substr(kTableOperationsPath.size())), std::move(request.body()), std::move(requester));
    co_return answer ? JsonResponse(HttpStatus::ok, *answer + "\n") : JsonError(answer.error());
  }
  const AuditedChange change = AuditAdminChange(sources_.audit, std::move(requester), request);
  HttpResponse response = co_await Answer(std::move(request));
  change.End(AuditOutcomeOf(response));
  co_return response;
}

Async<HttpAnswer> AdminApi::AnswerClient(std::shared_ptr<Connection> connection, HttpApi* clients,
                                         HttpRequest request) {
  HttpAnswer answer = HttpResponse();
  if (const Status valid = AsForHttpPort(&request); !valid) {
    answer = ErrorResponse(valid.error());
  } else if (auto refusal = co_await clients->Authorize(connection, request, HttpPort::kAdmin)) {
    answer = std::move(*refusal);
    if (request.count(kConsoleHeader) > 0) AskConsoleToSignIn("user", &answer.response);
    // Otherwise browsers would ask for a password themselves, and send it as the administrator's.
    answer.response.erase(beast_http::field::www_authenticate);
  } else if (const std::string_view path = PathIn(request.target()); path != "/dynamodb" && path != kUsagePath) {
    answer = co_await clients->Answer(std::move(request));
  } else if (auto user = sources_.users != nullptr ? UserOfLogin(*sources_.users, *connection->http_login()) : nullptr;
             sources_.users != nullptr && user == nullptr) {
    answer = TextResponse(HttpStatus::forbidden, "the user was removed");
  } else if (path == kUsagePath) {
    answer = co_await Usage(ParseTarget(request.target()), std::move(user));
  } else {
    answer = co_await sources_.read_tables(std::move(request), std::move(user), connection->stream().ClientAddress());
  }
  // An object may be a page with scripts, which must not run as part of the console.
  answer.response.set("Content-Security-Policy", "default-src 'none'; sandbox");
  answer.response.set("X-Content-Type-Options", "nosniff");
  // Caches do not know that Client-Authorization is a credential.
  answer.response.set(beast_http::field::cache_control, "no-store");
  co_return answer;
}

Async<HttpResponse> AdminApi::Usage(HttpRoute route, std::shared_ptr<const User> user) {
  const auto topology = handler_->CurrentTopology();
  if (!topology) co_return JsonError({Errc::kUnavailable, "this node has not joined a cluster"});
  const std::vector<NodeId> members = topology->MemberIds();
  AdminCall call{"GET", kReportTarget, std::string(route.Parameter("table").value_or(""))};
  const auto replies = co_await handler_->CallMembers(members, std::move(call));
  std::vector<usage::Report> reports;
  std::vector<std::string> unanswered;
  for (size_t i = 0; i < members.size(); ++i) {
    const bool has_answered = replies[i] && replies[i]->status == static_cast<unsigned>(HttpStatus::ok);
    if (auto report = admin::FromJson<usage::Report>(has_answered ? replies[i]->body : std::string_view())) {
      reports.push_back(*std::move(report));
    } else {
      unanswered.push_back(topology->Find(members[i])->name);
    }
  }
  admin::Usage sum = usage::SumOf(reports);
  sum.unanswered = std::move(unanswered);
  if (sources_.users != nullptr) usage::HideKeys(user.get(), &sum);
  co_return Json(HttpStatus::ok, ToJson(std::move(sum)));
}

Async<HttpResponse> AdminApi::DescribeTable(std::string name) {
  const Result<std::string> described = co_await sources_.describe_table(name);
  if (!described) co_return JsonError(described.error());
  if (name.empty()) co_return JsonResponse(HttpStatus::ok, *described + "\n");
  json::value answer = json::parse(*described);
  answer.as_object()["disk"] = admin::ToJson(co_await DiskOfTable(handler_, std::move(name)));
  co_return Json(HttpStatus::ok, answer);
}

Async<AdminReply> AdminApi::AnswerMember(AdminCall call) {
  if (call.target == kTableDiskTarget && sources_.tables != nullptr) {
    co_return AdminReply{static_cast<unsigned>(HttpStatus::ok),
                         json::serialize(admin::ToJson(OwnDiskOfTable(sources_.tables->PartsOnDisk(), call.body)))};
  }
  if (call.target == kReportTarget && sources_.usage != nullptr) {
    co_return AdminReply{static_cast<unsigned>(HttpStatus::ok),
                         json::serialize(admin::ToJson(sources_.usage->Describe(call.body)))};
  }
  if (call.target == kCheckupTarget)
    co_return AdminReply{static_cast<unsigned>(HttpStatus::ok), json::serialize(admin::ToJson(OwnCheckup()))};
  if (call.target == LimitExchange::kTarget && sources_.keep_limits) {
    Result<Bytes> answer = sources_.keep_limits(call.body);
    co_return AdminReply{static_cast<unsigned>(answer ? HttpStatus::ok : HttpStatus::bad_request),
                         std::move(answer).value_or("")};
  }
  const beast_http::verb method = beast_http::string_to_verb(call.method);
  HttpResponse response;
  if ((method != beast_http::verb::get && method != beast_http::verb::put) || call.target.starts_with(kNodesPath)) {
    response =
        JsonError({Errc::kInvalidArgument, "only GET and PUT requests can be forwarded to a member, and only once"});
  } else {
    HttpRequest request(method, call.target, kHttp11);
    request.body() = std::move(call.body);
    response = co_await Answer(std::move(request));
  }
  co_return AdminReply{response.result_int(), std::move(response.body())};
}

Async<HttpResponse> AdminApi::CallMembers(HttpRequest request) {
  const std::string target(request.target().substr(kNodesPath.size()));
  const size_t slash = target.find('/');
  if (slash == std::string::npos) {
    co_return JsonError(
        {Errc::kInvalidArgument, "expected /nodes/NODE/PATH; NODE: a name, an id, or * for all members"});
  }
  const std::string node = PercentDecode(std::string_view(target).substr(0, slash), /*plus_is_space=*/false);
  AdminCall call{std::string(request.method_string()), target.substr(slash), std::move(request.body())};
  const auto topology = handler_->CurrentTopology();
  if (!topology) co_return JsonError({Errc::kUnavailable, "this node has not joined a cluster"});
  if (node == "*") co_return co_await CallAllMembers(std::move(call));
  const auto member = FindMember(node, {topology.get(), handler_->Members()});
  if (!member) co_return JsonError(member.error());
  std::vector<NodeId> one = {*member};
  auto replies = co_await handler_->CallMembers(std::move(one), std::move(call));
  if (!replies.front()) co_return JsonError(replies.front().error());
  const auto status = static_cast<HttpStatus>(replies.front()->status);
  std::string& body = replies.front()->body;
  // A reply has no headers. Each JSON response of this API is an object.
  co_return body.starts_with('{') ? JsonResponse(status, std::move(body)) : TextResponse(status, body);
}

Async<HttpResponse> AdminApi::CallAllMembers(AdminCall call) {
  if (call.method != "GET")
    co_return TextResponse(HttpStatus::method_not_allowed, "only GET can be sent to all members at once");
  const auto topology = handler_->CurrentTopology();
  const std::vector<NodeId> members = topology->MemberIds();
  const auto replies = co_await handler_->CallMembers(members, std::move(call));
  json::array all;
  for (size_t i = 0; i < members.size(); ++i) {
    const Member* member = topology->Find(members[i]);
    json::object entry{{"nodeID", ToString(members[i])}, {"name", member != nullptr ? member->name : ""}};
    if (replies[i]) {
      entry["status"] = replies[i]->status;
      entry["answer"] = Embedded(*replies[i]);
    } else {
      entry["error"] = replies[i].error().message;
      entry["code"] = ErrcName(replies[i].error().code);
    }
    all.push_back(std::move(entry));
  }
  co_return Json(HttpStatus::ok, json::object{{"members", std::move(all)}});
}

Async<HttpResponse> AdminApi::Answer(HttpRequest request) {
  const std::string target(request.target());
  const std::string path(PathIn(target));
  if (path.starts_with(kNodesPath)) co_return co_await CallMembers(std::move(request));
  if (path.starts_with(kOperationsPath)) {
    std::string id = PercentDecode(std::string_view(path).substr(kOperationsPath.size()), /*plus_is_space=*/false);
    if (request.method() == beast_http::verb::get) co_return co_await GetOperation(std::move(id));
    if (request.method() == beast_http::verb::put)
      co_return co_await PutOperation(std::move(id), std::move(request.body()));
    co_return TextResponse(HttpStatus::method_not_allowed, "this resource allows GET, PUT");
  }
  if (path == "/plan") {
    if (request.method() == beast_http::verb::put) co_return Plan(request.body());
    co_return TextResponse(HttpStatus::method_not_allowed, "this resource allows PUT");
  }
  if (path == "/backup-log" && sources_.recovery != nullptr) {
    if (ReadsOnly(request.method())) co_return co_await GetLog(ParseTarget(target));
    if (request.method() == beast_http::verb::put) co_return co_await PutLog(std::move(request.body()));
    co_return TextResponse(HttpStatus::method_not_allowed, "this resource allows GET, HEAD, PUT");
  }
  if (path == "/exports" && sources_.start_export) {
    if (request.method() == beast_http::verb::put) co_return co_await StartExport(std::move(request.body()));
    co_return TextResponse(HttpStatus::method_not_allowed, "this resource allows PUT");
  }
  if (request.method() != beast_http::verb::get && request.method() != beast_http::verb::head) {
    co_return TextResponse(HttpStatus::method_not_allowed, "this resource allows GET, HEAD");
  }
  if (path.starts_with(kExportsPath) && sources_.load_export)
    co_return co_await GetExport(path.substr(kExportsPath.size()));
  if (IsConsolePath(path)) co_return AnswerConsole(request);
  if (path == "/topology") co_return TopologyUnless(request[beast_http::field::if_none_match]);
  if (path == "/figures") co_return Statistics(ParseTarget(target));
  if (path == kUsagePath) co_return co_await Usage(ParseTarget(target), /*user=*/nullptr);
  if (path == "/locate") co_return co_await Locate(ParseTarget(target));
  if (path == "/roots") co_return co_await Roots(ParseTarget(target));
  if (path == "/backups") co_return co_await ListBackups(ParseTarget(target));
  if (path == "/safety") co_return co_await Safety(ParseTarget(target));
  if (path == "/findings") {
    const auto findings = co_await Findings(ParseTarget(target).Parameter("checklist") == "true");
    co_return findings ? Json(HttpStatus::ok, ToJson(*findings)) : JsonError(findings.error());
  }
  if (path == "/sites" && sources_.sites != nullptr) {
    const auto sites = co_await sources_.sites->Report();
    co_return sites ? Json(HttpStatus::ok, ToJson(ToAdmin(*handler_->CurrentTopology(), *sites)))
                    : JsonError(sites.error());
  }
  if ((path + '/').starts_with(kTablesPath) && sources_.describe_table)
    co_return co_await DescribeTable(PercentDecode(path.substr(std::min(path.size(), kTablesPath.size()))));
  co_return AnswerRead(path);
}

HttpResponse AdminApi::AnswerRead(const std::string& path) {
  if (path == "/healthz") return TextResponse(HttpStatus::ok, "ok");
  if (path == "/readyz") {
    if (stopping_) return TextResponse(HttpStatus::service_unavailable, "not ready: stopping");
    if (handler_->Ready()) return TextResponse(HttpStatus::ok, "ready");
    return TextResponse(HttpStatus::service_unavailable,
                        "not ready: " + handler_->Identity().state + "; see GET /identity");
  }
  if (path == "/metrics") {
    std::string text = admin::MetricsText(*sources_.metrics);
    if (sources_.usage != nullptr) text += sources_.usage->MetricsText();
    if (sources_.tables != nullptr) text += MetricsTextOf(sources_.tables->PartsOnDisk());
    HttpResponse response = TextResponse(HttpStatus::ok, text);
    response.set(beast_http::field::content_type, "text/plain; version=0.0.4; charset=utf-8");
    return response;
  }
  if (path == "/identity") return Json(HttpStatus::ok, ToJson(ToAdmin(handler_->Identity())));
  if (path == "/disk") return Json(HttpStatus::ok, ToJson(sources_.disk()));
  if (path == "/clients" && sources_.client_register != nullptr)
    return Json(HttpStatus::ok, ToJson(sources_.client_register->Report(std::chrono::steady_clock::now())));
  if (path == "/operations") return ListOperations();
  if (path == "/hints") return Json(HttpStatus::ok, ToJson(ToAdmin(handler_->Hints())));
  if (path == "/members") {
    const auto topology = handler_->CurrentTopology();
    return Json(HttpStatus::ok, ToJson(ToAdmin(handler_->Identity().node, handler_->Members(), topology.get())));
  }
  return JsonError(
      {Errc::kNotFound,
       "no such resource: available are /healthz /readyz /metrics /identity /topology /members /hints /disk /figures "
       "/locate /safety /roots /plan /backups /operations /operations/{id} /nodes/{node}/{resource} /client/{resource} "
       "/backup-log /exports /exports/{id} /sites /tables /tables/{name} /table-operations/{operation} /usage /clients "
       "/findings /console"});
}

// The topology can be large, and is asked for often while partitions move: see If-None-Match.
HttpResponse AdminApi::TopologyUnless(std::string_view known_tags) const {
  const auto topology = handler_->CurrentTopology();
  if (!topology) {
    return JsonError(
        {Errc::kUnavailable, "this node has not joined a cluster: create one with dynamoctl cluster create"});
  }
  const std::string tag =
      fmt::format("\"{}.{}.{}\"", ToString(topology->cluster), topology->version.generation, topology->version.epoch);
  const bool known = known_tags.find(tag) != std::string_view::npos;
  HttpResponse response =
      known ? HttpResponse(HttpStatus::not_modified, kHttp11) : Json(HttpStatus::ok, ToJson(ToAdmin(*topology)));
  response.set(beast_http::field::etag, tag);
  return response;
}

admin::Statistics AdminApi::FiguresSince(uint64_t since_ms) const {
  const NodeIdentity identity = handler_->Identity();
  admin::Statistics figures;
  figures.node_id = ToString(identity.node);
  figures.state = identity.state;
  figures.cores = sources_.cores;
  figures.disk = sources_.disk();
  figures.hints = ToAdmin(handler_->Hints());
  if (sources_.history != nullptr) sources_.history->Describe(since_ms, &figures);
  return figures;
}

HttpResponse AdminApi::Statistics(const HttpRoute& route) const {
  const auto since = IntegerIn<uint64_t>(route.Parameter("since").value_or("0"));
  if (!since) return JsonError({Errc::kInvalidArgument, "expected /figures?since=MILLISECONDS"});
  const NodeIdentity identity = handler_->Identity();
  json::value answer = ToJson(FiguresSince(*since));
  answer.as_object()["kubernetes"] = sources_.in_pod;
  answer.as_object()["addresses"] = json::value_from(sources_.addresses);
  answer.as_object()["unreached"] = json::array(identity.unreached.begin(), identity.unreached.end());
  if (!sources_.pod_namespace.empty()) answer.as_object()["namespace"] = sources_.pod_namespace;
  return Json(HttpStatus::ok, answer);
}

// Repairs and jobs of backups; changes of the members are in the topology.
HttpResponse AdminApi::ListOperations() const {
  json::array all;
  for (const RepairProgress& repair : handler_->Repairs()) all.push_back(ToJson(ToAdmin(repair)));
  for (const BackupProgress& job : backups_->Jobs()) all.push_back(ToJson(ToAdmin(job)));
  return Json(HttpStatus::ok, json::object{{"operations", std::move(all)}});
}

Async<HttpResponse> AdminApi::Locate(HttpRoute route) {
  const auto part = [&route](const char* name) { return std::string(route.Parameter(name).value_or("")); };
  ObjectKey key{part("type"), part("bucket"), part("key")};
  if (key.type.empty()) key.type = "default";
  const bool may_be_empty = route.Parameter("key") && redis::DatabaseNamed(key.type, key.bucket);
  if (key.bucket.empty() || (key.key.empty() && !may_be_empty)) {
    co_return JsonError({Errc::kInvalidArgument, "expected /locate?type=T&bucket=B&key=K"});
  }
  const auto location = co_await handler_->Locate(redis::StoredName(key));
  if (!location) co_return JsonError(location.error());
  co_return Json(HttpStatus::ok, ToJson(ToAdmin(*location, handler_->CurrentTopology().get())));
}

Async<HttpResponse> AdminApi::Roots(HttpRoute route) {
  const auto partition = IntegerIn<PartitionId>(route.Parameter("partition").value_or(""));
  if (!partition) co_return JsonError({Errc::kInvalidArgument, "expected /roots?partition=P"});
  const auto roots = co_await handler_->TreeRoots(*partition);
  if (!roots) co_return JsonError(roots.error());
  co_return Json(HttpStatus::ok, ToJson(ToAdmin(handler_->Identity().node, *partition, *roots)));
}

HttpResponse AdminApi::StartRepair(const std::string& id, const std::string& body) {
  const auto wanted = admin::FromJson<admin::RepairOperation>(body);
  if (!wanted) return JsonError(wanted.error());
  const auto partition = PartitionFromAdmin(*wanted);
  if (!partition) return JsonError(partition.error());
  const auto started = handler_->StartRepair(id, *partition);
  if (!started) return JsonError(started.error());
  return Json(HttpStatus::ok, ToJson(ToAdmin(*started)));
}

HttpResponse AdminApi::StartBackup(const std::string& id, const std::string& type, const std::string& body) {
  const auto wanted = admin::FromJson<admin::BackupOperation>(body);
  if (!wanted) return JsonError(wanted.error());
  auto job = FromAdmin(*wanted, type);
  if (!job) return JsonError(job.error());
  const auto started = backups_->StartJob(id, std::move(*job));
  if (!started) return JsonError(started.error());
  return Json(HttpStatus::ok, ToJson(ToAdmin(*started)));
}

HttpResponse AdminApi::CancelBackup() {
  const auto cancelled = backups_->CancelJob();
  if (!cancelled) return JsonError(cancelled.error());
  return Json(HttpStatus::ok, ToJson(ToAdmin(*cancelled)));
}

Async<HttpResponse> AdminApi::ListBackups(HttpRoute route) {
  const std::string url(route.Parameter("url").value_or(""));
  if (url.empty()) co_return JsonError({Errc::kInvalidArgument, "expected /backups?url=URL"});
  const auto backups = co_await backups_->List(url);
  if (!backups) co_return JsonError(backups.error());
  co_return Json(HttpStatus::ok, ToJson(ToAdmin(*backups)));
}

Async<HttpResponse> AdminApi::GetLog(HttpRoute route) {
  // The route has the names of its parameters in lower case.
  if (route.Parameter("lastseen") == "true")
    co_return Json(HttpStatus::ok, ToJson(ToAdmin(sources_.recovery->LastSeenLog())));
  const auto log = co_await sources_.recovery->ReadLog();
  co_return log ? Json(HttpStatus::ok, ToJson(ToAdmin(*log))) : JsonError(log.error());
}

Async<HttpResponse> AdminApi::PutLog(std::string body) {
  const auto wanted = admin::FromJson<admin::BackupLogSettings>(body);
  if (!wanted) co_return JsonError(wanted.error());
  // A misspelled name must not stop the log.
  if (!FindText(body, "url")) {
    co_return JsonError(
        {Errc::kInvalidArgument, "'url' is missing: file:///FOLDER, s3://BUCKET/PREFIX, or empty to stop the log"});
  }
  auto log = co_await sources_.recovery->SetLog({wanted->url, wanted->days, wanted->take_over});
  // Its own status is 503, which asks for a retry.
  if (!log && log.error().code == Errc::kWrongCluster) log.error().code = Errc::kConflict;
  co_return log ? Json(HttpStatus::ok, ToJson(ToAdmin(*log))) : JsonError(log.error());
}

Async<HttpResponse> AdminApi::StartExport(std::string body) {
  const auto wanted = admin::FromJson<admin::ExportOrder>(body);
  if (!wanted) co_return JsonError(wanted.error());
  const auto started = co_await sources_.start_export(*wanted);
  co_return started ? Json(HttpStatus::ok, ToJson(*started)) : JsonError(started.error());
}

Async<HttpResponse> AdminApi::GetExport(std::string id) {
  const auto found = co_await sources_.load_export(std::move(id));
  co_return found ? Json(HttpStatus::ok, ToJson(*found)) : JsonError(found.error());
}

Async<HttpResponse> AdminApi::Safety(HttpRoute route) {
  const auto reports = co_await handler_->Reports();
  const auto topology = handler_->CurrentTopology();
  if (!topology) co_return JsonError({Errc::kUnavailable, "this node has not joined a cluster"});
  auto safety = SafetyWithout(std::string(route.Parameter("without").value_or("")),
                              {topology.get(), handler_->Members()}, reports);
  if (!safety) co_return JsonError(safety.error());
  if (route.Parameter("condensed") == "true") Condense(&*safety);
  safety->node_id = ToString(handler_->Identity().node);
  co_return Json(HttpStatus::ok, ToJson(*safety));
}

HttpResponse AdminApi::Plan(const std::string& body) const {
  const auto topology = handler_->CurrentTopology();
  if (!topology) return JsonError({Errc::kUnavailable, "this node has not joined a cluster"});
  const auto wanted = admin::FromJson<admin::MemberOperation>(body);
  if (!wanted) return JsonError(wanted.error());
  const auto staged = StagedFromAdmin(*wanted, {topology.get(), handler_->Members()});
  if (!staged) return JsonError(staged.error());
  const auto plan = PlanChange(*topology, *staged);
  if (!plan) return JsonError(plan.error());
  return Json(HttpStatus::ok, ToJson(ToAdmin(*plan)));
}

// Operations recorded in the topology are known on every node; others only on the node that ran them.
Async<HttpResponse> AdminApi::GetOperation(std::string id) {
  if (const auto repair = handler_->Repair(id)) co_return Json(HttpStatus::ok, ToJson(ToAdmin(*repair)));
  if (const auto job = backups_->Job(id)) co_return Json(HttpStatus::ok, ToJson(ToAdmin(*job)));
  const auto found = std::ranges::find(operations_, id, &admin::Operation::id);
  admin::Operation operation = found == operations_.end() ? admin::Operation{} : *found;
  const bool known = found != operations_.end();
  operation.id = id;
  const auto topology = handler_->CurrentTopology();
  if (topology && Describe({topology.get(), handler_->Members()}, &operation)) {
    if (operation.moved < operation.to_move) DescribeCopies(*topology, co_await handler_->Reports(), &operation);
    co_return Json(HttpStatus::ok, ToJson(operation));
  }
  if (!known) co_return JsonError({Errc::kNotFound, fmt::format("unknown operation '{}'", id)});
  co_return Json(HttpStatus::ok, ToJson(operation));
}

Async<HttpResponse> AdminApi::PutOperation(std::string id, std::string body) {
  if (id.empty() || id.size() > 100) {
    co_return JsonError({Errc::kInvalidArgument, "an operation id must have 1 to 100 characters"});
  }
  const std::string type = TextIn(body, "type");
  if (type == kRepair) co_return StartRepair(id, body);
  if (IsBackupOperation(type)) co_return StartBackup(id, type, body);
  if (type == kCancelBackup) {
    const Status runs = CheckNamedJobRuns(*backups_, body);
    co_return runs ? CancelBackup() : JsonError(runs.error());
  }
  if (type != kCreate && type != kCreateType && type != kDeleteType && type != kAcceptVolume && !IsChange(type)) {
    co_return JsonError(
        {Errc::kInvalidArgument,
         "expected a JSON object with \"type\": \"create\", \"create-bucket-type\", \"change-bucket-type\", "
         "\"delete-bucket-type\", "
         "\"repair\", \"join\", \"leave\", \"cancel\", \"replace\", \"capacity\", \"rebalance\", "
         "\"forget\", \"change\", \"force-topology\", \"accept-loss\", \"accept-volume\", \"backup\", "
         "\"verify-backup\", \"restore\", "
         "\"restore-tables\", \"restore-without-tables\", "
         "\"add-site\", \"share-bucket-type\", \"remove-site\", \"drain-site\", \"resume-site\", "
         "\"delete-backup\", \"delete-backups-except\" or \"cancel-backup\""});
  }
  // Changes of the topology are recorded there, on all nodes and for longer.
  const auto known = std::ranges::find(operations_, id, &admin::Operation::id);
  if (type == kCreate && known != operations_.end() && known->state != "failed")
    co_return Json(HttpStatus::ok, ToJson(*known));

  admin::Operation operation;
  operation.id = id;
  operation.type = type;
  operation.state = "running";
  Remember(operation);
  const Status done = co_await Run(&operation, std::move(body));
  if (!done) {
    operation.state = "failed";
    operation.message = done.error().message;
  }
  Remember(operation);
  if (!done) co_return JsonError(done.error());
  co_return Json(HttpStatus::ok, ToJson(operation));
}

void AdminApi::Remember(const admin::Operation& operation) {
  std::erase_if(operations_, [&operation](const admin::Operation& known) { return known.id == operation.id; });
  if (operations_.size() >= kOperationsMax) operations_.pop_front();
  operations_.push_back(operation);
}

Async<Status> AdminApi::Run(admin::Operation* operation, std::string body) {
  if (IsChange(operation->type)) co_return co_await Change(operation, std::move(body));
  Status done;
  if (operation->type == kCreate) {
    done = co_await Create(operation, std::move(body));
  } else if (operation->type == kAcceptVolume) {
    done = co_await AcceptVolumes(operation, std::move(body));
  } else {
    done = co_await CreateOrDeleteType(operation, std::move(body));
  }
  if (done) operation->state = "done";
  co_return done;
}

Async<Status> AdminApi::Change(admin::Operation* operation, std::string body) {
  auto topology = handler_->CurrentTopology();
  if (!topology) co_return Fail(Errc::kUnavailable, "this node has not joined a cluster");
  // A repeated request must not be resolved again, since its nodes may be gone by then.
  if (Describe({topology.get(), handler_->Members()}, operation)) co_return Status{};
  auto change = ChangeOf(*operation, body, {topology.get(), handler_->Members()});
  if (!change) co_return Fail(change.error());
  const auto epoch = co_await handler_->Change(std::move(*change));
  if (!epoch) co_return Fail(epoch.error());
  operation->epoch = *epoch;
  operation->state = "done";
  operation->message = fmt::format("no change necessary at epoch {}", *epoch);
  topology = handler_->CurrentTopology();
  if (topology) Describe({topology.get(), handler_->Members()}, operation);
  co_return Status{};
}

Async<Status> AdminApi::Create(admin::Operation* operation, std::string body) {
  const auto wanted = admin::FromJson<admin::CreateOperation>(body);
  if (!wanted) co_return Fail(wanted.error());
  auto request = FromAdmin(*wanted, operation->id);
  if (request && wanted->like) request = co_await sources_.sites->MakeLike(*wanted->like, *request);
  if (!request) co_return Fail(request.error());
  const auto created = co_await handler_->Create(std::move(*request));
  if (!created) co_return Fail(created.error());
  operation->cluster_id = ToString((*created)->cluster);
  operation->message =
      fmt::format("{}, {} partitions", CountText((*created)->members.size(), "member"), (*created)->partitions);
  co_return Status{};
}

Async<Status> AdminApi::AcceptVolumes(admin::Operation* operation, std::string body) {
  const auto topology = handler_->CurrentTopology();
  if (!topology) co_return Fail(Errc::kUnavailable, "this node has not joined a cluster");
  const auto wanted = admin::FromJson<admin::LossOperation>(body);
  if (!wanted) co_return Fail(wanted.error());
  Result<DeclaredLoss> loss = LossFromAdmin(*wanted, {topology.get(), handler_->Members()});
  if (!loss) co_return Fail(loss.error());
  if (Status sound = CheckLoss(*topology, *loss); !sound) co_return sound;
  // This node comes last, because it starts again.
  const NodeId self = handler_->Identity().node;
  std::ranges::partition(loss->nodes, [self](NodeId member) { return member != self; });
  for (const NodeId member : loss->nodes) {
    const Status accepted = co_await handler_->AcceptVolumeOf(member);
    if (!accepted) co_return accepted;
  }
  operation->message =
      fmt::format("{} again with what the volumes have", CountText(loss->nodes.size(), "node starts", "nodes start"));
  co_return Status{};
}

Async<Status> AdminApi::CreateOrDeleteType(admin::Operation* operation, std::string body) {
  const auto wanted = admin::FromJson<admin::CreateTypeOperation>(body);
  if (!wanted) co_return Fail(wanted.error());
  auto change = FromAdmin(*wanted, operation->id);
  if (change && operation->type == kDeleteType) {
    change->what = DeleteBucketType{wanted->name};
  } else if (const std::string_view api = ApiOfConsistentType(wanted->name);
             !api.empty() && TextIn(body, "policy").empty()) {
    change = Fail(Errc::kInvalidArgument, fmt::format("{} need the policy consistent in this bucket type", api));
  }
  if (!change) co_return Fail(change.error());
  const auto epoch = co_await handler_->Change(std::move(*change));
  if (!epoch) co_return Fail(epoch.error());
  operation->epoch = *epoch;
  operation->message = fmt::format("bucket type '{}' (epoch {})", wanted->name, *epoch);
  if (const auto topology = handler_->CurrentTopology()) operation->cluster_id = ToString(topology->cluster);
  co_return Status{};
}

}  // namespace dynamo
