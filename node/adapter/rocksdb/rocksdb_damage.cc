#include "node/adapter/rocksdb/rocksdb_damage.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "node/adapter/rocksdb/rocksdb_drop_table.h"
#include "node/adapter/rocksdb/rocksdb_status.h"

namespace dynamo {
namespace {

std::string ListPath(const std::string& directory) { return directory + "/DAMAGED"; }

}  // namespace

DamagedTables::DamagedTables(const std::string& directory, Logger log) : directory_(directory), log_(std::move(log)) {
  std::ifstream file(ListPath(directory_));
  for (std::string line; std::getline(file, line);) {
    const size_t name_end = std::min(line.find(' '), line.size());
    if (name_end > 0) tables_[line.substr(0, name_end)] = line.substr(std::min(name_end + 1, line.size()));
  }
}

void DamagedTables::Forget(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::remove(ListPath(directory), ignored);
  std::filesystem::remove_all(CopiesIn(directory), ignored);
}

bool DamagedTables::Note(const rocksdb::Status& error) {
  const std::string table = DamagedFileOf(error);
  if (table.empty()) return false;
  const std::lock_guard lock(mutex_);
  const auto [noted, fresh] = tables_.try_emplace(table);
  if (fresh) {
    log_.Error("storage_table_damaged table={} reason=\"{}\"", table, error.ToString());
    if (!Save()) tables_.erase(noted);
  }
  return tables_.contains(table) && tables_[table].empty();
}

bool DamagedTables::Save() const {
  const std::string path = ListPath(directory_), temporary = path + ".new";
  std::ofstream file(temporary, std::ios::trunc);
  for (const auto& [table, why_kept] : tables_) file << table << (why_kept.empty() ? "" : " ") << why_kept << '\n';
  file.close();
  std::error_code error;
  if (file) std::filesystem::rename(temporary, path, error);
  return file && !error;
}

void DamagedTables::Drop(const rocksdb::DBOptions& options,
                         const std::vector<rocksdb::ColumnFamilyDescriptor>& families, const std::string& path) {
  const std::lock_guard lock(mutex_);
  const size_t noted = tables_.size();
  for (auto at = tables_.begin(); at != tables_.end();) {
    auto& [table, why_kept] = *at;
    const Result<DroppedTable> dropped = DropTable(options, families, path, table, CopiesIn(directory_));
    if (!dropped) {
      why_kept = dropped.error().message;
      std::ranges::replace(why_kept, '\n', ' ');
      log_.Error("storage_table_kept table={} reason=\"{}\"", table, why_kept);
      ++at;
      continue;
    }
    if (!dropped->family.empty()) {
      log_.Warn("storage_table_dropped table={} family={} written_anew={} erased={}", table, dropped->family,
                dropped->written_anew, dropped->erased);
    }
    at = tables_.erase(at);
  }
  if (noted > 0 && !Save()) log_.Error("storage_cannot_write file={}", ListPath(directory_));
}

}  // namespace dynamo
