#include "node/service/journal/journal_recovery.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/prefix.h"
#include "common/base/text.h"
#include "node/env/synced_write.h"
#include "node/service/journal/journal_tail.h"
#include "node/service/membership/node_identity.h"

namespace dynamo {
namespace {

constexpr uint8_t kJournalEpochFormat = 1;
constexpr uint64_t kOtherLife = UINT64_MAX;

Async<Result<WriteOps>> ChunksOfTails(ShardEnv env, uint64_t last_boot, uint64_t life) {
  Result<std::map<PartitionId, JournalState>> states = co_await LoadJournalStates(env.storage);
  if (!states) co_return Fail(std::move(states.error()));
  uint64_t now = env.clock->WallNow();
  for (const auto& [partition, state] : *states) now = std::max(now, state.latest() + 1);
  std::map<PartitionId, OpenNotes> open;
  const Status read = co_await ReadJournalTails(
      env.storage, last_boot, [&open, now](const JournalNote& note) { open[note.partition].Add(note, now); });
  if (!read) co_return Fail(read.error());
  WriteOps ops;
  for (auto& [partition, notes] : open) {
    JournalState& state = (*states)[partition];
    if (state.life != life) state = FirstJournalState(state, life, now, env.random->Secret() | 1);
    notes.Close(partition, [&now] { return ++now; }, &state, &ops);
    ops.push_back(JournalPut(JournalKey(JournalRecord::kState, partition), EncodeJournalState(state)));
  }
  co_return ops;
}

}  // namespace

Async<Result<std::map<PartitionId, JournalState>>> LoadJournalStates(Storage* storage) {
  const Bytes prefix = JournalPrefix(JournalRecord::kState);
  const auto stored =
      co_await storage->Scan(ColumnFamily::kNames, prefix, EndOfPrefix(prefix), kPartitionsMax, SIZE_MAX);
  if (!stored) co_return Fail(stored.error());
  JournalState unknown;
  unknown.life = kOtherLife;
  std::map<PartitionId, JournalState> states;
  for (const auto& [key, value] : *stored)
    states[NumberInJournalKey(key)] = DecodeJournalState(value).value_or(unknown);
  co_return states;
}

Async<Result<uint64_t>> RecoverJournals(ShardEnv env, uint64_t boot) {
  const auto stored = co_await env.storage->Get(ColumnFamily::kMeta, kJournalEpochKey);
  if (!stored) co_return Fail(stored.error());
  const auto last_loss = co_await env.storage->Get(ColumnFamily::kMeta, kLastLossKey);
  if (!last_loss) co_return Fail(last_loss.error());
  const Bytes mark = stored->value_or(Bytes());
  ByteReader in(mark);
  const bool is_last = in.U8() == kJournalEpochFormat && in.U64() + 1 == boot;
  uint64_t life = in.U64();

  Result<WriteOps> ops = Fail(Errc::kCorrupt, is_last ? "tables were dropped" : "the last start kept no journals");
  if (is_last && *last_loss != std::to_string(boot)) ops = co_await ChunksOfTails(env, boot - 1, life);
  if (!ops && ops.error().code != Errc::kCorrupt) co_return Fail(std::move(ops.error()));
  if (!ops) {
    if (boot > 1) env.log.Info("journals_begin_again reason={}", Quoted(ops.error().message));
    life = boot;
    ops = WriteOps();
  }
  ops->push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, kJournalEpochKey, Bytes(1, kJournalEpochFormat)});
  for (const uint64_t number : {boot, life}) ByteWriter(&ops->back().value).U64(number);
  co_return (co_await WriteAndSync(env.storage, *std::move(ops))).map([life] { return life; });
}

}  // namespace dynamo
