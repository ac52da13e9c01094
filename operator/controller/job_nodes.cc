#include "operator/controller/job_nodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/small_file.h"
#include "common/base/text.h"
#include "common/kube/conditions.h"
#include "operator/cluster/objects/objects.h"
#include "operator/controller/node_access.h"

namespace dynamo::op {
namespace {

bool LacksBackupStorage(const kube::Object& pod, const kube::Object& cluster) {
  const auto lacks = [&](const char* field, const char* source) {
    const std::string wanted = kube::StringAt(cluster, field);
    return !wanted.empty() && std::ranges::none_of(kube::ArrayAt(pod, "spec.volumes"), [&](const auto& volume) {
      return kube::StringAt(volume.get_object(), source) == wanted;
    });
  };
  return lacks("spec.backup.credentialsSecret", "secret.secretName") ||
         lacks("spec.backup.volumeClaim", "persistentVolumeClaim.claimName");
}

}  // namespace

kube::Answer<kube::Object> FindCluster(const kube::LiveReader& reader, const std::string& namespace_,
                                       const std::string& name) {
  const bool is_name = !name.empty() && name.front() != '.' &&
                       name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") == std::string::npos;
  if (!is_name) return kube::Object{};
  auto found = reader.Get(DynamoClusters(), namespace_, name);
  if (!found) return tl::unexpected(found.error());
  return std::move(*found).value_or(kube::Object{});
}

std::string NoSuchCluster(const std::string& name) { return "there is no DynamoCluster " + name; }

std::string WhyPaused(const kube::Object& cluster) {
  if (!kube::BoolAt(cluster, "spec.paused")) return "";
  return fmt::format("spec.paused of the cluster {} is true", kube::NameOf(cluster));
}

kube::Answer<std::vector<Job>> UnendedRestores(const kube::LiveReader& reader, const std::string& namespace_) {
  std::vector<Job> restores;
  const auto all = reader.List(DynamoRestores(), namespace_, "");
  // The API server may lack the definition.
  if (!all && all.error().status == 404 && !reader.Serves(DynamoRestores()).value_or(true)) return restores;
  if (!all) return tl::unexpected(all.error());
  for (const kube::Object& object : all->items) {
    Job job = ParseJob(object);
    const bool ended = job.HasEnded() || (job.run && !job.run->state.empty());
    const kube::json::array& finalizers = kube::ArrayAt(object, "metadata.finalizers");
    const bool is_being_cancelled = job.attempts > 0 && std::ranges::count(finalizers, kCancelFinalizer) > 0;
    if (!ended && (!job.being_deleted || is_being_cancelled)) restores.push_back(std::move(job));
  }
  return restores;
}

kube::Answer<JobNodes> FindJobNodes(const kube::LiveReader& reader, const std::string& namespace_,
                                    const std::string& cluster) {
  JobNodes out;
  auto found = FindCluster(reader, namespace_, cluster);
  if (!found) return tl::unexpected(found.error());
  out.cluster = std::move(*found);
  if (out.cluster.empty()) {
    out.unavailable = NoSuchCluster(cluster);
    return out;
  }
  const auto conditions = kube::Conditions::FromStatus(out.cluster);
  const kube::Condition* available = conditions.Get("Available");
  // With any other reason for Unknown the operator is stuck, which says nothing against the nodes.
  // Full volumes can still be backed up.
  if (available == nullptr || (available->status == "False" && available->reason != "VolumeFull") ||
      available->reason == "NodesUnreachable") {
    out.unavailable =
        fmt::format("the cluster {} does not serve{}", cluster, available == nullptr ? "" : ": " + available->message);
  }
  const auto pods = reader.List(
      kube::Pods(), namespace_,
      fmt::format("app.kubernetes.io/name=dynamo,app.kubernetes.io/instance={},app.kubernetes.io/component=node",
                  cluster));
  if (!pods) return tl::unexpected(pods.error());
  std::string token;
  if (std::ranges::any_of(pods->items, [](const auto& pod) { return !VariableOf(pod, kAdminTokenVariable).empty(); })) {
    auto read = ReadAdminToken(reader, namespace_, cluster + "-admin");
    if (read) read = TokenIn(*read, "token").value_or("");
    if (!read) return tl::unexpected(read.error());
    token = std::move(*read);
  }
  // Backups go on while a rollout is held back.
  const bool rolls = WhyPaused(out.cluster).empty() && !conditions.IsTrue("Degraded") &&
                     kube::IntAt(out.cluster, "spec.update.partition") == 0;
  for (const kube::Object& pod : pods->items) {
    if (rolls && LacksBackupStorage(pod, out.cluster))
      out.storage_pending = kube::NameOf(pod) + " has not restarted with spec.backup yet";
    NodeView node;
    node.name = kube::NameOf(pod);
    node.pod_address = kube::StringAt(pod, "status.podIP");
    node.admin_token = token;
    node.clients = ClientAccessOf(pod);
    out.pods.insert(node.name);
    if (node.pod_address.empty()) continue;
    const bool ready = kube::Conditions::FromStatus(pod).IsTrue("Ready") && !kube::IsBeingDeleted(pod);
    (ready ? out.ready : out.unready).push_back(std::move(node));
  }
  std::ranges::sort(out.ready, {}, [](const NodeView& node) {
    return std::pair(IntegerIn<int>(std::string_view(node.name).substr(node.name.rfind('-') + 1)),
                     std::string_view(node.name));
  });
  if (out.ready.empty() && out.unavailable.empty()) out.unavailable = fmt::format("no node of {} is ready", cluster);
  return out;
}

const NodeView& NodeToAsk(const NodeAdminOptions& options, const JobNodes& nodes) {
  const auto best = BestConnectedOf(options, nodes.ready);
  return best ? *best->node : nodes.ready.front();
}

// A node tries its storage for longer than the operator waits.
Result<admin::Backups> ListBackups(const NodeAdminOptions& options, const NodeView& node, const std::string& url) {
  auto stored = options.connect(node, options.operation_timeout).GetBackups(url);
  if (!stored) stored.error().message = InWordsOfResources(stored.error().message);
  if (stored || !MayPass(stored.error())) return stored;
  if (!options.connect(node, options.timeout).GetTopology()) return Fail(Errc::kTimeout, stored.error().message);
  if (stored.error().code == Errc::kUnavailable) return stored;
  return Fail(
      Errc::kUnavailable,
      fmt::format(
          "{} answers, but has not listed {} in time: check that the nodes can "
          "reach it (backup-s3-endpoint, network policies, the mount), and that it does not have hundreds of backups",
          node.name, url));
}

}  // namespace dynamo::op
