#include "node/service/membership/node_identity.h"

#include <string>
#include <utility>

#include "common/base/bytes.h"
#include "node/env/sst_files_dropped.h"
#include "node/env/synced_write.h"
#include "node/service/membership/membership_volume.h"

namespace dynamo {
namespace {

constexpr uint8_t kIdentityVersion = 1;
constexpr char kIdentityKey[] = "identity";
constexpr char kAcceptsLossKey[] = "accepts_loss";
constexpr char kSuccessionKey[] = "succession";
// After an accepted loss: more starts than the volume can have lost, so that no member's mark of them counts.
constexpr uint64_t kBootsSkipped = 100'000;
constexpr char kNamesKey[] = "names";
constexpr uint8_t kNamesVersion = 1;  // Of the directory's entries, too.

Bytes Encode(const StoredIdentity& identity) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kIdentityVersion);
  out.U64(identity.node.value);
  out.U64(identity.boot_number);
  return encoded;
}

Result<StoredIdentity> Decode(std::string_view encoded) {
  ByteReader in(encoded);
  const uint8_t version = in.U8();
  StoredIdentity identity;
  identity.node.value = in.U64();
  identity.boot_number = in.U64();
  if (!in.at_end() || version != kIdentityVersion || !identity.node) {
    return Fail(Errc::kCorrupt, "the node's identity on this volume is malformed: restore the volume, or empty it");
  }
  return identity;
}

// The last start that kept the key index, and the one that began it.
struct NamesMark {
  uint64_t last_boot = 0;
  uint64_t first_boot = 0;
};

Bytes Encode(const NamesMark& mark) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kNamesVersion);
  out.U64(mark.last_boot);
  out.U64(mark.first_boot);
  return encoded;
}

// Zeros: there is none, or it is of another release.
Async<Result<NamesMark>> LoadNamesMark(ShardEnv env) {
  const auto stored = co_await env.storage->Get(ColumnFamily::kMeta, kNamesKey);
  if (!stored) co_return Fail(stored.error());
  const Bytes encoded = stored->value_or(Bytes());
  ByteReader in(encoded);
  const bool known = in.U8() == kNamesVersion;
  const NamesMark mark{in.U64(), in.U64()};
  if (!known || !in.at_end()) co_return NamesMark{};
  co_return mark;
}

// What this start stores. Another release may have run since the mark was written.
Async<Result<NamesMark>> NextNamesMark(ShardEnv env, uint64_t boot_number, bool tables_dropped) {
  const Result<NamesMark> last = co_await LoadNamesMark(env);
  if (!last) co_return Fail(last.error());
  const bool kept = last->first_boot != 0 && last->last_boot + 1 == boot_number && !tables_dropped;
  co_return NamesMark{boot_number, kept ? last->first_boot : boot_number};
}

WriteOp PutMeta(Bytes key, Bytes value) {
  return {WriteOp::Kind::kPut, ColumnFamily::kMeta, std::move(key), std::move(value)};
}

WriteOp DeleteMeta(Bytes key) { return {WriteOp::Kind::kDelete, ColumnFamily::kMeta, std::move(key), {}}; }

// What the store and earlier starts have noted about losses.
struct LossNotes {
  bool rolled_back = false;
  bool tables_dropped = false;
  bool accepted = false;
};

Async<Result<LossNotes>> LoadLossNotes(ShardEnv env) {
  const auto rolled_back = co_await env.storage->Get(ColumnFamily::kMeta, kRolledBackKey);
  if (!rolled_back) co_return Fail(rolled_back.error());
  const auto dropped = co_await env.storage->Get(ColumnFamily::kMeta, kSstFilesDroppedKey);
  if (!dropped) co_return Fail(dropped.error());
  const auto accepted = co_await env.storage->Get(ColumnFamily::kMeta, kAcceptsLossKey);
  if (!accepted) co_return Fail(accepted.error());
  co_return LossNotes{rolled_back->has_value(), dropped->has_value(), accepted->has_value()};
}

StoredIdentity Draw(Random& random) {
  StoredIdentity drawn;
  drawn.first_start = true;
  while (!drawn.node) drawn.node.value = random.Secret();
  return drawn;
}

Async<Result<StoredIdentity>> NewIdentity(ShardEnv env) {
  const auto succession = co_await LoadSuccession(env);
  if (!succession) co_return Fail(succession.error());
  if (!*succession) co_return Draw(*env.random);
  co_return StoredIdentity{.node = (*succession)->successor, .first_start = true};
}

// As the last start has left it.
Async<Result<StoredIdentity>> ReadIdentity(ShardEnv env, LossNotes losses) {
  const auto stored = co_await env.storage->Get(ColumnFamily::kMeta, kIdentityKey);
  if (!stored) co_return Fail(stored.error());
  if (!*stored || losses.rolled_back) {
    const auto empty = co_await IsEmptyVolume(env);
    if (!empty) co_return Fail(empty.error());
    // A volume that has gone back to before its node joined is as good as a new one.
    if (*empty && *stored) co_return Draw(*env.random);
    if (*empty) co_return co_await NewIdentity(env);
  }
  if (!*stored) co_return Fail(Errc::kCorrupt, "this volume holds data but no node identity: restore it, or empty it");
  Result<StoredIdentity> identity = Decode(**stored);
  if (!identity) co_return identity;
  if (losses.accepted) {
    identity->boot_number += kBootsSkipped;
    co_return identity;
  }
  identity->rolled_back = losses.rolled_back;
  const auto history = co_await env.storage->Get(ColumnFamily::kMeta, kVolumeHistoryKey);
  if (!history) co_return Fail(history.error());
  identity->history = VolumeHistory::Decode(history->value_or(Bytes())).value_or(VolumeHistory());
  co_return identity;
}

}  // namespace

Async<Result<StoredIdentity>> LoadIdentity(ShardEnv env) {
  const Result<LossNotes> losses = co_await LoadLossNotes(env);
  if (!losses) co_return Fail(losses.error());
  Result<StoredIdentity> identity = co_await ReadIdentity(env, *losses);
  if (!identity) co_return identity;
  const uint64_t boot = ++identity->boot_number;
  identity->history.BeginRun(boot, env.random->Secret(), env.storage->position_at_start());
  const Result<NamesMark> names = co_await NextNamesMark(env, boot, losses->tables_dropped);
  if (!names) co_return Fail(names.error());
  WriteOps ops;
  ops.push_back(PutMeta(kIdentityKey, Encode(*identity)));
  ops.push_back(PutMeta(kVolumeHistoryKey, identity->history.Encode()));
  ops.push_back(PutMeta(kNamesKey, Encode(*names)));
  ops.push_back(DeleteMeta(kSstFilesDroppedKey));
  ops.push_back(DeleteMeta(kAcceptsLossKey));
  if (!identity->rolled_back) ops.push_back(DeleteMeta(kRolledBackKey));
  if (losses->tables_dropped || losses->accepted) ops.push_back(PutMeta(kLastLossKey, std::to_string(boot)));
  if (losses->accepted) ops.push_back(PutMeta(kAcceptedLossKey, std::to_string(boot)));
  const Status synced = co_await WriteAndSync(env.storage, std::move(ops));
  if (!synced) co_return Fail(synced.error());
  env.log.Info("identity node={} boot={} first_start={}", ToString(identity->node), boot, identity->first_start);
  co_return identity;
}

Async<Result<uint64_t>> FirstBootOfNames(ShardEnv env) {
  const Result<NamesMark> mark = co_await LoadNamesMark(env);
  if (!mark) co_return Fail(mark.error());
  co_return mark->first_boot;
}

Async<Status> MarkRolledBack(ShardEnv env) { co_return co_await StoreMeta(env.storage, kRolledBackKey, "1"); }

Async<Status> MarkLossAccepted(ShardEnv env) { co_return co_await StoreMeta(env.storage, kAcceptsLossKey, "1"); }

Async<Result<std::optional<Succession>>> LoadSuccession(ShardEnv env) {
  const auto stored = co_await env.storage->Get(ColumnFamily::kMeta, kSuccessionKey);
  if (!stored) co_return Fail(stored.error());
  if (!*stored) co_return std::nullopt;
  ByteReader in(**stored);
  const bool known = in.U8() == kIdentityVersion;
  const Succession succession{{in.U64()}, {in.U64()}};
  if (known && in.at_end() && succession.successor) co_return succession;
  co_return Fail(Errc::kCorrupt, "the successor of this node on this volume is malformed: empty the volume");
}

Async<Status> StoreSuccession(ShardEnv env, Succession succession) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kIdentityVersion);
  out.U64(succession.predecessor.value);
  out.U64(succession.successor.value);
  co_return co_await StoreMeta(env.storage, kSuccessionKey, std::move(encoded));
}

Async<Status> EraseForSuccessor(ShardEnv env) {
  const std::vector<Bytes> keys{kSuccessionKey, kPeersKey};
  std::vector<KeyValue> kept;
  for (const Bytes& key : keys) {
    const auto stored = co_await env.storage->Get(ColumnFamily::kMeta, key);
    if (!stored) co_return Fail(stored.error());
    if (*stored) kept.push_back({key, **stored});
  }
  co_return co_await env.storage->EraseAtNextStart(std::move(kept));
}

}  // namespace dynamo
