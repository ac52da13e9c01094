// Permissions of the operator: exactly the granted ones are used, and a missing one is reported by
// name.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <regex>
#include <set>
#include <sstream>

#include "tests/lib/paths.h"
#include "tests/lib/test_form.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

using Right = std::pair<std::string, std::string>;  // Resource and verb, such as "pods" and "delete".

struct Rule {
  std::set<std::string> resources, verbs;
  bool Grants(const Right& right) const { return resources.contains(right.first) && verbs.contains(right.second); }
};

std::set<std::string> PreferenceListOf(const std::string& text) {
  std::set<std::string> out;
  std::istringstream in(std::regex_replace(text, std::regex("[,\"]"), " "));
  for (std::string word; in >> word;) out.insert(word);
  return out;
}

// Rules of the operator's roles, except for the Lease of the leader election.
std::vector<Rule> RulesOfTheManifest() {
  std::ifstream file(InSourceTree("charts/dynamo-operator/rbac/roles.yaml"));
  std::stringstream text;
  text << file.rdbuf();
  const std::string all = text.str();
  std::vector<Rule> rules;
  const std::regex rule(R"(resources: \[(.*)\]\n\s*verbs: \[(.*)\])");
  for (std::sregex_iterator it(all.begin(), all.end(), rule), end; it != end; ++it) {
    if ((*it)[1] != "leases") rules.push_back({PreferenceListOf((*it)[1]), PreferenceListOf((*it)[2])});
  }
  return rules;
}

Right RightOf(const std::string& method, const std::string& path) {
  // Discovery is allowed for all accounts.
  if (testing::IsDiscovery(path)) return {"kinds", "get"};
  const auto parsed = testing::ObjectPath::Parse(path);
  if (!parsed) return {"?", method};
  const std::string resource =
      parsed->subresource.empty() ? parsed->plural : parsed->plural + "/" + parsed->subresource;
  static const std::map<std::string, std::string> verbs = {
      {"POST", "create"}, {"PATCH", "patch"}, {"DELETE", "delete"}};
  const auto verb = verbs.find(method);
  if (verb != verbs.end()) return {resource, verb->second};
  return {resource, parsed->name.empty() ? "list" : "get"};
}

// Runs all operations of a cluster, whether they succeed or not.
void RunAllOperations(World& world) {
  world.InstallPrometheusOperator();
  world.InstallCertManager();
  const kube::Object tls{{"peers", "CertManager"}, {"clients", "Optional"}, {"issuerRef", {{"name", "shop-ca"}}}};
  world.Apply(
      {{"replacement", {{"failureDetectionDelay", "40s"}}}, {"monitoring", {{"podMonitor", true}}}, {"tls", tls}});
  const auto settle = [&world] { world.RunUntilReady(25); };
  settle();
  world.ScaleTo(4);
  settle();
  world.ScaleTo(3);
  settle();
  world.LoseVolume("demo-b-0");
  world.Act();
  settle();
  // Kubernetes has not deleted the pod of that Kubernetes node yet.
  world.PowerOff("demo-c-0");
  world.api.Do("DELETE", "/api/v1/nodes/" + world.KubeNodeAt("demo-c-0"));
  world.Act();
  for (int i = 0; i < 25 && world.EventsOf("ReplacementCompleted") < 2; ++i) world.Pass(), world.Act();
  settle();
  world.Apply({{"version", "1.1.0"}});
  settle();
  world.Apply({{"storage", {{"size", "20Gi"}}}});
  settle();
  world.Apply({{"networkPolicy", {{"enabled", false}}},
               {"disruptionBudget", {{"enabled", false}}},
               {"monitoring", {{"podMonitor", false}}},
               {"tls", {{"clients", "Disabled"}}}});
  settle();
  world.ScaleTo(4);  // Repeats earlier events, which are then patched.
  settle();
}

std::set<Right> AskedFor() {
  World world;
  RunAllOperations(world);
  EXPECT_THAT(world.violations(), IsEmpty());
  std::set<Right> asked;
  for (const std::string& request : world.api.requests()) {
    const size_t space = request.find(' ');
    asked.insert(RightOf(request.substr(0, space), request.substr(space + 1)));
  }
  return asked;
}

TEST(Rbac, GrantsExactlyWhatIsUsed) {
  const auto rules = RulesOfTheManifest();
  ASSERT_GT(rules.size(), 12u);
  const std::set<Right> asked = AskedFor();
  for (const Right& right : asked) {
    if (right.first == "kinds") continue;
    const bool granted = std::ranges::any_of(rules, [&](const Rule& rule) { return rule.Grants(right); });
    EXPECT_TRUE(granted) << right.second << " " << right.first;
  }
  // Exceptions: rights that the informers use, create for objects that are applied, owner
  // references with blockOwnerDeletion, and the rights that the nodes' role grants.
  const std::set<Right> others = {
      {"dynamoclusters/finalizers", "update"}, {"endpointslices", "get"}, {"endpointslices", "list"}};
  // The admission plugin OwnerReferencesPermissionEnforcement lets only those change an owner who may delete.
  const auto changes_owner = [&asked](const Right& right) {
    return right.second == "delete" && asked.contains({right.first, "patch"});
  };
  for (const Right& right : asked) {
    if (right.second != "patch" || right.first == "events" || right.first.ends_with("/status")) continue;
    const auto may_delete = [&right](const Rule& rule) { return rule.Grants({right.first, "delete"}); };
    EXPECT_TRUE(std::ranges::any_of(rules, may_delete)) << "cannot change the owner of " << right.first;
  }
  const std::set<std::string> watched = {"dynamoclusters",         "statefulsets", "pods",
                                         "persistentvolumeclaims", "services",     "networkpolicies",
                                         "poddisruptionbudgets"};
  // job_test.cc, access_test.cc, table_test.cc and trigger_test.cc have the controllers of the other kinds.
  const auto of_jobs = [](const std::string& resource) {
    return resource.starts_with("dynamobackup") || resource.starts_with("dynamorestore") ||
           resource.starts_with("dynamouser") || resource.starts_with("dynamobuckettype") ||
           resource.starts_with("dynamotable") || resource.starts_with("dynamotrigger") || resource == "deployments";
  };
  for (const Rule& rule : rules) {
    for (const std::string& resource : rule.resources) {
      for (const std::string& verb : rule.verbs) {
        const bool applied = verb == "create" && asked.contains({resource, "patch"});
        const bool informed = watched.contains(resource) && (verb == "list" || verb == "watch");
        EXPECT_TRUE(asked.contains({resource, verb}) || others.contains({resource, verb}) || applied || informed ||
                    of_jobs(resource) || changes_owner({resource, verb}))
            << "granted, but never used: " << verb << " " << resource;
      }
    }
  }
}

TEST(Rbac, EveryMissingRuleIsReported) {
  const std::set<Right> asked = AskedFor();
  int used = 0, removed = 0;
  for (const Rule& rule : RulesOfTheManifest()) {
    if (std::ranges::none_of(asked, [&](const Right& right) { return rule.Grants(right); })) continue;
    if (used++ % CaseStride() != 0) continue;
    World world;
    world.api.set_intercept([&rule](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
      const Right right = RightOf(request.method, request.path);
      if (!rule.Grants(right)) return std::nullopt;
      return testing::FakeReply{
          403,
          R"({"kind":"Status","reason":"Forbidden","message":"no right to )" + right.second + " " + right.first + "\"}",
          {}};
    });
    RunAllOperations(world);
    EXPECT_THAT(world.violations(), IsEmpty());
    std::vector<std::string> named;
    for (const std::string& resource : rule.resources) {
      const auto lines = world.log_lines();
      const bool said = std::ranges::any_of(lines, [&](const std::string& line) {
        return line.find("no right to ") != std::string::npos && line.find(resource) != std::string::npos;
      });
      if (said) named.push_back(resource);
    }
    EXPECT_FALSE(named.empty()) << "not reported: " << *rule.resources.begin();
    ++removed;
  }
  std::printf("%d rules removed one by one, and each was missed by its name\n", removed);
  EXPECT_GE(used, 11);
}

TEST(Rbac, MissingPermissionIsReportedAsCondition) {
  World world;
  world.api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (RightOf(request.method, request.path) != Right("pods", "delete")) return std::nullopt;
    return testing::FakeReply{403, R"({"kind":"Status","reason":"Forbidden","message":"no right to delete pods"})", {}};
  });
  ASSERT_TRUE(world.RunUntilReady());
  world.Apply({{"version", "1.1.0"}});
  EXPECT_FALSE(world.RunUntilReady(10));
  const auto degraded = kube::Conditions::FromStatus(world.Cluster());
  EXPECT_EQ(degraded.Get("Degraded")->reason, "PermissionMissing");
  EXPECT_THAT(degraded.Get("Degraded")->message, HasSubstr("delete pods"));
}

TEST(Rbac, AdmissionErrorIsNoMissingPermission) {
  const auto reason = [](const char* message) {
    return TroubleOf({kube::ApiError::Kind::kForbidden, 403, "Forbidden", message}).reason;
  };
  EXPECT_EQ(reason("pods is forbidden: User \"system:serviceaccount:a:b\" cannot delete resource \"pods\""),
            "PermissionMissing");
  EXPECT_EQ(reason("roles.rbac.authorization.k8s.io \"x\" is forbidden: user \"x\" is attempting to grant"),
            "PermissionMissing");
  EXPECT_EQ(reason("services \"demo\" is forbidden: exceeded quota: small, requested: services=1"), "ObjectRefused");
  EXPECT_EQ(reason("admission webhook \"policy.example\" denied the request: no owner"), "ObjectRefused");
}

}  // namespace
}  // namespace dynamo::op
