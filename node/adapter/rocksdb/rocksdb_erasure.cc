#include "node/adapter/rocksdb/rocksdb_erasure.h"

#include <filesystem>
#include <system_error>

#include "common/base/hash.h"
#include "common/base/small_file.h"
#include "node/adapter/rocksdb/rocksdb_directory.h"

namespace dynamo {
namespace {

constexpr uint8_t kErasureFormat = 1;

std::string ErasurePath(const std::string& directory) { return directory + "/ERASE"; }

Bytes EncodeErasure(const std::vector<KeyValue>& kept) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kErasureFormat);
  out.Varint(kept.size());
  for (const auto& [key, value] : kept) {
    out.String(key);
    out.String(value);
  }
  out.U64(Checksum64(encoded));
  return encoded;
}

}  // namespace

Status OrderErasure(const std::string& directory, const std::vector<KeyValue>& kept) {
  return WriteDurably(directory, ErasurePath(directory), EncodeErasure(kept));
}

Result<std::optional<std::vector<KeyValue>>> ReadErasure(const std::string& directory) {
  const std::string path = ErasurePath(directory);
  std::error_code ignored;
  if (!std::filesystem::exists(path, ignored)) return std::nullopt;
  const Result<std::string> encoded = ReadSmallFile(path);
  if (!encoded) return Fail(Errc::kStorage, encoded.error().message);
  ByteReader in(*encoded);
  in.U8();
  std::vector<KeyValue> kept;
  for (size_t left = in.Count(2); left > 0; --left) kept.push_back({Bytes(in.String()), Bytes(in.String())});
  if (EncodeErasure(kept) == *encoded) return kept;
  return Fail(Errc::kCorrupt, path + " is damaged or was not written by dynamo-node; nothing was changed");
}

Status EndErasure(const std::string& directory) {
  std::error_code error;
  std::filesystem::remove(ErasurePath(directory), error);
  if (error) return Fail(Errc::kStorage, "cannot remove " + ErasurePath(directory) + ": " + error.message());
  return SyncDirectory(directory);
}

}  // namespace dynamo
