#include "tests/sim/cluster/stamp_watch.h"

#include "node/core/table/item/codec.h"
#include "tests/sim/names.h"

namespace dynamo::sim {
namespace {

// nullopt: the object is neither an item nor a delete marker.
StampWatch::Stamp StampIn(const Bytes& bucket, const Object& object) {
  if (object.never_written() || object.deleted()) return std::nullopt;
  const Sibling& value = object.siblings.front();
  if (table::KindOf(bucket) == table::BucketKind::kItems)
    return {{value.last_modified_us, table::HashOfItem(table::DecodeStoredItem(value.content.value).value().item)}};
  if (table::KindOf(bucket) != table::BucketKind::kDeleteMarkers) return std::nullopt;
  const table::DeleteMarker delete_marker = table::Decode<table::DeleteMarker>(value.content.value).value();
  return {{delete_marker.time, delete_marker.hash, /*deleted=*/true}};
}

}  // namespace

StampWatch::StampWatch(SiteGroup* group) : group_(group) {
  for (const std::string& site : group->names()) {
    sites_[site];
    DiskWatch watch;
    watch.visible = [this, site](const WriteOps& ops) {
      for (const WriteOp& op : ops) {
        if (op.family == ColumnFamily::kMeta && (op.key.starts_with("group/even/") || op.key.starts_with("group/odd/")))
          OnAccepted(site, op.value);
        if (op.family != ColumnFamily::kObjects || op.kind != WriteOp::Kind::kPut) continue;
        const Result<ObjectKey> key = ParseStorageKey(op.key);
        const Result<Object> object = key && IsOrdered(*key) ? DecodeObject(ObjectPutBy(op, ops)) : Object();
        if (object && !object->siblings.empty()) OnStored(site, *key, *object);
      }
    };
    for (size_t node = 0; node < (*group)[site].size(); ++node) (*group)[site].node(node).disk().Watch(watch);
  }
}

void StampWatch::Detach() {
  for (auto& [name, cluster] : group_->sites) {
    for (size_t node = 0; node < cluster.size(); ++node) cluster.node(node).disk().Watch({});
  }
}

void StampWatch::OnStored(const std::string& name, const ObjectKey& key, const Object& object) {
  Site& site = sites_[name];
  const Sibling& value = object.siblings.front();
  const table::BucketKind kind = table::KindOf(key.bucket);
  if (kind == table::BucketKind::kOutbox && !value.tombstone) {
    auto& first =
        site.begun[PartitionIn(key.bucket, key.key)].try_emplace(table::IdOf(key.bucket), UINT64_MAX).first->second;
    first = std::min(first, object.timestamp);
  }
  const uint64_t id = kind == table::BucketKind::kItems ? table::IdOf(key.bucket) : 0;
  if (id != 0 && std::ranges::count(site.tables, id) == 0) site.tables.push_back(id);
  if (id != 0 && value.tombstone) site.keys[key.key].try_emplace(object.timestamp, id);
  const Stamp stamp = StampIn(key.bucket, object);
  if (!stamp) return;
  site.keys[key.key][object.timestamp] = {id, stamp};
  site.highest[key.key] = std::max(site.highest[key.key], stamp);
  births_[key.key].try_emplace(*stamp, name, group_->world.now(), object.timestamp);
}

// A step is decided before a store has its objects.
void StampWatch::OnAccepted(const std::string& name, std::string_view writes) {
  for (const auto& listed : consistent::ReadObjects(writes).value_or(std::vector<consistent::ListedObject>())) {
    Stamp& highest = sites_[name].highest[listed.name.key];
    highest = std::max(highest, StampIn(listed.name.bucket, DecodeObject(listed.object).value_or(Object())));
  }
}

consistent::Version StampWatch::BeginOf(const std::string& site, const Bytes& key) const {
  const auto& all = sites_.at(site).begun;
  const auto replicas = all.find(PrefixOfKey(key) * group_->sites.at(site).config().partitions / kPrefixes);
  if (replicas == all.end()) return UINT64_MAX;
  consistent::Version last = 0;
  for (const auto& [replica, version] : replicas->second) last = std::max(last, version);
  return last;
}

StampWatch::Stamp StampWatch::BornAt(const std::string& site, const Bytes& key, TimePoint since) const {
  const auto births = births_.find(key);
  if (births == births_.end()) return std::nullopt;
  for (const auto& [stamp, birth] : births->second) {
    if (birth.site == site && birth.time >= since)
      return birth.version > BeginOf(site, key) ? Stamp(stamp) : std::nullopt;
  }
  return std::nullopt;
}

StampWatch::Stamp StampWatch::HighestEver(const std::string& site, const Bytes& key) const {
  const auto found = sites_.at(site).highest.find(key);
  return found == sites_.at(site).highest.end() ? Stamp() : found->second;
}

std::vector<table::ItemVersion> StampWatch::StampsOfLastReplica(const std::string& site, const Bytes& key) const {
  std::vector<table::ItemVersion> stamps;
  const auto history = sites_.at(site).keys.find(key);
  if (history == sites_.at(site).keys.end()) return stamps;
  for (const auto& [version, stored] : history->second) {
    const auto& [id, stamp] = stored;
    if (id != 0 && id != sites_.at(site).tables.back()) continue;
    // An earlier replica's delete markers are gone.
    const bool is_earlier = version < BeginOf(site, key);
    if (is_earlier) stamps.clear();
    if (stamp && !(is_earlier && stamp->deleted)) stamps.push_back(*stamp);
  }
  return stamps;
}

StampWatch::Stamp StampWatch::Highest(const std::string& site, const Bytes& key) const {
  const std::vector<table::ItemVersion> stamps = StampsOfLastReplica(site, key);
  return stamps.empty() ? Stamp() : std::ranges::max(stamps);
}

bool StampWatch::HasReturned(const std::string& site, const Bytes& key) const {
  Stamp highest;
  for (const table::ItemVersion& stamp : StampsOfLastReplica(site, key)) {
    if (!stamp.deleted && stamp < highest) return true;
    highest = std::max(highest, Stamp(stamp));
  }
  return false;
}

bool StampWatch::WasBuried(const Bytes& key, const table::ItemVersion& stamp) const {
  const auto& births = births_.at(key);
  return std::any_of(births.lower_bound(stamp), births.end(), [](const auto& birth) { return birth.first.deleted; });
}

}  // namespace dynamo::sim
