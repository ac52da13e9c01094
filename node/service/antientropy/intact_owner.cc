#include "node/service/antientropy/intact_owner.h"

#include "node/protocol/protocol_versions.h"

namespace dynamo {

Async<Status> CheckIsIntact(LocalShard* shard, ReplicaRange range, NodeId owner) {
  if (!shard->Supports(owner, kRelease040Version)) co_return Status{};
  peer::LossCheck check;
  ToProto(*shard, range, check.mutable_range());
  const Result<peer::Done> intact = co_await shard->peers.Call<peer::Done>(owner, check, shard->ReplicaDeadline());
  co_return intact ? Status() : Fail(intact.error());
}

}  // namespace dynamo
