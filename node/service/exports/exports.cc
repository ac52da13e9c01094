#include "node/service/exports/exports.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "common/base/url_prefix.h"
#include "node/protocol/log_files.h"
#include "node/protocol/protocol_versions.h"

namespace dynamo {
namespace {

// As on AWS.
constexpr size_t kRunningExportsMax = 300;
constexpr Duration kTokenLasts = std::chrono::hours(8), kExportListedFor = std::chrono::days(90);

constexpr size_t kRunningBytesMax = 1u << 20;
constexpr int kSwapsPerExportMax = 20;

// No export that began at that time or later has a lower id.
std::string FirstIdSince(WallMicros now, Duration age) {
  return NewPinId(now - std::min<WallMicros>(now, static_cast<WallMicros>(age.count())), /*random=*/0);
}

Error TooManyExports() { return {Errc::kTooLarge, "too many exports are running; try again when some have ended"}; }

Error ExportsKeepChanging() { return {Errc::kOverloaded, "overload: too many exports begin or end at once"}; }

}  // namespace

Async<Result<Exports::Running>> Exports::ReadRunning() {
  const Result<table::Records> found =
      co_await calls_->ReadRecord(calls_->layout().RunningExports(), table::kNoDeadline);
  if (!found) co_return Fail(found.error());
  const table::Record& record = found->records.front();
  if (record.value.empty()) co_return Running();
  co_return table::Decode<std::vector<TableExport>>(record.value).map([&record](std::vector<TableExport> exports) {
    return Running{std::move(exports), record.version};
  });
}

// An empty list has a value, too, so that the record's version never returns to 0.
Async<Status> Exports::StoreRunning(Running running) {
  const table::SwapRecord swap{running.version, table::Encode(running.exports)};
  return calls_->RunAll({table::CallOn({calls_->layout().RunningExports()}, swap)});
}

Async<Status> Exports::ChangeRunning(std::function<void(std::vector<TableExport>*)> change) {
  for (int attempt = 0; attempt < kSwapsPerExportMax; ++attempt) {
    Result<Running> running = co_await ReadRunning();
    if (!running) co_return Fail(std::move(running.error()));
    change(&running->exports);
    const Status stored = co_await StoreRunning(*std::move(running));
    if (stored || stored.error().code != Errc::kConflict) co_return stored;
  }
  co_return Fail(ExportsKeepChanging());
}

Async<Result<std::vector<TableExport>>> Exports::ListEnded(std::string from, std::string before, size_t limit) {
  const table::Layout layout = calls_->layout();
  table::Range range = table::RangeWithPrefix(layout.EndedExport(""));
  range.backward = true;
  range.BeginAt(layout.EndedExport(from).key);
  if (!before.empty()) range.EndAt(layout.EndedExport(before).key);
  std::vector<TableExport> ended;
  while (ended.size() < limit && !range.empty()) {
    range.keys_max = static_cast<uint32_t>(std::min<size_t>(limit - ended.size(), consistent::kPageKeysMax));
    const Result<table::Records> page = co_await calls_->ReadRecords(range, table::kNoDeadline);
    if (!page) co_return Fail(page.error());
    for (const table::Record& record : page->records) {
      Result<TableExport> one = table::Decode<TableExport>(record.value);
      if (!one) co_return Fail(std::move(one.error()));
      ended.push_back(*std::move(one));
    }
    if (!page->through) break;
    range.KeepAfter(*page->through);
  }
  co_return ended;
}

// ---- Requests

Status Exports::CheckDestination(const ExportOrder& order) const {
  const std::vector<std::string>& allowed = shard_->config->export_allowed_urls;
  const auto covers = [&order](const std::string& prefix) { return IsBelow(order.url, prefix); };
  if (!allowed.empty() && std::ranges::none_of(allowed, covers)) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("exports may not go to {}: allow it with the node setting export-allowed-urls or, on "
                            "Kubernetes, with spec.backup.allowedUrls",
                            order.url));
  }
  if (Trimmed(order.url) != order.url) return Fail(Errc::kInvalidArgument, "the destination must not end with a blank");
  return shard_->env.backups->OpenOnTerms(order.url, order.terms).map([](const auto&) {});
}

Async<Result<TableExport>> Exports::TryToAdd(TableExport added) {
  // In this order, because an export is among the ended ones before it leaves the running ones.
  Result<Running> running = co_await ReadRunning();
  if (!running) co_return Fail(std::move(running.error()));
  Result<std::vector<TableExport>> recent;
  if (!added.order.token.empty())
    recent = co_await ListEnded(FirstIdSince(added.started_us, kTokenLasts), "", SIZE_MAX);
  if (!recent) co_return Fail(std::move(recent.error()));
  recent->insert(recent->end(), running->exports.begin(), running->exports.end());
  for (const TableExport& earlier : *recent) {
    const ExportOrder& order = earlier.order;
    if (order.token.empty() || order.token != added.order.token || order.user != added.order.user) continue;
    if (order.request_hash == added.order.request_hash) co_return earlier;
    co_return Fail(Errc::kAlreadyExists, "the token belongs to an export with other parameters");
  }
  running->exports.push_back(added);
  if (running->exports.size() > kRunningExportsMax || table::Encode(running->exports).size() > kRunningBytesMax)
    co_return Fail(TooManyExports());
  co_return (co_await StoreRunning(*std::move(running))).map([&added] { return added; });
}

Async<Result<TableExport>> Exports::Start(ExportOrder order) {
  if (Status all = CheckMembersSupport(*shard_->view(), kRelease040Version, "exports from the log"); !all)
    co_return Fail(std::move(all.error()));
  if (Status valid = CheckDestination(order); !valid) co_return Fail(std::move(valid.error()));
  const Result<peer::LogState> log = co_await log_->Read();
  if (!log) co_return Fail(log.error());
  if (IsBelow(order.url, std::string(WithoutEndSlashes(log->url())) + "/log"))
    co_return Fail(Errc::kInvalidArgument,
                   fmt::format("{} is within the log's own folder, which it cleans", order.url));
  const WallMicros now = shard_->CorrectedWallTime();
  const TableExport added{NewPinId(now, shard_->env.random->Secret()), std::move(order), log->url(),
                          TableExport::State::kRunning, now};
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  if (!turn) co_return Fail(ExportsKeepChanging());
  for (int attempt = 0; attempt < kSwapsPerExportMax; ++attempt) {
    Result<TableExport> started = co_await TryToAdd(added);
    if (started || started.error().code != Errc::kConflict) co_return started;
  }
  co_return Fail(ExportsKeepChanging());
}

Async<Result<TableExport>> Exports::Load(std::string id) {
  const Error none{Errc::kNotFound, "there is no export " + id};
  if (!IsPinId(id)) co_return Fail(none);
  if (Status there = co_await catalog_->CheckType(); !there)
    co_return Fail(there.error().code == Errc::kNotFound ? none : there.error());
  const Result<Running> running = co_await ReadRunning();
  if (!running) co_return Fail(running.error());
  const Result<std::vector<TableExport>> ended = co_await ListEnded(id, id + '\0', 1);
  if (!ended) co_return Fail(ended.error());
  if (!ended->empty()) co_return ended->front();
  const auto found = std::ranges::find(running->exports, id, &TableExport::id);
  if (found == running->exports.end()) co_return Fail(none);
  co_return *found;
}

Async<Result<std::vector<TableExport>>> Exports::List(std::string before, size_t limit) {
  if (Status there = co_await catalog_->CheckType(); !there) {
    if (there.error().code == Errc::kNotFound) co_return std::vector<TableExport>();
    co_return Fail(std::move(there.error()));
  }
  Result<Running> running = co_await ReadRunning();
  if (!running) co_return Fail(std::move(running.error()));
  auto all = co_await ListEnded(FirstIdSince(shard_->CorrectedWallTime(), kExportListedFor), before, limit);
  if (!all) co_return all;
  for (TableExport& each : running->exports) {
    const bool is_wanted = before.empty() || each.id < before;
    if (is_wanted && std::ranges::count(*all, each.id, &TableExport::id) == 0) all->push_back(std::move(each));
  }
  std::ranges::sort(*all, std::greater(), &TableExport::id);
  all->resize(std::min(all->size(), limit));
  co_return all;
}

// ---- For the node that makes the exports

Async<Result<bool>> Exports::Hold(std::string id, uint64_t maker, std::optional<uint64_t> seen_beat) {
  bool holds = false;
  const Status stored = co_await ChangeRunning([&](std::vector<TableExport>* running) {
    const auto found = std::ranges::find(*running, id, &TableExport::id);
    holds = found != running->end() && (found->maker == maker || found->beat == seen_beat);
    if (!holds) return;
    found->maker = maker;
    ++found->beat;
  });
  co_return stored.map([holds] { return holds; });
}

Async<Result<PlaceOfExport>> Exports::FixPlace(std::string id, PlaceOfExport place) {
  std::optional<PlaceOfExport> fixed;
  const Status stored = co_await ChangeRunning([&](std::vector<TableExport>* running) {
    const auto found = std::ranges::find(*running, id, &TableExport::id);
    fixed.reset();
    if (found == running->end()) return;
    if (!found->place) found->place = place;
    fixed = found->place;
  });
  if (!stored) co_return Fail(stored.error());
  if (!fixed) co_return Fail(Errc::kNotFound, "the export has ended");
  co_return *fixed;
}

Async<Status> Exports::End(TableExport ended) {
  ended.order.definition.clear();
  ended.place.reset();
  const table::SwapRecord add{/*expected=*/0, table::Encode(ended)};
  const Status added = co_await calls_->RunAll({table::CallOn({calls_->layout().EndedExport(ended.id)}, add)});
  if (!added && added.error().code != Errc::kConflict) co_return added;
  const Status removed = co_await ChangeRunning([&ended](std::vector<TableExport>* running) {
    std::erase_if(*running, [&ended](const TableExport& each) { return each.id == ended.id; });
  });
  if (!removed) co_return removed;
  co_return co_await DeleteOld();
}

// Each export deletes more records than it adds.
Async<Status> Exports::DeleteOld() {
  constexpr uint32_t kDeletedAtOnce = 16;
  if (!shard_->IsClockConfirmed()) co_return Status{};
  const table::Layout layout = calls_->layout();
  table::Range old = table::RangeWithPrefix(layout.EndedExport(""));
  old.EndAt(layout.EndedExport(FirstIdSince(shard_->CorrectedWallTime(), kExportListedFor)).key);
  old.keys_max = kDeletedAtOnce;
  const Result<table::Records> page = co_await calls_->ReadRecords(old, table::kNoDeadline, {.with_values = false});
  if (!page) co_return Fail(page.error());
  std::vector<consistent::Call> deletions;
  for (const table::Record& record : page->records)
    deletions.push_back(table::CallOn({{old.bucket, record.key}}, table::SwapRecord{record.version, ""}));
  co_return co_await calls_->RunAll(std::move(deletions));
}

}  // namespace dynamo
