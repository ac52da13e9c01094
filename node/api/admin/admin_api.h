// The admin API of a node: health, metrics, and its view of the cluster as JSON; the same of other members; and the
// console, a page that shows all of it (console_files.h).
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/admin/exports.h"
#include "common/admin/findings.h"
#include "common/admin/types.h"
#include "common/base/metrics.h"
#include "node/api/admin/admin_auth.h"
#include "node/api/admin/checkup.h"
#include "node/api/admin/statistics_history.h"
#include "node/api/audit/audit_trail.h"
#include "node/api/http/http_server.h"
#include "node/api/net/pacer.h"
#include "node/api/riak/http/http_api.h"
#include "node/api/riak/http/http_route.h"
#include "node/api/usage/node_usage.h"
#include "node/env/async/async.h"
#include "node/env/handler/admin_handler.h"
#include "node/env/handler/backup_handler.h"
#include "node/env/handler/site_handler.h"
#include "node/env/handler/table_handler.h"

namespace dynamo {

class RecoveryHandler;

// Use it on the thread of shard 0 only. Must outlive all running requests.
class AdminApi {
 public:
  using AskDisk = std::function<admin::Disk()>;
  // What the API serves. All outlive it.
  struct Sources {
    AdminHandler* handler = nullptr;
    BackupHandler* backups = nullptr;
    const Metrics* metrics = nullptr;
    AskDisk disk = {};
    const StatisticsHistory* history = nullptr;
    uint32_t cores = 1;              // That the node may use.
    ClientAuth* users = nullptr;     // nullptr: clients need no credentials.
    bool in_pod = false;             // Whether the node runs on Kubernetes.
    std::string pod_namespace = {};  // Empty: unknown.
    // As DynamodbApi::Describe and AnswerConsole; for /tables and /client/dynamodb.
    std::function<Async<Result<std::string>>(std::string)> describe_table = {};
    std::function<Async<HttpResponse>(HttpRequest, std::shared_ptr<const User>, std::string)> read_tables = {};
    SiteHandler* sites = nullptr;
    usage::NodeUsage* usage = nullptr;
    std::function<Result<Bytes>(std::string_view)> keep_limits = {};  // As usage::RateLimits::Answer.
    std::map<std::string, std::string> addresses = {};  // Of the client ports, by the names of their protocols.
    Checkup::Setup setup = {};
    const AdminAuth* auth = nullptr;  // nullptr: authentication is off.
    RecoveryHandler* recovery = nullptr;
    const ClientRegister* client_register = nullptr;
    const table::TableHandler* tables = nullptr;
    // As in dynamodb/recovery/export_orders.h; for /exports.
    std::function<Async<Result<admin::Export>>(admin::ExportOrder)> start_export = {};
    std::function<Async<Result<admin::Export>>(std::string)> load_export = {};
    // As DynamodbApi::Administer; for /table-operations.
    std::function<Async<Result<std::string>>(std::string, std::string, Requester)> administer_table = {};
    AuditTrail* audit = nullptr;  // nullptr: the audit is off.
  };
  explicit AdminApi(Sources sources)
      : handler_(sources.handler), backups_(sources.backups), sources_(std::move(sources)) {}

  Async<HttpResponse> Answer(HttpRequest request);
  // Like Answer, for a request that has passed the AdminGate. Also answers /client/PATH,
  // as the HTTP port answers PATH, with the user's credentials from the header Client-Authorization; and
  // /client/by-name/RESOURCE: see TargetByNames. `clients` is of the connection; nullptr: there is no /client/.
  Async<HttpAnswer> AnswerOn(std::shared_ptr<Connection> connection, HttpApi* clients, HttpRequest request,
                             std::string administrator = {});
  // Answers a call that another member passes on: see AdminHandler::SetAdminApi.
  Async<AdminReply> AnswerMember(AdminCall call);
  // Makes /readyz report that the node is not ready.
  void SetStopping() { stopping_ = true; }

 private:
  HttpResponse AnswerRead(const std::string& path);
  Async<HttpAnswer> AnswerClient(std::shared_ptr<Connection> connection, HttpApi* clients, HttpRequest request);
  // Audits the request. The texts of `requester` outlive the call.
  Async<HttpResponse> AnswerChange(HttpRequest request, Requester requester);
  // Of all members. `user`: nullptr if the reader is none.
  Async<HttpResponse> Usage(HttpRoute route, std::shared_ptr<const User> user);
  // An empty name lists all tables.
  Async<HttpResponse> DescribeTable(std::string name);
  Async<HttpResponse> StartExport(std::string body);
  Async<HttpResponse> GetExport(std::string id);
  // /nodes/NODE/PATH: what the member answers to PATH; *: what each member answers.
  Async<HttpResponse> CallMembers(HttpRequest request);
  Async<HttpResponse> CallAllMembers(AdminCall call);
  HttpResponse TopologyUnless(std::string_view known_tags) const;
  admin::Statistics FiguresSince(uint64_t since_ms) const;
  HttpResponse Statistics(const HttpRoute& route) const;
  // These three are in admin_findings.cc.
  Checkup OwnCheckup() const;
  Async<Result<admin::Findings>> Findings(bool with_checklist);
  Async<bool> HasTablesWithoutLog();
  HttpResponse ListOperations() const;
  Async<HttpResponse> Locate(HttpRoute route);
  Async<HttpResponse> PutOperation(std::string id, std::string body);
  Async<HttpResponse> Roots(HttpRoute route);
  HttpResponse StartRepair(const std::string& id, const std::string& body);
  HttpResponse StartBackup(const std::string& id, const std::string& type, const std::string& body);
  HttpResponse CancelBackup();
  Async<HttpResponse> ListBackups(HttpRoute route);
  Async<HttpResponse> GetLog(HttpRoute route);
  Async<HttpResponse> PutLog(std::string body);
  Async<HttpResponse> GetOperation(std::string id);
  Async<HttpResponse> Safety(HttpRoute route);
  HttpResponse Plan(const std::string& body) const;
  void Remember(const admin::Operation& operation);
  Async<Status> Run(admin::Operation* operation, std::string body);
  Async<Status> Change(admin::Operation* operation, std::string body);
  Async<Status> Create(admin::Operation* operation, std::string body);
  Async<Status> AcceptVolumes(admin::Operation* operation, std::string body);
  Async<Status> CreateOrDeleteType(admin::Operation* operation, std::string body);

  AdminHandler* const handler_;
  BackupHandler* const backups_;
  const Sources sources_;
  // The metrics and a compressed file of the console take up to 2 ms each, and need no credentials.
  // A request that waits keeps its connection's slot, and the health checks need some: the smallest node has 64.
  // Through a proxy, a browser asks for all files of the console at once.
  Pacer open_pages_{std::chrono::milliseconds(10), /*waiting_max=*/32};
  bool stopping_ = false;
  std::deque<admin::Operation> operations_;  // The last kOperationsMax operations, oldest first.
  static constexpr size_t kOperationsMax = 100;
  // Asks a member for its Checkup. It has no slash, and so /nodes/ cannot name it.
  static constexpr char kCheckupTarget[] = "checkup";
};

}  // namespace dynamo
