#include "node/service/global/global_tables.h"

#include "common/base/error_phrases.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/global/partition_replica.h"
#include "node/service/global/replica_changes.h"
#include "node/service/global/replica_keeper.h"
#include "node/service/global/replica_server.h"
#include "node/service/global/survey.h"

namespace dynamo::table {

struct GlobalTables::Parts {
  Parts(Tables* tables, SiteLinks* links) : context(tables, links) {}

  // nullptr: this shard does not work for it.
  PartitionReplica* Find(PartitionId partition, ReplicaId self) {
    const auto found = replicas.find({self, partition});
    return found == replicas.end() ? nullptr : &found->second;
  }

  GlobalContext context;
  ReplicaServer server{&context};
  ReplicaChanges changes{&context};
  std::optional<ReplicaKeeper> keeper;
  std::map<std::pair<ReplicaId, PartitionId>, PartitionReplica> replicas;  // Of the partitions that this shard leads.
};

GlobalTables::GlobalTables(Tables* tables, consistent::Groups* groups, ShardSites* sites)
    : shard_(sites->shard), sites_(sites), parts_(std::make_unique<Parts>(tables, &sites->links)) {
  tables->WatchReplicas(std::bind_front(&GlobalTables::OnNews, this));
  sites->serve_table_call = std::bind_front(&GlobalTables::ServeSite, this);
  sites->survey_replicas = std::bind_front(&GlobalTables::SurveyAll, this);
  const SenderOf sender_of = [this](PartitionId partition, ReplicaId self, ReplicaId other) {
    const PartitionReplica* const replica = parts_->Find(partition, self);
    return replica == nullptr ? nullptr : replica->SenderTo(other);
  };
  groups->AddProcedure(consistent::ProcedureId::kSurvey,
                       [this, sender_of](const std::string&, std::string_view question, consistent::View* view) {
                         return AnswerSurvey(*shard_, question, *view, sender_of);
                       });
}

GlobalTables::~GlobalTables() = default;

ReplicaHandler& GlobalTables::handler() { return parts_->changes; }

void GlobalTables::OnTopology() {
  if (!HasSharedTables(shard_->topology()) || started_) return;
  started_ = true;
  if (shard_->ShardOf(kCatalogPartition) == shard_->env.link->self()) parts_->keeper.emplace(&parts_->context, sites_);
  parts_->context.KeepRefreshing([this] { Review(); });
  Job::Every(shard_->env.scope, shard_->env.clock, std::chrono::seconds(1), [this] { Review(); });
}

void GlobalTables::Review() {
  GlobalContext& context = parts_->context;
  std::set<std::pair<ReplicaId, PartitionId>> wanted;
  for (PartitionId partition = 0; partition < shard_->topology().partitions && !context.all().empty(); ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self() || !context.calls->TermLed(partition)) continue;
    for (const auto& [id, table] : context.all()) {
      const auto key = *wanted.emplace(table->schema().replica->id, partition).first;
      parts_->replicas.try_emplace(key, &context, *table, partition);
    }
  }
  std::erase_if(parts_->replicas,
                [&wanted](const auto& each) { return !wanted.contains(each.first) && each.second.idle(); });
  for (auto& [key, replica] : parts_->replicas) replica.Review();
  if (parts_->keeper) parts_->keeper->Review();
}

void GlobalTables::OnNews(PartitionId partition, const ProcedureContext::ReplicaNews& news) {
  if (PartitionReplica* const replica = parts_->Find(partition, news.replica)) replica->OnNews(news);
}

// After a failure the other site takes its next address. That helps only if this node is cut off from its own site.
Async<Result<peer::SiteTableReply>> GlobalTables::ServeSite(std::string site, Bytes call) {
  Result<Bytes> reply = co_await parts_->server.Serve(std::move(site), std::move(call));
  peer::SiteTableReply answer;
  if (reply) {
    answer.set_reply(*std::move(reply));
    co_return answer;
  }
  const std::vector<NodeId> members = shard_->topology().MemberIds();
  const auto members_up = std::ranges::count_if(members, [this](NodeId id) { return shard_->IsUp(id); });
  if (2 * members_up <= std::ssize(members)) co_return Fail(std::move(reply.error()));
  answer.set_code(static_cast<uint32_t>(reply.error().code));
  answer.set_error(std::move(reply.error().message));
  co_return answer;
}

Async<Result<peer::LagReport::Replicas>> GlobalTables::SurveyAll() {
  GlobalContext& context = parts_->context;
  if (!context.calls->HasMajority(kCatalogPartition))
    co_return Fail(Errc::kUnavailable, fmt::format("{} of the catalog is up", phrase::kNoMajority));
  if (Status read = co_await context.Refresh(); !read) co_return Fail(std::move(read.error()));
  const std::vector<TablePtr> tables = context.CopyOfAll();
  const std::vector<ReplicaProgress> progress = co_await Survey(context.calls, tables);
  peer::LagReport::Replicas replicas;
  for (size_t i = 0; i < tables.size(); ++i) {
    const Replication& replication = *tables[i]->definition.replication;
    for (const ReplicaProgress::Toward& toward : progress[i].others) {
      const ListedReplica& other = *replication.shared.Find(toward.other);
      peer::LagReport::Replica* const replica = replicas.add_all();
      replica->set_id(other.id);
      replica->set_site(other.site);
      replica->set_table(tables[i]->definition.name);
      replica->set_phase(static_cast<uint32_t>(other.phase));
      replica->set_own_phase(static_cast<uint32_t>(replication.phase()));
      replica->set_lag(other.phase == ReplicaPhase::kStale ? kUnknownAge : toward.lag);
      replica->set_walks(toward.walks);
      replica->set_error(toward.error);
    }
  }
  co_return replicas;
}

}  // namespace dynamo::table
