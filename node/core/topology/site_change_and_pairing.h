// Topology changes that concern sites, and the checks by which two sites pair for a bucket type. Without I/O, like
// member_change.h.
#pragma once

#include "node/core/topology/member_change.h"

namespace dynamo {

// An administrator's request.
struct ChangeSites {
  enum class Kind : uint8_t { kAdd, kShare, kRemove, kDrain, kResume };
  Kind kind = Kind::kAdd;
  std::string site = {}, address = {};  // kAdd gives a known site another address.
  std::string type = {};                // Empty for kRemove: all types.
  SiteNames sites = {};                 // All that are to share the type.
  // Set by the node, for the first kAdd.
  std::string own_name = {};
  Bytes context_secret = {};
  // Set by the node, for kShare: this site has keys of the type, and so goes on serving it while it is seeded.
  bool has_keys = false;
};

// The policy and the datatype, in which sites must agree.
uint32_t KindOfValues(const BucketType& type);

// What another site says of a type for which it lists this site.
struct TypeThere {
  uint32_t kind = 0;
  SiteNames sites;
  bool may_pair = false;  // It has no history, or has paired with this site.
  std::set<ClusterId> restored_from = {};
};
using TypesThere = std::map<std::string, TypeThere>;

// What the nodes have learned.
struct NoteOfSites {
  // The site has answered. Binds its name to the cluster, and pairs the types that may.
  std::string site = {};
  ClusterId cluster = {};
  TypesThere types = {};
  bool stale = false;                       // Instead, `site` has shown that this one is stale.
  std::set<std::string> restored = {};      // Or these types are about to be restored.
  std::set<std::string> seeded = {};        // All sites of these types have sent their earlier data.
  ClusterId restored_from = {};             // With `restored`: the cluster of the backup, if that is another one.
  std::set<std::string> removed_from = {};  // `site` has removed this one from these types.
  bool replicas_marked = false;             // Ends Sites::replicas_lost.
};

// kInvalidArgument; kNotFound: no such site or type; kConflict: the request breaks rule 11, 12 or 15.
Result<Applied> Apply(Topology& next, const ChangeSites& wanted);
Result<Applied> Apply(Topology& next, const NoteOfSites& note);
uint64_t FingerprintOf(const ChangeSites& wanted);

// kConflict: why the two sites cannot pair for a type that lists `site`, or cannot reap it.
Status CheckPairing(const Topology& topology, const std::string& type, const std::string& site,
                    const TypesThere& there);
// kWrongCluster: the site was removed. kConflict: it is unknown, or is bound to another cluster. Both sites show the
// message.
Status CheckKnownSite(const Sites& sites, const std::string& site, ClusterId cluster);
inline bool IsRefusalOfSite(const Error& error) {
  return error.code == Errc::kConflict || error.code == Errc::kWrongCluster;
}

}  // namespace dynamo
