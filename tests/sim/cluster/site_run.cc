#include "tests/sim/cluster/site_run.h"

#include <fmt/ranges.h>

#include "node/core/redis/key_name.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "tests/sim/cluster/faulty_sites.h"
#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/cluster/site_oracle.h"
#include "tests/sim/cluster/site_workload.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

class SiteRun {
 public:
  SiteRun(uint64_t seed, const RunOptions& options) : group_(seed, options) {}
  // Coroutines of the clusters refer to the members.
  ~SiteRun() {
    if (oracle_) oracle_->Detach();
    group_.sites.clear();
  }

  RunResult Go() {
    if (group_.Require("P15", Create())) {
      Work();
      if (holds() && Settle()) {
        workload_->Judge();
        oracle_->Judge(group_.ring_changes.contains(judged_.front()));
      }
      if (holds()) {
        workload_->DeleteAll();
        Await("P16", [this] { return AnyObject(); });
        Await("P16", [this] { return oracle_->LeftByReaping(); });
      }
      std::ranges::copy(workload_->violations, std::back_inserter(result_.violations));
      result_.operations = workload_->counts;
      result_.operations.Add(oracle_->counts());
    }
    return group_.Conclude();
  }

 private:
  bool holds() const { return workload_->violations.empty() && result_.violations.empty(); }

  bool Await(const char* property, const std::function<std::string()>& why_not) {
    const std::string why = group_.Await([&] {
      workload_->LookAtDisks();
      oracle_->LookAtRings();
      return why_not();
    });
    return group_.Require(property, why.empty() ? Status() : Fail(Errc::kTimeout, why));
  }

  Status Create() {
    if (Status created = group_.Create(); !created) return created;
    live_ = group_.names();
    // Not the first site, whose types are older than its list (rule 12).
    if (live_.size() > 2 && rng_.Chance(0.4))
      joining_ = *std::next(live_.begin(), rng_.Between(1, std::ssize(live_) - 1));
    if (joining_.empty() && live_.size() > 2 && rng_.Chance(0.7)) lost_ = group_.AnyOf(live_);
    for (const char* type : SiteGroup::kTypes) {
      SiteNames& list = lists_[type] = live_;
      list.erase(joining_);
      if (list.size() > 2 && rng_.Chance(0.3)) list.erase(group_.AnyOf(list));
      if (std::string_view(type) == "lww") list = lists_["siblings"];
      group_.Share(type, list, 500ms);
    }
    lists_["default"] = lists_["lww"];
    group_.Share("default", lists_["lww"], 500ms);
    if (Status decided = group_.AwaitDecisions(); !decided) return decided;
    const std::string why = group_.Await([this] { return group_.WhyLagging(live_); });
    return why.empty() ? Status() : Fail(Errc::kTimeout, why);
  }

  void StartOracle() {
    std::ranges::remove_copy(lists_["siblings"], std::back_inserter(judged_), lost_);
    std::swap(judged_.front(), judged_[rng_.Below(judged_.size())]);
    if (rng_.Chance(0.2)) judged_.resize(1);
    std::vector<SimCluster*> sites;
    for (const std::string& site : judged_) sites.push_back(&group_[site]);
    oracle_.emplace(sites, say_, [this](oracle::Violation found) {
      if (say_) say_("VIOLATION " + found.what);
      result_.violations.push_back(std::move(found));
    });
    oracle_->Start();
  }

  void Work() {
    StartOracle();
    workload_.emplace(&group_, group_.clocks_are_right, say_);
    for (auto& [site, chaos] : group_.chaos) {
      chaos.Start();
      workload_->Start(site, rng_.Chance(0.5) ? 500ms : 3s);
    }
    group_.DisturbLinks();
    TimePoint relists = group_.world.now() + Duration(rng_.Between(0, 20'000'000));
    result_.chaos = 25s;
    for (const TimePoint end = group_.world.now() + result_.chaos; group_.world.now() < end && holds();) {
      group_.world.RunFor(200ms);
      workload_->LookAtDisks();
      oracle_->LookAtRings();
      group_.StrikeSometimes();
      if (group_.world.now() < relists) continue;
      relists = TimePoint::max();
      Relist();
    }
  }

  // The sites learn of the change at different times. A removed site goes on, and may still reach the others.
  void Relist() {
    if (!joining_.empty()) {
      for (auto& [type, list] : lists_) {
        list.insert(joining_);
        group_.Share(type, list, 4s);
      }
    } else if (live_.erase(lost_) > 0) {
      workload_->OnLost(lost_);
      for (const std::string& site : live_) {
        group_.Decide(site, ChangeSites{ChangeSites::Kind::kRemove, lost_}, Duration(rng_.Between(0, 10'000'000)));
        if (rng_.Chance(0.5)) group_.network.cuts.insert({{lost_, site}, {site, lost_}});
      }
    }
    if (say_) say_(fmt::format("joining: {}; sites: {}", joining_, live_));
  }

  bool Settle() {
    workload_->Stop();
    oracle_->Stop();
    return group_.Heal(live_) && Await("P9", [this] { return WhyMoving(); }) &&
           Await("P24", [this] { return group_.WhyLagging(live_); }) &&
           Await("P6", [this] { return AnyDifference(); }) &&
           std::ranges::all_of(live_, [this](const std::string& site) {
             return Await("P6", [&] { return WrongOnDisks(group_[site]); });
           });
  }

  std::string WhyMoving() { return workload_->idle() && oracle_->idle() ? group_.WhyMoving(live_) : "requests hang"; }

  // The copies of each key on the disks of the remaining sites.
  std::map<Bytes, std::multiset<Hash128>> Digests() {
    std::map<Bytes, std::multiset<Hash128>> digests;
    for (const std::string& site : live_) {
      for (size_t node = 0; node < group_[site].size(); ++node) {
        if (group_[site].IsOut(node)) continue;
        for (const auto& [key, object] : group_[site].node(node).disk().applied(ColumnFamily::kObjects))
          digests[key].insert(HasValue(object) ? DigestOf(object) : Hash128());
      }
    }
    return digests;
  }

  std::string CopiesOf(const Bytes& key) {
    std::string copies;
    for (const std::string& site : live_) {
      for (size_t node = 0; node < group_[site].size(); ++node) {
        const SimDisk::Family& objects = group_[site].node(node).disk().applied(ColumnFamily::kObjects);
        if (const auto found = objects.find(key); found != objects.end() && !group_[site].IsOut(node))
          copies += fmt::format(" {}{} {} {}", site, node, HasValue(found->second) ? "value" : "tombstone",
                                ToHex(DigestOf(found->second)).substr(0, 4));
      }
    }
    return copies;
  }

  std::string AnyDifference() {
    for (const auto& [key, digests] : Digests()) {
      const ObjectKey name = *ParseStorageKey(key);
      size_t owners = 0;
      for (const std::string& site : lists_[name.type])
        owners += live_.contains(site) ? group_[site].config().n_val : 0;
      if (digests.count(Hash128()) < digests.size() &&
          (digests.size() != owners || digests.count(*digests.begin()) != owners))
        return fmt::format("the owners differ in {}:{}", ToString(name), CopiesOf(key));
    }
    return "";
  }

  std::string AnyObject() {
    auto left = Digests();
    std::erase_if(left, [](const auto& key) {
      const ObjectKey name = *ParseStorageKey(key.first);
      return name.bucket != SiteWorkload::kBucket && !redis::IsRedisKey(name);
    });
    return left.empty() ? ""
                        : fmt::format("{} is not reaped: {} copies", ToString(*ParseStorageKey(left.begin()->first)),
                                      left.begin()->second.size());
  }

  FaultySites group_;
  Rng& rng_ = group_.rng;
  RunResult& result_ = group_.result;
  const std::function<void(const std::string&)>& say_ = group_.say;
  std::optional<SiteWorkload> workload_;
  std::optional<SiteOracle> oracle_;
  std::vector<std::string> judged_;         // The sites of the oracle.
  std::map<std::string, SiteNames> lists_;  // By type.
  SiteNames live_;
  std::string joining_, lost_;
};

}  // namespace

RunResult RunSites(uint64_t seed, const RunOptions& options) { return SiteRun(seed, options).Go(); }

}  // namespace dynamo::sim
