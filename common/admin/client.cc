#include "common/admin/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <memory>
#include <utility>

#include "common/admin/http_client.h"
#include "common/base/text.h"

namespace dynamo::admin {
namespace {

std::string ErrorText(const Client::Reply& reply) {
  boost::system::error_code error;
  const boost::json::value parsed = boost::json::parse(reply.body, error);
  if (!error && parsed.is_object()) {
    const boost::json::value* text = parsed.get_object().if_contains("error");
    if (text != nullptr && text->is_string()) return std::string(text->get_string());
  }
  const std::string_view text = Trimmed(reply.body);
  return text.empty() ? fmt::format("HTTP status {}", reply.status) : std::string(text);
}

Result<std::string> BodyOf(Result<Client::Reply> reply) {
  if (!reply) return Fail(reply.error());
  if (reply->status / 100 != 2) return Fail(CodeOf(reply->status), ErrorText(*reply));
  return std::move(reply->body);
}

Client::Exchange OverHttp(HttpClient client) {
  return [http = std::make_shared<HttpClient>(std::move(client))](const std::string& method, const std::string& path,
                                                                  const std::string& body) -> Result<Client::Reply> {
    http::Request request{method, path, {{"Connection", "close"}}, body};
    if (!body.empty()) request.headers.emplace_back("Content-Type", "application/json");
    auto answer = http->Send(request);
    if (!answer) return Fail(std::move(answer.error()));
    // Older nodes may send names that are not valid UTF-8.
    return Client::Reply{answer->status, ReplaceInvalidUtf8(std::move(answer->body))};
  };
}

Client::Exchange OverHttp(const Endpoint& endpoint, std::chrono::milliseconds timeout) {
  std::vector<Client::Exchange> nodes;
  for (const std::string& address : AddressesOf(endpoint)) {
    nodes.push_back(OverHttp(HttpClient(endpoint, timeout, address)));
  }
  if (nodes.empty()) return OverHttp(HttpClient(endpoint, timeout));
  return Client::FirstReachable(std::move(nodes));
}

}  // namespace

Client::Client(const Endpoint& endpoint, std::chrono::milliseconds timeout) : exchange_(OverHttp(endpoint, timeout)) {}

Client::Exchange Client::FirstReachable(std::vector<Exchange> nodes) {
  return [nodes = std::move(nodes), reached = false](const std::string& method, const std::string& path,
                                                     const std::string& body) mutable {
    for (size_t tried = 1;; ++tried) {
      auto reply = nodes.front()(method, path, body);
      reached = reached || reply || reply.error().code != Errc::kUnavailable;
      if (reached || tried == nodes.size()) return reply;
      std::ranges::rotate(nodes, nodes.begin() + 1);
    }
  };
}

Result<std::string> Client::Ask(const std::string& method, const std::string& path, const std::string& body) {
  return BodyOf(exchange_(method, path, body));
}

Result<Identity> Client::GetIdentity() { return Ask("GET", "/identity").and_then(FromJson<Identity>); }
Result<UnsecuredClients> Client::GetUnsecuredClients() {
  return Ask("GET", "/clients").and_then(FromJson<UnsecuredClients>);
}
Result<Members> Client::GetMembers() { return Ask("GET", "/members").and_then(FromJson<Members>); }
Result<Topology> Client::GetTopology() { return Ask("GET", "/topology").and_then(FromJson<Topology>); }
Result<Hints> Client::GetHints() { return Ask("GET", "/hints").and_then(FromJson<Hints>); }
Result<Sites> Client::GetSites() { return Ask("GET", "/sites").and_then(FromJson<Sites>); }
Result<Disk> Client::GetDisk() { return Ask("GET", "/disk").and_then(FromJson<Disk>); }
Result<std::string> Client::GetTables(const std::string& name) { return Ask("GET", "/tables/" + PercentEncode(name)); }

Result<Usage> Client::GetUsage(const std::string& table, bool as_user) {
  return Ask("GET", fmt::format("{}/usage?table={}", as_user ? "/client" : "", PercentEncode(table)))
      .and_then(FromJson<Usage>);
}

Result<std::string> Client::GetMetrics() { return Ask("GET", "/metrics"); }

Result<Location> Client::Locate(const std::string& type, const std::string& bucket, const std::string& key) {
  return Ask("GET", fmt::format("/locate?type={}&bucket={}&key={}", PercentEncode(type), PercentEncode(bucket),
                                PercentEncode(key)))
      .and_then(FromJson<Location>);
}

Result<bool> Client::IsReady() {
  const auto reply = exchange_("GET", "/readyz", "");
  if (reply && (reply->status == 200 || reply->status == 503)) return reply->status == 200;
  return Fail(BodyOf(reply).error());
}

Result<Backups> Client::GetBackups(const std::string& url) {
  return Ask("GET", "/backups?url=" + PercentEncode(url)).and_then(FromJson<Backups>);
}

Result<BackupLog> Client::GetBackupLog(bool last_seen) {
  return Ask("GET", last_seen ? "/backup-log?lastSeen=true" : "/backup-log").and_then(FromJson<BackupLog>);
}

Result<BackupLog> Client::SetBackupLog(const BackupLogSettings& settings) {
  return Ask("PUT", "/backup-log", boost::json::serialize(ToJson(settings))).and_then(FromJson<BackupLog>);
}

Result<Export> Client::StartExport(const ExportOrder& order) {
  return Ask("PUT", "/exports", boost::json::serialize(ToJson(order))).and_then(FromJson<Export>);
}

Result<Export> Client::GetExport(const std::string& id) {
  return Ask("GET", "/exports/" + PercentEncode(id)).and_then(FromJson<Export>);
}

Result<Safety> Client::GetSafety(const std::string& without, bool condensed) {
  return Ask("GET", fmt::format("/safety?condensed={}&without={}", condensed, PercentEncode(without)))
      .and_then(FromJson<Safety>);
}

Result<Findings> Client::GetFindings() { return Ask("GET", "/findings?checklist=true").and_then(FromJson<Findings>); }

Result<Plan> Client::GetPlan(const MemberOperation& staged) {
  return Ask("PUT", "/plan", boost::json::serialize(ToJson(staged))).and_then(FromJson<Plan>);
}

}  // namespace dynamo::admin
