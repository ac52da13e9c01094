// GET /findings: collects what the members know.
#include <algorithm>
#include <iterator>
#include <utility>

#include "common/admin/json.h"
#include "node/api/admin/admin_api.h"
#include "node/api/admin/admin_backups.h"
#include "node/api/admin/admin_convert.h"
#include "node/api/admin/admin_member_changes.h"
#include "node/api/admin/admin_sites.h"
#include "node/api/admin/findings.h"
#include "node/env/handler/recovery_handler.h"

namespace dynamo {
namespace {

// Of GET /tables.
struct NamesOfTables {
  std::vector<std::string> tables;

  void Visit(auto& v) { v("tables", tables); }
};

Result<Checkup> CheckupIn(const Result<AdminReply>& reply) {
  if (!reply) return Fail(reply.error());
  if (reply->status != static_cast<unsigned>(HttpStatus::ok)) return Fail(Errc::kUnavailable, reply->body);
  return admin::FromJson<Checkup>(reply->body);
}

}  // namespace

Checkup AdminApi::OwnCheckup() const {
  Checkup own = Checkup::Of(FiguresSince(0));
  own.unreached = handler_->Identity().unreached;
  own.setup = sources_.setup;
  own.has_users = sources_.users != nullptr;
  own.admins_need_credentials = own.has_users || (sources_.auth != nullptr && !sources_.auth->IsOpen());
  if (sources_.client_register != nullptr)
    own.clients = sources_.client_register->Report(std::chrono::steady_clock::now());
  for (const BackupProgress& progress : backups_->Jobs()) {
    if (admin::Backup job = ToAdmin(progress); job.type == "backup" && job.state == "done")
      own.backup_url = std::move(job.url);
  }
  return own;
}

// False also if the catalog does not answer, for which there are other findings.
Async<bool> AdminApi::HasTablesWithoutLog() {
  if (sources_.recovery == nullptr || !sources_.describe_table) co_return false;
  const auto log = co_await sources_.recovery->ReadLog();
  if (!log || !log->url.empty()) co_return false;
  const auto described = co_await sources_.describe_table("");
  const auto names = described.and_then(admin::FromJson<NamesOfTables>);
  co_return names && !names->tables.empty();
}

Async<Result<admin::Findings>> AdminApi::Findings(bool with_checklist) {
  const auto topology = handler_->CurrentTopology();
  if (!topology)
    co_return Fail(Errc::kUnavailable, "this node has not joined a cluster: create one with dynamoctl cluster create");
  const std::vector<NodeId> ids = topology->MemberIds();
  const auto replies = co_await handler_->CallMembers(ids, {"GET", kCheckupTarget, ""});
  const KnownNodes known{topology.get(), handler_->Members()};
  ExaminedCluster cluster{{}, ToAdmin(*topology)};
  admin::Findings all;
  for (admin::Member& member : ToAdmin(handler_->Identity().node, known.nodes, topology.get()).members) {
    if (member.state.empty()) continue;
    const auto asked = std::ranges::find(ids, member.id, [](NodeId id) { return ToString(id); });
    Result<Checkup> checkup = asked == ids.end() ? Fail(Errc::kUnavailable, "it is no member")
                                                 : CheckupIn(replies[static_cast<size_t>(asked - ids.begin())]);
    if (checkup && !checkup->backup_url.empty()) all.backup_url = checkup->backup_url;
    cluster.members.push_back({std::move(member), std::move(checkup)});
  }
  std::ranges::sort(cluster.members, {}, [](const ExaminedCluster::Member& one) { return one.member.name; });
  if (const auto safety = SafetyWithout("", known, {}))
    cluster.without_majority = admin::PartitionsWithoutMajority(*safety, cluster.topology);
  cluster.change.id = cluster.topology.change_id;
  if (!cluster.change.id.empty()) Describe(known, &cluster.change);
  if (cluster.topology.site && sources_.sites != nullptr) {
    const auto sites = co_await sources_.sites->Report();
    if (sites) cluster.sites = ToAdmin(*topology, *sites);
  }
  if (sources_.in_pod) cluster.pod_namespace = sources_.pod_namespace;
  if (sources_.recovery != nullptr) cluster.log = ToAdmin(sources_.recovery->LastSeenLog());
  if (with_checklist) cluster.has_tables_without_log = co_await HasTablesWithoutLog();

  all.findings = FindingsOfHealth(cluster);
  if (with_checklist) std::ranges::move(FindingsOfChecklist(cluster), std::back_inserter(all.findings));
  admin::SortWorstFirst(&all.findings);
  co_return all;
}

}  // namespace dynamo
