#include "node/adapter/rocksdb/rocksdb_damage.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "node/adapter/rocksdb/rocksdb_drop_sst_file.h"
#include "node/adapter/rocksdb/rocksdb_status.h"

namespace dynamo {
namespace {

std::string ListPath(const std::string& directory) { return directory + "/DAMAGED"; }

}  // namespace

DamagedSstFiles::DamagedSstFiles(const std::string& directory, Logger log)
    : directory_(directory), log_(std::move(log)) {
  std::ifstream file(ListPath(directory_));
  for (std::string line; std::getline(file, line);) {
    const size_t name_end = std::min(line.find(' '), line.size());
    if (name_end > 0) sst_files_[line.substr(0, name_end)] = line.substr(std::min(name_end + 1, line.size()));
  }
}

void DamagedSstFiles::Forget(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::remove(ListPath(directory), ignored);
  std::filesystem::remove_all(CopiesIn(directory), ignored);
}

bool DamagedSstFiles::Note(const rocksdb::Status& error) {
  const std::string sst_file = DamagedFileOf(error);
  if (sst_file.empty()) return false;
  const std::lock_guard lock(mutex_);
  const auto [noted, fresh] = sst_files_.try_emplace(sst_file);
  if (fresh) {
    log_.Error("storage_table_damaged table={} reason=\"{}\"", sst_file, error.ToString());
    if (!Save()) sst_files_.erase(noted);
  }
  return sst_files_.contains(sst_file) && sst_files_[sst_file].empty();
}

bool DamagedSstFiles::Save() const {
  const std::string path = ListPath(directory_), temporary = path + ".new";
  std::ofstream file(temporary, std::ios::trunc);
  for (const auto& [sst_file, why_kept] : sst_files_)
    file << sst_file << (why_kept.empty() ? "" : " ") << why_kept << '\n';
  file.close();
  std::error_code error;
  if (file) std::filesystem::rename(temporary, path, error);
  return file && !error;
}

void DamagedSstFiles::Drop(const rocksdb::DBOptions& options,
                           const std::vector<rocksdb::ColumnFamilyDescriptor>& families, const std::string& path) {
  const std::lock_guard lock(mutex_);
  const size_t noted = sst_files_.size();
  for (auto at = sst_files_.begin(); at != sst_files_.end();) {
    auto& [sst_file, why_kept] = *at;
    const Result<DroppedSstFile> dropped = DropSstFile(options, families, path, sst_file, CopiesIn(directory_));
    if (!dropped) {
      why_kept = dropped.error().message;
      std::ranges::replace(why_kept, '\n', ' ');
      log_.Error("storage_table_kept table={} reason=\"{}\"", sst_file, why_kept);
      ++at;
      continue;
    }
    if (!dropped->family.empty()) {
      log_.Warn("storage_table_dropped table={} family={} written_anew={} erased={}", sst_file, dropped->family,
                dropped->written_anew, dropped->erased);
    }
    at = sst_files_.erase(at);
  }
  if (noted > 0 && !Save()) log_.Error("storage_cannot_write file={}", ListPath(directory_));
}

}  // namespace dynamo
