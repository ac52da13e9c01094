#include "tools/dynamoctl/transfer/importer.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <ostream>
#include <utility>

#include "node/core/redis/key_name.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/redis_keys.h"
#include "tools/dynamoctl/transfer/store_reader.h"

namespace dynamo::ctl {
namespace {

constexpr size_t kWritesAtOnce = 64;
constexpr uint64_t kFailuresMax = 100;
constexpr int64_t kUsualCopies = 3;  // Of a type that is created without --n.
constexpr int64_t kConsistentCopiesMax = 7;

std::string CommandFor(const StoredType& type) {
  std::string command = "dynamoctl type create " + LineText(type.name);
  const bool is_unknown_redis = type.name == redis::kBucketType && type.n_val == 0;
  if (type.consistent || type.name == redis::kConsistentBucketType || is_unknown_redis) {
    // A source with fewer copies may only have had few members.
    const bool keeps_n = type.n_val > kUsualCopies && type.n_val % 2 == 1 && type.n_val <= kConsistentCopiesMax;
    return command + " --policy consistent" + (keeps_n ? fmt::format(" --n {}", type.n_val) : "");
  }
  if (!type.datatype.empty()) command += " --datatype " + type.datatype;
  if (type.datatype.empty() && type.last_write_wins) command += " --policy lww";
  if (type.n_val != 0 && type.n_val != kUsualCopies) command += fmt::format(" --n {}", type.n_val);
  // The durability of this type cannot be corrected by another type.
  if (type.name != redis::kBucketType) return command;
  if (!type.last_write_wins) command += " --policy siblings";
  return command + (type.synced ? " --durability sync" : " --durability interval");
}

std::string NameOfBucket(const std::string& type, const std::string& bucket) {
  return fmt::format("{}/{}", LineText(type), LineText(redis::GivenBucketName(type, bucket)));
}

// Whether the keys of a stored bucket have the stored names of Redis keys, in whichever type it is.
bool IsNamedAsDatabase(const std::string& bucket) {
  return redis::DatabaseIn(redis::kBucketType, bucket) || redis::DatabaseIn(redis::kConsistentBucketType, bucket);
}

bool HasSeveralValues(const std::vector<Value>& siblings) {
  const auto first = std::ranges::find(siblings, false, &Value::deleted);
  return std::any_of(first, siblings.end(),
                     [&](const Value& other) { return !other.deleted && other.data != first->data; });
}

}  // namespace

Importer::Importer(const Settings& settings, ImportOptions options, std::optional<admin::Endpoint> source)
    : settings_(settings),
      options_(std::move(options)),
      retries_(options_.retry),
      progress_(settings.terminal, "objects"),
      client_(settings.http),
      buckets_(settings.http, options_.existing, options_.clock_ahead),
      writes_(
          kWritesAtOnce,
          [&settings, source, existing = options_.existing, ahead = options_.clock_ahead] {
            Connections connections{std::nullopt, ObjectWriter(settings.http, existing, ahead)};
            if (source) connections.source.emplace(*source);
            return connections;
          },
          [this](Done done) { Take(done); }) {}

void Importer::MoveTo(std::string* type, std::string* bucket) const {
  if (!options_.type.empty() && options_.type != *type) {
    const std::optional<int> from = redis::DatabaseIn(*type, *bucket);
    if (from == redis::kScriptsDatabase && redis::HasDatabases(options_.type)) {
      // The databases of both types have their scripts in the type redis.
      if (options_.bucket.empty() || redis::DatabaseNamed(options_.type, options_.bucket)) return;
    } else if (from && redis::HasDatabases(options_.type)) {
      // Database 3 becomes 103, and back.
      *bucket = std::to_string(redis::DatabasesOf(options_.type).front() + *from % redis::kFirstConsistentDatabase);
    } else if (from) {
      // In a type without databases their buckets have the names that people know.
      *bucket = redis::GivenBucketName(*type, *bucket);
    }
    *type = options_.type;
    if (const auto database = redis::DatabaseNamed(*type, *bucket)) *bucket = redis::BucketOf(*database);
  }
  if (!options_.bucket.empty()) *bucket = redis::StoredBucketName(*type, options_.bucket);
}

Result<bool> Importer::MoveTo(StoredObject* object) const {
  ObjectName* name = &object->name;
  const ObjectName before = *name;
  MoveTo(&name->type, &name->bucket);
  // A key has the same stored name in all databases.
  const bool keeps_bucket = options_.bucket.empty() && name->type != before.type;
  const auto database = redis::DatabaseNamed(name->type, keeps_bucket ? before.bucket : options_.bucket);
  // Scripts are of no database.
  if (database && redis::DatabaseIn(before.type, before.bucket) == redis::kScriptsDatabase)
    name->bucket = before.bucket;
  if (database && !IsNamedAsDatabase(before.bucket)) name->key = redis::ObjectOf(*database, before.key).key;
  const bool was_key = NamesRedisKey(before), is_key = NamesRedisKey(*name);
  if (is_key && !IsNamedAsDatabase(before.bucket) && HasSeveralValues(object->siblings)) {
    return Fail(Errc::kUnsupported,
                fmt::format("not imported: {} has siblings, but a Redis key has only one value; resolve them first",
                            LineText(before)));
  }
  if (!was_key || is_key) return true;
  name->key = redis::GivenName({before.type, before.bucket, before.key}).key;
  const redis::KeyState key = RedisKeyOf(object->siblings, WallTimeHere(options_.clock_ahead));
  if (!key.exists()) return false;
  const redis::Kind kind = key.kind();
  if (kind == redis::Kind::kString) {
    object->siblings = {AsOrdinaryValue(key, std::move(object->siblings))};
    return true;
  }
  return Fail(Errc::kUnsupported, fmt::format("not imported: {} is a {}, which only a Redis database can hold",
                                              LineText(before), kind == redis::Kind::kHash ? "hash" : "set"));
}

void Importer::NoteDestination(const ObjectName& name) {
  NoteIfScript(name);
  NoteIfBucketsMeet(name);
  NoteIfNoDatabase(name);
}

void Importer::NoteIfScript(const ObjectName& name) {
  if (options_.bucket.empty() || redis::DatabaseIn(name.type, name.bucket) != redis::kScriptsDatabase) return;
  if (std::exchange(has_scripts_, true)) return;
  Report(redis::DatabaseNamed(options_.type, options_.bucket)
             ? "The objects include scripts. Scripts do not belong to a database and are imported into redis/scripts."
             : "The objects include the scripts of redis/scripts. Their source code is imported into the same bucket "
               "as the keys.");
}

void Importer::NoteIfBucketsMeet(const ObjectName& name) {
  if (options_.type.empty() && options_.bucket.empty()) return;
  if (buckets_meet_ || redis::DatabaseIn(name.type, name.bucket) == redis::kScriptsDatabase) return;
  const Bucket from{name.type, name.bucket};
  Bucket to = from;
  MoveTo(&to.first, &to.second);
  const Bucket& first = first_source_of_.try_emplace(to, from).first->second;
  if (first == from) return;
  buckets_meet_ = true;
  const char* outcome = options_.existing == Existing::kAdd
                            ? "gets both values; for Redis strings, the later write wins"
                        : options_.existing == Existing::kReplace ? "keeps only the value that is imported last"
                                                                  : "keeps only the value that is imported first";
  Report(fmt::format("Both {} and {} are imported into {}. A key that exists in both {}.",
                     NameOfBucket(first.first, first.second), NameOfBucket(from.first, from.second),
                     NameOfBucket(to.first, to.second), outcome));
}

void Importer::NoteIfNoDatabase(ObjectName name) {
  MoveTo(&name.type, &name.bucket);
  if (!redis::HasDatabases(name.type) || redis::DatabaseIn(name.type, name.bucket)) return;
  if (std::exchange(has_no_database_, true)) return;
  Report(fmt::format("Redis clients cannot read the bucket {}; to import into a Redis database, use --into {}/N ({}).",
                     LineText(redis::GivenBucketName(name.type, name.bucket)), name.type, DatabasesText(name.type)));
}

Status Importer::Check(const std::vector<StoredType>& types) {
  std::string missing;
  for (StoredType type : types) {
    std::string bucket;
    MoveTo(&type.name, &bucket);
    if (!checked_types_.insert(type.name).second) continue;
    const auto found = retries_.Run([&] { return client_.GetProperties(type.name, ""); });
    // A user may write objects, and not read the properties of their type.
    if (!found && found.error().code == Errc::kNotFound) missing += "\n  " + CommandFor(type);
    if (Status open = CheckSiteState(found, type.name, /*writes=*/true); !open) return state_ = open;
  }
  if (missing.empty()) return {};
  state_ = Fail(
      Errc::kNotFound,
      "some bucket types do not exist; create them, or choose another type with --into, and import again:" + missing);
  return state_;
}

Status Importer::CheckOnce(const std::string& type, const std::string& datatype) {
  return checked_types_.contains(options_.type.empty() ? type : options_.type) ? state_ : Check({{type, datatype}});
}

Status Importer::Add(std::string where, size_t bytes, StoredObject object) {
  if (Status checked = CheckOnce(object.name.type, object.datatype); !checked) return checked;
  if (Status written = WriteAnnouncedProperties(object.name); !written) return written;
  NoteDestination(object.name);
  if (const auto moved = MoveTo(&object); !moved || !*moved) {
    const Result<Written> result = moved.map([](bool) { return Written::kExpired; });
    writes_.Add("", 0, [where = std::move(where), result](Connections&) { return Done{where, result, 0}; });
    return state_;
  }
  const std::string key = object.name.key;
  writes_.Add(key, bytes, [this, where = std::move(where), object = std::move(object)](Connections& connections) {
    return Done{fmt::format("{}: {}", where, LineText(object.name)),
                retries_.RunForKey([&] { return connections.target.Write(object); }), 0};
  });
  return state_;
}

Status Importer::Copy(const ObjectName& name, const std::string& datatype) {
  if (Status written = WriteAnnouncedProperties(name); !written) return written;
  NoteDestination(name);
  writes_.Add(name.key, 0, [this, name, datatype](Connections& connections) {
    Done done{LineText(name), Written::kGone, 0};
    auto object = retries_.RunForKey([&] { return ReadObject(*connections.source, name, datatype); });
    if (!object) {
      done.result = Fail(object.error());
    } else if (*object) {
      const auto moved = MoveTo(&**object);
      if (!moved) return Done{"", Fail(moved.error()), 0};
      if (!*moved) return Done{"", Written::kExpired, 0};
      done.result = retries_.RunForKey([&] { return connections.target.Write(**object); });
    }
    return done;
  });
  return state_;
}

Status Importer::Add(StoredBucket bucket) {
  if (Status checked = CheckOnce(bucket.type, ""); !checked) return checked;
  if (options_.bucket.empty()) return WriteProperties(std::move(bucket));
  // The one bucket that all objects go to gets the properties only of buckets that bring some.
  announced_ = std::move(bucket);
  return state_;
}

Status Importer::WriteAnnouncedProperties(const ObjectName& name) {
  std::optional<StoredBucket> bucket = std::exchange(announced_, std::nullopt);
  if (!bucket || bucket->type != name.type || bucket->bucket != name.bucket) return state_;
  // Scripts stay in their bucket.
  if (redis::DatabaseIn(name.type, name.bucket) == redis::kScriptsDatabase) return state_;
  return WriteProperties(*std::move(bucket));
}

Status Importer::WriteProperties(StoredBucket bucket) {
  const bool was_database = redis::DatabaseIn(bucket.type, bucket.bucket).has_value();
  MoveTo(&bucket.type, &bucket.bucket);
  // The properties of a database follow from its commands, and those of an ordinary bucket from its applications.
  if (was_database != redis::DatabaseIn(bucket.type, bucket.bucket).has_value()) return state_;
  BucketChanges changed;
  const auto written = retries_.Run([&] { return buckets_.Write(bucket, &changed); });
  const std::string name = NameOfBucket(bucket.type, bucket.bucket);
  if (!written) {
    Take({fmt::format("properties of the bucket {}", name), Fail(written.error()), 0});
  } else if (*written == Written::kKept) {
    Report(fmt::format("The bucket {} keeps its properties, which differ from those in the source.", name));
  } else if (*written == Written::kWritten) {
    Report(fmt::format("The bucket {} gets these properties from the import: {}", name,
                       boost::json::serialize(changed.properties)));
  }
  if (changed.shows_more_siblings)
    Report(fmt::format("Unlike its source, the bucket {} keeps concurrent writes as siblings.", name));
  return state_;
}

Status Importer::AddFailure(const std::string& where, const std::string& message) {
  writes_.Add("", 0, [where, message](Connections&) { return Done{where, Fail(Errc::kInvalidArgument, message), 0}; });
  return state_;
}

void Importer::Report(std::string_view line) {
  progress_.Clear();
  *settings_.err << MessageText(line) << '\n';
}

Status Importer::Finish() {
  writes_.Finish();
  return state_;
}

void Importer::Take(const Done& done) {
  if (done.result) {
    switch (*done.result) {
      case Written::kWritten: ++counts_.written; break;
      case Written::kUnchanged: ++counts_.unchanged; break;
      case Written::kKept: ++counts_.kept; break;
      case Written::kExpired: ++counts_.expired; break;
      case Written::kGone: ++counts_.gone; break;
    }
    return;
  }
  if (!state_) return;
  const Error& error = done.result.error();
  const std::string message = done.where.empty() ? error.message : fmt::format("{}: {}", done.where, error.message);
  // Only an unknown bucket type is not found by a write.
  if (IsTransient(error.code) || error.code == Errc::kNotFound) {
    state_ = Fail(error.code, message);
    return;
  }
  Report("dynamoctl: " + message);
  const bool any_good = counts_.written + counts_.unchanged + counts_.kept > 0;
  // What is not supported concerns some objects of a store, not all.
  if (++counts_.failed == kFailuresMax && !any_good && error.code != Errc::kUnsupported) {
    state_ =
        Fail(Errc::kCorrupt, fmt::format("the import was stopped because the first {} objects failed", kFailuresMax));
  }
}

}  // namespace dynamo::ctl
