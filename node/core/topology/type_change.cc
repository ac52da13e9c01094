#include "node/core/topology/type_change.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "node/core/topology/member_change.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo {
namespace {

constexpr size_t kTypeNameBytesMax = 64;
constexpr uint32_t kConsistentNMax = 7;
constexpr std::string_view kNameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";

size_t OwnersIn(const TokenMap& map) { return std::set(map.owners().begin(), map.owners().end()).size(); }

bool IsConsistentN(uint32_t n_val) { return n_val % 2 == 1 && n_val <= kConsistentNMax; }

// The type as it is created now. An invalid N stays, for CheckConsistentTypes to name.
BucketType Fitted(const Topology& topology, BucketType type) {
  if (!type.consistent() || !IsConsistentN(type.n_val)) return type;
  const uint32_t n_val = ConsistentNFor(OwnersIn(topology.current), type.n_val);
  if (n_val < type.n_val) type.n_wanted = std::exchange(type.n_val, n_val);
  return type;
}

Status CheckN(const Topology& current, uint32_t n_val) {
  if (n_val >= 1 && n_val <= current.partitions) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("N is {}, but must be from 1 to {}, the number of partitions", n_val, current.partitions));
}

Status Check(const Topology& current, const CreateBucketType& wanted) {
  const std::string& name = wanted.name;
  if (name.empty() || name.size() > kTypeNameBytesMax || name.find_first_not_of(kNameCharacters) != std::string::npos) {
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("the name of a bucket type must have 1 to {} letters, digits, '-' or '_'", kTypeNameBytesMax));
  }
  if (wanted.type.datatype && wanted.type.policy != ConflictPolicy::kSiblings) {
    return Fail(Errc::kInvalidArgument,
                "a bucket type with a datatype must have the conflict policy siblings; in a consistent type, use INCR "
                "or conditional writes");
  }
  return CheckN(current, wanted.type.n_val);
}

std::string Describe(const std::optional<CrdtType>& datatype) {
  return datatype ? fmt::format("the datatype {}", CrdtTypeName(*datatype)) : "no datatype";
}

// Compares two types of the same name.
Status CheckSame(const std::string& name, const BucketType& there, const BucketType& wanted) {
  if (there.datatype != wanted.datatype) {
    return Fail(Errc::kUnsupported, fmt::format("bucket type {} exists with {}, which cannot be changed: create "
                                                "another type, or delete this one if it has no keys",
                                                name, Describe(there.datatype)));
  }
  if (there.n_val != wanted.n_val && there.n_wanted != wanted.n_val) {
    return Fail(
        Errc::kUnsupported,
        fmt::format("bucket type {} exists with N = {}: to change N, use dynamoctl type change, which moves data", name,
                    there.n_val));
  }
  if (there.policy != wanted.policy) {
    return Fail(Errc::kUnsupported, fmt::format("bucket type {} exists with another conflict policy, which cannot be "
                                                "changed: create another type, or delete this one if it has no keys",
                                                name));
  }
  if (there.durability != wanted.durability) {
    return Fail(Errc::kAlreadyExists,
                fmt::format("bucket type {} exists with another durability: create another type", name));
  }
  return {};
}

Result<Applied> CreateAgain(Topology& next, const CreateBucketType& wanted) {
  BucketType& type = next.types.at(wanted.name);
  if (wanted.after_deletion != type.deleted_at)
    return Fail(Errc::kConflict, fmt::format("bucket type {} has just been deleted: repeat the request", wanted.name));
  if (Status idle = CheckIdle(next); !idle && !TakesLeftovers(next, wanted)) return Fail(std::move(idle.error()));
  type = Fitted(next, wanted.type);
  // Replicas refuse the writes that were sent in the earlier life.
  type.life_since = type.n_since = next.version.epoch + 1;
  // The sites that were removed from the name stay so, since they may still send the earlier life's data.
  if (const auto shared = next.sites.types.find(wanted.name); shared != next.sites.types.end())
    shared->second = {.listed = {}, .paired = {}, .removed = std::move(shared->second.removed)};
  return Applied::kChanged;
}

tl::unexpected<Error> NoSuchType(const std::string& name) {
  return Fail(Errc::kNotFound, fmt::format("there is no bucket type '{}'", name));
}

}  // namespace

CreateBucketType CreationOfTablesType() { return {kTablesType, {ConflictPolicy::kConsistent}}; }

bool TakesLeftovers(const Topology& topology, const CreateBucketType& wanted) {
  const BucketType& deleted = topology.types.at(wanted.name);
  const BucketType type = Fitted(topology, wanted.type);
  // Once the new type is shared, a tombstone would delete the other site's value.
  const bool may_be_shared = !topology.sites.name.empty() && !type.consistent();
  return !may_be_shared && deleted.policy == type.policy && deleted.datatype == type.datatype &&
         deleted.n_val == type.n_val;
}

Result<Applied> Apply(Topology& next, const DeleteBucketType& wanted) {
  const auto there = next.types.find(wanted.name);
  if (there == next.types.end()) return NoSuchType(wanted.name);
  BucketType& type = there->second;
  if (type.may_return) return Applied::kUnchanged;
  if (wanted.name == "default" || wanted.name == "siblings" || wanted.name == "lww")
    return Fail(Errc::kInvalidArgument, fmt::format("bucket type {} is built in, and cannot be deleted", wanted.name));
  SiteNames sharers = next.sites.ListOf(wanted.name);
  sharers.erase(next.sites.name);
  if (!sharers.empty()) {
    return Fail(Errc::kConflict,
                fmt::format("bucket type {0} is shared: first run dynamoctl site remove {1} --type {0}", wanted.name,
                            *sharers.begin()));
  }
  // While objects move, the members cannot be asked one by one whether they have any.
  if (Status idle = CheckIdle(next); !idle) return Fail(std::move(idle.error()));
  type.deleted_at = next.version.epoch + 1;
  type.may_return = true;
  return Applied::kChanged;
}

Result<Applied> Apply(Topology& next, const FinishDeletion& finish) {
  const auto there = next.types.find(finish.name);
  if (there == next.types.end()) return NoSuchType(finish.name);
  BucketType& type = there->second;
  if (!type.may_return || type.deleted_at != finish.deleted_at) return Applied::kUnchanged;
  type.may_return = false;
  if (finish.outcome == FinishDeletion::Outcome::kTypeReturns) type.deleted_at = 0;
  return Applied::kChanged;
}

Result<Applied> Apply(Topology& next, const CreateBucketType& wanted) {
  if (Status sound = Check(next, wanted); !sound) return Fail(std::move(sound.error()));
  const auto there = next.types.find(wanted.name);
  const bool was_deleted = there != next.types.end() && there->second.deleted();
  if (there != next.types.end() && !was_deleted) {
    if (Status same = CheckSame(wanted.name, there->second, wanted.type); !same) return Fail(std::move(same.error()));
    if (!wanted.type.has_transactions || there->second.has_transactions) return Applied::kUnchanged;
    there->second.has_transactions = true;
    return Applied::kChanged;
  }
  if (!was_deleted && next.types.size() >= kTypesMax) {
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("there are already {} bucket types, the maximum; the names of deleted types count", kTypesMax));
  }
  const BucketType type = Fitted(next, wanted.type);
  // The join is too far advanced to bring further copies of this type.
  if (type.n_wanted != 0 && !next.pending.empty() && ConsistentNFor(OwnersIn(next.pending), type.n_wanted) > type.n_val)
    return Fail(Errc::kConflict,
                NameOfChange(next) + " is adding the members for the copies of this type: wait for it");
  if (!next.pending.empty() && type.n_val > next.LargestN()) {
    return Fail(Errc::kConflict, NameOfChange(next) + " is moving partitions for a smaller N: wait for it");
  }
  if (was_deleted) return CreateAgain(next, wanted);
  next.types.emplace(wanted.name, type);
  return Applied::kChanged;
}

Result<Applied> Apply(Topology& next, const ChangeBucketType& wanted) {
  const auto there = next.types.find(wanted.name);
  if (next.FindType(wanted.name) == nullptr) return NoSuchType(wanted.name);
  if (Status sound = CheckN(next, wanted.n_val); !sound) return Fail(std::move(sound.error()));
  if (Status idle = CheckIdle(next); !idle) return Fail(std::move(idle.error()));
  BucketType& type = there->second;
  const bool was_to_grow = std::exchange(type.n_wanted, 0) != 0;
  if (type.n_val == wanted.n_val) return was_to_grow ? Applied::kChanged : Applied::kUnchanged;
  type.n_next = wanted.n_val;
  type.n_since = next.version.epoch + 1;
  // The owners for both values of N are the first nodes of the same walk, so the map can stay.
  BeginChange(next, next.current);
  return Applied::kChanged;
}

Status CheckConsistentTypes(const Topology& topology) {
  for (const auto& [name, type] : topology.types) {
    if (!type.consistent() || type.deleted()) continue;
    const auto needs = [&type_name = name](std::string_view what) {
      return Fail(Errc::kInvalidArgument, fmt::format("the consistent bucket type {} needs {}", type_name, what));
    };
    if (type.durability != BucketType::Durability::kSync) return needs("the durability sync");
    for (const bool moved : {false, true}) {
      const uint32_t n_val = type.NWhere(moved);
      if (!IsConsistentN(n_val)) return needs("an N of 1, 3, 5 or 7");
      const TokenMap& map = moved ? topology.pending : topology.current;
      if (!map.empty() && OwnersIn(map) < n_val)
        return needs(fmt::format("at least {} members, as many as its N", n_val));
    }
  }
  return {};
}

uint64_t FingerprintOf(const CreateBucketType& wanted) {
  Bytes words;
  ByteWriter out(&words);
  out.String("create-type");
  out.String(wanted.name);
  out.U8(static_cast<uint8_t>(wanted.type.policy));
  out.Varint(wanted.type.n_val);
  out.U8(static_cast<uint8_t>(wanted.type.durability));
  if (wanted.type.datatype) out.U8(static_cast<uint8_t>(*wanted.type.datatype));
  return Checksum64(words);
}

// Topologies store the fingerprints of operations, so the text cannot change.
uint64_t FingerprintOf(const DeleteBucketType& wanted) { return Checksum64("delete-type false " + wanted.name); }

uint64_t FingerprintOf(const ChangeBucketType& wanted) {
  Bytes words;
  ByteWriter out(&words);
  out.String("change-type");
  out.String(wanted.name);
  out.Varint(wanted.n_val);
  return Checksum64(words);
}

}  // namespace dynamo
