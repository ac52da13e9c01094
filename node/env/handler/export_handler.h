// The interface through which the APIs reach the exports of tables, which the cluster makes from the log. Each shard
// has an instance. docs/dev/recovery.md has the design.
#pragma once

#include <string>
#include <vector>

#include "node/core/table/definition.h"
#include "node/env/backup_storage.h"

namespace dynamo {

// What an export is to have, and where.
struct ExportOrder {
  std::string table;
  uint64_t table_id = 0;
  table::KeySchema key;
  std::string table_arn, table_uuid;  // For the manifest.
  std::string url;                    // Of the folder that gets AWSDynamoDB, without a slash at its end.
  StorageTerms terms = {};
  WallMicros time_us = 0;
  WallMicros from_us = 0;       // Not 0: the export is incremental, and has the changes since then.
  bool has_old_images = false;  // Of an incremental export.
  // An order with the user and token of one from the last eight hours is a repetition.
  std::string user = {}, token = {};
  uint64_t request_hash = 0;
  std::string definition = {};  // JSON, from which an import creates the table. Not kept after the export's end.

  bool is_incremental() const { return from_us != 0; }
  static auto Fields(auto& self) {
    return std::tie(self.table, self.table_id, self.key, self.table_arn, self.table_uuid, self.url, self.terms,
                    self.time_us, self.from_us, self.has_old_images, self.user, self.token, self.request_hash,
                    self.definition);
  }
};

// Where in the log an export is. All attempts use one place, so that they write the same files.
struct PlaceOfExport {
  Bytes base;  // A LogBase, with the rounds that the export needs.
  table::Stamp stamp = 0, from_stamp = 0;

  static auto Fields(auto& self) { return std::tie(self.base, self.stamp, self.from_stamp); }
};

struct TableExport {
  enum class State : uint8_t { kRunning, kCompleted, kFailed };

  std::string id;  // As that of a pin.
  ExportOrder order;
  std::string log_url;
  State state = State::kRunning;
  WallMicros started_us = 0, ended_us = 0;
  uint64_t items = 0, bytes = 0;  // The size is that which DynamoDB counts.
  std::string failure = {};
  std::optional<PlaceOfExport> place = {};
  uint64_t maker = 0;  // The random id of the process that makes it; 0: none has begun.
  uint64_t beat = 0;   // The maker raises it while it works.

  // These two are within the order's URL.
  std::string folder() const { return "AWSDynamoDB/" + id; }
  std::string summary_file() const { return folder() + "/manifest-summary.json"; }
  static auto Fields(auto& self) {
    return std::tie(self.id, self.order, self.log_url, self.state, self.started_us, self.ended_us, self.items,
                    self.bytes, self.failure, self.place, self.maker, self.beat);
  }
};

// Both are empty for a folder. The prefix has no slash at its ends.
struct BucketAndPrefix {
  std::string bucket, prefix;

  // Of a file within the URL.
  std::string KeyOf(const std::string& file) const { return prefix.empty() ? file : prefix + '/' + file; }
};
BucketAndPrefix BucketAndPrefixOf(std::string_view url);

// In the words of AWS's API: AES256 or KMS, and the key. Empty: the terms name none.
std::string SseAlgorithmOf(const StorageTerms& terms);
std::string KmsKeyOf(const StorageTerms& terms);

// Errors also as RecoveryHandler.
class ExportHandler {
 public:
  virtual ~ExportHandler() = default;

  // The cluster then makes the export, also if nodes stop meanwhile. A repetition returns the first export.
  // kInvalidArgument: the URL is malformed or not allowed, or the node has no credentials for it. kAlreadyExists: the
  // token belongs to another request. kTooLarge: too many exports are running.
  virtual Async<Result<TableExport>> Start(ExportOrder order) = 0;
  // kNotFound: there is none, also for a malformed id.
  virtual Async<Result<TableExport>> Load(std::string id) = 0;
  // The newest first. `before`: an id; empty: none.
  virtual Async<Result<std::vector<TableExport>>> List(std::string before, size_t limit) = 0;
};

}  // namespace dynamo
