// Runs the Deployment of each DynamoTrigger, and shows in its status what the pod says of itself.
#pragma once

#include <functional>
#include <string>

#include "common/admin/client.h"
#include "common/base/metrics.h"
#include "operator/cluster/objects/trigger_object.h"
#include "operator/controller/resource_reconciler.h"

namespace dynamo::op {

// Reads a page of the trigger in the pod with this address.
Result<admin::Client::Reply> GetPageOfTrigger(const std::string& address, const std::string& path);

class TriggerReconciler final : public ResourceReconciler {
 public:
  using GetPage = std::function<decltype(GetPageOfTrigger)>;

  // `metrics` outlives it.
  TriggerReconciler(kube::RestClient* client, Logger log, Metrics* metrics, std::string default_image,
                    GetPage get_page = GetPageOfTrigger);

 private:
  struct State {
    std::string reason, message = {};
    // nullopt: the pod does not say.
    std::optional<int64_t> lag_seconds = {}, failed_records = {}, last_gap_seconds = {};
  };

  NextPass Pass(Subject* subject) override;
  void OnGone(const std::string& key) override;

  kube::Answer<State> Run(const kube::Object& trigger);
  // These fill in `input`, whose trigger is set. They return what keeps the trigger from running.
  kube::Answer<std::optional<State>> ReadCluster(TriggerInput* input);
  kube::Answer<std::optional<State>> ReadLogin(TriggerInput* input);
  kube::Answer<std::optional<State>> ReadSecretsOfReceiver(TriggerInput* input);
  // Empty: there is none.
  kube::Answer<kube::Object> Find(const kube::Resource& resource, const kube::Object& trigger, const std::string& name);
  // A pod with an earlier spec would go on sending, although the trigger is suspended or has another URL.
  kube::Answer<State> StopFor(State obstacle, const kube::Object& deployment);
  kube::Answer<State> StateOfPods(const kube::Object& trigger, const kube::Object& deployment);
  State AskPod(const kube::Object& pod);
  static void KeepWhatOutlastsThePod(const kube::Object& trigger, State* state);
  void Publish(const std::string& key, const State& state);

  Metrics* const metrics_;
  const std::string default_image_;
  const GetPage get_page_;
};

}  // namespace dynamo::op
