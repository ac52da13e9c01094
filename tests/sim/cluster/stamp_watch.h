// Records the stamps of a global table's items and delete markers, as they reach the disks of all sites.
#pragma once

#include <map>
#include <set>

#include "node/core/table/replica_record.h"
#include "tests/sim/cluster/site_group.h"

namespace dynamo::sim {

class StampWatch {
 public:
  using Stamp = std::optional<table::ItemVersion>;

  // `group` outlives it, or Detach is called first. The sites have only one table.
  explicit StampWatch(SiteGroup* group);
  void Detach();

  // The lowest stamp that the site has stored first of all sites, since that time and as a replica.
  Stamp BornAt(const std::string& site, const Bytes& key, TimePoint since) const;
  // In any replica that the site has had, and in the steps that its owners have accepted.
  Stamp HighestEver(const std::string& site, const Bytes& key) const;
  // These two are of the site's last replica.
  Stamp Highest(const std::string& site, const Bytes& key) const;
  // Whether an item has followed a higher stamp there, or the delete marker of its own stamp.
  bool HasReturned(const std::string& site, const Bytes& key) const;
  // Whether any site has had a delete marker with this stamp or a higher one.
  bool WasBuried(const Bytes& key, const table::ItemVersion& stamp) const;

 private:
  struct Stored {
    uint64_t table = 0;  // 0 for a delete marker.
    Stamp stamp = {};    // nullopt: the tombstone of the item.
  };
  using History = std::map<consistent::Version, Stored>;
  struct Site {
    std::map<Bytes, History> keys;
    std::map<Bytes, Stamp> highest;
    std::vector<uint64_t> tables;  // A replica that is added again has another id.
    // By partition and replica: the version of the first record.
    std::map<uint32_t, std::map<table::ReplicaId, consistent::Version>> begun;
  };
  struct Birth {
    std::string site;
    TimePoint time;
    consistent::Version version = 0;
  };

  void OnStored(const std::string& name, const ObjectKey& key, const Object& object);
  void OnAccepted(const std::string& name, std::string_view writes);
  // The version at which the site's last replica has begun in the key's partition. UINT64_MAX: there is none.
  consistent::Version BeginOf(const std::string& site, const Bytes& key) const;
  // From the key's state at that beginning on.
  std::vector<table::ItemVersion> StampsOfLastReplica(const std::string& site, const Bytes& key) const;

  SiteGroup* group_;
  std::map<std::string, Site> sites_;
  std::map<Bytes, std::map<table::ItemVersion, Birth>> births_;
};

}  // namespace dynamo::sim
