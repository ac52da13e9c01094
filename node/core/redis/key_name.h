// Where a key of Redis is stored: as an object in the bucket of its database. The databases 0 to 15 are in the bucket
// type "redis", and the databases 100 to 115 in the type "redis-consistent".
//
// The object's key begins with the object's position on the ring, and that with Redis Cluster's slot of the key. So
// partitions have whole slots, and a listing of keys is in the order of positions, which a numeric cursor can name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/core/version/object_key.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo::redis {

inline constexpr std::string_view kBucketType = kRedisTypeName, kConsistentBucketType = kConsistentRedisTypeName;
inline constexpr int kDatabases = 16;  // Of each of these types.
inline constexpr int kFirstConsistentDatabase = 100;
inline constexpr int kScriptsDatabase = kDatabases;  // Holds the texts of scripts; clients cannot select it.

// Whether clients can select the database.
bool IsDatabase(int64_t number);
std::string_view TypeOfDatabase(int database);
// Whether it is one of the two types above.
bool HasDatabases(std::string_view type);
// Those that clients can select, ascending; none for other types.
std::vector<int> DatabasesOf(std::string_view type);

// Of 0 to 16383; only the part in the first pair of braces counts, unless it is empty.
uint16_t SlotOf(std::string_view key);

// Whether commands can reach the object.
bool IsRedisKey(const ObjectKey& key);

std::string BucketOf(int database);
ObjectKey ObjectOf(int database, std::string_view key);
// The key in the name of an object in such a bucket.
std::string_view KeyIn(std::string_view object_key);
// False for an object there that another API has written without the position of its name: no command reaches it.
bool HasPositionOfItsKey(std::string_view object_key);

// The first bits of the position as a number below 2^48, which a JavaScript number can hold exactly.
uint64_t CursorAt(std::string_view object_key);
// A name that is before all that CursorAt gives this number, and after almost all others before them.
std::string NameBefore(uint64_t cursor);

// ---- The names that people give, and read in messages
//
// In the two types a database is the bucket with its number, or "scripts", and its keys have the names that clients of
// Redis know. A bucket that begins with '%' is a percent-encoded stored name, and its keys are as stored: "%000" holds
// the objects of database 0, and "%30" is an ordinary bucket called "0". All other names are stored as they are given.

// The database that a given bucket names; nullopt: none.
std::optional<int> DatabaseNamed(std::string_view type, std::string_view given_bucket);
// The database that a stored bucket holds; nullopt: none.
std::optional<int> DatabaseIn(std::string_view type, std::string_view stored_bucket);

std::string StoredBucketName(std::string_view type, std::string_view given_bucket);
std::string GivenBucketName(std::string_view type, std::string_view stored_bucket);
ObjectKey StoredName(const ObjectKey& given);
// StoredName reverses it, for every object.
ObjectKey GivenName(const ObjectKey& stored);

}  // namespace dynamo::redis
