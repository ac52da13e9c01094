// Admits the requests of clients for one shard's keys, and chooses the node that coordinates a write. Any node reads. A
// write needs one of the key's first N healthy nodes, and is forwarded to one of them if this node is none. Dynamo
// sections 4.5 and 6.4. What a request does is the business of its kind of value, in service/values.
#pragma once

#include <memory>
#include <optional>
#include <set>

#include "node/core/fairness/tenant_usage.h"
#include "node/core/replication/error_details.h"
#include "node/service/base/phase_messages.h"
#include "node/service/quorum/bucket_table.h"
#include "node/service/quorum/quorum_errors.h"
#include "node/service/quorum/write_task.h"

namespace dynamo {

// Where a request comes from and when it ends.
struct Origin {
  TimePoint deadline;
  bool forwarded = false;  // Another node has sent the request here. It is forwarded again only with the purpose RELAY.
  // Only Redis commands have another purpose than to be run by this node.
  peer::ForwardCommands::Purpose purpose = peer::ForwardCommands::RUN;
};

// One attempt to forward a request.
struct Forwarding {
  uint64_t request_id = 0;  // 0: the request may run twice.
  WallMicros sent_at = 0;   // 0: the request may run late.
  peer::ForwardCommands::Purpose purpose = peer::ForwardCommands::RUN;
  bool by_receivers_clock = false;  // Of `sent_at`.
};

// With these errors a write had no effect at that node: another one may coordinate it.
bool MayTryAnother(const Error& error);

class Router {
 public:
  explicit Router(LocalShard* shard) : shard_(shard) {}

  void SetBuckets(std::shared_ptr<const BucketMap> buckets) { buckets_ = std::move(buckets); }
  const BucketMap& buckets() const { return *buckets_; }
  // kNotFound: no such bucket type. Needs a topology.
  Result<BucketProperties> PropertiesOf(const std::string& type, const std::string& bucket) const;

  // Does the work, unless its tenant has too many requests in flight, and counts it.
  template <class Reply>
  Async<Reply> RunCounted(Operation operation, KeyPtr key, Origin origin, Async<Reply> work);

  // Runs a write here, or forwards it once. kUnavailable: this node must not coordinate the forwarded request; nothing
  // was changed. The request needs EncodeForward and DecodeForwardReply, and `kind` has these two methods:
  //   Result<WriteTask> Prepare(const KeyPtr&, const BucketProperties&, Request*, TimePoint deadline);
  //   Async<std::optional<Reply>> RunHere(WriteTask, BucketProperties, Request*);  // nullopt: prepare it again.
  template <class Reply, class Kind, class Request>
  Async<Reply> Write(Kind* kind, KeyPtr key, Request request, Origin origin);
  template <class Request>
  Async<Result<peer::Response>> Forward(NodeId to, const Request* request, TimePoint deadline,
                                        peer::ForwardCommands::Purpose purpose = peer::ForwardCommands::RUN);

 private:
  Status CheckAdmission(Tenant tenant) const;
  std::set<NodeId> UnavailableForWrites(const WriteTask& task, const Origin& origin) const;
  // This node if possible, else the fastest node that can coordinate the write; none: no node can.
  NodeId CoordinatorOf(const WriteTask& task, const std::set<NodeId>& unavailable, const Origin& origin) const;
  bool IsQuorumImpossible(const WriteTask& task) const;
  static Error NoCoordinator(const WriteTask& task);
  static Error DeletedMeanwhile(const std::string& type);

  LocalShard* shard_;
  std::shared_ptr<const BucketMap> buckets_ = std::make_shared<BucketMap>();
  TenantUsage in_flight_;
};

template <class Reply>
Async<Reply> Router::RunCounted(Operation operation, KeyPtr key, Origin origin, Async<Reply> work) {
  const Tenant tenant = shard_->env.scope->trace().tenant = TenantOf(key->key.type, key->key.bucket);
  if (Status admitted = CheckAdmission(tenant); !admitted) co_return Fail(std::move(admitted.error()));
  const TenantUsage::Hold request_in_flight(&in_flight_, tenant, 1);
  const TimePoint began = shard_->Now();
  if (!shard_->HasType(key->key.type)) {
    co_await shard_->FetchTopologyIfTypeUnknown(key->key);
    const BucketType* const type = shard_->TypeOf(key->key);
    if (type != nullptr && type->deleted()) co_return Fail(shard_->WhyNoType(key->key.type));
  }
  Reply reply = co_await std::move(work);
  // The members that have found the type empty may have looked before this write was stored.
  if (reply && operation != Operation::kGet && !shard_->HasType(key->key.type)) {
    const BucketType* const type = shard_->TypeOf(key->key);
    if (type != nullptr && type->deleted()) reply = Fail(DeletedMeanwhile(key->key.type));
  }
  // Only the node that the client asked counts a request. A site that an administrator has *drained*, to move its
  // clients to other sites, refuses writes on purpose.
  if (!origin.forwarded &&
      (reply || !shard_->sites().drained || shard_->sites().CheckWritable(key->key.type) != Fail(reply.error())))
    shard_->metrics->OnCoordinated(operation, reply ? nullptr : &reply.error(), shard_->Now() - began);
  co_return reply;
}

template <class Reply, class Kind, class Request>
Async<Reply> Router::Write(Kind* kind, KeyPtr key, Request request, Origin origin) {
  std::optional<std::set<NodeId>> unavailable;
  bool failed_here = false;
  std::optional<Error> no_space;  // Of a node that has refused the write for that reason.
  std::set<NodeId> full_disks;    // Those nodes.
  std::optional<Error> too_few;   // Of a node that has reached too few replicas to read the key.
  for (;;) {
    const Result<BucketProperties> properties = PropertiesOf(key->key.type, key->key.bucket);
    if (!properties) co_return Fail(properties.error());
    if (Status open = shard_->sites().CheckWritable(key->key.type); !open) co_return Fail(std::move(open.error()));
    Result<WriteTask> task = kind->Prepare(key, *properties, &request, origin.deadline);
    if (!task) co_return Fail(std::move(task.error()));
    if (!unavailable) unavailable = UnavailableForWrites(*task, origin);
    const NodeId next = CoordinatorOf(*task, *unavailable, origin);
    if (next == shard_->self) {
      task->unavailable = *unavailable;
      const bool at_first_owner = task->traits().at_first_owner;
      if (at_first_owner) {
        // An owner that has no space to make the new version still stores it if it is a deletion.
        for (const NodeId node : full_disks) task->unavailable.erase(node);
        task->full_disks = full_disks;
      }
      if (no_space && IsQuorumImpossible(*task)) co_return Fail(*no_space);
      // A *late* member counts as down because it has not answered probes in time, but may be only busy.
      if (!shard_->view()->late.empty() && IsQuorumImpossible(*task) &&
          co_await shard_->WaitForLateMembers(origin.deadline))
        continue;
      std::optional<Reply> reply = co_await kind->RunHere(std::move(*task), *properties, &request);
      if (!reply) continue;
      // If the first owner's copy is damaged or cannot catch up, another owner runs the write.
      const bool unavailable_here = !*reply && MayTryAnother(reply->error());
      if (!at_first_owner || !unavailable_here || origin.forwarded || std::exchange(failed_here, true)) {
        co_return std::move(*reply);
      }
      if (reply->error().code == Errc::kReadOnly) no_space = reply->error();
      unavailable->insert(shard_->self);
      continue;
    }
    // No other node is left: this node's own disk decides.
    if (!next && unavailable->erase(shard_->self) > 0) continue;
    if (origin.forwarded) {
      co_return Fail(Errc::kUnavailable, "this node cannot coordinate requests for the key: ask another node");
    }
    if (!next) co_return Fail(no_space.value_or(too_few.value_or(NoCoordinator(*task))));
    Result<peer::Response> response = co_await Forward(next, &request, origin.deadline);
    if (response) co_return DecodeForwardReply(request, std::move(*response));
    if (!MayTryAnother(response.error())) co_return Fail(OfForwardedWrite(response.error()));
    if (response.error().code == Errc::kReadOnly) {
      no_space = response.error();
      full_disks.insert(next);
    }
    if (response.error().As<QuorumShortfall>() != nullptr) too_few = response.error();
    unavailable->insert(next);
  }
}

// A node that finds the write late has been held up, or its clock is ahead. So while the client waits, the write is
// sent again by that node's clock. `request` outlives the call.
template <class Request>
Async<Result<peer::Response>> Router::Forward(NodeId to, const Request* request, TimePoint deadline,
                                              peer::ForwardCommands::Purpose purpose) {
  shard_->metrics->forwards.Add();
  for (Forwarding attempt{.sent_at = shard_->CorrectedWallTime(), .purpose = purpose};;
       attempt.by_receivers_clock = true) {
    attempt.request_id = shard_->env.random->rng().Next();
    Result<peer::Response> response = co_await shard_->peers.Ask(to, EncodeForward(*request, attempt), deadline);
    if (response) AddPhases(response->phases(), shard_->env.scope->trace());
    if (!response || !response->has_forward_late()) co_return response;
    attempt.sent_at = response->forward_late().now_us();
  }
}

}  // namespace dynamo
