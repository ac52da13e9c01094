// Blocking client for the admin API of a node, for tools and tests.
#pragma once

#include <boost/json/serialize.hpp>
#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "common/admin/exports.h"
#include "common/admin/findings.h"
#include "common/admin/http_client.h"
#include "common/admin/json.h"
#include "common/admin/sites.h"
#include "common/admin/types.h"
#include "common/admin/unsecured_clients.h"
#include "common/admin/usage.h"
#include "common/base/result.h"

namespace dynamo::admin {

// Errors of all calls: kUnavailable (no connection; the message names the endpoint), kTimeout, or the
// error that the node returned.
class Client {
 public:
  struct Reply {
    int status = 0;
    std::string body;
  };
  // Sends one request and returns the response; an error means that there was none.
  using Exchange =
      std::function<Result<Reply>(const std::string& method, const std::string& path, const std::string& body)>;

  // If the endpoint's name has several addresses, as one that all pods share, see FirstReachable.
  explicit Client(const Endpoint& endpoint, std::chrono::milliseconds timeout = std::chrono::seconds(15));
  // A client that does not use HTTP.
  explicit Client(Exchange exchange) : exchange_(std::move(exchange)) {}

  // Asks the first of these nodes that can be reached, and stays with it: only that node knows its jobs.
  static Exchange FirstReachable(std::vector<Exchange> nodes);

  Result<Identity> GetIdentity();
  Result<Members> GetMembers();
  Result<Topology> GetTopology();
  Result<Hints> GetHints();
  Result<Disk> GetDisk();
  Result<Sites> GetSites();
  // kNotFound: the node is of a release that cannot serve users and anonymous clients together.
  Result<UnsecuredClients> GetUnsecuredClients();
  Result<Location> Locate(const std::string& type, const std::string& bucket, const std::string& key);
  // Whether /readyz reports the node as ready.
  Result<bool> IsReady();
  // Progress of the operation, as an Operation, a Repair or a Backup.
  template <class Progress = Operation>
  Result<Progress> GetOperation(const std::string& operation_id) {
    return Ask("GET", "/operations/" + operation_id).and_then(FromJson<Progress>);
  }
  // Starts an operation of this type, for example a MemberOperation, and returns its progress. It may still run after
  // the response. Repeating a call with the same operation_id has no further effect.
  template <class Progress = Operation>
  Result<Progress> Start(const std::string& operation_id, const std::string& type, const auto& parameters) {
    boost::json::value body = ToJson(parameters);
    body.get_object()["type"] = TypeToSend(type, parameters);
    return Ask("PUT", "/operations/" + operation_id, boost::json::serialize(body)).and_then(FromJson<Progress>);
  }
  // The backups in the folder or S3 bucket.
  Result<Backups> GetBackups(const std::string& url);
  // `last_seen`: as the node has last read it, which needs no majority.
  Result<BackupLog> GetBackupLog(bool last_seen = false);
  // Starts, changes or stops the log. A repetition changes nothing.
  Result<BackupLog> SetBackupLog(const BackupLogSettings& settings);
  Result<Export> StartExport(const ExportOrder& order);
  Result<Export> GetExport(const std::string& id);
  // Whether all data stays available without the node; empty: in the present state. `condensed`: one N may stand for
  // all others.
  Result<Safety> GetSafety(const std::string& without, bool condensed = true);
  // With those of the production checklist.
  Result<Findings> GetFindings();
  Result<Plan> GetPlan(const MemberOperation& staged);
  // The JSON of one table, or for an empty name that of the list.
  Result<std::string> GetTables(const std::string& name);
  // Runs an operation of DynamoDB's API on the definition of a table, such as "UpdateTable". Both texts are its JSON.
  Result<std::string> RunTableOperation(const std::string& operation, const std::string& parameters) {
    return Ask("PUT", "/table-operations/" + operation, parameters);
  }
  // `table`: only that one; empty: all. `as_user`: with the keys that the endpoint's user may see.
  Result<Usage> GetUsage(const std::string& table, bool as_user);
  // The text of /metrics.
  Result<std::string> GetMetrics();

 private:
  static std::string TypeToSend(const std::string& type, const auto& /*parameters*/) { return type; }
  static std::string TypeToSend(const std::string& type, const BackupOperation& operation) {
    return type == "restore" ? operation.RestoreType() : type;
  }
  Result<std::string> Ask(const std::string& method, const std::string& path, const std::string& body = "");

  Exchange exchange_;
};

}  // namespace dynamo::admin
