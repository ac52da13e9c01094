// The part of a topology that names other sites and the bucket types shared with them. See docs/dev/sites.md, also for
// the numbered rules.
#pragma once

#include <map>
#include <set>
#include <string>

#include "common/base/bytes.h"
#include "common/base/ids.h"

namespace dynamo {

using SiteNames = std::set<std::string>;

struct OtherSite {
  std::string address;     // Empty: the site was removed, for good.
  ClusterId cluster = {};  // None until the first contact.
  uint64_t since = 0;      // The last epoch that shared a further type with it. A lag from before says nothing.

  bool removed() const { return address.empty(); }
  friend bool operator==(const OtherSite&, const OtherSite&) = default;
};

// The lists have only other sites.
struct Sharing {
  SiteNames listed, paired, removed;
  // The type may hold copies of what other sites have deleted since. Only then is its data exchanged (rule 12).
  bool has_history = false;
  // The other clusters whose backups were restored into the type, here or at a paired site, before it was shared with
  // them. The copies have new versions, so they would count as further writes there (rule 15).
  std::set<ClusterId> restored_from = {};
  // The type is unseeded, and had no keys here when it was shared. So it serves no client.
  bool awaits_seed = false;
  // The listed sites that have removed this one from the type. So it takes no writes.
  SiteNames removed_by = {};

  bool FlowsWith(const std::string& site) const { return has_history && paired.contains(site); }
  friend bool operator==(const Sharing&, const Sharing&) = default;
};

struct Sites {
  std::string name;      // Of this site. Empty: the cluster is none.
  Bytes context_secret;  // The same at all sites.
  std::map<std::string, OtherSite> others;
  std::map<std::string, Sharing> types;
  bool drained = false;
  bool stale = false;  // Rule 14.
  // The types that were shared without a history, until all their sites have sent their earlier data.
  std::set<std::string> unseeded = {};
  // The sites that have shown this one to be stale, which then concerns only their types. Empty: all sites.
  SiteNames stale_for = {};
  // Tables have lost changes, and not all replicas of global tables are marked as stale yet (rule G19).
  bool replicas_lost = false;

  // nullptr: the type lists no other site. Or it is that of tables, whose list only says where replicas may be.
  const Sharing* SharingOf(const std::string& type) const;
  bool Lists(const std::string& type, const std::string& site) const;
  // The site was removed, at least from the type.
  bool HasRemoved(const std::string& type, const std::string& site) const;
  bool Flows(const std::string& type, const std::string& site) const;
  // The type's sites, with this one.
  SiteNames ListOf(const std::string& type) const;
  std::set<std::string> TypesWith(const std::string& site) const;
  SiteNames Remaining() const;
  bool IsStaleFor(const std::string& site) const { return stale && (stale_for.empty() || stale_for.contains(site)); }
  // This site is stale for one of the type's sites.
  bool IsStale(const std::string& type) const;

  // A site that shares the type, also that of tables, has removed this one.
  bool IsRemovedFrom(const std::string& type) const;

  // kUnavailable: the type is shared, and this site is stale or awaits its seed; for a write also drained or removed.
  Status CheckReadable(const std::string& type) const;
  Status CheckWritable(const std::string& type) const;
  // The first that applies of "stale", "removed", "seeding" and "drained". Empty if none does, or if the type is not
  // shared.
  std::string_view StateOf(const std::string& type) const;

  void EncodeTo(ByteWriter& out) const;
  static Sites DecodeFrom(ByteReader& in);
  // `stale_for` and `restored_from`, which the first encoding lacks.
  bool HasDetails() const;
  void EncodeDetailsTo(ByteWriter& out) const;
  void DecodeDetailsFrom(ByteReader& in);
  // Likewise `awaits_seed`, `removed_by` and `replicas_lost`.
  bool HasRefusals() const;
  void EncodeRefusalsTo(ByteWriter& out) const;
  void DecodeRefusalsFrom(ByteReader& in);
  friend bool operator==(const Sites&, const Sites&) = default;
};

Error StaleSite(const std::string& name, const SiteNames& stale_for = {});

}  // namespace dynamo
