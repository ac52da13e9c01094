// Writes objects of an export or of another store.
#pragma once

#include "common/base/result.h"
#include "common/base/time.h"
#include "tools/dynamoctl/object_client.h"
#include "tools/dynamoctl/transfer/export_format.h"

namespace dynamo::ctl {

// What happens to an object that exists and has another value.
enum class Existing {
  kKeep,
  kReplace,
  kAdd,  // It gets the new values as siblings, or the new elements of a set. A counter is kept.
};

enum class Written {
  kWritten,
  kUnchanged,  // It has this value already.
  kKept,       // It has another value.
  kExpired,    // It is a key of Redis whose time to live has ended.
  kGone,       // The source has listed it, and no longer has it.
};

struct BucketChanges {
  boost::json::object properties;    // Those that had another value.
  bool shows_more_siblings = false;  // The source has dropped concurrent writes, and the bucket does not.
};

// Every call can be repeated after an error, also if its outcome is unknown: it reads first, and writes what is
// missing. An object of which only some siblings are there gets the others, with any `existing`.
class ObjectWriter {
 public:
  // `clock_ahead`: of the node, whose time decides which keys have expired.
  ObjectWriter(const admin::Endpoint& endpoint, Existing existing, Duration clock_ahead)
      : client_(endpoint), existing_(existing), clock_ahead_(clock_ahead) {}

  // Errors are those of ObjectClient; kConflict: the bucket does not keep siblings, and the object would have some,
  // or clients write a key of Redis during each attempt to add to it; kUnsupported: the object would have siblings in a
  // consistent bucket type.
  Result<Written> Write(const StoredObject& object);
  // Sets the properties that were chosen at the source, in a bucket that has only those of its type, or in any one with
  // kReplace. A bucket of a consistent type takes none.
  Result<Written> Write(const StoredBucket& bucket, BucketChanges* changed);

 private:
  Result<Written> WriteSiblings(const StoredObject& object);
  Result<Written> WriteRedisKey(const StoredObject& object);
  // Both write an object also if the node cannot run a command. `absent`: a read that has found no value, or nullptr.
  // kConflict: the key exists.
  Status CreateRedisKey(const ObjectName& name, const Value& value, bool as_object, const Found* absent);
  Status ReplaceRedisKey(const ObjectName& name, const Value& value, bool as_object, const Found& found);
  Result<Written> AddToRedisKey(const StoredObject& object, Found found, WallMicros now);
  // kConflict: a client has written the key since it was found.
  Result<Written> AddToFoundRedisKey(const StoredObject& object, const Found& found, WallMicros now);
  // `refusal`: of ChangeRedisKey. If it is kUnsupported, the key with all additions is written as an object.
  Result<Written> AddAfterRefusal(const Error& refusal, const ObjectName& name, const Value& sum, const Found& found);
  Result<Written> WriteCounter(const StoredObject& object);
  Result<Written> WriteSet(const StoredObject& object);
  // Writes these values with one context, so that none replaces another.
  Result<Written> WriteAll(const ObjectName& name, const std::vector<Value>& values, const std::string& context);
  Status ChangeElements(const ObjectName& name, const char* change, const boost::json::array& elements,
                        const std::string& context);

  ObjectClient client_;
  Existing existing_;
  Duration clock_ahead_;
};

}  // namespace dynamo::ctl
