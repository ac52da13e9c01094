// The other sites of the bucket types that a restore writes. Their members take part in its beginning as this site's
// do.
#pragma once

#include "node/protocol/restore_leases.h"
#include "node/service/sites/contacts.h"

namespace dynamo {

class RestoredSites {
 public:
  // Both are those of shard 0, and outlive it.
  RestoredSites(ShardSites* sites, SiteContacts* contacts) : sites_(sites), contacts_(contacts) {}

  // Chooses the sites for the calls below.
  void Choose(std::set<std::string> types);
  // Before anything is written. kUnavailable: a site is silent, drained or stale. kConflict: a type is not yet shared
  // by all its sites, or one of them runs a restore, which would count counters twice.
  Async<Status> Admit(uint64_t run, ClusterId origin);
  // The answers of their members, and an error for each site at which any is missing.
  Async<std::vector<Result<peer::RestoreHeld>>> Hold(LeaseRequest request);
  // Waits until what they have acknowledged so far is here. kTimeout. `cancelled` outlives the call.
  Async<Status> AwaitTheirWrites(const bool* cancelled);

 private:
  Async<Result<peer::SiteHeld>> Ask(const std::string& site, LeaseRequest request);

  ShardSites* sites_;
  SiteContacts* contacts_;
  std::set<std::string> types_;
  SiteNames chosen_;
};

}  // namespace dynamo
