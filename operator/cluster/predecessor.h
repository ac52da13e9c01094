// Decides what a new cluster does about the log of another cluster at spec.backup.log.url.
//
// A new cluster with a log and without spec.restoreFrom begins with a first restore that is pending and has no url. So
// it admits no clients until a node has listed the destination:
//
//   no log                                         the first restore is dropped, and the cluster begins empty
//   a log that stands still, whenFound: Restore    the first restore gets the url, and the log is then taken over
//   any other log, or no answer                    the cluster waits, and LogCurrent says why
//
// A cluster that was once seen to run never counts as lost. Otherwise a copy that waits for months would take the log
// at the first outage of the original.
#pragma once

#include <cstdint>
#include <string>

#include "common/admin/types.h"
#include "common/base/time.h"
#include "common/kube/conditions.h"
#include "common/kube/kube_object.h"

namespace dynamo::op {

// Reasons of LogCurrent, and of the cluster's wait. Only the first one passes by itself.
inline constexpr char kCheckingDestination[] = "CheckingDestination", kLogFound[] = "LogFound",
                      kLogInUse[] = "LogInUse", kLogUnusable[] = "LogUnusable",
                      kDestinationUnreadable[] = "DestinationUnreadable";

// status.predecessor: the cluster whose log was found.
struct Predecessor {
  enum class State { kNone, kSilent, kRunning, kLost };

  State state = State::kNone;
  std::string url = {}, cluster_id = {};
  uint64_t rounds = 0;            // Of its log, when that was first seen.
  std::string silent_since = {};  // RFC 3339. Each listing since then has succeeded. Empty: the last one has failed.

  // Whether the log has the same owner and the same end as then.
  bool IsUnchangedIn(const admin::Backups& folder) const;
};

// kNone also if it was found at another url than the spec has now.
Predecessor ParsePredecessor(const kube::Object& cluster);
// As a merge patch.
kube::json::value ToJson(const Predecessor& predecessor);

// Whether the DynamoCluster admits no clients because it does not know yet what to begin with.
bool AwaitsDestination(const kube::Object& cluster);
// Whether the DynamoCluster is about to take over the log in `url`, and with it the backups there.
bool MayInheritFolder(const kube::Object& cluster, const std::string& url);

struct Verdict {
  enum class Next { kBeginEmpty, kRestore, kWait };

  Next next = Next::kWait;
  Predecessor predecessor;
  kube::Condition log_current;
};
// `folder`: the listing of the destination. `owner`: the DynamoCluster that has the id of the log's cluster, as
// NAMESPACE/NAME; empty: the operator sees none.
Verdict JudgeDestination(const kube::Object& cluster, const admin::Backups& folder, const std::string& owner,
                         WallMicros now);
// For a destination that no node can list.
Verdict JudgeWithoutListing(const kube::Object& cluster, const char* reason, const std::string& why);

}  // namespace dynamo::op
