// A shard's part in backups: writes the parts that this node owns when the node that runs the backup asks for them.
#pragma once

#include <cstdint>
#include <set>

#include "node/env/async/key_locks.h"
#include "node/service/antientropy/anti_entropy.h"
#include "node/service/background/throttle.h"
#include "node/service/base/typed_call.h"
#include "node/service/consistent/groups.h"

namespace dynamo {

class BackupSource {
 public:
  // All outlive it.
  BackupSource(LocalShard* shard, AntiEntropy* anti_entropy, consistent::Groups* groups, PeerHandlers* handlers);

  // As RangeBackup::Run, once fewer than kPartsAtOnce others are being written. kOverloaded: too many wait.
  Async<Result<peer::BackedUpPart>> Write(peer::BackupPart request);

  const ShardEnv& env() const { return shard_->env; }

  // While one waits for the storage of the backup, another is read. Each takes the memory of a pack or two.
  static constexpr uint32_t kPartsAtOnce = 2;

 private:
  void OnBackupPart(NodeId from, peer::BackupPart request, PeerReply<peer::BackedUpPart> reply);
  Async<> WriteAndReply(peer::BackupPart request, PeerReply<peer::BackedUpPart> reply);
  void OnCheck(NodeId from, peer::BackupPartCheck check, PeerReply<peer::Done> reply);

  LocalShard* shard_;
  AntiEntropy* anti_entropy_;
  consistent::Groups* groups_;
  Throttle throttle_;
  KeyLocks turns_;
  std::multiset<uint64_t> unanswered_;  // The ids of peers' requests. The network may repeat one.
};

}  // namespace dynamo
