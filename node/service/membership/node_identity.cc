#include "node/service/membership/node_identity.h"

#include <string>
#include <utility>

#include "common/base/bytes.h"
#include "node/env/synced_write.h"
#include "node/env/tables_dropped.h"
#include "node/service/membership/membership_volume.h"

namespace dynamo {
namespace {

constexpr uint8_t kIdentityVersion = 1;
constexpr char kIdentityKey[] = "identity";
constexpr char kRolledBackKey[] = "rolled_back";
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

StoredIdentity Draw(Random& random) {
  StoredIdentity drawn;
  drawn.first_start = true;
  while (!drawn.node) drawn.node.value = random.Secret();
  return drawn;
}

}  // namespace

Async<Result<StoredIdentity>> LoadIdentity(ShardEnv env) {
  auto stored = co_await env.storage->Get(ColumnFamily::kMeta, kIdentityKey);
  if (!stored) co_return Fail(std::move(stored.error()));
  StoredIdentity identity;
  if (*stored) {
    auto decoded = Decode(**stored);
    if (!decoded) co_return Fail(std::move(decoded.error()));
    identity = *decoded;
  } else {
    auto empty = co_await IsEmptyVolume(env);
    if (!empty) co_return Fail(std::move(empty.error()));
    if (!*empty) co_return Fail(Errc::kCorrupt, "this volume holds data but no node identity: restore it, or empty it");
    identity = Draw(*env.random);
  }
  auto mark = co_await env.storage->Get(ColumnFamily::kMeta, kRolledBackKey);
  if (!mark) co_return Fail(std::move(mark.error()));
  identity.rolled_back = mark->has_value();
  ++identity.boot_number;
  const auto dropped = co_await env.storage->Get(ColumnFamily::kMeta, kTablesDroppedKey);
  if (!dropped) co_return Fail(dropped.error());
  const Result<NamesMark> names = co_await NextNamesMark(env, identity.boot_number, dropped->has_value());
  if (!names) co_return Fail(names.error());
  WriteOps ops;
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, kIdentityKey, Encode(identity)});
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, kNamesKey, Encode(*names)});
  ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kMeta, kTablesDroppedKey, {}});
  if (*dropped)
    ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, kLastLossKey, std::to_string(identity.boot_number)});
  const Status synced = co_await WriteAndSync(env.storage, std::move(ops));
  if (!synced) co_return Fail(synced.error());
  env.log.Info("identity node={} boot={} first_start={}", ToString(identity.node), identity.boot_number,
               identity.first_start);
  co_return identity;
}

Async<Result<uint64_t>> FirstBootOfNames(ShardEnv env) {
  const Result<NamesMark> mark = co_await LoadNamesMark(env);
  if (!mark) co_return Fail(mark.error());
  co_return mark->first_boot;
}

Async<Status> MarkRolledBack(ShardEnv env) { co_return co_await StoreMeta(env.storage, kRolledBackKey, "1"); }

}  // namespace dynamo
