#include "operator/controller/node_requests.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <mutex>
#include <set>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "common/admin/http_client.h"
#include "common/base/text.h"

namespace dynamo::op {
namespace {

// Parsed JSON takes many times the memory of its text if the values are short. So an answer may have one value, and one
// object, for so many bytes of its limit.
constexpr size_t kBytesForAValue = 16, kBytesForAnObject = 128;
constexpr size_t kLargeAnswersAtATime = 2, kNodesComparedMax = 5;
constexpr size_t kErrorBytesMax = 16 << 10, kTopologyTextBytesMax = 4 << 10;

size_t AnswerBytesMax(std::string_view path) {
  // All nodes of a cluster are asked for these at once.
  if (path == "/identity" || path == "/disk" || path == "/clients") return 16 << 10;
  // A topology of 1,000 members and 4,096 partitions that move has less than 1 MiB.
  if (path == "/topology" || path == "/hints") return 2 << 20;
  return 4 << 20;
}

// Commas and brackets in strings count, too.
bool HasTooManyValues(std::string_view json, size_t bytes_max) {
  const auto count = [json](char c) { return static_cast<size_t>(std::ranges::count(json, c)); };
  return count(',') + count('[') > bytes_max / kBytesForAValue || count('{') > bytes_max / kBytesForAnObject;
}

std::string ClippedTo(size_t bytes_max, const std::string& text) {
  return ReplaceInvalidUtf8(text.substr(0, bytes_max));
}

void InThreads(size_t threads, size_t count, const std::function<void(size_t)>& ask) {
  std::atomic<size_t> next = 0;
  const auto work = [&] {
    for (size_t i = next++; i < count; i = next++) ask(i);
  };
  std::vector<std::jthread> others;
  for (size_t i = 1; i < std::min(count, threads); ++i) others.emplace_back(work);
  work();
}

void AskForIdentityAndDisk(const NodeAdminOptions& options, NodeView* node) {
  if (node->pod_address.empty()) return;
  admin::Client client = options.connect(*node, options.timeout);
  auto identity = client.GetIdentity();
  if (!identity || identity->node_id.empty()) return;
  node->identity = std::move(*identity);
  if (const auto disk = client.GetDisk()) node->disk = *disk;
}

// `node_ids`: of the nodes that have responded.
void AskForTopologyAndHints(const NodeAdminOptions& options, const std::set<std::string>& node_ids, NodeView* node) {
  if (!node->identity || node->identity->cluster_id.empty()) return;
  admin::Client client = options.connect(*node, options.timeout);
  if (auto topology = client.GetTopology(); topology && topology->cluster_id == node->identity->cluster_id) {
    topology->hash = ClippedTo(kTopologyTextBytesMax, topology->hash);
    topology->change = ClippedTo(kTopologyTextBytesMax, topology->change);
    node->topology = std::move(*topology);
  }
  const auto hints = client.GetHints();
  if (!hints) return;
  node->hints = hints->total;
  for (const admin::Hints::Owner& owner : hints->owners) {
    if (node_ids.contains(owner.node_id)) node->hints_for[owner.node_id] = owner.hints;
  }
}

}  // namespace

admin::Client::Exchange ExchangeWithLimits(const std::string& endpoint, const std::string& token,
                                           std::chrono::milliseconds timeout) {
  return
      [http = std::make_shared<admin::HttpClient>(endpoint, timeout), endpoint, token, timeout](
          const std::string& method, const std::string& path, const std::string& body) -> Result<admin::Client::Reply> {
        http::Request request{method, path, {{"Connection", "close"}}, body};
        if (!body.empty()) request.headers.emplace_back("Content-Type", "application/json");
        if (!token.empty()) request.headers.emplace_back("Authorization", "Bearer " + token);
        const size_t bytes_max = AnswerBytesMax(path);
        auto answer = http->SendWithin(request, timeout, bytes_max);
        if (!answer) return Fail(std::move(answer.error()));
        // The kubelet takes a minute or two to bring a new token into a pod. The request has had no effect.
        if (answer->status == 401)
          return Fail(Errc::kUnavailable, fmt::format("{} does not accept the administrator's token yet", endpoint));
        if (answer->status / 100 != 2)
          return admin::Client::Reply{answer->status, ClippedTo(kErrorBytesMax, answer->body)};
        if (path != "/metrics" && HasTooManyValues(answer->body, bytes_max)) {
          return Fail(Errc::kTimeout, fmt::format("no response from {}: the answer is too large", endpoint));
        }
        return admin::Client::Reply{answer->status, ReplaceInvalidUtf8(std::move(answer->body))};
      };
}

admin::Client ConnectWithLimits(const std::string& endpoint, const std::string& token,
                                std::chrono::milliseconds timeout) {
  return admin::Client(ExchangeWithLimits(endpoint, token, timeout));
}

std::string EndpointOfPod(const std::string& address, int port) {
  return address.contains(':') ? fmt::format("[{}]:{}", address, port) : fmt::format("{}:{}", address, port);
}

admin::Client ConnectToPod(const NodeView& node, std::chrono::milliseconds timeout) {
  return ConnectWithLimits(EndpointOfPod(node.pod_address, kAdminPort), node.admin_token, timeout);
}

void ParallelFor(const NodeAdminOptions& options, size_t count, const std::function<void(size_t)>& ask) {
  InThreads(options.parallel_requests_max, count, ask);
}

void FewAtATime(const NodeAdminOptions& options, size_t count, const std::function<void(size_t)>& ask) {
  InThreads(std::min(options.parallel_requests_max, kLargeAnswersAtATime), count, ask);
}

void KeepOwnPart(NodeView* node) {
  if (!node->topology || !node->identity) return;
  const admin::Topology& whole = *node->topology;
  admin::Topology part;
  part.generation = whole.generation;
  part.epoch = whole.epoch;
  part.hash = whole.hash;
  part.change = whole.change;
  if (const admin::Member* member = FindMember(whole, node->identity->node_id)) {
    admin::Member& own = part.members.emplace_back();
    own.id = member->id;
    own.state = ClippedTo(kTopologyTextBytesMax, member->state);
  }
  node->topology = std::move(part);
}

void AskNodesAbout(const NodeAdminOptions& options, std::vector<NodeView>* nodes) {
  ParallelFor(options, nodes->size(), [&](size_t i) { AskForIdentityAndDisk(options, &(*nodes)[i]); });
  std::set<std::string> node_ids;
  for (const NodeView& node : *nodes) {
    if (node.identity) node_ids.insert(node.identity->node_id);
  }
  std::mutex mutex;  // Guards the node with the whole topology, and the rank of that.
  NodeView* whole = nullptr;
  std::tuple<uint64_t, uint64_t, size_t> highest;
  FewAtATime(options, nodes->size(), [&](size_t i) {
    NodeView* node = &(*nodes)[i];
    AskForTopologyAndHints(options, node_ids, node);
    if (!node->topology) return;
    const std::tuple rank(node->topology->generation, node->topology->epoch, nodes->size() - i);
    const std::lock_guard lock(mutex);
    if (rank > highest) {
      highest = rank;
      std::swap(node, whole);
    }
    if (node != nullptr) KeepOwnPart(node);
  });
}

void AskForUnsecuredClients(const NodeAdminOptions& options, std::vector<NodeView>* nodes) {
  ParallelFor(options, nodes->size(), [&](size_t i) {
    NodeView& node = (*nodes)[i];
    if (!node.identity) return;
    auto clients = options.connect(node, options.timeout).GetUnsecuredClients();
    node.cannot_close = !clients && clients.error().code == Errc::kNotFound;
    if (clients) node.unsecured = *std::move(clients);
  });
}

std::optional<admin::Safety> AskForSafety(const NodeAdminOptions& options, const NodeView& node,
                                          const std::vector<std::string>& without) {
  auto safety = options.connect(node, options.timeout).GetSafety(fmt::format("{}", fmt::join(without, ",")));
  if (!safety) return std::nullopt;
  return std::move(*safety);
}

std::optional<admin::Plan> AskForPlan(const NodeAdminOptions& options, const NodeView& node,
                                      const std::vector<std::string>& join, const std::vector<std::string>& leave) {
  admin::MemberOperation staged;
  for (const std::string& id : join) staged.join.push_back({id, "", 0});
  staged.leave = leave;
  auto plan = options.connect(node, options.timeout).GetPlan(staged);
  if (!plan) return std::nullopt;
  return std::move(*plan);
}

Result<admin::Operation> AskToForm(const NodeAdminOptions& options, const NodeView& node,
                                   const std::string& operation_id, const admin::CreateOperation& create) {
  return options.connect(node, options.operation_timeout).Start(operation_id, "create", create);
}

Result<admin::Operation> AskToChange(const NodeAdminOptions& options, const NodeView& node,
                                     const std::string& operation_id, const std::string& type,
                                     const admin::MemberOperation& change) {
  return options.connect(node, options.operation_timeout).Start(operation_id, type, change);
}

std::optional<admin::Sites> AskForSites(const NodeAdminOptions& options, const NodeView* node) {
  if (node == nullptr) return std::nullopt;
  // The node waits for silent members.
  auto sites = options.connect(*node, 3 * options.timeout).GetSites();
  return sites ? std::optional(std::move(*sites)) : std::nullopt;
}

std::optional<admin::Members> AskForMembers(const NodeAdminOptions& options, const NodeView& node) {
  auto members = options.connect(node, options.timeout).GetMembers();
  if (!members) return std::nullopt;
  return std::move(*members);
}

std::optional<Reach> AskForReach(const NodeAdminOptions& options, const NodeView& node) {
  const auto members = AskForMembers(options, node);
  if (!members) return std::nullopt;
  const auto is_member = [](const admin::Member& member) { return !member.state.empty() && HoldsPlace(member); };
  const auto identity = options.connect(node, options.timeout).GetIdentity();
  return Reach{&node, static_cast<size_t>(std::ranges::count_if(members->members, is_member)),
               DeadAmong(*members).size() + (identity ? identity->unreached.size() : 0)};
}

std::optional<Reach> BestConnectedOf(const NodeAdminOptions& options, std::span<const NodeView> nodes) {
  std::optional<Reach> best;
  for (const NodeView& node : nodes.first(std::min(nodes.size(), kNodesComparedMax))) {
    const auto reach = AskForReach(options, node);
    if (reach && (!best || reach->unreached < best->unreached)) best = reach;
    if (best && best->unreached == 0) break;
  }
  return best;
}

std::optional<admin::Repair> AskForRepair(const NodeAdminOptions& options, const NodeView& node,
                                          const std::string& repair_id) {
  auto repair = options.connect(node, options.timeout).GetOperation<admin::Repair>(repair_id);
  if (repair) return std::move(*repair);
  if (repair.error().code == Errc::kNotFound) return admin::Repair{};
  return std::nullopt;
}

Result<admin::Repair> AskToRepair(const NodeAdminOptions& options, const NodeView& node, const std::string& repair_id) {
  return options.connect(node, options.operation_timeout)
      .Start<admin::Repair>(repair_id, "repair", admin::RepairOperation{});
}

}  // namespace dynamo::op
