#include "operator/controller/trigger_reconciler.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/admin/trigger_metrics.h"
#include "common/base/text.h"
#include "operator/cluster/spec/user_spec.h"
#include "operator/controller/certificate_secrets.h"
#include "operator/controller/job_nodes.h"
#include "operator/controller/resource_metrics.h"

namespace dynamo::op {
namespace {

using kube::Answer;
using kube::Object;
using kube::StringAt;

constexpr Duration kPollTrigger = std::chrono::seconds(10), kPollStartingTrigger = std::chrono::seconds(2);
constexpr size_t kTriggerMessageBytesMax = 1000;
constexpr char kTriggerRuns[] = "Ready", kTriggerStarts[] = "Starting";

// The end has the cause.
std::string EndOfMessage(std::string_view text) {
  text = Trimmed(text);
  text.remove_prefix(text.size() - std::min(text.size(), kTriggerMessageBytesMax));
  return ReplaceInvalidUtf8(std::string(text));
}

// Of a gauge with labels, in Prometheus' text format.
std::optional<int64_t> GaugeIn(std::string_view page, std::string_view name) {
  const size_t begin = page.find(fmt::format("\n{}{{", name));
  if (begin == page.npos) return std::nullopt;
  std::string_view line = page.substr(begin + 1);
  line = line.substr(0, line.find('\n'));
  return IntegerIn<int64_t>(line.substr(line.rfind(' ') + 1));
}

// The message of a condition of a pod or a Deployment that has this status; empty: it has another.
std::string MessageOfCondition(const Object& object, const char* type, const char* status) {
  const auto conditions = kube::Conditions::FromStatus(object);
  const kube::Condition* found = conditions.Get(type);
  return found != nullptr && found->status == status ? found->message : "";
}

// Empty: the container runs, or is about to.
std::string WhyPodFails(const Object& pod) {
  for (const kube::json::value& each : kube::ArrayAt(pod, "status.containerStatuses")) {
    const Object& container = each.as_object();
    if (StringAt(container, "name") != "trigger" || kube::Find(container, "state.running") != nullptr) continue;
    for (const char* field : {"state.terminated.message", "lastState.terminated.message", "state.waiting.message",
                              "state.terminated.reason", "lastState.terminated.reason"}) {
      if (const std::string said = StringAt(container, field); !said.empty()) return EndOfMessage(said);
    }
  }
  return MessageOfCondition(pod, "PodScheduled", "False");
}

std::string HashOfPods(const Object& deployment) {
  const kube::json::value* pods = kube::Find(deployment, "spec.template");
  return pods == nullptr ? "" : kube::AnnotationOf(pods->as_object(), kAppliedAnnotation);
}

bool RunsTheSame(const Object& deployment, const Object& other) {
  return HashOfPods(deployment) == HashOfPods(other) &&
         kube::IntAt(deployment, "spec.replicas") == kube::IntAt(other, "spec.replicas");
}

kube::json::value NumberOrNull(std::optional<int64_t> number) {
  return number ? kube::json::value(*number) : kube::json::value();
}

}  // namespace

Result<admin::Client::Reply> GetPageOfTrigger(const std::string& address, const std::string& path) {
  return ExchangeWithLimits(EndpointOfPod(address, kTriggerStatusPort), "", std::chrono::seconds(3))("GET", path, "");
}

TriggerReconciler::TriggerReconciler(kube::RestClient* client, Logger log, Metrics* metrics, std::string default_image,
                                     GetPage get_page)
    : ResourceReconciler(client, &DynamoTriggers(), std::move(log)),
      metrics_(metrics),
      default_image_(std::move(default_image)),
      get_page_(std::move(get_page)) {}

Answer<Object> TriggerReconciler::Find(const kube::Resource& resource, const Object& trigger, const std::string& name) {
  auto found = kube::LiveReader(client()).Get(resource, kube::NamespaceOf(trigger), name);
  if (!found) return tl::unexpected(found.error());
  return std::move(*found).value_or(Object{});
}

Answer<std::optional<TriggerReconciler::State>> TriggerReconciler::ReadCluster(TriggerInput* input) {
  const kube::LiveReader reader(client());
  const std::string name = StringAt(input->trigger, "spec.cluster");
  const auto cluster = FindCluster(reader, kube::NamespaceOf(input->trigger), name);
  if (!cluster) return tl::unexpected(cluster.error());
  if (cluster->empty()) return State{"ClusterMissing", NoSuchCluster(name)};
  Result<ClusterSpec> spec = ParseSpec(*cluster);
  if (!spec) return State{"ClusterUnavailable", spec.error().message};
  if (spec->RunsEarlierRelease())
    return State{"NodesOutdated",
                 fmt::format("version {} has no triggers: raise spec.version of the cluster", spec->version)};
  const auto openshift = reader.Serves(SecurityContextConstraints());
  if (!openshift) return tl::unexpected(openshift.error());
  input->cluster = *std::move(spec);
  input->openshift = *openshift;
  return std::nullopt;
}

Answer<std::optional<TriggerReconciler::State>> TriggerReconciler::ReadLogin(TriggerInput* input) {
  const ClusterSpec& cluster = input->cluster;
  const std::string user = StringAt(input->trigger, "spec.user");
  if (!user.empty()) {
    const auto resource = Find(DynamoUsers(), input->trigger, user);
    if (!resource) return tl::unexpected(resource.error());
    if (StringAt(*resource, "spec.cluster") != cluster.name)
      return State{"UserMissing", fmt::format("the cluster {} has no DynamoUser {}", cluster.name, user)};
    if (!GetsLoginSecret(*resource) && StringAt(*resource, "status.secret").empty())
      return State{
          "UserMissing",
          fmt::format("the DynamoUser {} has service accounts, and so no Secret; give the trigger a user of its own",
                      user)};
  }
  const std::string name = user.empty() ? cluster.BindingName() : LoginSecretName(user);
  auto login = Find(kube::Secrets(), input->trigger, name);
  if (!login) return tl::unexpected(login.error());
  input->uri = Held(*login, "uri");
  if (input->uri.empty() || kube::LabelOf(*login, kManagedByLabel) != kOperatorName)
    return State{"ClusterUnavailable", fmt::format("the operator has not written the Secret {} yet", name)};
  const std::string endpoint = Held(*login, kAwsEndpointField);
  input->dynamodb_port = IntegerIn<int>(endpoint.substr(endpoint.rfind(':') + 1)).value_or(0);
  if (input->dynamodb_port == 0)
    return State{"TablesOff", fmt::format("the cluster {} has no port for DynamoDB clients", cluster.name)};
  input->login = *std::move(login);
  return std::nullopt;
}

Answer<std::optional<TriggerReconciler::State>> TriggerReconciler::ReadSecretsOfReceiver(TriggerInput* input) {
  for (const auto& [field, secret] :
       {std::pair("spec.headersSecret", &input->headers), std::pair("spec.caSecret", &input->authority)}) {
    const std::string name = StringAt(input->trigger, field);
    if (name.empty()) continue;
    auto found = Find(kube::Secrets(), input->trigger, name);
    if (!found) return tl::unexpected(found.error());
    if (found->empty()) return State{"SecretMissing", fmt::format("there is no Secret {}", name)};
    *secret = *std::move(found);
  }
  if (!input->authority.empty() && Held(input->authority, "ca.crt").empty())
    return State{"SecretMissing", fmt::format("the Secret {} has no ca.crt", kube::NameOf(input->authority))};
  // The author of the trigger chooses the URL, and could otherwise have any Secret sent there.
  if (!input->headers.empty() && kube::LabelOf(input->headers, kHeadersLabel) != "true") {
    return State{"SecretNotAllowed",
                 fmt::format("the Secret {0} needs a label: kubectl label secret {0} {1}=true --namespace {2}",
                             kube::NameOf(input->headers), kHeadersLabel, kube::NamespaceOf(input->trigger))};
  }
  return std::nullopt;
}

TriggerReconciler::State TriggerReconciler::AskPod(const Object& pod) {
  if (const std::string why = WhyPodFails(pod); !why.empty()) return {"PodFails", why};
  const std::string address = StringAt(pod, "status.podIP");
  if (address.empty()) return {kTriggerStarts, fmt::format("the pod {} has not started yet", kube::NameOf(pod))};
  const auto ready = get_page_(address, "/readyz");
  if (!ready) {
    return {kTriggerStarts, fmt::format("the pod {} does not answer the operator at port {}: {}", kube::NameOf(pod),
                                        kTriggerStatusPort, ready.error().message)};
  }
  State state = ready->status == 200 ? State{kTriggerRuns} : State{"Waiting", EndOfMessage(ready->body)};
  if (const auto page = get_page_(address, "/metrics")) {
    state.lag_seconds = GaugeIn(page->body, admin::kTriggerAgeMetric);
    state.failed_records = GaugeIn(page->body, admin::kTriggerFailedMetric);
    state.last_gap_seconds = GaugeIn(page->body, admin::kTriggerGapMetric);
  }
  return state;
}

Answer<TriggerReconciler::State> TriggerReconciler::StateOfPods(const Object& trigger, const Object& deployment) {
  const auto pods = kube::LiveReader(client()).List(kube::Pods(), kube::NamespaceOf(trigger), TriggerSelector(trigger));
  if (!pods) return tl::unexpected(pods.error());
  const std::string wanted = HashOfPods(deployment);
  const auto current = std::ranges::find_if(pods->items, [&wanted](const Object& pod) {
    return !kube::IsBeingDeleted(pod) && StringAt(pod, "status.phase") != "Failed" &&
           kube::AnnotationOf(pod, kAppliedAnnotation) == wanted;
  });
  if (current != pods->items.end()) return AskPod(*current);
  if (const std::string refusal = MessageOfCondition(deployment, "ReplicaFailure", "True"); !refusal.empty())
    return State{"PodFails", refusal};
  return State{kTriggerStarts, fmt::format("the Deployment {} has no current pod yet", kube::NameOf(deployment))};
}

Answer<TriggerReconciler::State> TriggerReconciler::StopFor(State obstacle, const Object& deployment) {
  if (deployment.empty()) return obstacle;
  const auto deleted = client()->Delete(kube::Deployments(), kube::NamespaceOf(deployment), kube::NameOf(deployment),
                                        {kube::UidOf(deployment)});
  if (!deleted) return tl::unexpected(deleted.error());
  return obstacle;
}

Answer<TriggerReconciler::State> TriggerReconciler::Run(const Object& trigger) {
  const std::string name = TriggerDeploymentName(trigger);
  const auto before = Find(kube::Deployments(), trigger, name);
  if (!before) return tl::unexpected(before.error());
  if (!before->empty() && !IsOwner(trigger, *before) && !IsOrphan(*before))
    return State{"NameTaken", fmt::format("the Deployment {} already exists and belongs to something else", name)};

  TriggerInput input;
  input.trigger = trigger;
  input.default_image = default_image_;
  for (const auto read :
       {&TriggerReconciler::ReadCluster, &TriggerReconciler::ReadLogin, &TriggerReconciler::ReadSecretsOfReceiver}) {
    const auto obstacle = (this->*read)(&input);
    if (!obstacle) return tl::unexpected(obstacle.error());
    if (*obstacle) return StopFor(**obstacle, *before);
  }

  const Object wanted = RenderTriggerDeployment(input);
  const auto deployment = client()->Apply(kube::Deployments(), wanted);
  if (!deployment && RunsTheSame(*before, wanted)) return tl::unexpected(deployment.error());
  if (!deployment) return StopFor({"ObjectRefused", deployment.error().message}, *before);
  if (kube::BoolAt(trigger, "spec.suspend")) return State{"Suspended", "spec.suspend is true"};
  if (input.cluster.hibernated)
    return State{"Hibernated", fmt::format("spec.hibernated of the cluster {} is true", input.cluster.name)};
  return StateOfPods(trigger, *deployment);
}

void TriggerReconciler::KeepWhatOutlastsThePod(const Object& trigger, State* state) {
  if (!state->failed_records && kube::Find(trigger, "status.failedRecords") != nullptr)
    state->failed_records = kube::IntAt(trigger, "status.failedRecords");
  const std::optional<uint64_t> gap_us = kube::ParseTime(StringAt(trigger, "status.lastGapAt"));
  if (!state->last_gap_seconds && gap_us) state->last_gap_seconds = static_cast<int64_t>(*gap_us / 1'000'000);
}

void TriggerReconciler::Publish(const std::string& key, const State& state) {
  const Labels labels = MetricLabelsOf(key);
  const auto set = [&](const char* name, const char* help, std::optional<int64_t> value) {
    metrics_->gauge(name, help, labels).Set(value.value_or(admin::kAbsentGauge));
  };
  const bool is_as_asked = state.reason == kTriggerRuns || state.reason == "Suspended" || state.reason == "Hibernated";
  set("dynamo_operator_trigger_ready", "1 if the trigger delivers its records, or is stopped on purpose.",
      is_as_asked ? 1 : 0);
  set("dynamo_operator_trigger_lag_seconds", "Age of the oldest record that the trigger has not finished.",
      state.lag_seconds);
  set("dynamo_operator_trigger_failed_records", "Number of failed records that the trigger has stored.",
      state.failed_records);
  set("dynamo_operator_trigger_last_gap_timestamp_seconds",
      "When the trigger last found that records are missing; 0: never.", state.last_gap_seconds);
}

NextPass TriggerReconciler::Pass(Subject* subject) {
  const Object trigger = subject->object();
  if (kube::IsBeingDeleted(trigger)) return std::nullopt;
  Answer<State> state = Run(trigger);
  if (state) KeepWhatOutlastsThePod(trigger, &*state);
  Publish(kube::KeyOf(trigger), state.value_or(State{}));
  if (!state) return tl::unexpected(state.error());
  Object fields{{"lagSeconds", NumberOrNull(state->lag_seconds)},
                {"failedRecords", NumberOrNull(state->failed_records)}};
  if (state->last_gap_seconds.value_or(0) > 0)
    fields["lastGapAt"] = kube::Time(static_cast<uint64_t>(*state->last_gap_seconds) * 1'000'000);
  const auto written = subject->Report(state->reason == kTriggerRuns, state->reason, state->message, std::move(fields));
  return After(written, state->reason == kTriggerStarts ? kPollStartingTrigger : kPollTrigger);
}

void TriggerReconciler::OnGone(const std::string& key) { WithdrawGaugesOf(key, "dynamo_operator_trigger_", metrics_); }

}  // namespace dynamo::op
