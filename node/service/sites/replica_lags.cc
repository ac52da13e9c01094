#include "node/service/sites/replica_lags.h"

#include <fmt/format.h>

#include <set>

#include "node/core/table/definition.h"

namespace dynamo {
namespace {

bool IsPhase(uint32_t number, table::ReplicaPhase phase) { return number == static_cast<uint32_t>(phase); }

SiteStatus::Table::State StateOfReplica(const peer::LagReport::Replica& replica) {
  using enum SiteStatus::Table::State;
  const auto is_either = [&replica](table::ReplicaPhase phase) {
    return IsPhase(replica.phase(), phase) || IsPhase(replica.own_phase(), phase);
  };
  if (IsPhase(replica.own_phase(), table::ReplicaPhase::kStale)) return kStaleHere;
  if (is_either(table::ReplicaPhase::kStale)) return kStale;
  if (is_either(table::ReplicaPhase::kLeaving)) return kLeaving;
  if (is_either(table::ReplicaPhase::kJoining)) return kSeeding;
  return replica.walks() > 0 ? kComparing : kReplicating;
}

}  // namespace

void ReplicaLags::Learn(const peer::LagReport::Replicas& replicas, TimePoint asked) {
  const TimePoint listed = TimeOfAge(replicas.age(), asked);
  if (listed > listed_) {
    std::map<uint64_t, Known> earlier = std::exchange(replicas_, {});
    for (const peer::LagReport::Replica& replica : replicas.all())
      replicas_[replica.id()] = {replica, earlier[replica.id()].through};
    listed_ = listed;
    failure_.clear();
  }
  for (const peer::LagReport::Replica& replica : replicas.all()) {
    const auto known = replicas_.find(replica.id());
    if (known != replicas_.end())
      known->second.through = std::max(known->second.through, TimeOfAge(replica.lag(), asked));
  }
}

void ReplicaLags::AddTo(peer::LagReport* report, TimePoint now) const {
  if (listed_ == kSinceEver) return;
  report->mutable_replicas()->set_age(AgeOf(listed_, now));
  for (const auto& [id, known] : replicas_) {
    peer::LagReport::Replica* const replica = report->mutable_replicas()->add_all();
    *replica = known.replica;
    replica->set_lag(AgeOf(known.through, now));
  }
}

TimePoint ReplicaLags::ThroughOf(const std::string& site) const {
  TimePoint through = listed_;
  for (const auto& [id, known] : replicas_) {
    if (known.replica.site() == site && !IsPhase(known.replica.phase(), table::ReplicaPhase::kJoining))
      through = std::min(through, known.through);
  }
  return through;
}

void ReplicaLags::Describe(TimePoint asked, SiteStatus* status) const {
  if (status->why.empty() && !failure_.empty()) status->why = "the global tables are unknown: " + failure_;
  for (const auto& [id, known] : replicas_) {
    const peer::LagReport::Replica& replica = known.replica;
    if (replica.site() != status->name) continue;
    SiteStatus::Table& table = status->tables.emplace_back(replica.table(), StateOfReplica(replica));
    if (known.through != kSinceEver) table.lag = Duration(AgeOf(known.through, asked));
    table.why = replica.error();
    status->gaps = std::max(status->gaps, replica.walks());
    if (status->why.empty() && !table.why.empty()) status->why = fmt::format("table {}: {}", table.name, table.why);
  }
  std::ranges::sort(status->tables, {}, &SiteStatus::Table::name);
}

int64_t ReplicaLags::StaleHere() const {
  std::set<std::string> tables;
  for (const auto& [id, known] : replicas_) {
    if (IsPhase(known.replica.own_phase(), table::ReplicaPhase::kStale)) tables.insert(known.replica.table());
  }
  return std::ssize(tables);
}

}  // namespace dynamo
