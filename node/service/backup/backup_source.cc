#include "node/service/backup/backup_source.h"

#include <utility>

#include "node/service/backup/range_backup.h"

namespace dynamo {
namespace {

constexpr size_t kWaitingMax = 1024;

}  // namespace

BackupSource::BackupSource(DataPath parts, AntiEntropy* anti_entropy, PeerHandlers* handlers)
    : parts_(parts),
      anti_entropy_(anti_entropy),
      throttle_(&parts.shard->env, &parts.shard->admission, Urgency::kAwaited,
                parts.shard->config->backup_bytes_per_second),
      turns_(parts.shard->env.scope, kWaitingMax) {
  handlers->Add(this, &BackupSource::OnBackupTree);
}

void BackupSource::OnBackupTree(NodeId /*from*/, peer::BackupTree request, PeerReply<peer::BackedUpTree> reply) {
  parts_.shard->env.scope->Spawn(ReplyWith(std::move(reply), Write(std::move(request))));
}

Async<Result<peer::BackedUpTree>> BackupSource::Write(peer::BackupTree request) {
  // Every other partition of this shard waits for the same turn.
  const uint64_t turn = request.tree().partition() / env().link->count() % kTreesAtOnce;
  const Result<KeyLocks::Guard> guard = co_await turns_.Acquire(Hash128{0, turn});
  if (!guard) co_return Fail(Errc::kOverloaded, "overload: too many parts of backups wait for this node");
  RangeBackup backup(parts_, anti_entropy_, &throttle_, std::move(request));
  co_return co_await backup.Run();
}

}  // namespace dynamo
