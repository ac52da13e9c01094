#include "node/core/version/object_key.h"

#include <algorithm>

#include "common/base/text.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo {
namespace {

constexpr size_t kPositionBytes = 16;

// The key comes last and takes the rest, so the boundaries are unambiguous.
void AppendParts(const ObjectKey& key, Bytes* out) {
  ByteWriter writer(out);
  writer.String(key.type);
  writer.String(key.bucket);
  writer.Raw(key.key);
}

void AppendEscaped(std::string_view part, bool escape_slash, std::string* out) {
  // In UTF-8 the control characters beyond ASCII are 0xC2 and a byte below 0xA0.
  const auto is_control = [](char first, char second) {
    return first == '\xc2' && static_cast<uint8_t>(second) < 0xa0;
  };
  const bool is_text =
      FindInvalidUtf8(part) == std::string_view::npos && std::ranges::adjacent_find(part, is_control) == part.end();
  for (const char c : part) {
    const bool printable = (c >= ' ' && c <= '~') || (is_text && static_cast<uint8_t>(c) >= 0x80);
    if (printable && !(escape_slash && c == '/')) {
      out->append(c == '\\' ? 2 : 1, c);
    } else {
      *out += "\\x" + ToHex(std::string_view(&c, 1));
    }
  }
}

}  // namespace

Hash128 PositionOf(const ObjectKey& key, uint64_t ring_seed) {
  return PositionOfStorageKey(StorageKeyOf(key, ring_seed));
}

Hash128 PositionOfName(std::string_view name, uint64_t ring_seed) {
  const Hash128 position = HashOf(name, ring_seed);
  ByteReader in(name);
  const std::string_view type = in.String(), bucket = in.String();
  if (IsOrdered(type, bucket)) {
    const int bits = PartitionBitsOf(bucket);
    const uint64_t partition = PartitionIn(bucket, in.Raw(in.remaining()));
    return {partition << (64 - bits) | position.high >> bits, position.low};
  }
  if (!bucket.starts_with(kPositionInKeyMark) || in.remaining() < kPositionInKeyBytes) return position;
  Bytes bytes = ToBytes(position);
  bytes.replace(0, kPositionInKeyBytes, in.Raw(kPositionInKeyBytes));
  return PositionOfStorageKey(bytes);
}

Bytes StorageKeyOf(const ObjectKey& key, uint64_t ring_seed) {
  Bytes out(kPositionBytes, '\0');
  AppendParts(key, &out);
  out.replace(0, kPositionBytes, ToBytes(PositionOfName(std::string_view(out).substr(kPositionBytes), ring_seed)));
  return out;
}

Result<ObjectKey> ParseStorageKey(std::string_view storage_key) {
  ByteReader in(storage_key);
  in.Hash();
  ObjectKey key;
  key.type = in.String();
  key.bucket = in.String();
  key.key = in.Raw(in.remaining());
  if (!in.ok()) return Fail(Errc::kCorrupt, "parse storage key " + ToHex(storage_key) + ": malformed");
  return key;
}

Hash128 PositionOfStorageKey(std::string_view storage_key) { return ByteReader(storage_key).Hash(); }

std::string EscapedName(const ObjectKey& key) {
  std::string out;
  AppendEscaped(key.type, /*escape_slash=*/true, &out);
  out += '/';
  AppendEscaped(key.bucket, /*escape_slash=*/true, &out);
  out += '/';
  AppendEscaped(key.key, /*escape_slash=*/false, &out);
  return out;
}

}  // namespace dynamo
