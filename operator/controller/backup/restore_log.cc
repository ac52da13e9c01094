#include "operator/controller/backup/restore_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>
#include <vector>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {
namespace {

// About 500 KiB with the longest names. Beyond it the oldest entry goes.
constexpr size_t kRestoresLoggedMax = 1000;

std::string RestoreLogName(const std::string& cluster) { return cluster + "-restores"; }

kube::Object EntryIn(const kube::json::value* text) {
  if (text == nullptr || !text->is_string()) return {};
  return kube::ParseObject(text->get_string()).value_or(kube::Object{});
}

constexpr char kFirstRestoreKey[] = "first";

std::string LogKeyOf(const Job& job) { return job.of_operator ? kFirstRestoreKey : job.Fingerprint(); }

kube::Object EntryOf(const kube::Object& log, const Job& job) {
  return EntryIn(kube::Find(log, "data." + LogKeyOf(job)));
}

// The restore's own entry, then those with its name whose spec says the same in other words.
std::vector<kube::Object> EntriesLike(const kube::Object& log, const Job& job) {
  std::vector<kube::Object> entries{EntryOf(log, job)};
  const kube::json::value* all = kube::Find(log, "data");
  if (all == nullptr || !all->is_object()) return entries;
  const std::string asked = job.FingerprintWith(job.asks.backup), chosen = job.FingerprintWith(job.ChosenBackup());
  for (const auto& item : all->get_object()) {
    kube::Object entry = EntryIn(&item.value());
    if (kube::StringAt(entry, "asked") == asked || kube::StringAt(entry, "chosen") == chosen)
      entries.push_back(std::move(entry));
  }
  return entries;
}

std::optional<RestoreLog::Source> FirstSourceIn(const kube::Object& log, const std::string& cluster_id) {
  const kube::Object first = EntryIn(kube::Find(log, std::string("data.") + kFirstRestoreKey));
  if (first.empty() || kube::StringAt(first, "clusterID") != cluster_id) return std::nullopt;
  return RestoreLog::Source{kube::StringAt(first, "url"), kube::StringAt(first, "backup"),
                            kube::StringAt(first, "time")};
}

// It lives as long as the volumes.
kube::Object NewRestoreLog(const kube::Object& cluster, kube::Object data) {
  kube::Object metadata{
      {"name", RestoreLogName(kube::NameOf(cluster))},
      {"namespace", kube::NamespaceOf(cluster)},
      {"labels", {{kManagedByLabel, kOperatorName}, {"app.kubernetes.io/instance", kube::NameOf(cluster)}}},
      {"annotations", KeepFromPruning()}};
  if (kube::StringAt(cluster, "spec.storage.retention.whenDeleted") == "Delete")
    metadata["ownerReferences"] = OwnedBy(cluster, DynamoClusters());
  return {{"apiVersion", "v1"}, {"kind", "ConfigMap"}, {"metadata", std::move(metadata)}, {"data", std::move(data)}};
}

}  // namespace

kube::Answer<kube::Object> RestoreLog::Read() {
  const std::string name = RestoreLogName(kube::NameOf(cluster_));
  auto found = kube::LiveReader(client_).Get(kube::ConfigMaps(), kube::NamespaceOf(cluster_), name);
  if (!found) return tl::unexpected(found.error());
  kube::Object log = std::move(*found).value_or(kube::Object{});
  if (log.empty() || kube::LabelOf(log, kManagedByLabel) == kOperatorName) return log;
  return kube::Invalid(fmt::format("the ConfigMap {} already exists and belongs to something else", name));
}

kube::Answer<std::optional<std::string>> RestoreLog::Claim(const Job& job) {
  const auto log = Read();
  if (!log) return tl::unexpected(log.error());
  const std::string data_id = kube::StringAt(cluster_, "status.clusterID");
  // Only the log tells it to a cluster that has adopted the volumes.
  const bool inherits = kube::Find(cluster_, "spec.restoreFrom") != nullptr ||
                        kube::Find(cluster_, "status.restore") != nullptr || FirstSourceIn(*log, data_id);
  for (const kube::Object& known : EntriesLike(*log, job)) {
    if (known.empty() || (!inherits && kube::StringAt(known, "clusterID") != data_id)) continue;
    if (kube::StringAt(known, "uid") == job.id) return std::nullopt;
    return kube::StringAt(known, "at");
  }
  kube::Object data;
  const kube::json::value* all = kube::Find(*log, "data");
  if (all != nullptr && all->is_object() && all->get_object().size() >= kRestoresLoggedMax) {
    const auto time_of = [](const auto& entry) {
      return std::pair(entry.key() == kFirstRestoreKey, kube::StringAt(EntryIn(&entry.value()), "at"));
    };
    data[std::ranges::min_element(all->get_object(), {}, time_of)->key()] = nullptr;
  }
  const kube::Object entry{{"name", job.name},
                           {"uid", job.id},
                           {"clusterID", data_id},
                           {"at", kube::Time(client_->clock()->Wall())},
                           {"asked", job.FingerprintWith(job.asks.backup)},
                           {"chosen", job.FingerprintWith(job.ChosenBackup())}};
  data[job.Fingerprint()] = kube::json::serialize(entry);
  if (const auto written = Write(*log, std::move(data)); !written) return tl::unexpected(written.error());
  return std::nullopt;
}

kube::Answer<std::optional<RestoreLog::Source>> RestoreLog::FirstSource() {
  const auto log = Read();
  if (!log) return tl::unexpected(log.error());
  return FirstSourceIn(*log, kube::StringAt(cluster_, "status.clusterID"));
}

kube::Answer<void> RestoreLog::ClaimFirst(const Job& job) {
  const auto log = Read();
  if (!log) return tl::unexpected(log.error());
  kube::Object data;
  data[kFirstRestoreKey] =
      kube::json::serialize(kube::Object{{"uid", job.id},
                                         {"clusterID", kube::StringAt(cluster_, "status.clusterID")},
                                         {"at", kube::Time(client_->clock()->Wall())},
                                         {"url", job.asks.url},
                                         {"backup", job.ChosenBackup()},
                                         {"time", job.ChosenTime()}});
  return Write(*log, std::move(data));
}

kube::Answer<void> RestoreLog::Write(const kube::Object& log, kube::Object data) {
  const auto written = log.empty()
                           ? client_->Create(kube::ConfigMaps(), NewRestoreLog(cluster_, std::move(data)))
                           : client_->MergePatch(kube::ConfigMaps(), kube::NamespaceOf(cluster_),
                                                 RestoreLogName(kube::NameOf(cluster_)), {{"data", std::move(data)}});
  if (!written) return tl::unexpected(written.error());
  return {};
}

kube::Answer<void> RestoreLog::Release(const Job& job) {
  const auto log = Read();
  if (!log) return tl::unexpected(log.error());
  if (kube::StringAt(EntryOf(*log, job), "uid") != job.id) return {};
  kube::Object data;
  data[LogKeyOf(job)] = nullptr;
  return Write(*log, std::move(data));
}

kube::Answer<std::optional<RestoreLog::Source>> ReadFirstSource(const kube::LiveReader& reader,
                                                                const std::string& namespace_,
                                                                const std::string& cluster,
                                                                const std::string& cluster_id) {
  const auto found = reader.Get(kube::ConfigMaps(), namespace_, RestoreLogName(cluster));
  if (!found) return tl::unexpected(found.error());
  const kube::Object log = found->value_or(kube::Object{});
  if (kube::LabelOf(log, kManagedByLabel) != kOperatorName) return std::nullopt;
  return FirstSourceIn(log, cluster_id);
}

kube::Answer<void> SetOwnersOfRestoreLog(kube::RestClient* client, const std::string& namespace_,
                                         const std::string& cluster, kube::json::array owners) {
  const auto found = kube::LiveReader(client).Get(kube::ConfigMaps(), namespace_, RestoreLogName(cluster));
  if (!found) return tl::unexpected(found.error());
  const kube::Object log = found->value_or(kube::Object{});
  if (kube::LabelOf(log, kManagedByLabel) != kOperatorName || kube::ArrayAt(log, "metadata.ownerReferences") == owners)
    return {};
  const auto written = client->MergePatch(kube::ConfigMaps(), namespace_, RestoreLogName(cluster),
                                          {{"metadata", {{"ownerReferences", std::move(owners)}}}});
  if (!written) return tl::unexpected(written.error());
  return {};
}

}  // namespace dynamo::op
