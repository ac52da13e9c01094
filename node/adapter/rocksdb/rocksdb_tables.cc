#include "node/adapter/rocksdb/rocksdb_tables.h"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "node/adapter/rocksdb/rocksdb_blobs.h"
#include "node/adapter/rocksdb/rocksdb_status.h"

namespace dynamo {
namespace {

Error TableError(const rocksdb::Status& status) { return ToError(status, "write a table"); }

}  // namespace

RocksdbTables::~RocksdbTables() {
  std::error_code ignored;
  for (const auto& [family, table] : tables_) std::filesystem::remove(table.path, ignored);
}

Status RocksdbTables::Add(const WriteOps& ops) {
  if (store_->health().low_on_space()) return Fail(Errc::kReadOnly, "cannot write a table: the disk is full");
  for (const WriteOp& op : ops) {
    if (op.family != ColumnFamily::kObjects) {
      others_[static_cast<size_t>(op.family)].push_back(op);
    } else if (const rocksdb::Status added = Append(op); !added.ok()) {
      return Fail(TableError(added));
    }
  }
  return {};
}

rocksdb::Status RocksdbTables::Append(const WriteOp& op) {
  rocksdb::ColumnFamilyHandle* const family = store_->family(op.family);
  Table& table = tables_[family->GetID()];
  if (table.writer == nullptr) {
    table.path = store_->NewTablePath();
    rocksdb::Options options = store_->db().GetOptions(family);
    // These tables may have large values, and only LZ4 bounds how much their blocks expand.
    if (op.family == ColumnFamily::kObjects) options.bottommost_compression = rocksdb::kDisableCompressionOption;
    table.writer = std::make_unique<rocksdb::SstFileWriter>(rocksdb::EnvOptions(options), options, family);
    if (const rocksdb::Status opened = table.writer->Open(table.path); !opened.ok()) return opened;
  }
  Bytes prefixed;
  const Bytes& key = WithFamilyPrefix(op.family, op.key, &prefixed);
  has_large_value_ |= op.value.size() >= store_->settings().memory.blob_bytes_min;
  if (op.kind == WriteOp::Kind::kPut) return table.writer->Put(key, op.value);
  table.deleted.push_back(key);
  return table.writer->Delete(key);
}

Result<RocksdbTables::Stored> RocksdbTables::Ingest() {
  // In the order of the families: those that share one of RocksDB's are sorted one behind the other.
  for (WriteOps& ops : others_) {
    std::ranges::sort(ops, {}, &WriteOp::key);
    for (const WriteOp& op : ops) {
      if (const rocksdb::Status added = Append(op); !added.ok()) return Fail(TableError(added));
    }
  }
  for (const auto& [family, table] : tables_) {
    if (const rocksdb::Status finished = table.writer->Finish(); !finished.ok()) return Fail(TableError(finished));
  }
  const rocksdb::Status taken = TakeOver();
  if (taken.ok()) {
    // It fails if a compaction has taken the table, which moves the values as well. StoreHealth learns of other errors.
    if (has_large_value_) MoveLargeValuesOutOfLevel0(&store_->db(), store_->families()).PermitUncheckedError();
    return Stored::kAsTables;
  }
  if (!taken.IsInvalidArgument()) return Fail(TableError(taken));
  if (const rocksdb::Status written = WriteToLog(); !written.ok()) return Fail(TableError(written));
  return Stored::kInLog;
}

rocksdb::Status RocksdbTables::TakeOver() {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;
  options.allow_blocking_flush = false;
  std::vector<rocksdb::IngestExternalFileArg> files;
  for (rocksdb::ColumnFamilyHandle* const family : store_->families()) {
    const auto table = tables_.find(family->GetID());
    if (table == tables_.end()) continue;
    rocksdb::IngestExternalFileArg& file = files.emplace_back();
    file.column_family = family;
    file.external_files = {table->second.path};
    file.options = options;
  }
  if (files.empty()) return rocksdb::Status::OK();
  rocksdb::DB& db = store_->db();
  rocksdb::Status taken = db.IngestExternalFiles(files);
  if (!taken.IsInvalidArgument()) return taken;
  // Keys in memory that lie between those of a table have to be in tables themselves. If RocksDB flushed them on its
  // own, it would stop all writers meanwhile, and with them the threads of the shards.
  const rocksdb::Status flushed = db.Flush(rocksdb::FlushOptions(), store_->families());
  return flushed.ok() ? db.IngestExternalFiles(files) : flushed;
}

rocksdb::Status RocksdbTables::WriteToLog() {
  rocksdb::WriteBatch batch;
  for (rocksdb::ColumnFamilyHandle* const family : store_->families()) {
    const auto table = tables_.find(family->GetID());
    if (table == tables_.end()) continue;
    if (rocksdb::Status read = ReadInto(table->second, family, &batch); !read.ok()) return read;
  }
  rocksdb::Status written = store_->db().Write(rocksdb::WriteOptions(), &batch);
  if (IsOutOfSpace(written)) store_->health().MarkOutOfSpace(written.ToString());
  return written;
}

rocksdb::Status RocksdbTables::ReadInto(const Table& table, rocksdb::ColumnFamilyHandle* family,
                                        rocksdb::WriteBatch* batch) const {
  rocksdb::SstFileReader reader(store_->db().GetOptions(family));
  if (rocksdb::Status opened = reader.Open(table.path); !opened.ok()) return opened;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> item(reader.NewIterator(options));
  for (item->SeekToFirst(); item->Valid(); item->Next()) {
    if (rocksdb::Status put = batch->Put(family, item->key(), item->value()); !put.ok()) return put;
  }
  for (const Bytes& key : table.deleted) {
    if (rocksdb::Status deleted = batch->Delete(family, key); !deleted.ok()) return deleted;
  }
  return item->status();
}

}  // namespace dynamo
