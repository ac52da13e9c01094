#include "node/service/recovery/log_rounds.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "node/service/values/table/tables.h"

namespace dynamo {
namespace {

// Each round renews it, also while the destination is down. It outlasts a cluster that is switched off for a weekend.
constexpr Duration kLogLease = std::chrono::hours(7 * 24);
constexpr uint64_t kLargeRoundBytes = 8u << 20;

Duration PauseMaxOf(const ShardContext& shard) { return 6 * shard.config->log_round_interval; }

}  // namespace

Async<Result<BackupStoragePtr>> OpenOwnLog(const ShardContext* shard, std::string url) {
  const Result<StoredLog> log = co_await OpenLog(shard, url);
  if (!log && log.error().code == Errc::kNotFound)
    co_return Fail(Errc::kNotFound,
                   log.error().message +
                       ": mount the same folder on all nodes or, if it was emptied, stop the log and start it again");
  if (!log) co_return Fail(log.error());
  if (!log->is_own)
    co_return Fail(Errc::kWrongCluster, "another cluster has taken over the log in " + url + ": choose another folder");
  co_return log->storage;
}

LogRounds::LogRounds(const BackupNode* node, LogRecord* record, std::function<void()> on_round)
    : node_(node),
      shard_(node->shard),
      record_(record),
      on_round_(std::move(on_round)),
      job_(shard_->env, {{shard_->config->log_round_interval / 10, shard_->config->log_round_interval}, &failures_},
           [this] { return Turn(); }) {}

Async<Result<Duration>> LogRounds::Turn() {
  const Duration interval = shard_->config->log_round_interval;
  const TimePoint began = shard_->Now();
  if (!co_await node_->tables->calls()->NodeLeads(table::kCatalogPartition)) {
    const peer::LogState& seen = record_->last_seen();
    co_return seen.url().empty() && seen.old_readers().empty() ? Job::kUntilWoken : interval / 10;
  }
  const Result<peer::LogState> state = co_await record_->Read();
  if (!state) co_return Fail(state.error());
  const Status ended = co_await EndOldReaders(*state);
  if (state->url().empty()) co_return ended.map([] { return Job::kUntilWoken; });

  if (state->reader() != 0 && (!reader_ || reader_->id() != state->reader()))
    reader_.emplace(node_, state->reader(), kLogLease);
  Async<Status> step = state->reader() == 0 ? ChooseReader(state->url())
                       : state->has_begun() ? RunRound(*state)
                                            : BeginReader();
  const Status done = co_await record_->NoteOutcome(&peer::LogState::mutable_round_error, co_await std::move(step));
  if (!done) co_return Fail(done.error());
  // The changes of a round stay on the disks until the next one begins.
  const peer::LogState& after = record_->last_seen();
  const bool is_steady = state->has_begun() && after.has_begun() && after.backlog_bytes() < kLargeRoundBytes;
  co_return is_steady ? std::max(Job::kNoPause, began + interval - shard_->Now()) : Job::kNoPause;
}

Async<Status> LogRounds::EndOldReaders(peer::LogState state) {
  for (const uint64_t id : state.old_readers()) {
    FeedReader old(node_, id, kLogLease);
    if (Status ended = co_await old.End(); !ended) co_return ended;
    const Result<peer::LogState> stored = co_await record_->Update([id](peer::LogState* now) {
      auto& readers = *now->mutable_old_readers();
      readers.erase(std::remove(readers.begin(), readers.end(), id), readers.end());
      return true;
    });
    if (!stored) co_return Fail(stored.error());
  }
  co_return Status{};
}

// No changes are kept while the destination is down. The folder may have rounds that the catalog does not know: of an
// earlier start, of another cluster, or from before a loss.
Async<Status> LogRounds::ChooseReader(std::string url) {
  const Result<BackupStoragePtr> storage = co_await OpenOwnLog(shard_, url);
  if (!storage) co_return Fail(storage.error());
  const Result<peer::LogState> stored = co_await ReadLastState(*storage);
  if (!stored) co_return Fail(stored.error());
  const uint64_t id = shard_->env.random->Secret() | 1;
  const Result<peer::LogState> chosen = co_await record_->Update([&](peer::LogState* state) {
    if (state->reader() != 0 || state->url() != url) return false;
    if (stored->next_round() > state->next_round()) {
      state->set_next_round(stored->next_round());
      *state->mutable_bases() = stored->bases();
      *state->mutable_spans() = stored->spans();
      state->set_first_folder(stored->first_folder());
    }
    state->set_reader(id);
    return true;
  });
  co_return chosen.map([](const peer::LogState&) {});
}

Async<Status> LogRounds::BeginReader() {
  if (Status begun = co_await reader_->Begin(); !begun) co_return begun;
  const Result<peer::LogState> stored = co_await record_->Update([id = reader_->id()](peer::LogState* state) {
    if (state->reader() == id) state->set_has_begun(true);
    return state->reader() == id;
  });
  co_return stored.map([](const peer::LogState&) {});
}

Async<Result<bool>> LogRounds::BeginHole(std::string cause, std::function<bool(const peer::LogState&)> has_failed) {
  bool ends = false;
  const Result<peer::LogState> stored = co_await record_->Update([&](peer::LogState* now) {
    ends = now->reader() == reader_->id() && has_failed(*now);
    if (ends) EndReader(now);
    return ends;
  });
  if (!stored) co_return Fail(stored.error());
  const LogWindow window = IntervalsOf(*stored);
  if (ends) {
    shard_->env.log.Warn("table_log_hole since={} cause={}",
                         FormatLogTime(window.empty() ? stored->started_us() : window.back().latest_us), Quoted(cause));
  }
  co_return ends;
}

// After all volumes went back to snapshots, the partitions give out versions that the folder has with other changes.
// One round that the catalog lacks may as well be that of a former leader. No cursor has passed it, so it is deleted.
// If the storage forbids that, the round stays the last one of its reader.
Async<Result<bool>> LogRounds::ContinuesFolder(BackupStoragePtr storage, uint64_t next_round) {
  if (compared_reader_ == reader_->id()) co_return true;
  const auto later = co_await ListRoundsFrom(storage, next_round);
  if (!later) co_return Fail(later.error());
  if (later->empty()) {
    compared_reader_ = reader_->id();
    co_return true;
  }
  const auto is_unchanged = [next_round](const peer::LogState& now) { return now.next_round() == next_round; };
  if (RoundInName(later->back()) > next_round)
    co_return (co_await BeginHole("the folder has later rounds than the cluster", is_unchanged)).map([](bool) {
      return false;
    });
  const Result<peer::LogState> fenced = co_await record_->Update([&is_unchanged](peer::LogState* now) {
    if (is_unchanged(*now)) now->set_generation(now->generation() + 1);
    return is_unchanged(*now);
  });
  if (!fenced) co_return Fail(fenced.error());
  for (size_t i = 0; is_unchanged(*fenced) && i < later->size(); ++i) {
    const Status deleted = co_await storage->Delete((*later)[i]);
    if (deleted) continue;
    if (deleted.error().code != Errc::kStorage) co_return Fail(deleted.error());
    std::string cause = "an interrupted round cannot be deleted: " + deleted.error().message;
    co_return (co_await BeginHole(std::move(cause), is_unchanged)).map([](bool) { return false; });
  }
  co_return false;
}

Async<Status> LogRounds::RunRound(peer::LogState state) {
  const uint64_t id = reader_->id();
  FeedReader::Seals seals = co_await reader_->Seal(LeastStampAt(state, TimeOfCuts(*shard_), PauseMaxOf(*shard_)));
  if (seals.dropped_by) {
    std::string cause = fmt::format("partition {} has dropped changes", *seals.dropped_by);
    co_return (co_await BeginHole(std::move(cause), [](const peer::LogState&) { return true; })).map([](bool) {});
  }
  const Result<BackupStoragePtr> storage = co_await OpenOwnLog(shard_, state.url());
  const Result<bool> continues =
      storage ? co_await ContinuesFolder(*storage, state.next_round()) : Fail(storage.error());
  if (continues == false) co_return Status{};
  Status copied = continues.map([](bool) {});
  if (copied) {
    peer::CopyChanges request;
    request.set_url(LogUrlOf(state.url()));
    request.set_proof("folder");
    request.set_name(RoundFileOf("changes", state.next_round(), shard_->env.random->Secret()));
    copied = co_await reader_->Copy(&seals, std::move(request));
  }
  const uint64_t backlog = seals.backlog_bytes;
  const Status stored =
      seals.round.segments().empty() ? copied : co_await StoreRound(*storage, std::move(state), std::move(seals));
  if (stored) co_return copied;
  static_cast<void>(co_await record_->Update([id, backlog](peer::LogState* now) {
    if (now->reader() != id || now->backlog_bytes() == backlog) return false;
    now->set_backlog_bytes(backlog);
    return true;
  }));
  co_return stored;
}

Async<Status> LogRounds::StoreRound(BackupStoragePtr storage, peer::LogState state, FeedReader::Seals seals) {
  peer::LogRound& round = seals.round;
  round.set_number(state.next_round());
  const table::Stamp closed = reader_->ClosedAfter(round);
  const std::string new_base = state.new_base().id();
  AddRound(round, closed, PauseMaxOf(*shard_), &state);
  *round.mutable_state() = std::move(state);
  const std::string name = RoundFileOf("rounds", round.number(), shard_->env.random->Secret());
  if (Status put = co_await storage->Put(name, EncodeBackupBlock(round)); !put) co_return put;

  bool is_next = false;
  const Result<peer::LogState> stored = co_await record_->Update([&](peer::LogState* now) {
    is_next = now->reader() == round.reader() && now->next_round() == round.number() &&
              now->generation() == round.state().generation();
    if (!is_next) return false;
    // A base that has ended meanwhile waits for the next manifest.
    const std::unique_ptr<peer::LogBase> later(now->new_base().id() != new_base ? now->release_new_base() : nullptr);
    AddRound(round, closed, PauseMaxOf(*shard_), now);
    if (later != nullptr) *now->mutable_new_base() = *later;
    now->set_backlog_bytes(seals.backlog_bytes);
    return true;
  });
  if (!stored) co_return Fail(stored.error());
  if (is_next) reader_->OnStored(round);
  on_round_();
  co_return Status{};
}

}  // namespace dynamo
