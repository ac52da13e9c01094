// What the spec adds to pods, Services and certificates, and the sizes of racks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <fstream>
#include <map>
#include <sstream>
#include <utility>
#include <vector>

#include "common/kube/size_limits.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/objects/refused_field.h"
#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/plan/plan_security.h"
#include "operator/controller/node_access.h"
#include "tests/lib/paths.h"
#include "tests/unit/operator/spec_of.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Find;
using kube::Object;
using kube::StringAt;
namespace json = kube::json;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

RenderInput InputOfRacks(const ClusterSpec& spec) {
  RenderInput input;
  input.spec = &spec;
  input.replicas = SizesOf(spec);
  return input;
}

std::string Rendered(const ClusterSpec& spec, const std::string& kind, const std::string& name) {
  for (const RenderedObject& each : RenderAll(InputOfRacks(spec))) {
    if (each.resource.kind == kind && kube::NameOf(each.object) == name) return json::serialize(each.object);
  }
  return "";
}

TEST(PodTemplate, IsMergedOverThePods) {
  const Object node{{"name", "node"},
                    {"env", json::array{Object{{"name", "TZ"}, {"value", "UTC"}}}},
                    {"volumeMounts", json::array{Object{{"name", "logs"}, {"mountPath", "/logs"}}}},
                    {"livenessProbe", {{"timeoutSeconds", 9}}}};
  const Object sidecar{{"name", "logs"}, {"image", "registry.example/logs:1"}};
  const ClusterSpec spec =
      SpecOf({{"podTemplate",
               {{"metadata", {{"labels", {{"team", "shop"}}}, {"annotations", {{"a", "b"}}}}},
                {"spec", {{"priorityClassName", "high"}, {"containers", json::array{sidecar, node}}}}}}});
  ASSERT_FALSE(spec.refused) << spec.refused->message;
  const Object set = RenderStatefulSet(InputOfRacks(spec), 0);
  EXPECT_EQ(StringAt(set, "spec.template.spec.priorityClassName"), "high");
  EXPECT_EQ(StringAt(set, "spec.template.metadata.labels.team"), "shop");
  EXPECT_EQ(StringAt(set, "spec.template.metadata.annotations.a"), "b");
  EXPECT_THAT(json::serialize(*Find(set, "spec.template.metadata.annotations")), HasSubstr(kTemplateAnnotation));
  const json::array& containers = Find(set, "spec.template.spec.containers")->get_array();
  ASSERT_EQ(containers.size(), 2u);
  const Object& merged = containers.at(0).get_object();
  EXPECT_EQ(StringAt(merged, "name"), "node") << "the first one is what kubectl logs shows";
  const std::string text = json::serialize(merged);
  EXPECT_THAT(text, HasSubstr(R"({"name":"TZ","value":"UTC"})"));
  EXPECT_THAT(text, HasSubstr("DYNAMO_NAME"));
  EXPECT_THAT(text, HasSubstr(R"("mountPath":"/logs")"));
  EXPECT_THAT(text, HasSubstr(R"("mountPath":"/var/lib/dynamo")"));
  EXPECT_EQ(StringAt(merged, "livenessProbe.httpGet.path"), "/healthz");
  EXPECT_EQ(kube::IntAt(merged, "livenessProbe.timeoutSeconds"), 9);
  EXPECT_EQ(StringAt(containers.at(1).get_object(), "image"), "registry.example/logs:1");
  EXPECT_NE(TemplateHashOf(spec, spec.racks[0]), TemplateHashOf(SpecOf({}), spec.racks[0]));
}

TEST(PodTemplate, CannotChangeWhatTheOperatorDecides) {
  const auto message = [](const Object& fields) {
    const ClusterSpec spec = SpecOf(fields);
    return spec.refused.value_or(spec.service_refused.value_or(Trouble{"", "accepted"})).message;
  };
  const auto of_node = [](const char* field, const json::value& value) {
    return Object{{"podTemplate", {{"spec", {{"containers", json::array{Object{{"name", "node"}, {field, value}}}}}}}}};
  };
  const auto of_service = [](const Object& body) { return Object{{"serviceTemplate", {{"spec", body}}}}; };
  const Object port{{"name", "http"}, {"port", 80}};
  const std::vector<std::pair<Object, const char*>> table = {
      {of_node("command", json::array{"sh"}), "spec.podTemplate.spec.containers[node].command: cannot be set"},
      {of_node("args", json::array{"--x"}), "containers[node].args: cannot be set; use spec.config"},
      {of_node("env", json::array{Object{{"name", "DYNAMO_ZONE"}, {"value", "z"}}}), "env[DYNAMO_ZONE]: cannot be set"},
      {of_node("env", json::array{Object{{"value", "z"}}}), "containers[node].env: each item needs a name"},
      {of_node("readinessProbe", {{"httpGet", {{"path", "/"}}}}), "readinessProbe.httpGet: cannot be set"},
      {of_node("volumeMounts", json::array{Object{{"name", "x"}, {"mountPath", "/var/lib/dynamo"}}}),
       "volumeMounts[/var/lib/dynamo]: cannot be set"},
      {{{"podTemplate", {{"spec", {{"volumes", json::array{Object{{"name", "data"}}}}}}}}},
       "spec.podTemplate.spec.volumes[data]: cannot be set"},
      {{{"podTemplate", {{"spec", {{"serviceAccountName", "x"}}}}}}, "use spec.serviceAccount"},
      {{{"podTemplate", {{"metadata", {{"labels", {{"app.kubernetes.io/instance", "x"}}}}}}}},
       "spec.podTemplate.metadata.labels.app.kubernetes.io/instance: cannot be set"},
      {{{"podTemplate", {{"metadata", {{"name", "x"}}}}}}, "spec.podTemplate.metadata.name: cannot be set"},
      {of_service({{"selector", Object{}}}), "spec.serviceTemplate.spec.selector: cannot be set"},
      {of_service({{"ports", json::array{port}}}), "spec.serviceTemplate.spec.ports[http].port: cannot be set"},
      {{{"tls", {{"extraNames", json::array{"https://kv"}}}}}, "spec.tls.extraNames: \"https://kv\" is no DNS name"},
      {{{"serviceAccount", {{"annotations", {{"a", 1}}}}}}, "spec.serviceAccount.annotations.a: must be a string"},
      {of_node("resources", {{"limits", {{"memory", "2Gi"}}}}), "accepted"},
  };
  for (const auto& [fields, expected] : table) EXPECT_THAT(message(fields), HasSubstr(expected));
}

ClusterSpec SpecOfText(const std::string& text) { return SpecOf(json::parse(text).as_object()); }

// The spec of the pods of the first rack.
Object PodsOfText(const std::string& text) {
  const ClusterSpec spec = SpecOfText(text);
  EXPECT_FALSE(spec.refused) << spec.refused.value_or(Trouble{}).message;
  const Object set = RenderStatefulSet(InputOfRacks(spec), 0);
  return Find(set, "spec.template.spec")->as_object();
}

std::string WithNodeContainer(const std::string& fields) {
  return R"("podTemplate": {"spec": {"containers": [{"name": "node", )" + fields + "}]}}";
}

TEST(PodTemplate, CannotReplaceHandlersVolumesOrTheNode) {
  const auto pods = [](const std::string& fields) { return R"("podTemplate": {"spec": {)" + fields + "}}"; };
  const auto mount = [](const std::string& path) {
    return WithNodeContainer(R"("volumeMounts": [{"name": "x", "mountPath": ")" + path + "\"}]");
  };
  const std::string token = pods(R"("volumes": [{"name": "admin-token", "emptyDir": {}}])");
  const std::string redis = R"("serviceTemplate": {"spec": {"ports": [{"name": "redis", "nodePort": 30379}]}})";
  const std::string wide_affinity =
      R"("affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": )" +
      json::serialize(json::array(400, Object{{"matchExpressions", json::array{}}})) + "}}}";
  const std::vector<std::pair<std::string, const char*>> table = {
      {WithNodeContainer(R"("lifecycle": {"preStop": {"httpGet": {"port": 1}}})"), "lifecycle.preStop.httpGet: cannot"},
      {WithNodeContainer(R"("lifecycle": {"preStop": {"sleep": {"seconds": 9}}})"), "accepted"},
      {WithNodeContainer(R"("env": {"TZ": "UTC"})"), "containers[node].env: must be a list of objects"},
      {WithNodeContainer(R"("resources": {"limits": {"memory": "2gi"}})"), "[node].resources.limits.memory: invalid"},
      {mount("/var/lib/dynamo/"), "the operator mounts a volume there"},
      {mount("var/lib//dynamo/shard-0"), "the operator mounts a volume there"},
      {mount("/var/run/secrets/kubernetes.io/serviceaccount"), "the operator mounts a volume there"},
      {mount("/backups") + R"(, "backup": {"volumeClaim": "b"})", "the operator mounts a volume there"},
      {mount("/backups"), "accepted"},
      {mount("/var/lib/dynamo-logs"), "accepted"},
      {token + R"(, "admin": {"authentication": "Token"})", "volumes[admin-token]: cannot be set"},
      {token, "accepted"},
      {pods(R"("containers": [{"name": "dynamo"}])"), "containers[dynamo]: has no image"},
      {pods(R"("initContainers": [{"name": "node", "image": "x"}])"), "initContainers[node]: cannot be set"},
      {pods(R"("containers": {"name": "node"})"), "spec.containers: must be a list of objects"},
      {pods(R"("affinity": {"nodeAffinity": []})"), "spec.affinity.nodeAffinity: must be an object"},
      {pods(wide_affinity) + R"(, "pod": {)" + wide_affinity + "}", "accepted"},  // Equal terms are not combined.
      {pods(wide_affinity), "accepted"},
      {pods(R"("tolerations": )" + json::serialize(json::array(2001, Object{}))), "may have at most 2000 items"},
      {pods("") + R"(, "pod": {"affinity": {"x": )" + json::serialize(json::array(2001, Object{})) + "}}",
       "spec.pod.affinity.x: may have at most 2000 items"},
      {pods(R"("nodeName": "n1")"), "spec.nodeName: cannot be set"},
      {redis, "ports[redis]: cannot be set"},
      {redis + R"(, "config": {"redis-port": 6379})", "accepted"},
      {R"("serviceTemplate": {"spec": {"externalIPs": ["192.0.2.1"]}})",
       "externalIPs: cannot be set; use spec.service"},
      {R"("serviceTemplate": {"spec": {"externalIPs": []}})", "accepted"},
  };
  for (const auto& [fields, expected] : table) {
    const ClusterSpec spec = SpecOfText("{" + fields + "}");
    EXPECT_THAT(spec.refused.value_or(spec.service_refused.value_or(Trouble{"", "accepted"})).message,
                HasSubstr(expected))
        << fields;
  }
}

TEST(PodTemplate, CountsTermsAsTheyAreRendered) {
  const auto affinity = [](size_t terms) {
    return R"({"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": )" +
           json::serialize(json::array(terms, Object{})) + "}}}}";
  };
  const auto refusal = [&affinity](size_t of_pod, size_t of_template, int racks, const char* zone) {
    json::array all;
    for (int i = 0; i < racks; ++i) all.push_back(Object{{"name", "r" + std::to_string(i)}, {"zone", zone}});
    const ClusterSpec spec =
        SpecOfText(R"({"replicas": 32, "racks": )" + json::serialize(all) + R"(, "pod": )" + affinity(of_pod) +
                   R"(, "podTemplate": {"spec": )" + affinity(of_template) + "}}");
    return spec.refused.value_or(Trouble{}).message;
  };
  const auto too_many = HasSubstr("too many nodeSelectorTerms");
  EXPECT_EQ(refusal(20, 21, 1, "z"), "");
  EXPECT_EQ(refusal(20, 21, 32, ""), "");
  EXPECT_THAT(refusal(20, 21, 32, "z"), too_many);
  EXPECT_THAT(refusal(200, 201, 1, ""), too_many);
  EXPECT_EQ(refusal(200, 200, 1, "z"), "") << "equal terms are not combined";
  EXPECT_THAT(refusal(1000, 0, 1, "z"), too_many);
  EXPECT_THAT(refusal(0, 1000, 1, "z"), too_many);
}

TEST(PodTemplate, MultipliesNoOtherList) {
  const std::string sidecar = R"({"name": "logs", "image": "x", "nodeSelectorTerms": [{}, {"a": )";
  const Object pods = PodsOfText(R"({"podTemplate": {"spec": {"containers": [)" + sidecar + "1}]}," + sidecar +
                                 "2}]}," + sidecar + "3}]}]}}}");
  EXPECT_EQ(kube::ArrayAt(kube::ArrayAt(pods, "containers").at(1).as_object(), "nodeSelectorTerms").size(), 2u);
}

TEST(ServiceTemplate, ThatIsTooLargeLeavesOnlyTheServiceAsItIs) {
  const auto annotated = [](size_t kib) {
    return SpecOfText(R"({"serviceTemplate": {"metadata": {"annotations": {"a": ")" + std::string(kib << 10, 'x') +
                      R"("}}}})");
  };
  EXPECT_FALSE(annotated(63).service_refused);
  const ClusterSpec spec = annotated(64);
  EXPECT_THAT(spec.service_refused.value_or(Trouble{}).message, HasSubstr("spec.serviceTemplate: too large"));
  EXPECT_TRUE(spec.service_template.empty());
  EXPECT_FALSE(spec.refused);
}

TEST(PodTemplate, KeepsTheZoneAndTheTermsOfThePodInEachTerm) {
  const auto affinity = [](const std::string& terms) {
    return R"({"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [)" +
           terms + "]}}}}";
  };
  const auto term = [](const std::string& key) {
    return R"({"matchExpressions": [{"operator": "Exists", "key": ")" + key + "\"}]}";
  };
  const auto keys = [&affinity](const std::string& of_pod, const std::string& of_template) {
    const Object pods = PodsOfText(R"({"racks": [{"name": "a", "zone": "z1"}], "pod": )" + of_pod +
                                   R"(, "podTemplate": {"spec": )" + affinity(of_template) + "}}");
    std::string out;
    for (const json::value& each : kube::ArrayAt(
             pods, "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms")) {
      for (const json::value& expression : each.at("matchExpressions").as_array())
        out += StringAt(expression.as_object(), "key") + " ";
      out += "| ";
    }
    return out;
  };
  const std::string zone = "topology.kubernetes.io/zone | ";
  EXPECT_EQ(keys("{}", term("db") + "," + term("big")), "db " + zone + "big " + zone);
  EXPECT_EQ(keys(affinity(term("ssd")), term("db") + "," + term("big")), "ssd db " + zone + "ssd big " + zone);
  EXPECT_EQ(keys(affinity(term("ssd")), ""), "ssd " + zone);
}

TEST(PodTemplate, AddsToTolerationsAndSpreading) {
  const std::string text = R"({
    "pod": {"antiAffinity": "Required", "tolerations": [{"key": "db"}, {"key": "both"}]},
    "podTemplate": {"spec": {
      "tolerations": [{"key": "both"}, {"key": "spot"}],
      "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "row"}]}},
      "topologySpreadConstraints": [
        {"topologyKey": "row", "whenUnsatisfiable": "ScheduleAnyway"},
        {"topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway", "maxSkew": 9}]}}})";
  const Object pods = PodsOfText(text);
  EXPECT_EQ(json::serialize(pods.at("tolerations")), R"([{"key":"db"},{"key":"both"},{"key":"spot"}])");
  for (const char* list :
       {"affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution", "topologySpreadConstraints"}) {
    const json::array& items = kube::ArrayAt(pods, list);
    ASSERT_GE(items.size(), 2u) << list;
    EXPECT_EQ(items[0].at("topologyKey"), "kubernetes.io/hostname");
    EXPECT_EQ(items[1].at("topologyKey"), "row");
  }
  ASSERT_EQ(pods.at("topologySpreadConstraints").as_array().size(), 3u);
  EXPECT_EQ(pods.at("topologySpreadConstraints").at(2).at("topologyKey"), "topology.kubernetes.io/zone");
  EXPECT_EQ(pods.at("topologySpreadConstraints").at(0).at("maxSkew"), 1);
  EXPECT_THAT(SpecOfText(text).ignored,
              ::testing::ElementsAre(HasSubstr("topologySpreadConstraints[kubernetes.io/hostname]")));
}

TEST(PodTemplate, RemovesOnlySecuritySettingsAndResourcesWithNull) {
  const Object plain = PodsOfText("{}");
  EXPECT_EQ(PodsOfText(R"({"podTemplate": {"spec": {"containers": null, "volumes": null, "affinity": null}}})"), plain);
  EXPECT_EQ(
      PodsOfText("{" +
                 WithNodeContainer(R"("env": null, "readinessProbe": null, "lifecycle": null, "resources": null)") +
                 "}"),
      plain);
  const Object pods = PodsOfText(R"({"podTemplate": {"spec": {"securityContext": {"runAsUser": null}}}})");
  EXPECT_EQ(Find(pods, "securityContext.runAsUser"), nullptr);
  EXPECT_TRUE(kube::BoolAt(pods, "securityContext.runAsNonRoot"));
}

TEST(PodTemplate, IsRefusedIfNoMachineMatchesBothAffinities) {
  const auto refused = [](const std::string& own, const std::string& added) {
    const auto in = [](const std::string& pools) {
      return R"({"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [
          {"matchExpressions": [{"key": "pool", "operator": "In", "values": [)" +
             pools + "]}]}]}}}}";
    };
    return SpecOfText(R"({"pod": )" + in(own) + R"(, "podTemplate": {"spec": )" + in(added) + "}}").refused.has_value();
  };
  EXPECT_TRUE(refused(R"("old")", R"("new")"));
  EXPECT_FALSE(refused(R"("old", "new")", R"("new")"));
}

TEST(PodTemplate, SetsNoDecidedSettingThroughOtherVariables) {
  for (const std::string& fields : {WithNodeContainer(R"("envFrom": [{"configMapRef": {"name": "mine"}}])"),
                                    std::string(R"("podTemplate": {"spec": {"enableServiceLinks": true}})")}) {
    const Object pods = PodsOfText("{" + fields + "}");
    std::map<std::string, std::string> variables;
    for (const json::value& variable : pods.at("containers").at(0).at("env").as_array()) {
      EXPECT_TRUE(
          variables.emplace(StringAt(variable.as_object(), "name"), StringAt(variable.as_object(), "value")).second);
    }
    using ::testing::Pair;
    EXPECT_THAT(variables,
                ::testing::IsSupersetOf({Pair("DYNAMO_HTTP_PORT", "8098"), Pair("DYNAMO_TLS_ADMIN", "off"),
                                         Pair("DYNAMO_ADMIN_TOKEN_FILE", ""), Pair("DYNAMO_ZONE", "default")}));
    EXPECT_FALSE(variables.contains("DYNAMO_CONFIG"));
    EXPECT_EQ(variables.contains("DYNAMO_REDIS_PORT"), fields.find("enableServiceLinks") != std::string::npos);
  }
}

TEST(PodTemplate, WithAShortGracePeriodShortensTheSleepBeforeTheStop) {
  const auto hooks = [](const std::string& seconds) {
    const Object pods = PodsOfText(R"({"podTemplate": {"spec": {"terminationGracePeriodSeconds": )" + seconds + "}}}");
    return json::serialize(pods.at("containers").at(0).at("lifecycle"));
  };
  EXPECT_EQ(hooks("0"), "{}");
  EXPECT_EQ(hooks("2"), R"({"preStop":{"sleep":{"seconds":1}}})");
}

TEST(RedisPort, ThatIsAnotherPortOfTheNodeIsRefusedAndOpensNothing) {
  const std::string policy = Rendered(SpecOf({}), "NetworkPolicy", "demo");
  for (const int port : {8087, 8091, 8098, 8099}) {
    const ClusterSpec spec = SpecOf({{"config", {{"redis-port", port}}}});
    EXPECT_THAT(spec.refused.value_or(Trouble{}).message, ::testing::StartsWith("spec.config.redis-port: ")) << port;
    EXPECT_EQ(Rendered(spec, "NetworkPolicy", "demo"), policy) << port;
  }
}

// The messages have the forms of Kubernetes 1.34; tests/kubernetes/adapting.py asks the real API server.
TEST(RefusedField, IsNamedAsInTheSpec) {
  const ClusterSpec spec = SpecOfText(R"({
    "pod": {"tolerations": [{"operator": "Like"}]},
    "podTemplate": {"metadata": {"labels": {"a": "b c"}}, "spec": {
      "containers": [{"name": "logs", "image": "x"}, {"name": "node", "env": [{"name": "WORKERS", "value": 4}]}],
      "volumes": [{"name": "mine", "secret": {}}], "priorityClass": "high"}},
    "serviceTemplate": {"spec": {"ports": [{"name": "pb", "nodePort": 1}]}}})");
  const Object set = RenderStatefulSet(InputOfRacks(spec), 0), service = RenderClientService(spec);
  const std::string typed = "failed to create typed patch object (shop/demo-default; apps/v1, Kind=StatefulSet): ";
  const std::string invalid = R"(StatefulSet.apps "demo-default" is invalid: )";
  const std::vector<std::pair<std::string, const char*>> table = {
      {typed + R"(.spec.template.spec.containers[name="node"].env[name="WORKERS"].value: expected string, got 4)",
       "spec.podTemplate.spec.containers[node].env[WORKERS].value"},
      {typed + "errors:\n  .spec.template.spec.priorityClass: field not declared in schema\n  .spec.x: other",
       "spec.podTemplate.spec.priorityClass"},
      {invalid + R"([spec.template.spec.containers[1].volumeMounts[0].name: Not found: "x", spec.x: other])",
       "spec.podTemplate.spec.containers[logs].volumeMounts"},
      {invalid + "spec.template.spec.volumes[2].secret.secretName: Required value",
       "spec.podTemplate.spec.volumes[mine].secret.secretName"},
      {invalid + R"(spec.template.labels: Invalid value: "b c")", "spec.podTemplate.metadata.labels"},
      {invalid + R"(spec.template.spec.tolerations[0].operator: Unsupported value: "Like")", "spec.pod.tolerations"},
      {invalid + R"(spec.template.spec.containers[0].resources.requests: Invalid value: "2Gi")",
       "spec.pod.resources.requests"},
      {"failed to convert new object (shop/demo-default; apps/v1, Kind=StatefulSet) to proper version: quantities",
       "spec.podTemplate or spec.pod"},
      {invalid + "spec: Forbidden: updates to statefulset spec for fields other than 'replicas'", ""},
      {R"(admission webhook "policy.example" denied the request: no owner)", ""},
  };
  for (const auto& [message, field] : table) EXPECT_EQ(RefusedField(spec, set, message), field) << message;
  EXPECT_EQ(RefusedField(spec, service, R"(Service "demo" is invalid: spec.ports[1].nodePort: Invalid value: 1)"),
            "spec.serviceTemplate.spec.ports[pb].nodePort");
}

// Server-side apply does not know the field `unknown`, which is at `path`.
void RefuseUnknownField(World& world, const std::string& unknown, const std::string& path) {
  world.api.set_intercept([=](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method != "PATCH" || request.body.find('"' + unknown + "\":") == std::string::npos) return std::nullopt;
    const std::string message = fmt::format(
        "failed to create typed patch object (shop/demo): .{}.{}: field not declared in schema", path, unknown);
    return testing::FakeReply{
        500, json::serialize(Object{{"kind", "Status"}, {"message", message}, {"code", 500}}), {}};
  });
}

TEST(PodTemplate, ThatTheApiServerCannotReadHoldsUpNoReplacement) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  const std::string lost = world.NodeIdAt("demo-b-0"), other = world.PodUidAt("demo-a-0");
  RefuseUnknownField(world, "priorityClass", "spec.template.spec");
  world.Apply({{"podTemplate", {{"spec", {{"priorityClass", "high"}}}}}});
  world.LoseVolume("demo-b-0");
  for (int i = 0; i < 60 && world.EventsOf("ReplacementCompleted") == 0; ++i) world.Act(), world.Pass();
  world.Turn(2);
  EXPECT_NE(world.NodeIdAt("demo-b-0"), lost);
  EXPECT_EQ(world.StateOf("demo-b-0"), "normal");
  EXPECT_EQ(world.PodUidAt("demo-a-0"), other);
  EXPECT_EQ(world.GetCondition("Available").status, "True") << "backups need it";
  EXPECT_EQ(world.GetCondition("Stalled").reason, "SpecInvalid");
  EXPECT_THAT(world.GetCondition("Degraded").message, ::testing::StartsWith("spec.podTemplate.spec.priorityClass: "));
  world.Apply({{"podTemplate", nullptr}});
  EXPECT_TRUE(world.RunUntilReady());
  EXPECT_THAT(world.violations(), IsEmpty());
}

TEST(PodTemplate, WithThousandsOfErrorsLeavesTheStatusSmall) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  RefuseUnknownField(world, "priorityClass", "spec.template.spec.priorityClass: " + std::string(500'000, 'x'));
  world.Apply({{"podTemplate", {{"spec", {{"priorityClass", "high"}}}}}});
  world.Turn(3);
  EXPECT_EQ(world.GetCondition("Stalled").reason, "SpecInvalid");
  EXPECT_THAT(world.GetCondition("Degraded").message, ::testing::StartsWith("spec.podTemplate.spec.priorityClass: "));
  EXPECT_LT(json::serialize(world.Cluster()).size(), 40'000u);
}

TEST(PodTemplate, SidecarsSayNothingAboutTheNode) {
  json::array variables;
  for (const char* name : {"DYNAMO_TLS_CLIENT", kUsersFileVariable, kAdminTokenVariable})
    variables.push_back(Object{{"name", name}, {"value", "required"}});
  const Object sidecar{{"name", "side"}, {"image", "x"}, {"env", variables}};
  const ClusterSpec spec = SpecOf({{"podTemplate", {{"spec", {{"containers", json::array{sidecar}}}}}}});
  ASSERT_FALSE(spec.refused);
  const Object set = RenderStatefulSet(InputOfRacks(spec), 0);
  EXPECT_FALSE(ClientAccessOfTemplate(set).needs_tls);
  for (const char* name : {kUsersFileVariable, kAdminTokenVariable})
    EXPECT_EQ(VariableOf(Find(set, "spec.template")->as_object(), name), "");
}

TEST(OversizedField, IsRefusedUnreadAndChangesNothing) {
  const Object junk{{"x", json::array(20'000, json::parse("[[]]"))}};
  const std::vector<std::pair<std::string, Object>> table = {
      {"spec.antiEntropy.mode", {{"antiEntropy", {{"mode", junk}}}}},
      {"spec.config", {{"config", junk}}},
      {"spec.pod.affinity", {{"pod", {{"affinity", junk}}}}},
      {"spec.pod.resources", {{"pod", {{"resources", junk}}}}},
      {"spec.pod.tolerations", {{"pod", {{"tolerations", json::array{junk}}}}}},
      {"spec.pod.topologySpreadConstraints", {{"pod", {{"topologySpreadConstraints", json::array{junk}}}}}},
      {"spec.podTemplate.spec", {{"podTemplate", {{"spec", junk}}}}},
      {"spec.serviceTemplate", {{"serviceTemplate", {{"spec", junk}}}}}};
  World ready;
  ASSERT_TRUE(ready.RunUntilReady());
  for (const auto& [field, spec] : table) {
    SCOPED_TRACE(field);
    World world(ready);
    const auto objects = [&world] {
      return std::pair(world.api.List("/apis/apps/v1/namespaces/shop/statefulsets"),
                       world.api.List("/api/v1/namespaces/shop/services"));
    };
    const auto before = objects();
    world.Apply(spec);
    const Object stored = world.Cluster();
    const auto read = kube::ParseWithin(DynamoClusters().limits, json::serialize(stored));
    ASSERT_TRUE(read);
    EXPECT_LT(json::serialize(*read).size(), 20'000u);
    world.Turn(2);
    EXPECT_EQ(world.GetCondition("Stalled").reason, "SpecInvalid");
    EXPECT_THAT(world.GetCondition("Degraded").message, ::testing::StartsWith(field + ": too large"));
    EXPECT_TRUE(world.Cluster().at("spec") == stored.at("spec"));
    EXPECT_TRUE(objects() == before);
  }
}

TEST(ServiceTemplate, ThatIsRefusedHoldsUpNoRollout) {
  for (const std::string field : {"loadBalancerSourceRange", "externalIPs"}) {
    World world;
    ASSERT_TRUE(world.RunUntilReady());
    const Object service = world.api.Get("/api/v1/namespaces/shop/services/demo");
    RefuseUnknownField(world, "loadBalancerSourceRange", "spec");
    world.Apply({{"version", "1.1.0"}, {"serviceTemplate", {{"spec", {{field, json::array{"192.0.2.1"}}}}}}});
    for (int i = 0; i < 60 && world.EventsOf("NodeRestarted") < 3; ++i) world.Act(), world.Pass();
    EXPECT_EQ(world.ImageAt("demo-a-0"), "dynamo:1.1.0");
    EXPECT_EQ(world.api.Get("/api/v1/namespaces/shop/services/demo"), service);
    EXPECT_EQ(world.GetCondition("Available").status, "True");
    EXPECT_EQ(world.GetCondition("Degraded").reason, "SpecInvalid");
    EXPECT_THAT(world.GetCondition("Degraded").message, ::testing::StartsWith("spec.serviceTemplate.spec." + field));
    EXPECT_THAT(world.violations(), IsEmpty());
  }
}

TEST(ServiceTemplate, IsMergedOverTheClientServiceAlone) {
  const char* internal = "service.beta.kubernetes.io/aws-load-balancer-internal";
  const Object metadata{{"annotations", {{internal, "true"}}}};
  const Object body{{"loadBalancerSourceRanges", json::array{"10.0.0.0/8"}},
                    {"ports", json::array{Object{{"name", "http"}, {"nodePort", 30098}}}}};
  const Object fields{{"service", {{"type", "LoadBalancer"}}},
                      {"serviceTemplate", {{"metadata", metadata}, {"spec", body}}}};
  const std::string service = Rendered(SpecOf(fields), "Service", "demo");
  EXPECT_THAT(service, HasSubstr(internal));
  EXPECT_THAT(service, HasSubstr(kAppliedAnnotation));
  EXPECT_THAT(service, HasSubstr("10.0.0.0/8"));
  EXPECT_THAT(service,
              HasSubstr(R"({"name":"http","port":8098,"targetPort":"http","protocol":"TCP","nodePort":30098})"));
  EXPECT_THAT(Rendered(SpecOf(fields), "Service", "demo-nodes"), Not(HasSubstr(internal)));
  // Without its annotations the balancer would be public.
  Object wrong = fields;
  wrong["serviceTemplate"].get_object()["spec"] = Object{{"type", "ClusterIP"}};
  EXPECT_EQ(Rendered(SpecOf(wrong), "Service", "demo"), "");
  EXPECT_NE(Rendered(SpecOf(wrong), "Service", "demo-nodes"), "");
}

TEST(Objects, HaveExtraNamesAndAnnotationsOfTheAccount) {
  const ClusterSpec spec = SpecOf({{"tls", {{"clients", "Required"}, {"extraNames", json::array{"kv.example.org"}}}},
                                   {"serviceAccount", {{"annotations", {{"eks.amazonaws.com/role-arn", "role"}}}}}});
  EXPECT_THAT(ApiNames(spec), ::testing::IsSupersetOf({"demo.shop.svc", "kv.example.org"}));
  EXPECT_THAT(Rendered(spec, "ServiceAccount", "demo-nodes"), HasSubstr(R"("eks.amazonaws.com/role-arn":"role")"));
}

// Otherwise an upgrade of the operator would restart the nodes of clusters with such a spec.
TEST(TemplateHash, OfReleasedSpecsStays) {
  std::ifstream file(InSourceTree("tests/unit/operator/released_templates.json"));
  std::stringstream text;
  text << file.rdbuf();
  const json::array released = json::parse(text.str()).get_array();
  ASSERT_GT(released.size(), 30u);
  for (const json::value& item : released) {
    Object fields = item.at("spec").get_object();
    fields["insecure"] = false;
    ClusterSpec spec = SpecOf(fields);
    spec.Use(ReachedSecurity(spec, ClusterStatus()));
    if (spec.tls_peers != ClusterSpec::PeerTls::kDisabled) spec.tls_peer_mode = "required";
    json::array templates;
    for (const RackSpec& rack : spec.racks) templates.emplace_back(TemplateHashOf(spec, rack));
    EXPECT_EQ(templates, item.at("templates").get_array()) << json::serialize(item);
  }
}

TEST(AllowedUrls, ReachThePodsOnlyIfTheyAreSet) {
  const ClusterSpec spec = SpecOfText(R"({"backup": {"allowedUrls": ["s3://backups/"]}})"), plain = SpecOf({});
  EXPECT_TRUE(Rendered(spec, "StatefulSet", "demo-default").contains("DYNAMO_EXPORT_ALLOWED_URLS"));
  EXPECT_FALSE(Rendered(plain, "StatefulSet", "demo-default").contains("DYNAMO_EXPORT_ALLOWED_URLS"));
}

ClusterSpec WithRacks(int replicas, const std::vector<std::optional<int>>& sizes) {
  ClusterSpec spec;
  spec.replicas = replicas;
  for (const auto& size : sizes) spec.racks.push_back({"r", "", 1, size});
  return spec;
}

TEST(Sizes, FillTheSmallestAndEmptyTheLargestRack) {
  using Sizes = std::vector<int>;
  const auto shared = [](int replicas) { return WithRacks(replicas, {{}, {}, {}}); };
  EXPECT_EQ(SizesOf(shared(3)), (Sizes{1, 1, 1}));
  EXPECT_EQ(SizesOf(shared(5)), (Sizes{2, 2, 1}));
  EXPECT_EQ(SizesOf(shared(5), {2, 2, 2}), (Sizes{2, 2, 1})) << "of equals the last";
  EXPECT_EQ(SizesOf(shared(4), {4, 0, 0}), (Sizes{4, 0, 0})) << "an added rack moves no data by itself";
  EXPECT_EQ(SizesOf(shared(5), {4, 0, 0}), (Sizes{4, 1, 0}));
  EXPECT_EQ(SizesOf(WithRacks(6, {{}, 4, {}}), {2, 2, 2}), (Sizes{1, 4, 1}));
  EXPECT_EQ(SizesOf(WithRacks(3, {0, 3}), {3, 0}), (Sizes{0, 3}));
}

TEST(Sizes, OfRacksMustAddUp) {
  const auto message = [](int replicas, const json::array& sizes) {
    json::array racks;
    for (const json::value& size : sizes) {
      Object rack{{"name", fmt::format("r{}", racks.size())}};
      if (!size.is_null()) rack["replicas"] = size;
      racks.push_back(rack);
    }
    const auto spec =
        ParseSpec({{"metadata", {{"name", "demo"}}}, {"spec", {{"replicas", replicas}, {"racks", racks}}}});
    return spec ? "accepted" : spec.error().message;
  };
  EXPECT_EQ(message(3, {0, 3}), "accepted");
  EXPECT_EQ(message(4, {nullptr, 3}), "accepted");
  EXPECT_THAT(message(4, {0, 3}), HasSubstr("spec.racks have 3 replicas together, but spec.replicas is 4"));
  EXPECT_THAT(message(3, {nullptr, 3}), HasSubstr("more replicas"));
  EXPECT_THAT(message(3, {nullptr, -1}), HasSubstr("invalid replicas of rack r1"));
}

TEST(Sizes, MoveDataToAnotherStorageClass) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Apply(
      {{"racks", json::array{Object{{"name", "a"}, {"replicas", 0}}, Object{{"name", "b"}}, Object{{"name", "c"}},
                             Object{{"name", "d"}, {"replicas", 1}, {"storageClassName", "fast"}}}}});
  ASSERT_TRUE(world.RunUntilReady(120));
  EXPECT_EQ(world.StateOf("demo-d-0"), "normal");
  EXPECT_EQ(world.PodUidAt("demo-a-0"), "");
  EXPECT_EQ(kube::IntAt(world.Cluster(), "status.readyReplicas"), 3);
  const Object set = world.api.Get("/apis/apps/v1/namespaces/shop/statefulsets/demo-d");
  EXPECT_EQ(StringAt(kube::ArrayAt(set, "spec.volumeClaimTemplates").at(0).get_object(), "spec.storageClassName"),
            "fast");
  EXPECT_EQ(world.GetCondition("UpdatePending").status, "False") << "the empty rack is as it was asked for";
  EXPECT_THAT(world.violations(), IsEmpty());
}

}  // namespace
}  // namespace dynamo::op
