// Backups, restores, schedules, users and bucket types keep their promises wherever the operator or the API server
// fails, and whatever happens to their resources.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "common/base/rng.h"
#include "operator/cluster/spec/job.h"
#include "tests/lib/test_form.h"
#include "tests/unit/operator/resource_world.h"

namespace dynamo::op {
namespace {

using RequestFate = ResourceWorld::Fate;

// One resource of each kind, beside bad ones, and what must hold for them at all times.
class WatchedResources : public ResourceWorld {
 public:
  static constexpr size_t kKeep = 2;

  WatchedResources() {
    StoreManualBackup();
    AddPasswordSecret("mine", "first");
    for (const char* plural : {"backups", "restores", "backupschedules", "users", "buckettypes"}) {
      AddGood(plural);
      Add(plural, "bad", {{"cluster", "?watch=true"}, {"schedule", "@hourly"}, {"typeName", "bad"}});
    }
    Add("users", "other", {{"passwordSecret", {{"name", "absent"}}}});
  }

  void AddGood(const std::string& plural, kube::Object metadata = {}) {
    static const std::map<std::string, kube::Object> specs = {
        {"backups", {}},
        {"restores", {{"replace", true}}},
        {"backupschedules", {{"schedule", "@hourly"}, {"keep", kKeep}}},
        {"users", {{"passwordSecret", {{"name", "mine"}}}}},
        {"buckettypes", {{"typeName", "carts"}, {"replicas", 5}}}};
    Add(plural, "good", specs.at(plural), std::move(metadata));
  }

  void StoreManualBackup() {
    manual_.push_back(fmt::format("manual-{}", manual_.size()));
    StoreBackup(manual_.back());
  }

  size_t ScheduledBackups() const {
    const auto is_scheduled = [](const std::string& id) { return id.ends_with("_good_0123abcd"); };
    return static_cast<size_t>(std::ranges::count_if(StoredIds(), is_scheduled));
  }

  void Check() {
    EXPECT_THAT(StoredIds(), ::testing::IsSupersetOf(manual_)) << "only the schedule's own backups are deleted";
    EXPECT_GE(ScheduledBackups(), std::min(kKeep, most_scheduled_))
        << ::testing::PrintToString(StoredIds()) << " after " << ::testing::PrintToString(stored_before_);
    stored_before_ = StoredIds();
    most_scheduled_ = std::max(most_scheduled_, ScheduledBackups());
    CheckJobs();
    const std::string user = kube::UidOf(Get("users", "good"));
    const bool in_file = WrittenUsers().Find("good") != nullptr;
    EXPECT_TRUE(in_file || user.empty() || user != admitted_) << "a user stays until its resource is deleted";
    if (Said("users", "good").starts_with("True")) admitted_ = user;
  }

  void Settle() {
    fate = nullptr;
    SetAvailable(true);
    AddPasswordSecret("mine", "last");
    clock.Advance(std::chrono::hours(1));
    for (int round = 0; round < 14; ++round) {
      PassAll();
      Check();
      EndJobs();
    }
    for (const char* plural : {"backups", "restores"}) {
      const kube::Object job = Get(plural, "good");
      EXPECT_TRUE(job.empty() || ParseJob(job).HasEnded()) << plural << ": " << Said(plural, "good");
      EXPECT_THAT(kube::ArrayAt(job, "metadata.finalizers"), ::testing::IsEmpty());
    }
    for (const char* plural : {"backupschedules", "users", "buckettypes"}) {
      if (!Get(plural, "good").empty()) EXPECT_THAT(Said(plural, "good"), ::testing::StartsWith("True")) << plural;
    }
    EXPECT_EQ(WrittenUsers().Find("good") != nullptr, !Get("users", "good").empty());
    if (!Get("buckettypes", "good").empty()) EXPECT_EQ(ring.types.back().n_val, 5u);
  }

 private:
  void CheckJobs() {
    std::set<std::string> uids, restore_runs;
    for (const char* plural : {"backups", "restores"}) {
      for (const kube::Object& object : api.List(PathOf(plural))) {
        uids.insert(kube::UidOf(object));
        const bool closed = kube::AnnotationOf(object, kRunAnnotation).find("\"state\"") != std::string::npos;
        if (closed) closed_at_.emplace(kube::UidOf(object), begun.size());
      }
    }
    for (const NodeJob& job : jobs) {
      if (job.progress.state != "running" || job.type.starts_with("delete-")) continue;
      EXPECT_TRUE(uids.contains(job.progress.id)) << "what is deleted stops";
    }
    for (size_t i = 0; i < begun.size(); ++i) {
      const admin::Backup& job = begun[i].progress;
      if (begun[i].type == "restore") restore_runs.insert(job.id + " " + job.backup);
      const auto closed = closed_at_.find(job.id);
      EXPECT_TRUE(closed == closed_at_.end() || i < closed->second) << "what has ended does not run again";
    }
    EXPECT_THAT(restore_runs, ::testing::SizeIs(::testing::Le(1u))) << "one resource restores one backup";
  }

  std::vector<std::string> manual_, stored_before_;
  std::map<std::string, size_t> closed_at_;
  size_t most_scheduled_ = 0;
  std::string admitted_;
};

// Three hours in which the write with this number has this fate. Returns the number of writes.
int RunResourcesWith(int number, RequestFate fate) {
  WatchedResources world;
  int writes = 0;
  // The bad resources add nothing to the sweep.
  for (const char* plural : {"backups", "restores", "backupschedules", "buckettypes"}) world.Delete(plural, "bad");
  world.fate = [&](const http::Request& request) {
    return request.method != "GET" && ++writes == number ? fate : RequestFate::kAnswered;
  };
  for (int round = 0; round < 12; ++round) {
    if (round % 4 == 0) world.clock.Advance(std::chrono::hours(1));
    world.PassAll();
    world.Check();
    world.EndJobs();
    world.StoreManualBackup();
  }
  world.Settle();
  EXPECT_EQ(world.Said("restores", "good"), "True Complete: 7 objects");
  EXPECT_EQ(world.Said("backups", "good"), "True Complete: 7 objects");
  EXPECT_EQ(std::ranges::count(world.begun, "restore", &ResourceWorld::NodeJob::type), 1);
  EXPECT_EQ(world.ScheduledBackups(), WatchedResources::kKeep);
  return writes;
}

TEST(ResourceSweep, EndsTheSameWhereverAWriteFailsOrTheOperatorDies) {
  const int writes = RunResourcesWith(0, RequestFate::kAnswered);
  ASSERT_GT(writes, 40);
  for (int number = 1; number <= writes && !HasFailure(); number += CaseStride()) {
    for (const RequestFate fate : {RequestFate::kFails, RequestFate::kOperatorDies}) {
      SCOPED_TRACE(fmt::format("write {}, fate {}", number, static_cast<int>(fate)));
      RunResourcesWith(number, fate);
    }
  }
}

void DrawResourceEvent(Rng& rng, WatchedResources* world) {
  static const std::vector<std::string> plurals = {"backups", "restores", "backupschedules", "users", "buckettypes"};
  const auto below = [&rng](size_t count) { return static_cast<size_t>(rng.Next() % count); };
  const std::string& plural = plurals[below(plurals.size())];
  switch (below(20)) {
    case 0: world->RestartNodes(); break;
    case 1: world->StoreManualBackup(); break;
    case 2: world->clock.Advance(std::chrono::minutes(below(90))); break;
    case 3: world->SetAvailable(below(3) != 0); break;
    case 4: below(2) == 0 ? world->Delete("secrets", "mine") : world->AddPasswordSecret("mine", "another"); break;
    case 5: world->ring.types.resize(1); break;
    case 6: {
      const std::vector<std::string> names = world->Names(plural);
      world->LoseStatus(plural, names[below(names.size())]);
      break;
    }
    case 7: {
      // Created again from Git, or from an export.
      const kube::Object before = world->Get(plural, "good");
      world->Delete(plural, "good");
      const kube::json::value* annotations = kube::Find(before, "metadata.annotations");
      kube::Object metadata;
      if (annotations != nullptr && below(2) == 0) metadata["annotations"] = *annotations;
      if (below(4) != 0) world->AddGood(plural, std::move(metadata));
      break;
    }
    case 8:
    case 9:
    case 10: world->EndJobs(below(6) == 0 ? "failed" : "done"); break;
    default: world->PassAll();
  }
}

TEST(ResourceProperty, PromisesHoldUnderFailuresLostStatusAndRecreation) {
  for (int seed = 1; seed <= 200 && !HasFailure(); seed += CaseStride()) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    Rng rng(static_cast<uint64_t>(seed));
    WatchedResources world;
    world.fate = [&rng](const http::Request&) {
      return rng.Next() % 12 == 0 ? static_cast<RequestFate>(1 + rng.Next() % 3) : RequestFate::kAnswered;
    };
    for (int step = 0; step < 80 && !HasFailure(); ++step) {
      DrawResourceEvent(rng, &world);
      world.Check();
    }
    world.Settle();
  }
}

}  // namespace
}  // namespace dynamo::op
