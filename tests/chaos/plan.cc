#include "tests/chaos/plan.h"

#include <algorithm>
#include <numeric>
#include <ranges>

namespace dynamo::chaos {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds kGapMin{1000}, kGapMax{5000};
constexpr milliseconds kRetry{500};
constexpr milliseconds kShortest{1000};  // Minimum duration of a fault shortened by the end of the run.

// The relative frequency of a kind.
size_t CardsOf(Kind kind) {
  switch (kind) {
    case Kind::kKill:
    case Kind::kStop: return 4;
    case Kind::kSstFlip:
    case Kind::kWalFlip:
    case Kind::kPowerLoss:
    case Kind::kReplace: return 1;
    default: return 2;
  }
}

bool IsPartition(Kind kind) {
  return kind == Kind::kHalves || kind == Kind::kAlone || kind == Kind::kOneWay || kind == Kind::kBridge;
}
bool TakesNodeDown(Kind kind) { return kind == Kind::kKill || kind == Kind::kStop || kind == Kind::kDiskFull; }
// Whether a disk loses data; a node drops what a flipped bit has made unreadable.
bool DestroysDisk(Kind kind) { return kind == Kind::kSstFlip || kind == Kind::kWalFlip || kind == Kind::kReplace; }

bool Excludes(const Fault& a, const Fault& b) {
  if (DestroysDisk(a.kind)) return true;
  if (a.kind == Kind::kPowerLoss) return b.kind == Kind::kPowerLoss || TakesNodeDown(b.kind);
  if (IsPartition(a.kind) && IsPartition(b.kind)) return true;
  if (a.kind == Kind::kDiskFull && b.kind == Kind::kDiskFull) return true;
  if (IsRingChange(a.kind) && IsRingChange(b.kind)) return true;
  return std::ranges::any_of(a.nodes, [&b](size_t node) { return std::ranges::count(b.nodes, node) > 0; });
}

// Creates one plan.
class Planner {
 public:
  Planner(uint64_t seed, size_t nodes, const std::set<Kind>& kinds) : rng_(seed), nodes_(nodes), kinds_(kinds) {}

  // A random fault at time zero; call it again if it does not fit.
  Fault Draw(Kind kind) {
    Fault fault{.kind = kind, .end = Length(kind)};
    std::vector<size_t> order(nodes_);
    std::iota(order.begin(), order.end(), 0);
    rng_.Shuffle(&order);
    if (IsPartition(kind)) {
      fault.cut = Cut(kind, order);
    } else if (kind != Kind::kPowerLoss) {
      fault.nodes = {order[0]};
    }
    fault.amount = Amount(kind);
    return fault;
  }

  Kind NextKind() {
    if (deck_.empty()) {
      for (const Kind kind : kinds_) deck_.insert(deck_.end(), CardsOf(kind), kind);
      rng_.Shuffle(&deck_);
    }
    const Kind kind = deck_.back();
    deck_.pop_back();
    return kind;
  }

  milliseconds Between(milliseconds low, milliseconds high) {
    return milliseconds(rng_.Between(low.count(), high.count()));
  }

 private:
  milliseconds Length(Kind kind) {
    switch (kind) {
      case Kind::kKill: return Between(milliseconds(100), seconds(12));
      case Kind::kStop: return rng_.Chance(0.8) ? Between(seconds(1), seconds(12)) : Between(seconds(12), seconds(60));
      case Kind::kPowerLoss: return seconds(5);
      case Kind::kWalFlip:
      case Kind::kReplace: return seconds(8);
      case Kind::kLeave: return Between(seconds(2), seconds(15));
      default: return Between(seconds(3), seconds(15));
    }
  }

  int64_t Amount(Kind kind) {
    switch (kind) {
      case Kind::kDelay: return rng_.Between(5, 400);
      case Kind::kLoss: return rng_.Between(2, 40);
      case Kind::kRate: return rng_.Between(64, 2000);
      case Kind::kLeave: return rng_.Chance(0.3) ? 1 : 0;
      case Kind::kClock: return rng_.Between(1, 7200) * (rng_.Chance(0.5) ? 1 : -1);
      default: return 0;
    }
  }

  std::vector<Link> Cut(Kind kind, const std::vector<size_t>& order) {
    std::vector<Link> cut;
    const auto both_ways = [&cut](size_t a, size_t b) { cut.insert(cut.end(), {{a, b}, {b, a}}); };
    const size_t half = nodes_ / 2;
    switch (kind) {
      case Kind::kHalves:
      case Kind::kBridge:
        // In a bridge, the last node is connected to both halves.
        for (size_t a = 0; a < half; ++a) {
          for (size_t b = half; b < nodes_ - (kind == Kind::kBridge ? 1 : 0); ++b) both_ways(order[a], order[b]);
        }
        break;
      case Kind::kAlone:
        for (size_t i = 1; i < nodes_; ++i) both_ways(order[0], order[i]);
        break;
      default:
        for (size_t i = 1, last = 1 + rng_.Below(nodes_ - 1); i <= last; ++i) cut.emplace_back(order[0], order[i]);
    }
    return cut;
  }

  Rng rng_;
  size_t nodes_;
  const std::set<Kind>& kinds_;
  std::vector<Kind> deck_;
};

}  // namespace

std::string_view Name(Kind kind) {
  constexpr std::array<std::string_view, kAllKinds.size()> kNames = {
      "kill",      "stop",  "halves",   "alone",    "one-way",    "bridge", "delay",    "loss",   "rate",
      "disk-full", "clock", "sst-flip", "wal-flip", "power-loss", "leave",  "capacity", "replace"};
  return kNames[static_cast<size_t>(kind)];
}

bool Fits(const Budget& budget, const std::vector<Fault>& active, const Fault& next) {
  if (active.size() >= budget.faults_max) return false;
  if (std::ranges::any_of(active, [&](const Fault& other) { return Excludes(next, other) || Excludes(other, next); })) {
    return false;
  }
  const auto wrong_clocks = static_cast<size_t>(std::ranges::count(active, Kind::kClock, &Fault::kind));
  if (next.kind == Kind::kClock && wrong_clocks >= budget.wrong_clocks_max) return false;
  const auto unavailable = std::ranges::count_if(active, [](const Fault& fault) { return TakesNodeDown(fault.kind); });
  return !TakesNodeDown(next.kind) || static_cast<size_t>(unavailable) < budget.down_max;
}

std::vector<Fault> MakePlan(uint64_t seed, milliseconds length, size_t nodes, const std::set<Kind>& kinds,
                            const Budget& budget) {
  std::vector<Fault> plan;
  if (kinds.empty()) return plan;
  Planner planner(seed, nodes, kinds);
  std::vector<Fault> active;
  milliseconds now{0};
  for (;;) {
    now += planner.Between(kGapMin, kGapMax);
    const Kind kind = planner.NextKind();
    // Delays this fault, and all later ones, until it fits, so that every kind occurs.
    for (;; now += kRetry) {
      std::erase_if(active, [now](const Fault& fault) { return fault.end <= now; });
      Fault next = planner.Draw(kind);
      if (now + kShortest > length) return plan;
      if (!Fits(budget, active, next)) continue;
      next.begin += now;
      next.end = std::min(next.end + now, length);
      plan.push_back(next);
      active.push_back(std::move(next));
      break;
    }
  }
}

}  // namespace dynamo::chaos
