#include "node/core/topology/sites.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "node/core/version/ordered_bucket.h"

namespace dynamo {
namespace {

constexpr uint8_t kHasHistory = 1, kUnseeded = 2;

bool ReadFlag(ByteReader& in) {
  const uint8_t flag = in.U8();
  if (flag > 1) in.Invalidate();
  return flag == 1;
}

// Calls `read` for each name of a list, which must ascend.
template <class Read>
void ReadByName(ByteReader& in, Read read) {
  std::string last;
  for (size_t left = in.Count(1); left > 0 && in.ok(); --left) {
    const std::string_view name = in.String();
    if (name <= last) in.Invalidate();
    read(last = name);
  }
}

}  // namespace

const Sharing* Sites::SharingOf(const std::string& type) const {
  const auto found = types.find(type);
  return found == types.end() || found->second.listed.empty() || type == kTablesType ? nullptr : &found->second;
}

bool Sites::Lists(const std::string& type, const std::string& site) const {
  const auto found = types.find(type);
  return found != types.end() && found->second.listed.contains(site);
}

bool Sites::HasRemoved(const std::string& type, const std::string& site) const {
  const auto other = others.find(site);
  const auto found = types.find(type);
  return (other != others.end() && other->second.removed()) ||
         (found != types.end() && found->second.removed.contains(site));
}

bool Sites::Flows(const std::string& type, const std::string& site) const {
  const Sharing* sharing = SharingOf(type);
  return sharing != nullptr && !IsStale(type) && sharing->FlowsWith(site);
}

SiteNames Sites::ListOf(const std::string& type) const {
  const auto found = types.find(type);
  SiteNames all = found == types.end() ? SiteNames() : found->second.listed;
  all.insert(name);
  return all;
}

std::set<std::string> Sites::TypesWith(const std::string& site) const {
  std::set<std::string> names;
  for (const auto& [type, sharing] : types) {
    if (sharing.listed.contains(site)) names.insert(type);
  }
  return names;
}

SiteNames Sites::Remaining() const {
  SiteNames names;
  for (const auto& [site, other] : others) {
    if (!other.removed()) names.insert(site);
  }
  return names;
}

bool Sites::IsStale(const std::string& type) const {
  const Sharing* sharing = stale ? SharingOf(type) : nullptr;
  return sharing != nullptr && std::ranges::any_of(sharing->listed, [this](auto& site) { return IsStaleFor(site); });
}

Error StaleSite(const std::string& name, const SiteNames& stale_for) {
  const std::string others = stale_for.empty() ? "all other sites" : fmt::to_string(fmt::join(stale_for, " and "));
  return {Errc::kUnavailable,
          fmt::format("site {} is stale, because its volumes are copies from before other sites removed tombstones: "
                      "replace it with a new site, or remove {} from it",
                      name, others)};
}

bool Sites::IsRemovedFrom(const std::string& type) const {
  const auto found = types.find(type);
  return found != types.end() && !found->second.removed_by.empty();
}

Status Sites::CheckReadable(const std::string& type) const {
  if (IsStale(type)) return Fail(StaleSite(name, stale_for));
  if (!unseeded.contains(type) || !types.at(type).awaits_seed) return {};
  return Fail({Errc::kUnavailable,
               fmt::format("site {} has not yet received the other sites' data of bucket type {}: use another site, or "
                           "wait with dynamoctl site status --wait",
                           name, type),
               Effect::kNone});
}

Status Sites::CheckWritable(const std::string& type) const {
  const Sharing* const sharing = SharingOf(type);
  if (sharing == nullptr) return {};
  if (!sharing->removed_by.empty()) {
    return Fail(
        {Errc::kUnavailable,
         fmt::format("site {0} has removed site {1} from bucket type {2}, so writes would not reach it: write at "
                     "another site, or go on without it after dynamoctl site remove {0} --type {2}",
                     *sharing->removed_by.begin(), name, type),
         Effect::kNone});
  }
  if (!drained) return CheckReadable(type);
  return Fail({Errc::kUnavailable,
               fmt::format("site {} is drained: write to bucket type {} at another site", name, type), Effect::kNone});
}

std::string_view Sites::StateOf(const std::string& type) const {
  if (SharingOf(type) == nullptr) return "";
  if (IsStale(type)) return "stale";
  if (IsRemovedFrom(type)) return "removed";
  if (unseeded.contains(type)) return "seeding";
  return drained ? "drained" : "";
}

void Sites::EncodeTo(ByteWriter& out) const {
  out.String(name);
  out.String(context_secret);
  out.U8(drained ? 1 : 0);
  out.U8(stale ? 1 : 0);
  out.Varint(others.size());
  for (const auto& [site, other] : others) {
    out.String(site);
    out.String(other.address);
    out.Hash(other.cluster.value);
    out.Varint(other.since);
  }
  out.Varint(types.size());
  for (const auto& [type, sharing] : types) {
    out.String(type);
    out.U8((sharing.has_history ? kHasHistory : 0) | (unseeded.contains(type) ? kUnseeded : 0));
    for (const SiteNames* list : {&sharing.listed, &sharing.paired, &sharing.removed}) {
      out.Varint(list->size());
      for (const std::string& site : *list) out.String(site);
    }
  }
}

Sites Sites::DecodeFrom(ByteReader& in) {
  Sites sites{std::string(in.String()), Bytes(in.String()), {}, {}, ReadFlag(in), ReadFlag(in)};
  ReadByName(
      in, [&](const std::string& site) { sites.others[site] = {std::string(in.String()), {in.Hash()}, in.Varint()}; });
  const SiteNames remaining = sites.Remaining();
  ReadByName(in, [&](const std::string& type) {
    Sharing& sharing = sites.types[type];
    const uint8_t flags = in.U8();
    if (flags > (kHasHistory | kUnseeded)) in.Invalidate();
    sharing.has_history = (flags & kHasHistory) != 0;
    if ((flags & kUnseeded) != 0) sites.unseeded.insert(type);
    for (SiteNames* list : {&sharing.listed, &sharing.paired, &sharing.removed})
      ReadByName(in, [list](const std::string& site) { list->insert(site); });
    if (!std::ranges::includes(remaining, sharing.listed) || !std::ranges::includes(sharing.listed, sharing.paired))
      in.Invalidate();
  });
  return sites;
}

bool Sites::HasDetails() const {
  return !stale_for.empty() ||
         std::ranges::any_of(types, [](const auto& type) { return !type.second.restored_from.empty(); });
}

void Sites::EncodeDetailsTo(ByteWriter& out) const {
  out.Varint(stale_for.size());
  for (const std::string& site : stale_for) out.String(site);
  for (const auto& [type, sharing] : types) {
    out.Varint(sharing.restored_from.size());
    for (const ClusterId cluster : sharing.restored_from) out.Hash(cluster.value);
  }
}

void Sites::DecodeDetailsFrom(ByteReader& in) {
  ReadByName(in, [this](const std::string& site) { stale_for.insert(site); });
  for (auto& [type, sharing] : types) {
    for (size_t left = in.Count(kHash128Bytes); left > 0 && in.ok(); --left) {
      const ClusterId cluster{in.Hash()};
      if (!sharing.restored_from.empty() && cluster <= *sharing.restored_from.rbegin()) in.Invalidate();
      sharing.restored_from.insert(cluster);
    }
  }
}

bool Sites::HasRefusals() const {
  const auto refuses = [](const auto& type) { return type.second.awaits_seed || !type.second.removed_by.empty(); };
  return replicas_lost || std::ranges::any_of(types, refuses);
}

void Sites::EncodeRefusalsTo(ByteWriter& out) const {
  out.U8(replicas_lost ? 1 : 0);
  for (const auto& [type, sharing] : types) {
    out.U8(sharing.awaits_seed ? 1 : 0);
    out.Varint(sharing.removed_by.size());
    for (const std::string& site : sharing.removed_by) out.String(site);
  }
}

void Sites::DecodeRefusalsFrom(ByteReader& in) {
  replicas_lost = ReadFlag(in);
  for (auto& [type, sharing] : types) {
    sharing.awaits_seed = ReadFlag(in);
    ReadByName(in, [list = &sharing.removed_by](const std::string& site) { list->insert(site); });
  }
}

}  // namespace dynamo
