// A member's part in restores: it holds back the removal of tombstones, distributes the objects of an index to their
// owners, and writes those that other members send. docs/dev/backups.md has the rules.
#pragma once

#include <functional>
#include <memory>

#include "node/protocol/backup.pb.h"
#include "node/protocol/restore_leases.h"
#include "node/service/background/throttle.h"
#include "node/service/backup/restored_keys.h"
#include "node/service/base/typed_call.h"

namespace dynamo {

// Each shard has an instance; that of shard 0 answers the messages.
class RestoreServer {
 public:
  using OfShard = std::function<RestoreServer*(ShardIndex)>;

  // All outlive it.
  RestoreServer(LocalShard* shard, Router* router, Values* values, PeerHandlers* handlers, OfShard of_shard);

  // The answers to the messages of the same names, also for restores that this node leads. On shard 0.
  Async<Result<peer::RestoreHeld>> Hold(peer::RestoreLease hold);
  Async<Result<peer::RestoreCounts>> Restore(peer::RestorePart part);
  Async<Result<peer::RestoreCounts>> Restore(peer::RestoreObjects objects);

  table::Tables* tables() const { return tables_; }
  const BucketMap& buckets() const { return router_->buckets(); }

  // Without a word for so long, a restore no longer holds back the removal of tombstones.
  static constexpr Duration kHeldFor = RestoreLeases::kHeldFor;

 private:
  struct Batch;

  template <class Request, class Response>
  void Answer(NodeId from, Request request, PeerReply<Response> reply,
              Async<Result<Response>> (RestoreServer::*method)(Request));
  void OnHold(NodeId from, peer::RestoreLease hold, PeerReply<peer::RestoreHeld> reply);
  void OnPart(NodeId from, peer::RestorePart part, PeerReply<peer::RestoreCounts> reply);
  void OnObjects(NodeId from, peer::RestoreObjects objects, PeerReply<peer::RestoreCounts> reply);

  // ---- On each shard.
  // Returns the latest time that the shard knows. `begins`: it takes new actors.
  Async<Result<uint64_t>> HoldHere(LeaseRequest request, bool begins);
  // Returns false, and fails the batch, if its restore is cancelled.
  bool MayGoOn(Batch* batch) const;
  static Async<Result<peer::RestoreCounts>> RestoreHere(RestoreServer* server, std::shared_ptr<Batch> batch);
  static Async<> RestoreNext(RestoreServer* server, std::shared_ptr<Batch> batch);

  LocalShard* shard_;
  const Router* router_;
  table::Tables* tables_;
  RestoredKeys keys_;
  Throttle throttle_;
  OfShard of_shard_;
  RestoreLeases leases_;  // Shards other than 0 know only which runs are cancelled.
};

}  // namespace dynamo
