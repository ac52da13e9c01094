#include "node/service/membership/cluster_creation.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "common/base/bytes.h"
#include "node/protocol/messages.h"
#include "node/service/membership/peer_call.h"

namespace dynamo {
namespace {

constexpr size_t kOperationIdBytesMax = 255;
constexpr Duration kPollForSameOperation{20'000};

Status CheckRequest(const CreateCluster& request) {
  if (request.members.empty()) return Fail(Errc::kInvalidArgument, "create: the list of members is empty");
  if (request.operation_id.size() > kOperationIdBytesMax) {
    return Fail(Errc::kInvalidArgument, "create: the operation id is longer than 255 bytes");
  }
  std::set<std::string> seen;
  for (const CreateMember& member : request.members) {
    if (!seen.insert(member.peer_address).second) {
      return Fail(Errc::kInvalidArgument, "create: " + member.peer_address + " is listed twice");
    }
  }
  return {};
}

std::set<std::string> AddressesOf(const CreateCluster& request) {
  std::set<std::string> named;
  for (const CreateMember& member : request.members) named.insert(member.peer_address);
  return named;
}

// Collects the problems of all nodes, so that one error lists them all.
struct Problems {
  std::vector<std::string> unreachable, taken;

  Status ToStatus() const {
    if (!unreachable.empty()) {
      return Fail(Errc::kUnavailable, fmt::format("create: cannot reach {}", fmt::join(unreachable, "; ")));
    }
    if (!taken.empty()) return Fail(Errc::kAlreadyExists, fmt::format("create: {}", fmt::join(taken, "; ")));
    return {};
  }
};

Result<NodeInfo> ReadIdentity(const peer::Identity& identity) {
  ByteReader in(identity.info());
  NodeInfo info = DecodeNodeInfo(in);
  if (!in.at_end()) return Fail(Errc::kUnavailable, "unsupported node description");
  return info;
}

std::string WhyTaken(const std::string& address, const peer::Identity& identity) {
  const ClusterId cluster = DecodeCluster(identity.cluster());
  if (cluster) return address + " belongs to cluster " + ToString(cluster);
  return address + " is not empty";
}

// Returns one node per address, in the same order.
Result<std::vector<NodeInfo>> ReadIdentities(const std::vector<std::string>& addresses,
                                             const std::vector<Result<peer::Response>>& answers) {
  std::vector<NodeInfo> nodes;
  std::set<NodeId> seen;
  Problems problems;
  for (size_t i = 0; i < addresses.size(); ++i) {
    if (!answers[i] || !answers[i]->has_identity()) {
      const std::string why = answers[i] ? "unexpected response" : answers[i].error().message;
      problems.unreachable.push_back(addresses[i] + " (" + why + ")");
      continue;
    }
    const peer::Identity& identity = answers[i]->identity();
    if (!identity.empty()) problems.taken.push_back(WhyTaken(addresses[i], identity));
    Result<NodeInfo> info = ReadIdentity(identity);
    if (!info) return Fail(info.error().code, "create: " + addresses[i] + ": " + info.error().message);
    if (!seen.insert(info->id).second) {
      return Fail(Errc::kInvalidArgument,
                  "create: " + addresses[i] + " is node " + ToString(info->id) + ", which is listed twice");
    }
    nodes.push_back(std::move(*info));
  }
  if (Status status = problems.ToStatus(); !status) return Fail(std::move(status.error()));
  return nodes;
}

Result<Topology> Draw(const CreateCluster& request, const std::vector<NodeInfo>& nodes, Random& random) {
  ClusterSpec spec;
  spec.partitions = request.partitions;
  spec.n_val = request.n_val;
  spec.sites = request.sites;
  spec.cluster = request.cluster;
  while (!spec.cluster) spec.cluster = ClusterId{{random.Secret(), random.Secret()}};
  spec.ring_seed = request.ring_seed;
  while (spec.ring_seed == 0) spec.ring_seed = random.Secret();
  spec.context_secret = DrawSecret(random);
  for (size_t i = 0; i < nodes.size(); ++i) {
    const CreateMember& asked = request.members[i];
    Member member;
    member.id = nodes[i].id;
    member.name = nodes[i].name;
    member.zone = asked.zone.empty() ? nodes[i].zone : asked.zone;
    member.capacity = asked.capacity == 0 ? nodes[i].capacity : asked.capacity;
    spec.members.push_back(std::move(member));
  }
  return CreateTopology(spec);
}

SharedBytes PrepareBody(const std::string& operation_id, bool cancel) {
  peer::Request request;
  request.mutable_prepare_create()->set_operation_id(operation_id);
  request.mutable_prepare_create()->set_cancel(cancel);
  return EncodeRequest(request);
}

}  // namespace

// ---- All members

peer::Identity ClusterCreation::Identity() const {
  peer::Identity identity;
  ByteWriter out(identity.mutable_info());
  EncodeNodeInfo(context_->table.self(), out);
  identity.set_cluster(EncodeCluster(context_->cluster()));
  identity.set_empty(topology_->empty());
  return identity;
}

void ClusterCreation::HandleIdentify(const Responder& respond) const {
  peer::Response response;
  *response.mutable_identity() = Identity();
  respond(EncodeResponse(response));
}

Status ClusterCreation::Reserve(const std::string& operation_id) {
  const std::string self = context_->table.self().peer_address;
  if (context_->topology) {
    return Fail(Errc::kAlreadyExists, self + " belongs to cluster " + ToString(context_->cluster()));
  }
  if (!topology_->empty() || topology_->storing()) return Fail(Errc::kAlreadyExists, self + " is not empty");
  const bool reserved = reservation_ && context_->env.clock->Now() < reservation_->until;
  if (reserved && reservation_->operation_id != operation_id) {
    return Fail(Errc::kAlreadyExists,
                self + " is reserved by another create request, which is running or was interrupted: try again later");
  }
  reservation_ = Reservation{operation_id, context_->In(context_->config.reservation)};
  return {};
}

void ClusterCreation::CancelReservation(const std::string& operation_id) {
  if (reservation_ && reservation_->operation_id == operation_id) reservation_.reset();
}

void ClusterCreation::HandlePrepareCreate(const peer::PrepareCreate& request, const Responder& respond) {
  Status reserved;
  if (request.cancel()) {
    CancelReservation(request.operation_id());
  } else {
    reserved = Reserve(request.operation_id());
  }
  if (!reserved) return respond(EncodeFailure(reserved.error()));
  peer::Response response;
  response.mutable_done();
  respond(EncodeResponse(response));
}

// ---- The coordinating node

Async<Result<TopologyPtr>> ClusterCreation::Create(CreateCluster request) {
  if (request.operation_id.empty()) request.operation_id = ToString(NodeId{context_->env.random->Secret()});
  if (Status valid = CheckRequest(request); !valid) co_return Fail(std::move(valid.error()));
  // A repeated request waits for the result of the first one.
  while (running_ == request.operation_id) {
    co_await context_->env.Sleep(kPollForSameOperation);
  }
  if (context_->topology) co_return CreatedBefore(request);
  if (!running_.empty()) {
    co_return Fail(Errc::kAlreadyExists, "create: another create request is running on this node");
  }
  running_ = request.operation_id;
  auto created = co_await RunCreate(request);
  running_.clear();
  co_return created;
}

Result<TopologyPtr> ClusterCreation::CreatedBefore(const CreateCluster& request) const {
  const TopologyPtr& topology = context_->topology;
  std::set<std::string> members;
  for (const Member& member : topology->members) {
    const NodeInfo* info = context_->table.Find(member.id);
    if (info != nullptr) members.insert(info->peer_address);
  }
  const bool same_id = !request.cluster || request.cluster == topology->cluster;
  const bool same_members = members == AddressesOf(request) && members.size() == topology->members.size();
  std::string differs;
  const BucketType& first_type = topology->types.at("default");
  if (request.partitions != topology->partitions)
    differs = fmt::format(", which has {} partitions", topology->partitions);
  if (request.ring_seed != 0 && request.ring_seed != topology->ring_seed) differs = ", which has another seed";
  if (request.n_val != first_type.n_val && first_type.n_since == 0)
    differs = fmt::format(", which has N = {}", first_type.n_val);
  for (const Member& member : topology->members) {
    const NodeInfo* info = context_->table.Find(member.id);
    const auto wanted =
        std::ranges::find(request.members, info != nullptr ? info->peer_address : "", &CreateMember::peer_address);
    if (wanted == request.members.end()) continue;
    if ((!wanted->zone.empty() && wanted->zone != member.zone) ||
        (wanted->capacity != 0 && wanted->capacity != member.capacity && topology->operations.empty()))
      differs = fmt::format(", in which {} has another zone or capacity", member.name);
  }
  if (same_id && differs.empty() && (request.operation_id == last_operation_ || same_members)) return topology;
  return Fail(Errc::kAlreadyExists,
              "create: this node already belongs to cluster " + ToString(topology->cluster) + differs);
}

Async<Result<TopologyPtr>> ClusterCreation::RunCreate(CreateCluster request) {
  const TimePoint deadline = context_->In(context_->config.create_timeout);
  auto nodes = co_await IdentifyAll(request);
  if (!nodes) co_return Fail(std::move(nodes.error()));

  std::vector<std::string> others;
  for (size_t i = 0; i < nodes->size(); ++i) {
    if ((*nodes)[i].id != context_->self_id()) others.push_back(request.members[i].peer_address);
  }
  if (others.size() == nodes->size()) {
    co_return Fail(Errc::kInvalidArgument,
                   "create: this node, " + context_->table.self().peer_address + ", is not among the members");
  }
  auto made = co_await ReserveAndStore(request, *nodes, others, deadline);
  if (!made) {
    CancelReservation(request.operation_id);
    // In the background. The reservations that this does not cancel expire.
    context_->env.scope->Spawn(CancelAll(others, request.operation_id));
    co_return Fail(std::move(made.error()));
  }
  last_operation_ = request.operation_id;
  co_await OfferAll(others, deadline);
  co_return made;
}

Async<Result<std::vector<NodeInfo>>> ClusterCreation::IdentifyAll(CreateCluster request) {
  const std::string self = context_->table.self().peer_address;
  std::vector<std::string> named, others;
  for (const CreateMember& member : request.members) {
    named.push_back(member.peer_address);
    if (member.peer_address != self) others.push_back(member.peer_address);
  }
  peer::Request identify;
  identify.mutable_identify();
  const TimePoint deadline = context_->In(context_->config.create_timeout / 4);
  auto answers = co_await AskAll(context_->env, std::move(others), EncodeRequest(identify), deadline);
  for (size_t i = 0; i < named.size(); ++i) {
    if (named[i] != self) continue;
    peer::Response own;
    *own.mutable_identity() = Identity();
    answers.insert(answers.begin() + static_cast<std::ptrdiff_t>(i), std::move(own));
  }
  co_return ReadIdentities(named, answers);
}

Async<Result<TopologyPtr>> ClusterCreation::ReserveAndStore(CreateCluster request, std::vector<NodeInfo> identified,
                                                            std::vector<std::string> others, TimePoint deadline) {
  auto drawn = Draw(request, identified, *context_->env.random);
  if (!drawn) co_return Fail(std::move(drawn.error()));
  if (Status own = Reserve(request.operation_id); !own) co_return Fail(std::move(own.error()));
  auto answers = co_await AskAll(context_->env, others, PrepareBody(request.operation_id, false),
                                 context_->In(context_->config.create_timeout / 4));
  Problems problems;
  for (size_t i = 0; i < others.size(); ++i) {
    if (answers[i]) continue;
    const Error& error = answers[i].error();
    if (error.code == Errc::kAlreadyExists) {
      problems.taken.push_back(error.message);
    } else {
      problems.unreachable.push_back(others[i] + " (" + error.message + ")");
    }
  }
  if (Status status = problems.ToStatus(); !status) co_return Fail(std::move(status.error()));
  // The members stay reserved until after the deadline, so no other request can use them before it.
  if (context_->env.clock->Now() >= deadline) co_return Fail(Errc::kTimeout, "create: timed out, nothing was changed");

  for (const NodeInfo& node : identified) probes_->OnUpdate(node.id, node);
  auto topology_made = std::make_shared<const Topology>(std::move(*drawn));
  const Status adopted = co_await topology_->Adopt(topology_made);
  if (!adopted) co_return Fail(adopted.error());
  co_return topology_made;
}

Async<> ClusterCreation::OfferAll(std::vector<std::string> others, TimePoint deadline) {
  peer::Request offer;
  offer.mutable_offer_topology()->set_topology(EncodeTopology(*context_->topology));
  gossip_->AddSomeMembers(offer.mutable_offer_topology()->mutable_members());
  auto answers = co_await AskAll(context_->env, others, EncodeRequest(offer), deadline);
  for (size_t i = 0; i < others.size(); ++i) {
    if (answers[i]) continue;
    // The node will receive the topology by gossip.
    context_->env.log.Warn("topology_not_adopted address={} error={}", others[i], answers[i].error().message);
  }
}

Async<> ClusterCreation::CancelAll(std::vector<std::string> others, std::string operation_id) {
  co_await AskAll(context_->env, std::move(others), PrepareBody(operation_id, true),
                  context_->In(context_->config.create_timeout / 4));
}

}  // namespace dynamo
