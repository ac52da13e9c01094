#include "node/service/admin/node_admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/env/async/shard_call.h"
#include "node/env/async/task_group.h"
#include "node/service/admin/locate.h"
#include "node/service/admin/report_codec.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

constexpr size_t kRepairsKept = 100;

using State = RepairProgress::State;

RepairProgress SumOf(const std::string& id, const std::map<ShardIndex, RepairProgress>& shards) {
  RepairProgress sum;
  sum.operation_id = id;
  sum.state = State::kDone;
  for (const auto& [index, shard] : shards) {
    if (shard.state == State::kRunning) sum.state = State::kRunning;
    sum.exchanges += shard.exchanges;
    sum.exchanges_done += shard.exchanges_done;
    sum.exchanges_failed += shard.exchanges_failed;
    sum.leaves_differing += shard.leaves_differing;
    sum.keys_repaired += shard.keys_repaired;
    sum.keys_failed += shard.keys_failed;
    if (sum.began_us == 0) sum.began_us = shard.began_us;
    sum.ended_us = std::max(sum.ended_us, shard.ended_us);
  }
  if (sum.state == State::kRunning) sum.ended_us = 0;
  return sum;
}

struct StateHere {
  CopyShares copies;
  uint64_t bytes_per_second = 0;
  std::optional<uint64_t> unowned;
};

// The nodes that the change would make members.
std::vector<Member> NewcomersOf(const TopologyChange& change) {
  if (const auto* members = std::get_if<ChangeMembers>(&change.what)) return members->join;
  if (const auto* replace = std::get_if<ReplaceMember>(&change.what)) return {replace->with};
  return {};
}

// Sets ChangeSites::has_keys for the first share of a type. `change` outlives the call.
Async<Status> LookForKeys(Shard* shard, ChangeSites* change) {
  const ShardContext& here = shard->context();
  if (change->kind != ChangeSites::Kind::kShare) co_return Status{};
  if (Status serving = here.CheckServing(); !serving) co_return serving;
  const BucketType* const type = here.topology().FindType(change->type);
  if (type == nullptr || type->consistent() || here.sites().SharingOf(change->type) != nullptr) co_return Status{};
  const TimePoint deadline = here.Now() + here.config->request_timeout;
  for (ListRequest request{change->type, {}, {}, {}};;) {
    const Result<NamePage> buckets = co_await shard->listings().List(request, deadline);
    if (!buckets)
      co_return Fail(Errc::kUnavailable, "cannot tell whether the bucket type has keys: " + buckets.error().message);
    change->has_keys = !buckets->names.empty();
    if (change->has_keys || !buckets->more) co_return Status{};
    request.after = buckets->through;
  }
}

// On the shard's own thread.
Async<Result<StateHere>> StateHereOf(Shard* shard) {
  co_return StateHere{shard->transfer().Copies(), shard->transfer().copied_per_second(), shard->unowned().left()};
}

}  // namespace

void NodeAdmin::SetMembership(Membership* membership, TopologyConsensus* topology_consensus,
                              SetBucketProperties set_properties) {
  membership_ = membership;
  consensus_ = topology_consensus;
  type_deletion_.emplace(
      shards_, [this](TopologyChange change) { return consensus_->Change(std::move(change)); },
      std::move(set_properties));
  type_deletion_->OnTopology();
  shards_->front()->peer_handlers().Add(this, &NodeAdmin::OnReportGet);
  shards_->front()->peer_handlers().Add(this, &NodeAdmin::OnAdminCall);
  shards_->front()->peer_handlers().Add(shards_->front()->context().env.scope, this, &NodeAdmin::AcceptOwnVolume);
}

void NodeAdmin::OnTopology() {
  if (type_deletion_) type_deletion_->OnTopology();
}

void NodeAdmin::OnLostObjects(ShardIndex shard, bool lacks) {
  if (lacks) {
    with_lost_objects_.insert(shard);
  } else {
    with_lost_objects_.erase(shard);
  }
}

std::string NodeAdmin::StateOfMember() const {
  const ShardContext& here = shards_->front()->context();
  if (rolled_back_) return "rolled back";
  if (!Serving()) return "starting";
  if (StorageFailed()) return "storage failed";
  if (here.departing()) return "leaving";
  if (!here.CheckClock()) return "wrong clock";
  return with_lost_objects_.empty() ? "normal" : "damaged";
}

NodeIdentity NodeAdmin::Identity() const {
  NodeIdentity identity;
  identity.node = identity_.node;
  identity.boot_number = identity_.boot_number;
  const auto topology = CurrentTopology();
  identity.empty_volume = membership_ != nullptr && membership_->empty_volume();
  if (topology != nullptr) identity.cluster = topology->cluster;
  if (topology == nullptr) {
    identity.state = "empty";
  } else if (Removed()) {
    identity.state = "removed";
  } else {
    const ShardContext& here = shards_->front()->context();
    identity.state = StateOfMember();
    // A member that has just started answers indirect probes first.
    constexpr Duration kUnreachedMin = std::chrono::seconds(15);
    if (here.view() == nullptr) return identity;
    for (const Member& member : topology->members) {
      const auto since = here.view()->reached_by_others.find(member.id);
      if (since != here.view()->reached_by_others.end() && here.Now() - since->second >= kUnreachedMin)
        identity.unreached.push_back(member.name);
    }
  }
  return identity;
}

bool NodeAdmin::Ready() const {
  const ShardContext& here = shards_->front()->context();
  return Serving() && !StorageFailed() && !here.departing() && here.CheckClock().has_value();
}

bool NodeAdmin::StorageFailed() const { return shards_->front()->context().env.storage->refuses_writes(); }

bool NodeAdmin::Serving() const { return CurrentTopology() != nullptr && !rolled_back_ && !Removed() && !Starting(); }

bool NodeAdmin::Starting() const { return !rolled_back_ && std::ranges::count(serving_, false) > 0; }

bool NodeAdmin::Intact() const { return Serving() && !StorageFailed() && with_lost_objects_.empty(); }

bool NodeAdmin::Removed() const { return shards_->front()->context().removed(); }

std::shared_ptr<const Topology> NodeAdmin::CurrentTopology() const {
  const ClusterViewPtr& view = shards_->front()->context().view();
  return view == nullptr ? nullptr : view->topology;
}

std::vector<NodeInfo> NodeAdmin::Members() const {
  std::vector<NodeInfo> members;
  if (const ClusterViewPtr& view = shards_->front()->context().view()) {
    for (const auto& [id, info] : view->nodes) members.push_back(info);
  }
  return members;
}

std::vector<HintCount> NodeAdmin::Hints() const {
  std::map<NodeId, HintCount> sums;
  for (const std::vector<HintCount>& counts : hints_) {
    for (const HintCount& count : counts) {
      HintCount& sum = sums[count.owner];
      sum.owner = count.owner;
      sum.hints += count.hints;
      sum.bytes += count.bytes;
    }
  }
  std::vector<HintCount> all;
  all.reserve(sums.size());
  for (const auto& [owner, count] : sums) all.push_back(count);
  return all;
}

Async<Result<KeyLocation>> NodeAdmin::Locate(ObjectKey key) {
  ShardContext& here = shards_->front()->context();
  if (!Serving()) co_return Fail(Errc::kUnavailable, "this node has not joined a cluster, or is starting");
  if (Status open = CheckOpenToClients(here, key); !open) co_return Fail(std::move(open.error()));
  const KeyPtr placed = PlaceOnRing(std::move(key), here.topology());
  const ShardIndex index = here.ShardOf(placed->partition);
  Shard* owner = (*shards_)[index].get();
  ShardWork<Result<KeyLocation>> work = [owner, placed] { return LocateKey(owner, placed); };
  const TimePoint deadline = here.Now() + here.config->request_timeout_max;
  co_return co_await CallShard<Result<KeyLocation>>(here.env, owner->context().env, index, deadline, std::move(work));
}

Async<Result<std::shared_ptr<const Topology>>> NodeAdmin::Create(CreateCluster request) {
  if (membership_ == nullptr) co_return Fail(Errc::kUnavailable, "this node is starting");
  co_return co_await membership_->Create(std::move(request));
}

// Resumes when all shards have the present view, which was posted to them before: a change that is reported as done is
// in effect here.
Async<> NodeAdmin::AwaitShards() {
  ShardContext& here = shards_->front()->context();
  for (ShardIndex index = 1; index < shards_->size(); ++index) {
    ShardWork<Status> nothing = []() -> Async<Status> { co_return Status{}; };
    const TimePoint deadline = here.Now() + here.config->request_timeout;
    static_cast<void>(
        co_await CallShard<Status>(here.env, (*shards_)[index]->context().env, index, deadline, std::move(nothing)));
  }
}

Async<Result<uint64_t>> NodeAdmin::Change(TopologyChange change) {
  if (consensus_ == nullptr) co_return Fail(Errc::kUnavailable, "this node is starting");
  // Other removed nodes might agree to the change, and the cluster would never learn of it.
  if (Removed()) co_return Fail(shards_->front()->context().WhyNotServing());
  Shard& here = *shards_->front();
  if (here.context().config->membership.stays_alone && !NewcomersOf(change).empty())
    co_return Fail(Errc::kUnsupported, "this node runs with --local, so no other node can join it");
  if (here.context().has_topology()) {
    const Status may_join = CheckMayJoin(*here.context().view(), NewcomersOf(change));
    if (!may_join) co_return Fail(may_join.error());
  }
  if (auto* sites = std::get_if<ChangeSites>(&change.what)) {
    sites->own_name = here.context().config->site_name;
    sites->context_secret = DrawSecret(*here.context().env.random);
    if (Status known = co_await LookForKeys(&here, sites); !known) co_return Fail(std::move(known.error()));
  }
  if (auto* create = std::get_if<CreateBucketType>(&change.what)) {
    if (Status free = co_await type_deletion_->CheckNameIsFree(create); !free) co_return Fail(std::move(free.error()));
  }
  Async<Result<uint64_t>> decision = std::holds_alternative<DeleteBucketType>(change.what)
                                         ? type_deletion_->Delete(std::move(change))
                                         : consensus_->Change(std::move(change));
  const Result<uint64_t> epoch = co_await std::move(decision);
  if (epoch) co_await AwaitShards();
  co_return epoch;
}

Async<Status> NodeAdmin::AcceptVolumeOf(NodeId member) {
  LocalShard& here = shards_->front()->context();
  const TimePoint deadline = here.Now() + here.config->request_timeout;
  Async<Result<peer::Done>> call =
      member == here.self ? AcceptOwnVolume({}) : here.peers.Call<peer::Done>(member, peer::AcceptVolume(), deadline);
  const Result<peer::Done> accepted = co_await std::move(call);
  co_return accepted ? Status() : Fail(accepted.error());
}

Async<Result<peer::Done>> NodeAdmin::AcceptOwnVolume(peer::AcceptVolume /*request*/) {
  const ShardContext& here = shards_->front()->context();
  if (Removed()) co_return Fail(here.WhyNotServing());
  if (!rolled_back_ && with_lost_objects_.empty())
    co_return Fail(Errc::kConflict, "the volume of " + here.config->self.name + " is not known to have lost anything");
  if (Status stored = co_await MarkLossAccepted(here.env); !stored) co_return Fail(stored.error());
  here.env.log.Warn("volume_loss_accepted node={}", ToString(here.self));
  restart_();
  co_return peer::Done();
}

// ---- Repairs

Status NodeAdmin::MayRepair(std::optional<PartitionId> partition) const {
  if (!Serving()) return Fail(Errc::kUnavailable, "this node has not joined a cluster, or is starting");
  const auto topology = CurrentTopology();
  if (!partition) return {};
  if (*partition >= topology->partitions) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("no partition {}: there are {}, from 0 on", *partition, topology->partitions));
  }
  const PreferenceList list = WalkRing(*topology, *partition, topology->LargestN());
  if (list.Owns(identity_.node)) return {};
  std::string owners;
  for (const NodeId owner : list.owners) {
    const Member* member = topology->Find(owner);
    owners += (owners.empty() ? "" : ", ") + (member != nullptr ? member->name : ToString(owner));
  }
  return Fail(Errc::kInvalidArgument,
              fmt::format("this node does not own partition {}: ask one of {}", *partition, owners));
}

bool NodeAdmin::ForgetFinishedRepair() {
  if (repairs_.size() < kRepairsKept) return true;
  const auto ended = std::find_if(repairs_.begin(), repairs_.end(), [](const OrderedRepair& repair) {
    return SumOf(repair.operation_id, repair.shards).state == State::kDone;
  });
  if (ended == repairs_.end()) return false;
  repairs_.erase(ended);
  return true;
}

Result<RepairProgress> NodeAdmin::StartRepair(std::string operation_id, std::optional<PartitionId> partition) {
  if (auto known = Repair(operation_id)) return *known;
  if (const Status may = MayRepair(partition); !may) return Fail(may.error());

  if (!ForgetFinishedRepair()) return Fail(Errc::kOverloaded, "too many repairs run: wait for one of them");
  ShardContext& here = shards_->front()->context();
  OrderedRepair ordered{std::move(operation_id), {}};
  for (ShardIndex index = 0; index < shards_->size(); ++index) {
    if (partition && here.ShardOf(*partition) != index) continue;
    ordered.shards[index] = RepairProgress{};
    here.env.link->Post(index,
                        [shard = (*shards_)[index].get(), request = RepairRequest{ordered.operation_id, partition}] {
                          shard->anti_entropy().StartRepair(request);
                        });
  }
  repairs_.push_back(std::move(ordered));
  return SumOf(repairs_.back().operation_id, repairs_.back().shards);
}

void NodeAdmin::OnRepair(ShardIndex shard, const RepairProgress& progress) {
  for (OrderedRepair& repair : repairs_) {
    if (repair.operation_id == progress.operation_id) repair.shards[shard] = progress;
  }
}

std::optional<RepairProgress> NodeAdmin::Repair(const std::string& operation_id) const {
  for (const OrderedRepair& repair : repairs_) {
    if (repair.operation_id == operation_id) return SumOf(operation_id, repair.shards);
  }
  return std::nullopt;
}

std::vector<RepairProgress> NodeAdmin::Repairs() const {
  std::vector<RepairProgress> all;
  all.reserve(repairs_.size());
  for (const OrderedRepair& repair : repairs_) all.push_back(SumOf(repair.operation_id, repair.shards));
  return all;
}

Async<Result<std::vector<TreeRoot>>> NodeAdmin::TreeRoots(PartitionId partition) {
  if (const Status may = MayRepair(partition); !may) co_return Fail(may.error());
  ShardContext& here = shards_->front()->context();
  const ShardIndex index = here.ShardOf(partition);
  Shard* owner = (*shards_)[index].get();
  ShardWork<Result<std::vector<TreeRoot>>> work = [owner, partition] { return owner->anti_entropy().Roots(partition); };
  const TimePoint deadline = here.Now() + here.config->anti_entropy_timeout;
  co_return co_await CallShard<Result<std::vector<TreeRoot>>>(here.env, owner->context().env, index, deadline,
                                                              std::move(work));
}

// ---- Reports of all members

Async<MemberReport> NodeAdmin::OwnReport() {
  const ShardContext& here = shards_->front()->context();
  MemberReport report;
  report.node = identity_.node;
  report.refuses_writes = rolled_back_ || StorageFailed();
  if (!Serving()) co_return report;
  report.change_since = CurrentTopology()->change_since;
  report.unowned = 0;
  for (ShardIndex index = 0; index < shards_->size(); ++index) {
    Shard* shard = (*shards_)[index].get();
    ShardWork<Result<StateHere>> work = [shard] { return StateHereOf(shard); };
    const auto said = co_await CallShard<Result<StateHere>>(here.env, shard->context().env, index,
                                                            here.ReplicaDeadline(), std::move(work));
    if (!said) co_return report;
    for (const auto& [n_val, share] : said->copies) report.copies[n_val] += share;
    report.bytes_per_second += said->bytes_per_second;
    report.unowned = report.unowned && said->unowned ? std::optional(*report.unowned + *said->unowned) : std::nullopt;
  }
  report.hints = Hints();
  report.disk_full = here.HasFullDisk(identity_.node);
  report.answered = true;
  co_return report;
}

Async<MemberReport> NodeAdmin::AskReport(NodeId member) {
  if (member == identity_.node) co_return co_await OwnReport();
  Shard* shard = shards_->front().get();
  const auto response =
      co_await shard->peers().Call<peer::MemberReport>(member, peer::ReportGet(), shard->context().ReplicaDeadline());
  Result<MemberReport> report = response ? ReportOf(*response) : Fail(response.error());
  if (!report) report = MemberReport{};
  report->node = member;
  report->disk_full = report->answered && shard->context().HasFullDisk(member);
  report->refuses_writes = shard->context().view()->refuse_writes.contains(member);
  co_return std::move(*report);
}

Async<std::vector<MemberReport>> NodeAdmin::Reports() {
  const auto topology = CurrentTopology();
  std::vector<Async<MemberReport>> asked;
  if (topology) {
    for (const NodeId member : topology->MemberIds()) asked.push_back(AskReport(member));
  }
  co_return co_await AwaitAll(shards_->front()->context().env.scope, std::move(asked));
}

void NodeAdmin::OnReportGet(NodeId from, peer::ReportGet, PeerReply<peer::MemberReport> reply) {
  const auto topology = CurrentTopology();
  if (!topology || topology->StatusOf(from) != MembershipStatus::kMember) {
    return reply(Fail(Errc::kWrongCluster, "only members may ask for this node's report"));
  }
  shards_->front()->context().env.scope->Spawn(ReplyWith(std::move(reply), AnswerReport()));
}

Async<Result<peer::MemberReport>> NodeAdmin::AnswerReport() {
  const MemberReport report = co_await OwnReport();
  if (!report.answered) co_return Fail(Errc::kUnavailable, "this node is not serving");
  peer::MemberReport message;
  ToProto(report, &message);
  co_return message;
}

// ---- Requests for the admin APIs of other members

Async<Result<AdminReply>> NodeAdmin::CallMember(NodeId member, AdminCall call) {
  if (member == identity_.node) {
    if (!admin_api_) co_return Fail(Errc::kUnavailable, "this node is starting");
    co_return co_await admin_api_(std::move(call));
  }
  peer::AdminCall message;
  message.set_method(std::move(call.method));
  message.set_target(std::move(call.target));
  message.set_body(std::move(call.body));
  Shard* shard = shards_->front().get();
  auto reply =
      co_await shard->peers().Call<peer::AdminReply>(member, std::move(message), shard->context().ReplicaDeadline());
  if (!reply) co_return Fail(std::move(reply.error()));
  co_return AdminReply{reply->status(), std::move(*reply->mutable_body())};
}

Async<std::vector<Result<AdminReply>>> NodeAdmin::CallMembers(std::vector<NodeId> members, AdminCall call) {
  std::vector<Async<Result<AdminReply>>> calls;
  calls.reserve(members.size());
  for (const NodeId member : members) calls.push_back(CallMember(member, call));
  co_return co_await AwaitAll(shards_->front()->context().env.scope, std::move(calls));
}

// Only members get here: see PeerRequests::CheckMember.
void NodeAdmin::OnAdminCall(NodeId /*from*/, peer::AdminCall call, PeerReply<peer::AdminReply> reply) {
  AdminCall passed{std::move(*call.mutable_method()), std::move(*call.mutable_target()),
                   std::move(*call.mutable_body())};
  shards_->front()->context().env.scope->Spawn(ReplyWith(std::move(reply), AnswerAdminCall(std::move(passed))));
}

Async<Result<peer::AdminReply>> NodeAdmin::AnswerAdminCall(AdminCall call) {
  if (!admin_api_) co_return Fail(Errc::kUnavailable, "this node is starting");
  AdminReply reply = co_await admin_api_(std::move(call));
  peer::AdminReply message;
  message.set_status(reply.status);
  message.set_body(std::move(reply.body));
  co_return message;
}

}  // namespace dynamo
