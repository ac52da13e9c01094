#include "node/service/exports/export_files.h"

#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "common/base/md5.h"
#include "common/base/text.h"
#include "node/core/table/expression/document.h"
#include "node/core/table/indexes.h"
#include "node/core/table/item/json_writer.h"
#include "node/protocol/log_files.h"

namespace dynamo {
namespace {

Result<Bytes> ChecksumOfFile(std::string_view content) {
  Bytes md5 = Md5Of(content);
  if (md5.empty()) return Fail(Errc::kUnsupported, "the node's OpenSSL offers no MD5, which exports use");
  return md5;
}

boost::json::value TextOrNull(const std::string& text) { return text.empty() ? nullptr : boost::json::value(text); }

}  // namespace

Async<Status> ExportFiles::Begin() {
  state_->items = state_->bytes = 0;
  return storage_->Put(state_->folder() + "/_started", "");
}

void ExportFiles::AddItem(std::string_view item) {
  lines_ += R"({"Item":)";
  table::WriteItemJson(item, &lines_);
  state_->bytes += table::ItemSize(item);
  EndLine();
}

void ExportFiles::AddChange(std::string_view old_image, std::string_view new_image, WallMicros written_us) {
  const std::vector<table::Path> key = table::KeyPaths({0, state_->order.key}, nullptr);
  lines_ += fmt::format(R"({{"Metadata":{{"WriteTimestampMicros":{{"N":"{}"}}}})", written_us);
  table::WriteItemJson(table::Project(new_image.empty() ? old_image : new_image, key), table::Member("Keys", &lines_));
  if (!state_->order.has_old_images) old_image = {};
  if (!old_image.empty()) table::WriteItemJson(old_image, table::Member("OldImage", &lines_));
  if (!new_image.empty()) table::WriteItemJson(new_image, table::Member("NewImage", &lines_));
  state_->bytes += table::ItemSize(old_image) + table::ItemSize(new_image);
  EndLine();
}

void ExportFiles::EndLine() {
  lines_ += "}\n";
  ++state_->items;
  ++items_of_file_;
}

Async<Result<size_t>> ExportFiles::Flush() {
  const size_t bytes = lines_.size();
  gzip_.Add(lines_);
  lines_.clear();
  if (gzip_.compressed_bytes() < file_bytes_) co_return bytes;
  co_return (co_await EndDataFile()).map([bytes] { return bytes; });
}

Async<Status> ExportFiles::EndDataFile() {
  Bytes content = gzip_.Finish();
  const Result<Bytes> md5 = ChecksumOfFile(content);
  if (!md5) co_return Fail(md5.error());
  // The incremental exports of one prefix share a folder.
  const std::string folder = state_->order.is_incremental() ? "AWSDynamoDB" : state_->folder();
  const std::string name = fmt::format("{}/data/{}-{:06}.json.gz", folder, state_->id, files_++);
  listed_ +=
      boost::json::serialize(boost::json::object{{"itemCount", std::exchange(items_of_file_, 0)},
                                                 {"md5Checksum", Base64Encode(*md5)},
                                                 {"etag", ToHex(*md5)},
                                                 {"dataFileS3Key", BucketAndPrefixOf(state_->order.url).KeyOf(name)}});
  listed_ += '\n';
  co_return co_await storage_->Put(name, std::move(content));
}

Async<Status> ExportFiles::PutManifest(std::string name, std::string text) {
  const Result<Bytes> md5 = ChecksumOfFile(text);
  if (!md5) co_return Fail(md5.error());
  const std::string stem = state_->folder() + '/' + name;
  if (Status put = co_await storage_->Put(stem + ".md5", Base64Encode(*md5)); !put) co_return put;
  co_return co_await storage_->Put(stem + ".json", std::move(text));
}

std::string ExportFiles::Summary() const {
  const ExportOrder& order = state_->order;
  const BucketAndPrefix place = BucketAndPrefixOf(order.url);
  boost::json::object summary{{"version", order.is_incremental() ? "2023-08-01" : "2020-06-30"},
                              {"exportArn", order.table_arn + "/export/" + state_->id},
                              {"startTime", FormatLogTime(state_->started_us)},
                              {"endTime", FormatLogTime(state_->ended_us)},
                              {"tableArn", order.table_arn},
                              {"tableId", order.table_uuid},
                              {"s3Bucket", TextOrNull(place.bucket)},
                              {"s3Prefix", TextOrNull(place.prefix)},
                              {"s3SseAlgorithm", TextOrNull(SseAlgorithmOf(order.terms))},
                              {"s3SseKmsKeyId", TextOrNull(KmsKeyOf(order.terms))},
                              {"manifestFilesS3Key", place.KeyOf(state_->folder() + "/manifest-files.json")},
                              {"billedSizeBytes", state_->bytes},
                              {"itemCount", state_->items},
                              {"outputFormat", "DYNAMODB_JSON"},
                              {"exportType", order.is_incremental() ? "INCREMENTAL_EXPORT" : "FULL_EXPORT"}};
  if (order.is_incremental()) {
    summary["exportFromTime"] = FormatLogTime(order.from_us);
    summary["exportToTime"] = FormatLogTime(order.time_us);
    summary["outputView"] = order.has_old_images ? "NEW_AND_OLD_IMAGES" : "NEW_IMAGE";
  } else {
    summary["exportTime"] = FormatLogTime(order.time_us);
  }
  return boost::json::serialize(summary);
}

Async<Status> ExportFiles::Finish() {
  const ExportOrder& order = state_->order;
  if (const Result<size_t> flushed = co_await Flush(); !flushed) co_return Fail(flushed.error());
  // Programs that read data/* fail if an empty table has no file.
  if (items_of_file_ > 0 || (files_ == 0 && !order.is_incremental())) {
    if (Status ended = co_await EndDataFile(); !ended) co_return ended;
  }
  if (!order.definition.empty()) {
    Status put = co_await storage_->Put(state_->folder() + "/table-definition.json", order.definition);
    if (!put) co_return put;
  }
  if (Status put = co_await PutManifest("manifest-files", std::move(listed_)); !put) co_return put;
  co_return co_await PutManifest("manifest-summary", Summary());
}

}  // namespace dynamo
