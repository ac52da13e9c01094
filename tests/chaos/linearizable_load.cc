#include "tests/chaos/linearizable_load.h"

#include <fmt/format.h>

#include <chrono>
#include <string>

#include "common/admin/client.h"

namespace dynamo::chaos {

Status LinearizableLoad::Start(cluster::RealCluster* cluster, const RunSettings& settings) {
  for (const std::string name : {"seats", "redis"}) {
    const std::string ordinary = name == "redis" ? "siblings" : "lww";
    const admin::CreateTypeOperation type{.name = name, .policy = settings.ordinary_types ? ordinary : "consistent"};
    const auto created = admin::Client(cluster->node(0).admin()).Start(name, "create-bucket-type", type);
    if (!created) return Fail(created.error());
  }
  if (!cluster::Eventually(std::chrono::seconds(30), [cluster] { return cluster->AgreesOnOwners(); }))
    return Fail(Errc::kInternal, "not all nodes have got the new bucket types");
  std::string command = fmt::format("exec '{}' -folder '{}' -seed {} -nodes {}", settings.linearizable,
                                    settings.directory, settings.seed, cluster->node(0).address());
  for (size_t node = 1; node < cluster->size(); ++node) command += "," + cluster->node(node).address();
  // The program runs until its input ends, so the nodes must not inherit the pipe.
  input_.reset(::popen(command.c_str(), "we"));
  if (input_ == nullptr) return Fail(Errc::kInternal, "cannot start " + settings.linearizable);
  return {};
}

}  // namespace dynamo::chaos
