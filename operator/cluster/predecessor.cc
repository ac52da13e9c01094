#include "operator/cluster/predecessor.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "operator/cluster/backup_log.h"
#include "operator/cluster/spec/job.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
using State = Predecessor::State;

// Twelve rounds. The operator measures it by its own clock, since the times in the log are those of other machines.
constexpr WallMicros kSilenceOfALostCluster = 2 * WallMicros{60'000'000};
// A backup waits for the log to reach its tables. A log is further behind a backup without tables only if it has
// failed.
constexpr uint64_t kBackupAheadMaxMs = 5 * uint64_t{60'000};

constexpr std::array<std::pair<State, std::string_view>, 3> kStateNames = {
    {{State::kSilent, "Silent"}, {State::kRunning, "Running"}, {State::kLost, "Lost"}}};

constexpr char kToBeginEmpty[] = "To begin empty, choose another spec.backup.log.url";

kube::Condition NoLogYet(const char* reason, std::string message) {
  return {"False", reason, std::move(message), 0, ""};
}

bool HasLogOfAnother(const Object& cluster, const admin::Backups& folder) {
  if (folder.log_cluster_id.empty()) return !folder.log.empty();
  return folder.log_cluster_id != StringAt(cluster, "status.clusterID");
}

Predecessor AfterListing(const Object& cluster, const admin::Backups& folder, WallMicros now) {
  Predecessor known = ParsePredecessor(cluster);
  if (known.state == State::kNone)
    return {State::kSilent, WantedLog(cluster).url, folder.log_cluster_id, folder.log_rounds, kube::Time(now)};
  if (!known.IsUnchangedIn(folder)) known.state = State::kRunning;
  if (known.silent_since.empty()) known.silent_since = kube::Time(now);
  return known;
}

// Why only an administrator can choose what to restore; nullopt: the end of the log is all that the cluster had.
std::optional<std::string> WhyUnusable(const admin::Backups& folder) {
  if (folder.log.empty()) return "it has no time that can be restored";
  if (folder.log_cluster_id.empty()) return "nodes of release 0.3.0 do not tell whether that cluster runs";
  const uint64_t end_ms = folder.log.back().latest_ms;
  for (const admin::Backups::Summary& backup : folder.backups) {
    if (backup.cut_ms > end_ms || backup.began_ms > end_ms + kBackupAheadMaxMs)
      return fmt::format("it ends at {}, and the backup {} is later", admin::MomentText(end_ms), backup.id);
  }
  return std::nullopt;
}

kube::Condition InUse(const std::string& url, const std::string& owner) {
  const std::string whose = owner.empty() ? "a cluster that was seen to run" : "the DynamoCluster " + owner;
  return NoLogYet(kLogInUse,
                  fmt::format("{0} has the log of {1}. {2}. To replace that cluster, stop it, and set "
                              "spec.restoreFrom: {{url: {0}, time: latest}} and spec.backup.log.takeOver: true",
                              url, whose, kToBeginEmpty));
}

kube::Condition Unusable(const std::string& url, const std::string& why) {
  return NoLogYet(kLogUnusable,
                  fmt::format("{} has the log of another cluster, but {}. If that cluster is lost, name what to "
                              "restore in spec.restoreFrom, and set spec.backup.log.takeOver: true. {}",
                              url, why, kToBeginEmpty));
}

kube::Condition Found(const std::string& url) {
  return NoLogYet(kLogFound, fmt::format("{} has the log of another cluster. If that cluster is lost, set "
                                         "spec.backup.log.whenFound: Restore to go on with its data. {}",
                                         url, kToBeginEmpty));
}

}  // namespace

bool Predecessor::IsUnchangedIn(const admin::Backups& folder) const {
  return folder.log_cluster_id == cluster_id && folder.log_rounds == rounds;
}

Predecessor ParsePredecessor(const Object& cluster) {
  const std::string url = StringAt(cluster, "status.predecessor.url");
  const std::string state = StringAt(cluster, "status.predecessor.state");
  const auto* named = std::ranges::find(kStateNames, state, &std::pair<State, std::string_view>::second);
  if (named == kStateNames.end() || !IsSameFolder(url, WantedLog(cluster).url)) return {};
  return {named->first, url, StringAt(cluster, "status.predecessor.clusterID"),
          static_cast<uint64_t>(kube::IntAt(cluster, "status.predecessor.rounds")),
          StringAt(cluster, "status.predecessor.silentSince")};
}

kube::json::value ToJson(const Predecessor& predecessor) {
  const auto* named = std::ranges::find(kStateNames, predecessor.state, &std::pair<State, std::string_view>::first);
  if (named == kStateNames.end()) return nullptr;
  Object out{{"state", std::string(named->second)},
             {"url", predecessor.url},
             {"clusterID", predecessor.cluster_id},
             {"rounds", predecessor.rounds},
             {"silentSince", nullptr}};
  if (predecessor.state != State::kRunning && !predecessor.silent_since.empty())
    out["silentSince"] = predecessor.silent_since;
  return out;
}

bool AwaitsDestination(const Object& cluster) {
  const bool has_source =
      !StringAt(cluster, "status.restore.url").empty() || !StringAt(cluster, "spec.restoreFrom.url").empty();
  return StringAt(cluster, "status.restore.state") == "Pending" && !has_source;
}

bool MayInheritFolder(const Object& cluster, const std::string& url) {
  const admin::BackupLogSettings wanted = WantedLog(cluster);
  if (wanted.url.empty() || !IsSameFolder(wanted.url, url)) return false;
  if (IsSameFolder(ParseLogRecord(cluster).url, url)) return false;
  if (AwaitsDestination(cluster) || ParsePredecessor(cluster).state == State::kLost) return true;
  return wanted.take_over && !StringAt(cluster, "status.restore.state").empty();
}

Verdict JudgeDestination(const Object& cluster, const admin::Backups& folder, const std::string& owner,
                         WallMicros now) {
  using Next = Verdict::Next;
  if (!folder.log_error.empty())
    return JudgeWithoutListing(cluster, kDestinationUnreadable, InWordsOfResources(folder.log_error));
  const std::string url = WantedLog(cluster).url;
  if (!HasLogOfAnother(cluster, folder))
    return {Next::kBeginEmpty, {}, NoLogYet("LogStarting", url + " has no log of another cluster")};

  Predecessor other = AfterListing(cluster, folder, now);
  // A cluster that is hibernated or down writes no rounds either.
  if (!owner.empty()) other.state = State::kRunning;
  if (other.state == State::kRunning) return {Next::kWait, other, InUse(url, owner)};
  if (const auto why = WhyUnusable(folder)) return {Next::kWait, other, Unusable(url, *why)};
  if (StringAt(cluster, "spec.backup.log.whenFound") != "Restore") return {Next::kWait, other, Found(url)};

  const WallMicros lost_at = kube::ParseTime(other.silent_since).value_or(now) + kSilenceOfALostCluster;
  if (now < lost_at) {
    return {Next::kWait, other,
            NoLogYet(kCheckingDestination,
                     fmt::format("{} has the log of another cluster, which is restored unless it grows before {}", url,
                                 kube::Time(lost_at)))};
  }
  other.state = State::kLost;
  return {
      Next::kRestore, other,
      NoLogYet(kClusterRestoring, fmt::format("the log of the lost cluster {} is restored up to {}, and then continued",
                                              other.cluster_id, admin::MomentText(folder.log.back().latest_ms)))};
}

Verdict JudgeWithoutListing(const Object& cluster, const char* reason, const std::string& why) {
  Predecessor other = ParsePredecessor(cluster);
  // The outage may also keep a running cluster from writing.
  other.silent_since.clear();
  return {Verdict::Next::kWait, other,
          NoLogYet(reason, fmt::format("it is not known yet whether {} has the log of a lost cluster: {}",
                                       WantedLog(cluster).url, why))};
}

}  // namespace dynamo::op
