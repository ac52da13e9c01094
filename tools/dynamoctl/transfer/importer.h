// Writes many objects at once into a store, and counts what becomes of them.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "tools/dynamoctl/ordered_work.h"
#include "tools/dynamoctl/progress.h"
#include "tools/dynamoctl/retries.h"
#include "tools/dynamoctl/settings.h"
#include "tools/dynamoctl/transfer/export_format.h"
#include "tools/dynamoctl/transfer/object_writer.h"

namespace dynamo::ctl {

struct ImportOptions {
  Existing existing = Existing::kKeep;
  std::string type, bucket;  // Where to write; empty: as in the source.
  std::chrono::seconds retry{60};
  Duration clock_ahead{0};  // Of the node; see ObjectClient::ClockAhead.
};

struct ImportCounts {
  uint64_t written = 0, unchanged = 0, kept = 0, failed = 0, expired = 0, gone = 0, deleted = 0;
};

// Objects with the same key are written in their order. A failure is printed, and ends the import if it concerns all
// objects: the node does not respond, the bucket type does not exist, or each of the first 100 objects has failed.
class Importer {
 public:
  // `source`: the store to copy from, if there is one.
  Importer(const Settings& settings, ImportOptions options, std::optional<admin::Endpoint> source = std::nullopt);

  // Looks for the bucket types where objects of `types` are written. kNotFound: the message has the commands that
  // create the missing ones.
  Status Check(const std::vector<StoredType>& types);
  // `where` names the origin in messages, for example "line 7". `bytes`: the size of the object. The error is the one
  // that has ended the import.
  Status Add(std::string where, size_t bytes, StoredObject object);
  // Reads the object from the source first.
  Status Copy(const ObjectName& name, const std::string& datatype);
  Status Add(StoredBucket bucket);
  // Reports, in the order of the objects, that something could not be read.
  Status AddFailure(const std::string& where, const std::string& message);
  // Prints a message for the user.
  void Report(std::string_view line);
  // Waits for all objects.
  Status Finish();

  Progress& progress() { return progress_; }
  const ImportCounts& counts() const { return counts_; }

 private:
  using Bucket = std::pair<std::string, std::string>;  // With its type.
  struct Connections {
    std::optional<ObjectClient> source;
    ObjectWriter target;
  };
  struct Done {
    std::string where;
    Result<Written> result;
    size_t bytes = 0;
  };

  void Take(const Done& done);
  Status CheckOnce(const std::string& type, const std::string& datatype);
  void MoveTo(std::string* type, std::string* bucket) const;
  // False: it is a key of Redis that has expired. kUnsupported: the object cannot be stored under its new name.
  Result<bool> MoveTo(StoredObject* object) const;
  Status WriteProperties(StoredBucket bucket);
  // Precedes each object.
  Status WriteAnnouncedProperties(const ObjectName& name);
  // Calls the three below.
  void NoteDestination(const ObjectName& name);
  // Says once that the objects of two buckets go to the same one.
  void NoteIfBucketsMeet(const ObjectName& name);
  // Says once where scripts go if all objects go to one bucket.
  void NoteIfScript(const ObjectName& name);
  // Says once that objects go to an ordinary bucket of a type with databases.
  void NoteIfNoDatabase(ObjectName name);

  const Settings& settings_;
  ImportOptions options_;
  Retries retries_;
  Progress progress_;
  ImportCounts counts_;
  Status state_;
  bool has_scripts_ = false, has_no_database_ = false, buckets_meet_ = false;
  std::map<Bucket, Bucket> first_source_of_;
  std::optional<StoredBucket> announced_;  // Until its first object.
  ObjectClient client_;
  std::set<std::string, std::less<>> checked_types_;
  ObjectWriter buckets_;
  OrderedWork<Connections, Done> writes_;  // Last, since its threads use the others.
};

}  // namespace dynamo::ctl
