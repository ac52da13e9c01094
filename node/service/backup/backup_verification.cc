#include "node/service/backup/backup_verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "node/core/values/encoded_value.h"

namespace dynamo {

BackupVerification::BackupVerification(ShardContext* shard, BackupStoragePtr storage, BackupProgressPtr progress)
    : shard_(shard),
      storage_(std::move(storage)),
      progress_(std::move(progress)),
      throttle_(&shard->env, &shard->background_admission, Urgency::kAwaited, shard->config->backup_bytes_per_second) {}

Async<Status> BackupVerification::Run() {
  const BackupJob& job = progress_->job;
  auto manifest = co_await ReadBackupFile<peer::BackupManifest>(storage_, ManifestOf(job.backup));
  if (!manifest && manifest.error().code == Errc::kNotFound) {
    co_return Fail(Errc::kNotFound, "there is no backup " + job.backup + " in " + job.url);
  }
  if (!manifest) co_return Fail(std::move(manifest.error()));
  manifest_ = std::move(*manifest);
  co_return co_await CheckAll();
}

Async<Status> BackupVerification::RunOnLog(PlaceInLog place) {
  progress_->cut_us = place.time_us;
  Result<std::vector<PlaceInLog>> places = co_await FindPinnedPlaces();
  if (!places) co_return Fail(std::move(places.error()));
  std::erase_if(*places, [&place](const PlaceInLog& pinned) {
    return pinned.base.id() == place.base.id() && pinned.stamp <= place.stamp;
  });
  places->push_back(std::move(place));
  for (PlaceInLog& each : *places) {
    if (Status checked = co_await CheckPlace(std::move(each)); !checked) co_return checked;
  }
  co_return Status{};
}

Async<Result<std::vector<PlaceInLog>>> BackupVerification::FindPinnedPlaces() {
  PinSummaries pins;
  if (Status read = co_await ReadPins(shard_, storage_, &pins); !read) co_return Fail(std::move(read.error()));
  const Result<peer::LogState> state = co_await ReadLastState(storage_);
  if (!state) co_return Fail(state.error());
  std::map<std::string, PlaceInLog> of_bases;
  for (const auto& [id, pin] : pins) {
    if (!pin) {
      AddWarning(progress_.get(),
                 fmt::format("pin {} cannot be restored, and DeleteBackup removes it: {}", id, pin.error().message));
      continue;
    }
    // The log has not reached the pin yet, or a hole came first.
    const peer::LogBase* const base = BaseFor(*state, *pin);
    if (base == nullptr) continue;
    PlaceInLog& latest = of_bases[base->id()];
    if (pin->cut() >= latest.stamp) latest = {storage_, *base, pin->time_us(), pin->cut()};
  }
  std::vector<PlaceInLog> places;
  places.reserve(of_bases.size());
  for (auto& [id, place] : of_bases) places.push_back(std::move(place));
  co_return places;
}

Async<Status> BackupVerification::CheckPlace(PlaceInLog place) {
  const std::string name = ManifestOf(place.base.id());
  auto manifest = co_await ReadBackupFile<peer::BackupManifest>(storage_, name);
  if (!manifest) co_return Report(name, manifest.error());
  manifest_ = std::move(*manifest);
  if (Status whole = co_await ExtendCut(shard_, std::move(place), &manifest_); !whole)
    co_return Report("rounds", whole.error());
  const Status checked = co_await CheckAll();
  for (const peer::BackedUpPart& part : manifest_.parts()) {
    for (const peer::BackupPack& pack : part.packs()) checked_packs_.insert(pack.name());
  }
  co_return checked;
}

Async<Status> BackupVerification::CheckAll() {
  for (const std::string& gap : manifest_.gaps()) AddWarning(progress_.get(), gap);
  progress_->parts +=
      static_cast<uint64_t>(manifest_.parts_size()) + static_cast<uint64_t>(manifest_.cut().files_size());
  for (const peer::BackedUpPart& part : manifest_.parts()) {
    const Status goes_on = CheckCancelled(*progress_);
    if (!goes_on) co_return goes_on;
    const Status checked = co_await CheckPart(part);
    if (!checked) co_return checked;
    ++progress_->parts_done;
  }
  for (const peer::ChangesFile& file : manifest_.cut().files()) {
    if (Status goes_on = CheckCancelled(*progress_); !goes_on) co_return goes_on;
    if (Status checked = co_await CheckChanges(file); !checked) co_return checked;
    ++progress_->parts_done;
  }
  co_return Status{};
}

Async<Status> BackupVerification::CheckChanges(peer::ChangesFile file) {
  ChangesInFile changes;
  if (Status read = co_await changes.Read(storage_, file.name(), file.bytes()); !read)
    co_return Report(file.name(), read.error());
  for (size_t block = 0; block < changes.blocks(); ++block) {
    const Result<peer::BackupRecords> records = changes.Block(block);
    if (!records) co_return Report(file.name(), records.error());
    co_await throttle_.Spend(records->ByteSizeLong());
  }
  co_return Status{};
}

Status BackupVerification::Report(const std::string& file, const Error& error) {
  if (error.code == Errc::kNotFound) {
    AddWarning(progress_.get(), file + " is missing");
  } else if (error.code == Errc::kCorrupt || error.code == Errc::kUnsupported) {
    const bool names_file = error.As<NamesBackupFile>() != nullptr;
    AddWarning(progress_.get(), names_file ? error.message : file + ": " + error.message);
  } else {
    return Fail(error);
  }
  return {};
}

Async<Status> BackupVerification::CheckPart(peer::BackedUpPart part) {
  if (part.index().empty()) co_return Status{};
  auto index = co_await ReadBackupFile<peer::BackupIndex>(storage_, part.index());
  if (!index) co_return Report(part.index(), index.error());
  index_ = std::move(*index);
  auto entries = EntriesByBlock(index_);
  if (!entries) co_return Report(part.index(), entries.error());
  entries_ = std::move(*entries);
  const auto objects = static_cast<uint64_t>(index_.positions_size());
  if (objects != part.objects()) {
    AddWarning(progress_.get(), fmt::format("{} has {} objects instead of {}", part.index(), objects, part.objects()));
  }
  std::vector<Pack> packs(static_cast<size_t>(index_.packs_size()));
  for (int i = 0; i < index_.packs_size(); ++i) packs[static_cast<size_t>(i)].name = index_.packs(i).name();
  for (int i = 0; i < index_.blocks_size(); ++i) packs[index_.blocks(i).pack()].blocks.push_back(i);
  for (Pack& pack : packs) {
    const Status checked = co_await CheckPack(std::move(pack));
    if (!checked) co_return checked;
  }
  co_return Status{};
}

Async<Status> BackupVerification::CheckPack(Pack pack) {
  if (checked_packs_.contains(pack.name)) co_return Status{};
  const Result<Bytes> content = co_await storage_->Get(pack.name);
  if (!content) co_return Report(pack.name, content.error());
  for (const int block : pack.blocks) {
    const Status intact = CheckBlock(*content, block);
    // One line for each pack.
    if (!intact) co_return Report(pack.name, intact.error());
    // Clients' requests are served between blocks.
    co_await throttle_.Spend(index_.blocks(block).bytes());
  }
  co_return Status{};
}

Status BackupVerification::CheckBlock(std::string_view content, int block) {
  const peer::BackupBlock& where = index_.blocks(block);
  if (where.offset() > content.size()) return Fail(Errc::kCorrupt, "it is too short");
  const std::vector<uint32_t>& entries = entries_[static_cast<size_t>(block)];
  const auto records = RecordsOf(content.substr(where.offset(), where.bytes()), index_, entries);
  if (!records) return Fail(records.error());
  for (size_t i = 0; i < entries.size(); ++i) {
    const peer::BackupRecord& record = (*records)[i];
    const auto entry = static_cast<int>(entries[i]);
    const ObjectKey key{record.type(), record.bucket(), record.key()};
    if (PositionOf(key, manifest_.ring_seed()).high != index_.positions(entry) ||
        DigestOf(record.object()).high != index_.digests(entry)) {
      return Fail(Errc::kCorrupt, ToString(key) + " is not the object that its index lists");
    }
    ++progress_->objects;
    progress_->bytes += index_.bytes_of(entry);
  }
  return {};
}

}  // namespace dynamo
