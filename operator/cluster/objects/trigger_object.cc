#include "operator/cluster/objects/trigger_object.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <utility>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/objects/pod_parts.h"
#include "operator/cluster/spec/job.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
namespace json = kube::json;

constexpr char kTriggerApp[] = "dynamo-trigger";
constexpr char kSecretsAnnotation[] = "dynamo.internal/secret-versions";

// Kubernetes replaces $(NAME) in arguments and variables, and reads $$ as $.
std::string Verbatim(const std::string& text) { return boost::replace_all_copy(text, "$", "$$"); }

json::array TriggerArguments(const Object& trigger) {
  json::array out{"trigger", "--name=" + kube::NameOf(trigger),
                  "--starting-position=" + StringAt(trigger, "spec.startingPosition"),
                  "--metrics-address=::", fmt::format("--metrics-port={}", kTriggerStatusPort)};
  constexpr std::pair<const char*, const char*> kNumbers[] = {
      {"spec.batchSize", "batch-size"},
      {"spec.maximumBatchingWindowInSeconds", "maximum-batching-window-in-seconds"},
      {"spec.parallelizationFactor", "parallelization-factor"},
      {"spec.maximumConcurrency", "maximum-concurrency"},
      {"spec.maximumRetryAttempts", "maximum-retry-attempts"},
      {"spec.maximumRecordAgeInSeconds", "maximum-record-age-in-seconds"}};
  for (const auto& [field, option] : kNumbers) {
    if (kube::Find(trigger, field) != nullptr)
      out.emplace_back(fmt::format("--{}={}", option, kube::IntAt(trigger, field)));
  }
  if (kube::BoolAt(trigger, "spec.bisectBatchOnFunctionError")) out.emplace_back("--bisect-batch-on-function-error");
  for (const json::value& filter : kube::ArrayAt(trigger, "spec.filterCriteria.filters"))
    out.emplace_back("--filter=" + Verbatim(StringAt(filter.as_object(), "pattern")));
  // The name of a table may begin with a dash.
  out.emplace_back("--");
  out.emplace_back(StringAt(trigger, "spec.table"));
  return out;
}

// Variables, so that a redrive in the pod has them, too.
json::array TriggerEnvironment(const TriggerInput& input) {
  const Object& trigger = input.trigger;
  json::array out{Variable("DYNAMO_HTTP", input.uri),
                  Variable("DYNAMO_TRIGGER_DYNAMODB_PORT", std::to_string(input.dynamodb_port)),
                  Variable("DYNAMO_TRIGGER_URL", Verbatim(StringAt(trigger, "spec.url")))};
  if (const std::string format = StringAt(trigger, "spec.format"); !format.empty())
    out.push_back(Variable("DYNAMO_TRIGGER_FORMAT", format));
  if (const int64_t seconds = kube::IntAt(trigger, "spec.timeoutSeconds"); seconds > 0)
    out.push_back(Variable("DYNAMO_TRIGGER_TIMEOUT_SECONDS", std::to_string(seconds)));
  if (!kube::ArrayAt(trigger, "spec.functionResponseTypes").empty())
    out.push_back(Variable("DYNAMO_TRIGGER_REPORT_BATCH_ITEM_FAILURES", "true"));
  return out;
}

Object TriggerResources(const Object& trigger) {
  const json::value* asked = kube::Find(trigger, "spec.resources");
  if (asked != nullptr && asked->is_object()) return asked->get_object();
  return {{"requests", {{"cpu", "50m"}, {"memory", "256Mi"}}}};
}

Object TriggerContainer(const TriggerInput& input) {
  const auto probe = [](const char* path, int failures) {
    return Object{{"httpGet", {{"path", path}, {"port", "metrics"}}},
                  {"periodSeconds", 10},
                  {"timeoutSeconds", 3},
                  {"failureThreshold", failures}};
  };
  return {{"name", "trigger"},
          {"image", ImageOf(input.cluster, input.default_image)},
          {"imagePullPolicy", "IfNotPresent"},
          {"terminationMessagePolicy", "FallbackToLogsOnError"},
          {"command", json::array{"/usr/local/bin/dynamoctl"}},
          {"args", TriggerArguments(input.trigger)},
          {"env", TriggerEnvironment(input)},
          {"ports", json::array{Object{{"name", "metrics"}, {"containerPort", kTriggerStatusPort}}}},
          {"resources", TriggerResources(input.trigger)},
          // The port opens once the cluster has answered, for which the command waits some minutes.
          {"livenessProbe", probe("/healthz", 30)},
          {"readinessProbe", probe("/readyz", 2)},
          {"securityContext", ContainerSecurityContext()},
          {"volumeMounts", json::array{}}};
}

struct TriggerMount {
  const Object* secret;
  const char *volume, *variable;
  std::string only_key = {};  // Empty: all keys, and the variable names the folder.
};

// The command reads its Secrets only when it starts, so a new version of one replaces the pod.
void MountForTrigger(const TriggerMount& mount, Object* pod_template) {
  if (mount.secret->empty()) return;
  const std::string folder = fmt::format("/etc/dynamo/{}", mount.volume);
  Object source{{"secretName", kube::NameOf(*mount.secret)}, {"defaultMode", 0440}};
  if (!mount.only_key.empty()) source["items"] = json::array{Object{{"key", mount.only_key}, {"path", mount.only_key}}};

  Object& pod = pod_template->at("spec").as_object();
  pod.at("volumes").as_array().push_back(Object{{"name", mount.volume}, {"secret", std::move(source)}});
  Object& container = pod.at("containers").as_array().at(0).as_object();
  container.at("volumeMounts")
      .as_array()
      .push_back(Object{{"name", mount.volume}, {"mountPath", folder}, {"readOnly", true}});
  container.at("env").as_array().push_back(
      Variable(mount.variable, mount.only_key.empty() ? folder : folder + "/" + mount.only_key));
  json::string& versions = pod_template->at("metadata").at("annotations").at(kSecretsAnnotation).as_string();
  versions += fmt::format("{}{}={}", versions.empty() ? "" : " ", mount.volume, kube::ResourceVersionOf(*mount.secret));
}

Object TriggerLabels(const Object& trigger) {
  return {{"app.kubernetes.io/name", kTriggerApp}, {"app.kubernetes.io/instance", kube::NameOf(trigger)}};
}

Object TriggerPodTemplate(const TriggerInput& input) {
  // A request that is under way may end, and its checkpoint be stored.
  const int64_t grace_seconds = kube::IntAt(input.trigger, "spec.timeoutSeconds", 30) + 15;
  Object pods{{"metadata", {{"labels", TriggerLabels(input.trigger)}, {"annotations", {{kSecretsAnnotation, ""}}}}},
              {"spec",
               {{"automountServiceAccountToken", false},
                // The variables of a Service named "dynamo" would be read as options.
                {"enableServiceLinks", false},
                {"terminationGracePeriodSeconds", grace_seconds},
                {"securityContext", PodSecurityContext(input.openshift)},
                {"imagePullSecrets", input.cluster.image_pull_secrets},
                {"tolerations", input.cluster.tolerations},
                {"containers", json::array{TriggerContainer(input)}},
                {"volumes", json::array{}}}}};
  MountForTrigger({&input.login, "login", "DYNAMO_LOGIN"}, &pods);
  MountForTrigger({&input.headers, "headers", "DYNAMO_TRIGGER_HEADERS_FOLDER"}, &pods);
  MountForTrigger({&input.authority, "receiver-ca", "DYNAMO_TRIGGER_URL_CA", "ca.crt"}, &pods);
  const std::string hash = ObjectHash(pods);
  pods.at("metadata").at("annotations").as_object()[kAppliedAnnotation] = hash;
  return pods;
}

}  // namespace

const kube::Resource& DynamoTriggers() {
  static const kube::Resource resource{"dynamo.internal", "v1alpha1", "DynamoTrigger", "dynamotriggers"};
  return resource;
}

std::string TriggerDeploymentName(const Object& trigger) { return kube::NameOf(trigger) + "-trigger"; }

std::string TriggerSelector(const Object& trigger) {
  return fmt::format("app.kubernetes.io/name={},app.kubernetes.io/instance={}", kTriggerApp, kube::NameOf(trigger));
}

Object RenderTriggerDeployment(const TriggerInput& input) {
  const Object& trigger = input.trigger;
  Object labels = TriggerLabels(trigger);
  labels[kManagedByLabel] = kOperatorName;
  const bool rests = kube::BoolAt(trigger, "spec.suspend") || input.cluster.hibernated;
  return {{"apiVersion", "apps/v1"},
          {"kind", "Deployment"},
          {"metadata",
           {{"name", TriggerDeploymentName(trigger)},
            {"namespace", kube::NamespaceOf(trigger)},
            {"labels", std::move(labels)},
            {"ownerReferences", OwnedBy(trigger, DynamoTriggers())}}},
          {"spec",
           {{"replicas", rests ? 0 : 1},
            // A second pod would wait for the lease, and never be ready.
            {"strategy", {{"type", "Recreate"}}},
            {"revisionHistoryLimit", 1},
            {"selector", {{"matchLabels", TriggerLabels(trigger)}}},
            {"template", TriggerPodTemplate(input)}}}};
}

}  // namespace dynamo::op
