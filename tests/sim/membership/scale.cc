#include "tests/sim/membership/scale.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <numeric>

#include "tests/sim/scenarios/membership/membership_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kStep = 50ms;
constexpr Duration kLimit = 10min;
const Duration kRound = MembershipConfig{}.gossip_interval;

// Without clients, only membership sends messages.
SimClusterConfig WithoutData(int members) {
  SimClusterConfig config = EmptyNodes(static_cast<size_t>(members));
  config.service.anti_entropy_interval = config.service.reap_interval = Duration(0);
  return config;
}

double Seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

class Scale {
 public:
  explicit Scale(const ScaleOptions& options)
      : options_(options), cluster_(WithoutData(options.members), options.seed) {}

  ScaleResults Measure() {
    results_.members = options_.members;
    Start();
    Create();
    cluster_.RunFor(1min);
    results_.quiet_bytes = BytesWhile([this] { cluster_.RunFor(options_.quiet); });
    Return();
    ChangeRing();
    Lose();
    ServeClients();
    LoseHost();
    return results_;
  }

 private:
  // Checks the condition every `kStep` only: checking all nodes after each event would
  // take longer than the events themselves.
  Duration Until(const std::function<bool()>& done) {
    const TimePoint began = cluster_.now();
    while (!done()) {
      DYNAMO_CHECK(cluster_.now() - began < kLimit);
      cluster_.RunFor(kStep);
    }
    return cluster_.now() - began;
  }
  double RoundsUntilConverged() {
    return Seconds(Until([this] { return Converged(); })) / Seconds(kRound);
  }
  bool Converged() {
    const ClusterView* first = nullptr;
    for (size_t node = 0; node < cluster_.size(); ++node) {
      if (!cluster_.node(node).started()) continue;
      const ClusterView& view = ViewOf(cluster_, node);
      if (first == nullptr) first = &view;
      if (view.nodes_hash != first->nodes_hash || view.nodes.size() != static_cast<size_t>(options_.members)) {
        return false;
      }
      if ((view.topology == nullptr) != (first->topology == nullptr)) return false;
      if (view.topology && view.topology->version != first->topology->version) return false;
    }
    return first->topology == nullptr ? ring_.epoch == 0 : first->topology->version == ring_;
  }
  double BytesWhile(const std::function<void()>& run) {
    const TimePoint began = cluster_.now();
    const uint64_t before = cluster_.network().counts().bytes;
    run();
    const auto bytes = static_cast<double>(cluster_.network().counts().bytes - before);
    return bytes / options_.members / Seconds(cluster_.now() - began);
  }

  // The constructor has started all nodes at simulated time 0.
  void Start() {
    Until([this] { return Converged(); });
    const double seconds = Seconds(cluster_.now() - TimePoint{});
    results_.start_rounds = seconds / Seconds(kRound);
    results_.start_bytes = static_cast<double>(cluster_.network().counts().bytes) / options_.members / seconds;
  }
  void Create() {
    std::vector<size_t> members(cluster_.size());
    std::iota(members.begin(), members.end(), 0);
    CreateCluster request = CreationOf(cluster_, members);
    request.partitions = std::max(64u, 4 * std::bit_ceil(static_cast<uint32_t>(options_.members)));
    const TimePoint began = cluster_.now();
    ring_ = Must(CreateAt(cluster_, 0, request))->version;
    Until([this] { return Converged(); });
    results_.create_rounds = Seconds(cluster_.now() - began) / Seconds(kRound);
  }
  void Return() {
    SimNode& node = cluster_.node(cluster_.size() / 2);
    node.Crash();
    node.MoveTo("10.1.0.1:8099");
    node.Start();
    Until([&node] { return node.started(); });
    results_.return_rounds = RoundsUntilConverged();
  }
  void ChangeRing() {
    Topology next = *cluster_.TopologyAt(0);
    next.version.epoch += 1;
    ring_ = next.version;
    Must(SendAs(cluster_, cluster_.IdOf(0), cluster_.size() / 3, OfferOf(next)));
    results_.ring_bytes = BytesWhile([this] { results_.ring_rounds = RoundsUntilConverged(); });
  }

  // A live member refutes each suspicion once and counts refutations in the low half of
  // its incarnation.
  uint64_t Refutations() {
    uint64_t sum = 0;
    for (size_t node = 0; node < cluster_.size(); ++node) {
      sum += ViewOf(cluster_, node).nodes.at(cluster_.IdOf(node)).incarnation & 0xffffffffu;
    }
    return sum;
  }
  void Lose() {
    cluster_.network().config().drop = options_.loss;
    const uint64_t before = Refutations();
    uint64_t pairs = 0, dead = 0, down = 0;
    results_.loss_bytes = BytesWhile([&] {
      for (Duration passed{0}; passed < options_.quiet; passed += 1s) {
        cluster_.RunFor(1s);
        for (size_t node = 0; node < cluster_.size(); ++node) {
          const ClusterView& view = ViewOf(cluster_, node);
          pairs += view.nodes.size();
          down += view.nodes.size() - view.up.size();
          for (const auto& [id, info] : view.nodes) dead += info.liveness == Liveness::kDead;
        }
      }
    });
    results_.suspected = Refutations() - before;
    results_.suspected_rate = static_cast<double>(results_.suspected) / options_.members / Seconds(options_.quiet) * 60;
    results_.dead_share = static_cast<double>(dead) / static_cast<double>(pairs);
    results_.down_share = static_cast<double>(down) / static_cast<double>(pairs);
    cluster_.network().config().drop = 0;
    Until([this] { return Converged(); });
  }

  // One request after the other, each at the next node. What the nodes send when idle is taken off.
  void Count(const std::function<void(size_t at, const ObjectKey&)>& request, double* messages, double* bytes) {
    constexpr size_t kRequests = 1'000;
    const TimePoint began = cluster_.now();
    const NetworkCounts before = cluster_.network().counts();
    for (size_t i = 0; i < kRequests; ++i) request(i % cluster_.size(), {"lww", "bucket", std::to_string(i)});
    const NetworkCounts busy = cluster_.network().counts();
    cluster_.RunFor(cluster_.now() - began);
    const NetworkCounts idle = cluster_.network().counts();
    const auto each = [&](uint64_t NetworkCounts::* count) {
      return (static_cast<double>(busy.*count - before.*count) - static_cast<double>(idle.*count - busy.*count)) /
             kRequests;
    };
    *messages = each(&NetworkCounts::messages);
    *bytes = each(&NetworkCounts::bytes);
  }
  void ServeClients() {
    const std::string value(1024, 'x');
    Count([&](size_t at, const ObjectKey& key) { Must(cluster_.Put(at, key, value)); }, &results_.write_messages,
          &results_.write_bytes);
    Count([&](size_t at, const ObjectKey& key) { Must(cluster_.Get(at, key)); }, &results_.read_messages,
          &results_.read_bytes);
  }

  void LoseHost() {
    const size_t victim = cluster_.size() / 2;
    const NodeId id = cluster_.IdOf(victim);
    const TimePoint began = cluster_.now();
    cluster_.CutOff({victim});  // So that no connection is refused or reset: requests time out.
    cluster_.node(victim).Crash();
    const auto all = [&](const std::function<bool(const ClusterView&)>& holds) {
      for (size_t node = 0; node < cluster_.size(); ++node) {
        if (cluster_.node(node).started() && !holds(ViewOf(cluster_, node))) return false;
      }
      return true;
    };
    const auto since = [&] { return Seconds(cluster_.now() - began); };
    Until([&] { return !all([id](const ClusterView& v) { return v.nodes.at(id).liveness == Liveness::kAlive; }); });
    results_.suspect_seconds = since();
    Until([&] { return all([id](const ClusterView& v) { return !v.IsUp(id); }); });
    results_.all_down_seconds = since();
    Until([&] { return all([id](const ClusterView& v) { return v.nodes.at(id).liveness == Liveness::kDead; }); });
    results_.all_dead_seconds = since();
  }

  ScaleOptions options_;
  TestCluster cluster_;
  TopologyVersion ring_;
  ScaleResults results_;
};

}  // namespace

ScaleResults MeasureScale(const ScaleOptions& options) { return Scale(options).Measure(); }

// In each round a member that knows the update tells one random partner and is asked by one. At first the number of
// members that know it doubles (log2 n); at the end each that does not is missed with probability 1/e (ln n; Karp et
// al., FOCS 2000). 3 more for timers that are not synchronized and exchanges that are lost.
double RoundsMax(int members) { return std::log2(members) + std::log(members) + 3; }

std::vector<std::string> BrokenBounds(const ScaleResults& results) {
  std::vector<std::string> broken;
  const auto at_most = [&](const char* what, double value, double bound) {
    if (value > bound) {
      broken.push_back(fmt::format("{} members: {} is {:.3f}, more than {:.3f}", results.members, what, value, bound));
    }
  };
  const double rounds = RoundsMax(results.members);
  // n updates spread at once: by the union bound the last one takes ln n rounds more than one alone.
  at_most("rounds after a start", results.start_rounds, rounds + std::log(results.members));
  at_most("rounds after the creation", results.create_rounds, rounds);
  at_most("rounds after a restart at another address", results.return_rounds, rounds);
  at_most("rounds after a topology change", results.ring_rounds, rounds);
  // Four nearly empty frames per second, independent of the number of members.
  at_most("bytes per second when idle", results.quiet_bytes, 600);
  // Loss causes exchanges with a fingerprint per member, 16 bytes, and a few entries that differ.
  at_most("bytes per second under loss", results.loss_bytes, 2000 + 40.0 * results.members);
  // One probe per second, and message loss alone makes it fail with a probability of 0.19 * 0.35^3.
  at_most("false suspicions per member and minute", results.suspected_rate, 1.5);
  at_most("share of live members declared dead", results.dead_share, 1e-4);
  // Every member is probed within two rounds; the suspicion timeout grows with log10 of the number of
  // members, and the update takes time to spread.
  at_most("seconds until all members mark a lost host down", results.all_down_seconds, 6 + rounds / 2);
  at_most("seconds until all members declare a lost host dead", results.all_dead_seconds, 10 + rounds);
  // A request and its answer for each of three owners, however many members there are. Half a message is for chance.
  at_most("messages for a write", results.write_messages, 6.5);
  at_most("messages for a read", results.read_messages, 6.5);
  return broken;
}

}  // namespace dynamo::sim
