#include "node/core/redis/key_name.h"

#include <algorithm>
#include <numeric>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/text.h"

namespace dynamo::redis {
namespace {

constexpr int kSlotBits = 14;
constexpr int kCursorBits = 8 * kPositionInKeyBytes;

// CRC-16/XMODEM.
uint16_t Crc16(std::string_view bytes) {
  constexpr uint16_t kPolynomial = 0x1021;
  uint16_t crc = 0;
  for (const char c : bytes) {
    crc = static_cast<uint16_t>(crc ^ (static_cast<unsigned char>(c) << 8));
    for (int bit = 0; bit < 8; ++bit) {
      crc = static_cast<uint16_t>((crc & 0x8000) != 0 ? (crc << 1) ^ kPolynomial : crc << 1);
    }
  }
  return crc;
}

std::string TextOf(uint64_t cursor) {
  Bytes number;
  ByteWriter(&number).U64(cursor);
  return number.substr(sizeof(cursor) - kPositionInKeyBytes);
}

std::string PositionOf(std::string_view key) {
  constexpr int kRest = kCursorBits - kSlotBits;
  return TextOf((uint64_t{SlotOf(key)} << kRest) | (HashOf(key).high & ((uint64_t{1} << kRest) - 1)));
}

constexpr std::string_view kScriptsName = "scripts";

// A database of the type, also that of the scripts, as std::to_string writes its number.
std::optional<int> DatabaseNumbered(std::string_view type, std::string_view digits) {
  const std::optional<int> number = IntegerIn<int>(digits);
  if (!number || (!IsDatabase(*number) && *number != kScriptsDatabase)) return std::nullopt;
  return TypeOfDatabase(*number) == type && digits == std::to_string(*number) ? number : std::nullopt;
}

// The spelling of a stored bucket that no database has.
std::string LiteralBucketName(std::string_view stored_bucket) {
  return "%" + ToHex(stored_bucket.substr(0, 1)) + PercentEncode(stored_bucket.substr(1));
}

}  // namespace

bool IsDatabase(int64_t number) {
  const int64_t first = number >= kFirstConsistentDatabase ? kFirstConsistentDatabase : 0;
  return number >= first && number < first + kDatabases;
}

std::string_view TypeOfDatabase(int database) {
  return database >= kFirstConsistentDatabase ? kConsistentBucketType : kBucketType;
}

bool HasDatabases(std::string_view type) { return IsTypeOfRedis(type); }

std::vector<int> DatabasesOf(std::string_view type) {
  std::vector<int> databases(HasDatabases(type) ? kDatabases : 0);
  std::iota(databases.begin(), databases.end(), type == kBucketType ? 0 : kFirstConsistentDatabase);
  return databases;
}

uint16_t SlotOf(std::string_view key) {
  const size_t open = key.find('{');
  const size_t close = open == std::string_view::npos ? open : key.find('}', open);
  if (close != std::string_view::npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
  return Crc16(key) & ((1u << kSlotBits) - 1);
}

bool IsRedisKey(const ObjectKey& key) { return HasDatabases(key.type) && key.bucket.starts_with(kPositionInKeyMark); }

std::string BucketOf(int database) { return std::string(1, kPositionInKeyMark) + std::to_string(database); }

ObjectKey ObjectOf(int database, std::string_view key) {
  return {std::string(TypeOfDatabase(database)), BucketOf(database), PositionOf(key).append(key)};
}

std::string_view KeyIn(std::string_view object_key) {
  return object_key.substr(std::min(kPositionInKeyBytes, object_key.size()));
}

bool HasPositionOfItsKey(std::string_view object_key) { return object_key.starts_with(PositionOf(KeyIn(object_key))); }

uint64_t CursorAt(std::string_view object_key) {
  uint64_t cursor = 0;
  for (const char c : object_key.substr(0, kPositionInKeyBytes)) cursor = cursor << 8 | static_cast<unsigned char>(c);
  return cursor;
}

std::string NameBefore(uint64_t cursor) {
  // An object's key can be its position alone, and a listing begins after the name that it is given.
  return cursor == 0 ? "" : TextOf(cursor - 1).append(4, '\xff');
}

std::optional<int> DatabaseNamed(std::string_view type, std::string_view given_bucket) {
  if (type == kBucketType && given_bucket == kScriptsName) return kScriptsDatabase;
  const std::optional<int> database = DatabaseNumbered(type, given_bucket);
  return database == kScriptsDatabase ? std::nullopt : database;
}

std::optional<int> DatabaseIn(std::string_view type, std::string_view stored_bucket) {
  if (!stored_bucket.starts_with(kPositionInKeyMark)) return std::nullopt;
  return DatabaseNumbered(type, stored_bucket.substr(1));
}

std::string StoredBucketName(std::string_view type, std::string_view given_bucket) {
  if (const auto database = DatabaseNamed(type, given_bucket)) return BucketOf(*database);
  if (HasDatabases(type) && given_bucket.starts_with('%')) return PercentDecode(given_bucket, /*plus_is_space=*/false);
  return std::string(given_bucket);
}

std::string GivenBucketName(std::string_view type, std::string_view stored_bucket) {
  if (const auto database = DatabaseIn(type, stored_bucket)) {
    return *database == kScriptsDatabase ? std::string(kScriptsName) : std::to_string(*database);
  }
  const bool ambiguous = DatabaseNamed(type, stored_bucket) || (HasDatabases(type) && stored_bucket.starts_with('%'));
  return ambiguous ? LiteralBucketName(stored_bucket) : std::string(stored_bucket);
}

ObjectKey StoredName(const ObjectKey& given) {
  if (const auto database = DatabaseNamed(given.type, given.bucket)) return ObjectOf(*database, given.key);
  return {given.type, StoredBucketName(given.type, given.bucket), given.key};
}

ObjectKey GivenName(const ObjectKey& stored) {
  const auto database = DatabaseIn(stored.type, stored.bucket);
  if (!database) return {stored.type, GivenBucketName(stored.type, stored.bucket), stored.key};
  if (!HasPositionOfItsKey(stored.key)) return {stored.type, LiteralBucketName(stored.bucket), stored.key};
  return {stored.type, GivenBucketName(stored.type, stored.bucket), std::string(KeyIn(stored.key))};
}

}  // namespace dynamo::redis
