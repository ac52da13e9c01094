#include "operator/cluster/objects/objects.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <set>
#include <string>

#include "common/base/text.h"
#include "operator/cluster/objects/render_list.h"
#include "operator/cluster/objects/template_hash.h"
#include "tests/unit/operator/spec_of.h"

namespace dynamo::op {
namespace {

using kube::Find;
using kube::Object;
using kube::StringAt;
namespace json = kube::json;
using ::testing::HasSubstr;
using ::testing::Not;

ClusterSpec Zones() {
  return SpecOf({{"replicas", 5},
                 {"version", "1.2.3"},
                 {"racks", json::array{Object{{"name", "a"}, {"zone", "z1"}},
                                       Object{{"name", "b"}, {"zone", "z2"}, {"capacity", 3}}}},
                 {"config", {{"siblings-max", "50"}}}});
}

RenderInput InputFor(const ClusterSpec& spec) {
  RenderInput input;
  input.spec = &spec;
  input.cluster_id = "c1";
  input.default_image = "registry/dynamo";
  input.admin_namespaces = {"dynamo-system"};
  input.replicas = {3, 2};
  return input;
}

const Object& ContainerOf(const Object& set) {
  return Find(set, "spec.template.spec.containers")->get_array().at(0).get_object();
}

std::string Variable(const Object& container, std::string_view name) {
  std::string value = "(none)";
  for (const json::value& item : container.at("env").get_array()) {
    if (StringAt(item.get_object(), "name") != name) continue;
    const std::string plain = StringAt(item.get_object(), "value");
    value = plain.empty() ? StringAt(item.get_object(), "valueFrom.fieldRef.fieldPath") : plain;
  }
  return value;
}

TEST(Objects, StatefulSetFollowsItsRack) {
  const ClusterSpec spec = Zones();
  const Object set = RenderStatefulSet(InputFor(spec), 1);
  EXPECT_EQ(kube::NameOf(set), "demo-b");
  EXPECT_EQ(kube::IntAt(set, "spec.replicas"), 2);
  EXPECT_EQ(StringAt(set, "spec.podManagementPolicy"), "Parallel");
  EXPECT_EQ(StringAt(set, "spec.updateStrategy.type"), "OnDelete");
  EXPECT_EQ(StringAt(set, "spec.serviceName"), "demo-nodes");
  const Object& container = ContainerOf(set);
  EXPECT_EQ(StringAt(container, "image"), "registry/dynamo:1.2.3");
  EXPECT_EQ(Variable(container, "DYNAMO_ZONE"), "z2");
  EXPECT_EQ(Variable(container, "DYNAMO_CAPACITY"), "3");
  EXPECT_EQ(Variable(container, "DYNAMO_NAME"), "metadata.name");
  EXPECT_EQ(Variable(container, "DYNAMO_ADVERTISE_ADDRESS"), "status.podIP");
  EXPECT_EQ(Variable(container, "DYNAMO_SEEDS_KUBERNETES"), "demo-nodes");
  EXPECT_EQ(container.at("args"), (json::array{"--siblings-max=50", "--dynamodb-port=8000"}));
  EXPECT_EQ(StringAt(container, "readinessProbe.httpGet.path"), "/readyz");
  EXPECT_EQ(StringAt(container, "resources.requests.memory"), "1Gi");
  EXPECT_THAT(json::serialize(*Find(set, "spec.template.spec.affinity")), HasSubstr("\"values\":[\"z2\"]"));
}

TEST(Objects, CustomAffinityKeepsRacksInTheirZones) {
  ClusterSpec spec = Zones();
  const auto terms = [&spec](const Object& affinity) {
    spec.affinity = affinity;
    const Object set = RenderStatefulSet(InputFor(spec), 1);
    return json::serialize(*Find(set, "spec.template.spec.affinity"));
  };
  const std::string zone = R"({"key":"topology.kubernetes.io/zone","operator":"In","values":["z2"]})";
  const auto required = [](const std::string& all) {
    return R"("nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[)" + all + "]}}";
  };
  const Object pool{{"matchExpressions", json::array{Object{{"key", "pool"}, {"operator", "Exists"}}}}};
  const Object kube_node{{"matchFields", json::array{Object{{"key", "metadata.name"}, {"operator", "Exists"}}}}};
  const Object both{
      {"requiredDuringSchedulingIgnoredDuringExecution", {{"nodeSelectorTerms", json::array{pool, kube_node}}}}};
  EXPECT_EQ(terms({{"nodeAffinity", both}}),
            "{" +
                required(R"({"matchExpressions":[{"key":"pool","operator":"Exists"},)" + zone +
                         R"(]},{"matchFields":[{"key":"metadata.name","operator":"Exists"}],"matchExpressions":[)" +
                         zone + "]}") +
                "}");
  EXPECT_EQ(terms({{"podAffinity", Object{}}}),
            R"({"podAffinity":{},)" + required(R"({"matchExpressions":[)" + zone + "]}") + "}");
  spec.racks[1].zone = "";
  EXPECT_EQ(terms({{"podAffinity", Object{}}}), R"({"podAffinity":{}})");
}

TEST(Objects, PodsComplyWithRestrictedPodSecurity) {
  const ClusterSpec spec = Zones();
  const Object set = RenderStatefulSet(InputFor(spec), 0);
  EXPECT_TRUE(kube::BoolAt(set, "spec.template.spec.securityContext.runAsNonRoot"));
  EXPECT_EQ(StringAt(set, "spec.template.spec.securityContext.seccompProfile.type"), "RuntimeDefault");
  EXPECT_FALSE(kube::BoolAt(set, "spec.template.spec.automountServiceAccountToken", true));
  EXPECT_FALSE(kube::BoolAt(set, "spec.template.spec.enableServiceLinks", true));
  const Object& container = ContainerOf(set);
  EXPECT_FALSE(kube::BoolAt(container, "securityContext.allowPrivilegeEscalation", true));
  EXPECT_TRUE(kube::BoolAt(container, "securityContext.readOnlyRootFilesystem"));
  EXPECT_EQ(json::serialize(*Find(container, "securityContext.capabilities.drop")), "[\"ALL\"]");
}

TEST(Objects, PodsSetNoUserOrGroupOnOpenShift) {
  const ClusterSpec spec = Zones();
  RenderInput input = InputFor(spec);
  const auto context = [&input] {
    return json::serialize(*Find(RenderStatefulSet(input, 0), "spec.template.spec.securityContext"));
  };
  EXPECT_THAT(context(), HasSubstr(R"("runAsUser":65532,"runAsGroup":65532,"fsGroup":65532)"));
  input.openshift = true;
  EXPECT_EQ(context(), R"({"runAsNonRoot":true,"seccompProfile":{"type":"RuntimeDefault"}})");
}

TEST(Objects, PreStopSleepTakesAtMostHalfOfTheGracePeriod) {
  const auto seconds = [](int grace) {
    const ClusterSpec spec = SpecOf({{"pod", {{"terminationGracePeriodSeconds", grace}}}});
    return kube::IntAt(ContainerOf(RenderStatefulSet(InputFor(spec), 0)), "lifecycle.preStop.sleep.seconds");
  };
  EXPECT_EQ(seconds(120), 3);
  EXPECT_EQ(seconds(3), 1);
  EXPECT_EQ(seconds(1), 0) << "the API server rejects a longer sleep";
}

TEST(Objects, NodesMayOnlyReadEndpointSlices) {
  const ClusterSpec spec = Zones();
  const Object set = RenderStatefulSet(InputFor(spec), 0);
  const json::array& volumes = Find(set, "spec.template.spec.volumes")->get_array();
  ASSERT_EQ(volumes.size(), 1u);
  const Object& access = volumes.at(0).get_object();
  const json::array& sources = Find(access, "projected.sources")->get_array();
  EXPECT_EQ(StringAt(sources.at(0).get_object(), "serviceAccountToken.path"), "token");
  EXPECT_EQ(StringAt(sources.at(1).get_object(), "configMap.name"), "kube-root-ca.crt");
  EXPECT_THAT(json::serialize(sources.at(2)), HasSubstr("metadata.namespace"));
  bool mounted = false;
  for (const json::value& item : ContainerOf(set).at("volumeMounts").get_array()) {
    const Object& mount = item.get_object();
    if (StringAt(mount, "name") != StringAt(access, "name")) continue;
    mounted = kube::BoolAt(mount, "readOnly") &&
              StringAt(mount, "mountPath") == "/var/run/secrets/kubernetes.io/serviceaccount";
  }
  EXPECT_TRUE(mounted);
  EXPECT_EQ(StringAt(set, "spec.template.spec.serviceAccountName"), kube::NameOf(RenderServiceAccount(spec)));
  EXPECT_EQ(json::serialize(*Find(RenderRole(spec), "rules")),
            R"([{"apiGroups":["discovery.k8s.io"],"resources":["endpointslices"],"verbs":["get","list"]}])");
  const Object binding = RenderRoleBinding(spec);
  EXPECT_EQ(StringAt(binding, "roleRef.name"), kube::NameOf(RenderRole(spec)));
  EXPECT_EQ(StringAt(Find(binding, "subjects")->get_array().at(0).get_object(), "name"),
            kube::NameOf(RenderServiceAccount(spec)));
}

TEST(Objects, PodsHaveEphemeralStorageLimit) {
  const auto resources = [](const Object& pod) {
    const ClusterSpec spec = SpecOf({{"pod", pod}});
    return json::serialize(ContainerOf(RenderStatefulSet(InputFor(spec), 0)).at("resources"));
  };
  EXPECT_THAT(resources({}), HasSubstr(R"("memory":"1Gi","ephemeral-storage":"1Gi")"));
  EXPECT_EQ(resources({{"resources", {{"requests", {{"cpu", "1"}}}}}}),
            R"({"requests":{"cpu":"1","ephemeral-storage":"64Mi"},"limits":{"ephemeral-storage":"1Gi"}})");
  EXPECT_EQ(resources({{"resources", {{"limits", {{"ephemeral-storage", "9Gi"}}}, {"requests", Object{}}}}}),
            R"({"limits":{"ephemeral-storage":"9Gi"},"requests":{"ephemeral-storage":"64Mi"}})");
  EXPECT_EQ(resources({{"resources", {{"requests", {{"ephemeral-storage", "2Gi"}}}}}}),
            R"({"requests":{"ephemeral-storage":"2Gi"},"limits":{"ephemeral-storage":"2Gi"}})");
}

TEST(Objects, PodsHaveImagePullSecrets) {
  const ClusterSpec spec = SpecOf({{"pod", {{"imagePullSecrets", json::array{Object{{"name", "registry"}}}}}}});
  const Object set = RenderStatefulSet(InputFor(spec), 0);
  EXPECT_EQ(json::serialize(*Find(set, "spec.template.spec.imagePullSecrets")), R"([{"name":"registry"}])");
  EXPECT_NE(TemplateHashOf(spec, spec.racks[0]), TemplateHashOf(SpecOf({}), spec.racks[0]));
}

TEST(Objects, ClaimsHaveTheClusterIdLabel) {
  const ClusterSpec spec = SpecOf(
      {{"storage", {{"size", "20Gi"}, {"storageClassName", "fast"}, {"retention", {{"whenDeleted", "Delete"}}}}}});
  RenderInput input = InputFor(spec);
  const Object set = RenderStatefulSet(input, 0);
  const Object& claim = Find(set, "spec.volumeClaimTemplates")->get_array().at(0).get_object();
  EXPECT_EQ(kube::LabelOf(claim, kClusterIdLabel), "c1");
  EXPECT_EQ(StringAt(claim, "spec.resources.requests.storage"), "20Gi");
  EXPECT_EQ(StringAt(claim, "spec.storageClassName"), "fast");
  EXPECT_EQ(StringAt(set, "spec.persistentVolumeClaimRetentionPolicy.whenDeleted"), "Retain");
  EXPECT_EQ(StringAt(set, "spec.persistentVolumeClaimRetentionPolicy.whenScaled"), "Retain");
  // The template hash depends on the resource only, not on the operator's version or image.
  input.default_image = "registry/dynamo";
  EXPECT_EQ(ObjectHash(RenderStatefulSet(input, 0)), ObjectHash(set));
}

TEST(Objects, DisruptionBudgetKeepsQuorumAndAllowsNothingDuringOperations) {
  const auto budget = [](int factor, int read, int write, bool spared) {
    ClusterSpec spec = SpecOf({{"replicas", 5}});
    spec.factor = factor, spec.read_quorum = read, spec.write_quorum = write;
    RenderInput input = InputFor(spec);
    input.allows_disruption = spared;
    const Object rendered = RenderDisruptionBudget(input);
    EXPECT_EQ(StringAt(rendered, "spec.unhealthyPodEvictionPolicy"), "AlwaysAllow");
    return kube::IntAt(rendered, "spec.maxUnavailable", -1);
  };
  EXPECT_EQ(budget(3, 2, 2, true), 1);
  EXPECT_EQ(budget(5, 2, 3, true), 2);
  EXPECT_EQ(budget(3, 3, 1, true), 1);
  EXPECT_EQ(budget(3, 2, 2, false), 0);

  const ClusterSpec five = SpecOf({{"replicas", 5}, {"replication", {{"factor", 5}}}});
  RenderInput of_five = InputFor(five);
  of_five.fewest_replicas = 3;
  EXPECT_EQ(kube::IntAt(RenderDisruptionBudget(of_five), "spec.maxUnavailable"), 1) << "a type of three";
  // Kubernetes would count a pending fourth pod as unavailable, so the budget sets minAvailable instead.
  of_five.members = 3;
  const Object joining = RenderDisruptionBudget(of_five);
  EXPECT_EQ(json::serialize(*Find(joining, "spec.minAvailable")), "2");
  EXPECT_EQ(Find(joining, "spec.maxUnavailable"), nullptr);
  const auto kinds = [](const ClusterSpec& spec) {
    std::string out;
    RenderInput input = InputFor(spec);
    for (const RenderedObject& rendered : RenderAll(input)) out += rendered.resource.kind + " ";
    return out;
  };
  const ClusterSpec one = SpecOf({{"replicas", 1}, {"replication", {{"factor", 1}}}});
  EXPECT_EQ(kinds(one), "ServiceAccount Role RoleBinding ConfigMap Service Service NetworkPolicy StatefulSet ");
  EXPECT_THAT(kinds(Zones()), HasSubstr("PodDisruptionBudget StatefulSet StatefulSet "));
}

TEST(Objects, DrainsMayContinueWhilePartitionsMove) {
  const auto allows = [](Operation::Type type, Operation::Step step) {
    Operation operation;
    operation.type = type, operation.step = step;
    return AllowsDisruption(operation);
  };
  for (const auto step : {Operation::Step::kJoin, Operation::Step::kLeave, Operation::Step::kCancelLeave})
    EXPECT_TRUE(allows(Operation::Type::kScaleUp, step));
  for (const auto step :
       {Operation::Step::kRestart, Operation::Step::kAwaitReady, Operation::Step::kRebuild, Operation::Step::kRepair})
    EXPECT_FALSE(allows(Operation::Type::kReplace, step)) << NameOf(step);
}

TEST(Objects, HashIgnoresReplicas) {
  const ClusterSpec spec = Zones();
  RenderInput input = InputFor(spec);
  const std::string before = ObjectHash(RenderStatefulSet(input, 0));
  input.replicas = {7, 7};
  EXPECT_EQ(ObjectHash(RenderStatefulSet(input, 0)), before);
  ClusterSpec other = spec;
  other.version = "1.2.4";
  input.spec = &other;
  EXPECT_NE(ObjectHash(RenderStatefulSet(input, 0)), before);
}

TEST(Objects, ServicesSelectTheNodes) {
  const ClusterSpec spec = Zones();
  const Object client = RenderClientService(spec), headless = RenderHeadlessService(spec);
  EXPECT_EQ(kube::NameOf(client), "demo");
  EXPECT_EQ(StringAt(headless, "spec.clusterIP"), "None");
  EXPECT_TRUE(kube::BoolAt(headless, "spec.publishNotReadyAddresses"));
  EXPECT_EQ(*Find(client, "spec.selector"), json::value(SelectorLabels(spec)));
  EXPECT_EQ(StringAt(Find(client, "metadata.ownerReferences")->get_array().at(0).get_object(), "uid"), "u1");
  RenderInput input = InputFor(spec);
  const Object plain = RenderBinding(input);
  input.client_authorities = "PEM";
  input.login = {{"username", "app"}, {"password", "secret"}};
  const Object secured = RenderBinding(input);
  EXPECT_EQ(StringAt(plain, "type"), "servicebinding.io/dynamo");
  EXPECT_EQ(Find(plain, "data")->get_object().if_contains("ca.crt"), nullptr);
  EXPECT_EQ(Base64Decode(Find(secured, "data")->get_object().at("ca.crt").get_string()), "PEM");
  EXPECT_EQ(Base64Decode(StringAt(secured, "data.username")), "app");
  EXPECT_EQ(Base64Decode(StringAt(secured, "data.password")), "secret");
}

TEST(Objects, NetworkPolicyRestrictsAdminPort) {
  const std::string policy = json::serialize(RenderNetworkPolicy(Zones(), {"dynamo-system", "monitoring"}));
  EXPECT_THAT(policy, HasSubstr("\"kubernetes.io/metadata.name\":\"dynamo-system\""));
  EXPECT_THAT(policy, HasSubstr("\"kubernetes.io/metadata.name\":\"monitoring\""));
  EXPECT_THAT(policy, Not(HasSubstr("{\"namespaceSelector\":{}}")));
  EXPECT_THAT(json::serialize(RenderNetworkPolicy(Zones(), {})), HasSubstr("{\"namespaceSelector\":{}}"));
  EXPECT_THAT(policy, HasSubstr(R"({"ports":[{"protocol":"TCP","port":8098},{"protocol":"TCP","port":8087},)"
                                R"({"protocol":"TCP","port":8000}]})"));
}

TEST(Objects, ClientsOfRedisReachTheirPort) {
  const ClusterSpec spec = SpecOf({{"config", {{"redis-port", 6379}}}});
  EXPECT_THAT(json::serialize(RenderClientService(spec)), HasSubstr("{\"name\":\"redis\",\"port\":6379"));
  EXPECT_THAT(json::serialize(RenderNetworkPolicy(spec, {})), HasSubstr(R"({"protocol":"TCP","port":6379})"));
  const Object container = ContainerOf(RenderStatefulSet(InputFor(spec), 0));
  EXPECT_EQ(container.at("args"), (json::array{"--redis-port=6379", "--dynamodb-port=8000"}));
  EXPECT_THAT(json::serialize(container.at("ports")), HasSubstr("{\"name\":\"redis\",\"containerPort\":6379}"));
  EXPECT_EQ(Base64Decode(Find(RenderBinding(InputFor(spec)), "data.redisPort")->get_string()), "6379");
  EXPECT_THAT(json::serialize(RenderClientService(Zones())), Not(HasSubstr("redis")));
}

TEST(Objects, BindingHasAllThatAnSdkOfAwsNeeds) {
  const ClusterSpec spec = SpecOf({{"config", {{"dynamodb-port", 8000}}}});
  EXPECT_THAT(json::serialize(RenderClientService(spec)), HasSubstr(R"({"name":"dynamodb","port":8000)"));
  EXPECT_THAT(json::serialize(RenderNetworkPolicy(spec, {})), HasSubstr(R"("port":8000)"));
  RenderInput input = InputFor(spec);
  const auto field = [&input](const std::string& name) {
    return *Base64Decode(kube::StringAt(RenderBinding(input), "data." + name));
  };
  EXPECT_EQ(field(kAwsEndpointField), "http://" + spec.Endpoint() + ":8000");
  EXPECT_EQ(field(kAwsKeyIdField), "none");
  EXPECT_EQ(field("AWS_ENDPOINT_URL_DYNAMODB_STREAMS"), field(kAwsEndpointField));
  input.refuses_plaintext = input.has_users = true;
  EXPECT_EQ(field(kAwsEndpointField), "https://" + spec.Endpoint() + ":8000");
  EXPECT_EQ(field(kAwsKeyIdField), "");
}

TEST(Objects, BindingOfASiteHasItsNameAsTheRegion) {
  const auto region = [](const Object& fields, const std::string& variable) {
    const ClusterSpec spec = SpecOf(fields);
    return *Base64Decode(StringAt(RenderBinding(InputFor(spec)), "data." + variable));
  };
  for (const char* variable : {"AWS_REGION", "AWS_DEFAULT_REGION"}) {
    EXPECT_EQ(region({{"sites", {{"name", "eu-west-1"}}}}, variable), "eu-west-1");
    EXPECT_EQ(region({}, variable), "us-east-1");
  }
}

TEST(Objects, OnlyPortsOfPlaintextHttpAreLeftToAMesh) {
  const auto protocols = [](const Object& service) {
    std::string all;
    for (const json::value& port : kube::ArrayAt(service, "spec.ports"))
      all += StringAt(port.get_object(), "name") + "=" + StringAt(port.get_object(), "appProtocol") + " ";
    return all;
  };
  const auto of_clients = [&](const Object& fields) { return protocols(RenderClientService(SpecOf(fields))); };
  EXPECT_EQ(of_clients({{"config", {{"redis-port", 6379}}}}), "http= pb=tcp dynamodb= redis=tcp ");
  for (const char* mode : {"Optional", "Required"})
    EXPECT_EQ(of_clients({{"tls", {{"clients", mode}}}}), "http=tcp pb=tcp dynamodb=tcp ");
  EXPECT_EQ(of_clients({{"config", {{"tls-client-folder", "/own"}}}}), "http=tcp pb=tcp dynamodb=tcp ");
  EXPECT_EQ(protocols(RenderHeadlessService(Zones())), "peer=tcp admin= ");
}

TEST(Objects, NodeRestartsWhenItsMemoryIsResized) {
  const ClusterSpec spec = Zones();
  EXPECT_EQ(json::serialize(kube::ArrayAt(ContainerOf(RenderStatefulSet(InputFor(spec), 0)), "resizePolicy")),
            R"([{"resourceName":"memory","restartPolicy":"RestartContainer"}])");
}

TEST(Objects, TheBudgetIsTheRequestWhereThereIsNoLimit) {
  const auto arguments = [](const char* fields) {
    const ClusterSpec spec = SpecOf(json::parse(fields).as_object());
    json::array all = ContainerOf(RenderStatefulSet(InputFor(spec), 0)).at("args").as_array();
    all.erase(std::ranges::find(all, json::value("--dynamodb-port=8000")));
    return json::serialize(all);
  };
  EXPECT_EQ(arguments("{}"), "[]");
  EXPECT_EQ(arguments(R"({"pod": {"resources": {"requests": {"memory": "2Gi"}}}})"),
            R"(["--memory-budget-bytes=2147483648"])");
  EXPECT_EQ(
      arguments(R"({"pod": {"resources": {"requests": {"memory": "2Gi"}}}, "config": {"memory-budget-bytes": "3Gi"}})"),
      R"(["--memory-budget-bytes=3221225472"])");
  EXPECT_EQ(
      arguments(R"({"podTemplate": {"spec": {"containers": [{"name": "node", "resources": {"limits": null}}]}}})"),
      R"(["--memory-budget-bytes=1073741824"])");
}

TEST(Objects, SlotMapNamesPodsAsTheCertificateDoes) {
  const auto arguments = [](const char* tls, const Object& config) {
    const ClusterSpec spec = SpecOf({{"tls", {{"clients", tls}}}, {"config", config}});
    return json::serialize(ContainerOf(RenderStatefulSet(InputFor(spec), 0)).at("args"));
  };
  Object config;
  config["redis-port"] = 6379;
  EXPECT_THAT(arguments("Required", config), Not(HasSubstr("redis-cluster")));
  config["redis-cluster"] = "true";
  EXPECT_THAT(arguments("Disabled", config), Not(HasSubstr("redis-cluster-host")));
  const ClusterSpec spec = SpecOf({{"config", config}});
  const std::string domain = "." + spec.HeadlessName() + "." + spec.namespace_ + ".svc";
  EXPECT_THAT(arguments("Required", config), HasSubstr("--redis-cluster-host=$(DYNAMO_NAME)" + domain));
  EXPECT_THAT(ApiNames(spec), ::testing::Contains("*" + domain));
  config["redis-cluster-host"] = "$(DYNAMO_NAME).example.com";
  EXPECT_THAT(arguments("Required", config), Not(HasSubstr(domain)));
}

TEST(Objects, BindingHasHttpsWhereClientsLogIn) {
  for (const bool login : {false, true}) {
    const ClusterSpec spec = SpecOf({{"tls", {{"clients", "Optional"}}}, {"auth", {{"enabled", login}}}});
    EXPECT_EQ(Base64Decode(StringAt(RenderBinding(InputFor(spec)), "data.uri")),
              login ? "https://demo.shop.svc:8098" : "http://demo.shop.svc:8098");
  }
}

TEST(Objects, PodMonitorIsRenderedIfRequestedAndSupported) {
  const ClusterSpec spec = SpecOf({{"monitoring", {{"podMonitor", true}, {"labels", {{"team", "shop"}}}}}});
  const Object monitor = RenderPodMonitor(spec);
  EXPECT_EQ(kube::LabelOf(monitor, "team"), "shop");
  EXPECT_EQ(*Find(monitor, "spec.selector.matchLabels"), json::value(SelectorLabels(spec)));
  const Object& endpoint = Find(monitor, "spec.podMetricsEndpoints")->get_array().at(0).get_object();
  EXPECT_EQ(StringAt(endpoint, "port"), "admin");
  EXPECT_EQ(StringAt(endpoint, "path"), "/metrics");
  const auto rendered = [](const ClusterSpec& asked, bool known) {
    RenderInput input = InputFor(asked);
    input.replicas = {3};
    input.pod_monitors = known;
    return std::ranges::count_if(RenderAll(input),
                                 [](const RenderedObject& object) { return object.resource.kind == "PodMonitor"; });
  };
  EXPECT_EQ(rendered(spec, true), 1);
  EXPECT_EQ(rendered(spec, false), 0);
  EXPECT_EQ(rendered(SpecOf({}), true), 0);
}

TEST(Objects, CertificatesHaveNamesAndUsagesThatNodesNeed) {
  const ClusterSpec spec =
      SpecOf({{"tls", {{"peers", "CertManager"}, {"clients", "Required"}, {"issuerRef", {{"name", "shop-ca"}}}}}});
  const Object peers = RenderPeerCertificate(spec, "c1"), clients = RenderClientCertificate(spec);
  EXPECT_EQ(StringAt(peers, "spec.secretName"), spec.PeerSecretName());
  EXPECT_EQ(StringAt(clients, "spec.secretName"), spec.ClientSecretName());
  EXPECT_EQ(json::serialize(*Find(peers, "spec.uris")), R"(["dynamo://c1"])");
  EXPECT_EQ(json::serialize(*Find(peers, "spec.usages")), R"(["digital signature","server auth","client auth"])");
  EXPECT_EQ(json::serialize(*Find(clients, "spec.usages")), R"(["digital signature","server auth"])");
  EXPECT_THAT(json::serialize(*Find(clients, "spec.dnsNames")), HasSubstr(R"("demo.shop.svc","demo.shop.svc.cluster)"));
  for (const Object& each : {peers, clients}) {
    EXPECT_EQ(json::serialize(*Find(each, "spec.issuerRef")),
              R"({"name":"shop-ca","kind":"Issuer","group":"cert-manager.io"})");
    EXPECT_EQ(StringAt(each, "spec.duration") + " " + StringAt(each, "spec.renewBefore"), "2160h 720h");
    EXPECT_EQ(StringAt(each, "spec.privateKey.rotationPolicy"), "Always");
    EXPECT_EQ(StringAt(Find(each, "metadata.ownerReferences")->get_array().at(0).get_object(), "uid"), "u1");
  }
  const auto rendered = [](const Object& tls, bool known) {
    const ClusterSpec asked = SpecOf({{"tls", tls}});
    RenderInput input = InputFor(asked);
    input.replicas = {3};
    input.cert_manager = known;
    return std::ranges::count_if(RenderAll(input),
                                 [](const RenderedObject& object) { return object.resource.kind == "Certificate"; });
  };
  Object tls{{"peers", "CertManager"}, {"clients", "Required"}, {"issuerRef", {{"name", "shop-ca"}}}};
  EXPECT_EQ(rendered(tls, true), 2);
  EXPECT_EQ(rendered(tls, false), 0);
  tls["clientsSecret"] = "theirs";
  EXPECT_EQ(rendered(tls, true), 1);
  EXPECT_EQ(rendered({{"peers", "OperatorManaged"}, {"clients", "Required"}}, true), 0);
}

TEST(Objects, AreRenderedWithoutKubernetes) {
  const auto list =
      RenderList(R"({"metadata": {"name": "demo", "namespace": "shop"}, "spec": {"version": "1"}})", "dynamo");
  ASSERT_TRUE(list);
  const auto parsed = kube::ParseObject(*list);
  ASSERT_TRUE(parsed);
  EXPECT_EQ(parsed->at("items").get_array().size(), 11u);
  EXPECT_FALSE(RenderList("[]", "dynamo"));
  EXPECT_FALSE(RenderList(R"({"spec": {"replicas": 1}})", "dynamo"));
}

TEST(Objects, UsersSecretIsMountedIfEnabled) {
  const auto spec_with = [](bool enabled) {
    return SpecOf(
        {{"auth", {{"enabled", enabled}, {"usersSecret", "shop-users"}}}, {"tls", {{"clients", "Required"}}}});
  };
  const ClusterSpec with = spec_with(true), without = spec_with(false);
  const Object set = RenderStatefulSet(InputFor(with), 0);
  EXPECT_EQ(Variable(ContainerOf(set), "DYNAMO_AUTH_USERS_FILE"), "/etc/dynamo/users/users.yaml");
  const std::string text = json::serialize(set);
  EXPECT_THAT(text, HasSubstr(R"({"name":"users","mountPath":"/etc/dynamo/users","readOnly":true})"));
  EXPECT_THAT(text, HasSubstr(R"({"name":"users","secret":{"secretName":"shop-users","defaultMode":288}})"));
  const Object plain = RenderStatefulSet(InputFor(without), 0);
  EXPECT_EQ(Variable(ContainerOf(plain), "DYNAMO_AUTH_USERS_FILE"), "(none)");
  EXPECT_EQ(json::serialize(plain).find("shop-users"), std::string::npos);
  EXPECT_NE(TemplateHashOf(with, with.racks[0]), TemplateHashOf(without, without.racks[0]));
}

TEST(Objects, CredentialsOfBackupsAreMountedIfNamed) {
  const Object config{{"backup-credentials-folder", "/other"}, {"backup-s3-region", "x"}};
  const ClusterSpec without = SpecOf({{"config", config}});
  const ClusterSpec spec = SpecOf({{"config", config}, {"backup", {{"credentialsSecret", "s3"}}}});
  const Object set = RenderStatefulSet(InputFor(spec), 0);
  EXPECT_EQ(Variable(ContainerOf(set), "DYNAMO_BACKUP_CREDENTIALS_FOLDER"), "/etc/dynamo/backup");
  EXPECT_EQ(ContainerOf(set).at("args"), (json::array{"--backup-s3-region=x", "--dynamodb-port=8000"}));
  const std::string text = json::serialize(set);
  EXPECT_THAT(text, HasSubstr(R"({"name":"backup-credentials","mountPath":"/etc/dynamo/backup","readOnly":true})"));
  EXPECT_THAT(text, HasSubstr(R"({"name":"backup-credentials",)"
                              R"("secret":{"secretName":"s3","defaultMode":288,"optional":true}})"));
  EXPECT_NE(TemplateHashOf(spec, spec.racks[0]), TemplateHashOf(without, without.racks[0]));
}

TEST(Objects, VolumeOfBackupsIsMountedIfNamed) {
  const ClusterSpec spec = SpecOf({{"backup", {{"volumeClaim", "shared"}}}});
  const Object set = RenderStatefulSet(InputFor(spec), 0);
  const std::string text = json::serialize(set);
  EXPECT_THAT(text, HasSubstr(R"({"name":"backups","mountPath":"/backups"})"));
  EXPECT_THAT(text, HasSubstr(R"({"name":"backups","persistentVolumeClaim":{"claimName":"shared"}})"));
  EXPECT_EQ(Variable(ContainerOf(set), "DYNAMO_BACKUP_CREDENTIALS_FOLDER"), "(none)");
  EXPECT_NE(TemplateHashOf(spec, spec.racks[0]), TemplateHashOf(SpecOf({}), spec.racks[0]));
}

// Otherwise an upgrade of the operator would change the pods of every cluster.
TEST(Objects, PodsWithoutPlaceForBackupsStayAsTheyAre) {
  const auto pods = [](const Object& fields) {
    const ClusterSpec spec = SpecOf(fields);
    return json::serialize(*Find(RenderStatefulSet(InputFor(spec), 0), "spec.template"));
  };
  const std::string plain = pods({});
  EXPECT_THAT(plain, Not(HasSubstr("backup")));
  EXPECT_EQ(pods({{"backup", {{"credentialsSecret", ""}, {"volumeClaim", ""}}}}), plain);
}

TEST(Objects, BackgroundLimitsBecomeNodeSettings) {
  const auto settings = [](const Object& fields) {
    const ClusterSpec spec = SpecOf(fields);
    const Object container = ContainerOf(RenderStatefulSet(InputFor(spec), 0));
    return Variable(container, "DYNAMO_TRANSFER_MAX_CONCURRENT") + " " +
           Variable(container, "DYNAMO_TRANSFER_BYTES_PER_SECOND") + " " +
           Variable(container, "DYNAMO_ANTI_ENTROPY_INTERVAL_MS");
  };
  EXPECT_EQ(settings({}), "(none) (none) 300000");
  EXPECT_EQ(
      settings({{"transfer", {{"maxConcurrent", 4}, {"bandwidth", "50M"}}}, {"antiEntropy", {{"interval", "1h"}}}}),
      "4 50000000 3600000");
  EXPECT_EQ(settings({{"antiEntropy", {{"mode", "Off"}, {"interval", "1h"}}}}), "(none) (none) 0");
  EXPECT_EQ(settings({{"antiEntropy", {{"mode", "Scheduled"}, {"interval", "1h"}}}}), "(none) (none) 0");
  EXPECT_EQ(settings({{"config", {{"anti-entropy-interval-ms", "7"}}}}), "(none) (none) 300000")
      << "other fields take precedence over spec.config";
}

TEST(Objects, SettingsWithOwnFieldsAreNoArguments) {
  const ClusterSpec spec = SpecOf(
      {{"config", {{"transfer-bytes-per-second", "7"}, {"listen-address", "127.0.0.1"}, {"sibling-max", "50"}}}});
  const Object container = ContainerOf(RenderStatefulSet(InputFor(spec), 0));
  EXPECT_EQ(container.at("args"), (json::array{"--sibling-max=50", "--dynamodb-port=8000"}))
      << "the node rejects unknown settings";
}

TEST(Objects, NodesKeepThePortsOfTheServiceAndTheProbes) {
  const ClusterSpec spec = SpecOf({{"config",
                                    {{"http-port", 9098},
                                     {"pb-port", 9087},
                                     {"peer-port", 9099},
                                     {"admin-port", 9091},
                                     {"tls-admin", "required"},
                                     {"config", "/var/lib/dynamo/node.yaml"},
                                     {"siblings-max", 50}}}});
  const Object container = ContainerOf(RenderStatefulSet(InputFor(spec), 0));
  EXPECT_EQ(container.at("args"), (json::array{"--siblings-max=50", "--dynamodb-port=8000"}));
}

TEST(Objects, OfARefusedSpecAreThoseThatDoNotDependOnIt) {
  ClusterSpec spec = Zones();
  spec.refused = Trouble{"SpecInvalid", "spec.config.x"};
  spec.pod_monitor = false, spec.network_policy = false;
  std::string kinds;
  for (const RenderedObject& rendered : RenderAll(InputFor(spec))) kinds += rendered.resource.kind + " ";
  EXPECT_EQ(kinds, "ServiceAccount Role RoleBinding Service Service PodDisruptionBudget ");
  const auto obsolete = ObsoleteObjects(spec, /*pod_monitors=*/true, /*cert_manager=*/true);
  ASSERT_EQ(obsolete.size(), 1u) << "nodes may still need the certificates";
  EXPECT_EQ(obsolete[0].resource.kind, "NetworkPolicy");
}

TEST(Objects, NodesListenOnAllPodAddresses) {
  const auto listens = [](const Object& config) {
    const ClusterSpec spec = SpecOf({{"config", config}});
    return Variable(ContainerOf(RenderStatefulSet(InputFor(spec), 0)), "DYNAMO_LISTEN_ADDRESS");
  };
  EXPECT_EQ(listens({}), "::");
  EXPECT_EQ(listens({{"listen-address", "0.0.0.0"}}), "0.0.0.0") << "for images without IPv6 support";
  EXPECT_EQ(listens({{"listen-address", "127.0.0.1"}}), "::");
}

}  // namespace
}  // namespace dynamo::op
