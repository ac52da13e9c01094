#include "node/service/backup/backup_source.h"

#include <utility>

#include "node/service/backup/range_backup.h"

namespace dynamo {
namespace {

constexpr size_t kWaitingMax = 1024;

}  // namespace

BackupSource::BackupSource(LocalShard* shard, AntiEntropy* anti_entropy, consistent::Groups* groups,
                           PeerHandlers* handlers)
    : shard_(shard),
      anti_entropy_(anti_entropy),
      groups_(groups),
      throttle_(&shard->env, &shard->background_admission, Urgency::kAwaited, shard->config->backup_bytes_per_second),
      turns_(shard->env.scope, kWaitingMax) {
  handlers->Add(this, &BackupSource::OnBackupPart);
  handlers->Add(this, &BackupSource::OnCheck);
}

void BackupSource::OnBackupPart(NodeId /*from*/, peer::BackupPart request, PeerReply<peer::BackedUpPart> reply) {
  shard_->env.scope->Spawn(WriteAndReply(std::move(request), std::move(reply)));
}

Async<> BackupSource::WriteAndReply(peer::BackupPart request, PeerReply<peer::BackedUpPart> reply) {
  const auto id = unanswered_.insert(request.id());
  Result<peer::BackedUpPart> written = co_await Write(std::move(request));
  unanswered_.erase(id);
  reply(std::move(written));
}

void BackupSource::OnCheck(NodeId /*from*/, peer::BackupPartCheck check, PeerReply<peer::Done> reply) {
  if (!unanswered_.contains(check.id())) return reply(Fail(Errc::kNotFound, "this node has no such request"));
  reply(peer::Done());
}

Async<Result<peer::BackedUpPart>> BackupSource::Write(peer::BackupPart request) {
  // Every other partition of this shard waits for the same turn.
  const uint64_t turn = request.range().partition() / env().link->count() % kPartsAtOnce;
  const Result<KeyLocks::Guard> guard = co_await turns_.Acquire(Hash128{0, turn});
  if (!guard) co_return Fail(Errc::kOverloaded, "overload: too many parts of backups wait for this node");
  RangeBackup backup(shard_, anti_entropy_, groups_, &throttle_, std::move(request));
  co_return co_await backup.Run();
}

}  // namespace dynamo
