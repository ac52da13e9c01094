// Restores one key of a living cluster, twice, while clients write and delete, tombstones are reaped and disks are
// lost. A model of what clients have seen tells which values must be there in the end.
#include "node/core/version/restored_object.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/base/rng.h"
#include "node/core/reap/prune.h"
#include "tests/lib/test_form.h"
#include "tests/unit/core/version/version_generators.h"

namespace dynamo::restored {
namespace {

constexpr ConflictRule kSiblings{ConflictPolicy::kSiblings, true};
constexpr ConflictRule kLww{ConflictPolicy::kLastWriterWins, false};

// Mistakes that the model must find.
enum class Mistake : uint8_t { kNone, kMerges, kDoesNotLook, kOverYounger, kOtherDots, kReaps, kAnotherCluster };

using Ids = std::set<int>;
constexpr size_t kOwners = 3;

struct Happened {  // A write, a delete or a restored value, as clients see it.
  int value = 0;   // 0: a delete.
  Ids covers;      // What it supersedes.
  bool optional = false;
};

class LivingKey {
 public:
  LivingKey(uint64_t seed, const ConflictRule& rule, bool replace, Mistake mistake)
      : random_(seed), rule_(rule), mistake_(mistake) {
    terms_.actor = NewActor();
    terms_.replace = replace;
    terms_.same_cluster = mistake != Mistake::kAnotherCluster;
    RenewActors();
  }

  // What is wrong in the end; empty: nothing.
  std::string_view Run() {
    Live(6);
    // The owner that writes the backup compares itself with another one first. The third may be away.
    backup_ = Quorum();
    Live(6);
    if (random_.Below(4) == 0) LoseDisks();
    terms_.timestamp = terms_.wall_us = static_cast<uint64_t>(++last_);
    ++last_;
    const bool gives_way = terms_.replace || Expected(true).empty() || IsOlderThanBackup();
    const bool due = gives_way && Expected(true) != ValuesIn(backup_);
    // A client's write may be under way: on one owner, and not acknowledged.
    const std::optional<size_t> at = random_.Below(3) > 0 ? std::nullopt : std::optional(random_.Below(kOwners));
    Object under_way;
    if (at) owners_[*at] = under_way = WriteAt(*at, /*tombstone=*/false);
    if (due) Expect(at.has_value());
    RestoreOnce();
    if (at) Store(under_way, *at);
    restoring_ = true;
    Live(4);
    RestoreOnce();
    restoring_ = false;
    Live(3);
    SyncAll();
    return Judge();
  }

 private:
  ActorId NewActor() { return {random_.Next() | 1}; }
  void RenewActors() {
    for (ActorId& actor : actors_) actor = NewActor();
  }

  void Live(uint64_t steps_max) {
    for (uint64_t i = random_.Below(steps_max + 1); i > 0; --i) {
      switch (random_.Below(8)) {
        case 0:
        case 1: Read(); break;
        case 2:
        case 3: WriteOnce(/*tombstone=*/false); break;
        case 4:
        case 5:
          Read();
          WriteOnce(/*tombstone=*/true);
          break;
        case 6: SyncAll(); break;
        default: Reap(); break;
      }
    }
  }

  Object Quorum() {
    const size_t without = random_.Below(kOwners);
    return Join(owners_[(without + 1) % kOwners], owners_[(without + 2) % kOwners]);
  }
  static Ids ValuesIn(const Object& state) {
    Ids values;
    for (const Sibling& sibling : state.siblings) {
      if (!sibling.tombstone) values.insert(std::stoi(sibling.content.value));
    }
    return values;
  }
  // The time of each value is the number of its write. Restored values keep their times.
  Ids SeenIn(const Object& state) {
    Ids seen;
    for (const Sibling& sibling : state.siblings) {
      const int id = static_cast<int>(sibling.last_modified_us);
      seen.insert(id);
      seen.merge(Ids(happened_[id].covers));
      if (const auto restored = restored_.find(id); restored != restored_.end()) {
        seen.insert(restored->second);
        if (sibling.dot.actor == terms_.actor) seen.merge(Ids(happened_[restored->second].covers));
      }
    }
    return seen;
  }
  void Read() {
    const Object state = Quorum();
    context_ = ContextOf(state);
    seen_ = SeenIn(state);
  }
  Object WriteAt(size_t at, bool tombstone) {
    // Clocks follow what they see.
    last_ = std::max(last_, static_cast<int>(LatestTimestamp(owners_[at], context_)));
    const int id = latest_ = ++last_;
    happened_[id] = {tombstone ? 0 : id, seen_};
    Write write{actors_[at], tombstone, model::Text(std::to_string(id)), static_cast<WallMicros>(id), 0};
    if (rule_ == kLww) write.timestamp = write.now_us;
    return ApplyWrite(owners_[at], context_, std::move(write));
  }
  void WriteOnce(bool tombstone) {
    const size_t at = random_.Below(kOwners);
    Store(WriteAt(at, tombstone), at);
  }
  // On two owners, and often on the third.
  void Store(const Object& next, size_t at) {
    for (size_t i = 0; i < kOwners; ++i) {
      if (i != (at + 2) % kOwners || random_.Below(2) == 0) owners_[i] = Join(next, owners_[i]);
    }
  }
  void SyncAll() {
    const Object all = Join(Join(owners_[0], owners_[1]), owners_[2]);
    owners_.fill(all);
  }
  void Reap() {
    if (restoring_ && mistake_ != Mistake::kReaps) return;
    SyncAll();
    for (Object& state : owners_) state = model::PruneObject(state);
    RenewActors();
  }
  // One disk is left, and may lack some writes.
  void LoseDisks() {
    const Object left = owners_[random_.Below(kOwners)];
    owners_.fill(left);
    const Ids seen = SeenIn(left);
    for (const auto& [id, event] : happened_) {
      if (!seen.contains(id)) gone_.insert(id);
    }
    latest_ = left.siblings.empty() ? 0 : static_cast<int>(left.siblings[0].last_modified_us);
    RenewActors();
  }
  // The backup has seen all that is there, and more.
  bool IsOlderThanBackup() {
    if (rule_ == kLww) {
      return !backup_.siblings.empty() && latest_ < static_cast<int>(backup_.siblings[0].last_modified_us);
    }
    const Ids backed_up = SeenIn(backup_);
    Ids there;
    for (const auto& [id, event] : happened_) {
      if (!gone_.contains(id)) there.insert(id);
    }
    return there.size() < backed_up.size() && std::ranges::includes(backed_up, there);
  }

  // The values of the backup come back, and supersede all that was there when the restore began.
  void Expect(bool optional) {
    Ids all = SeenIn(backup_);
    for (const auto& [id, event] : happened_) {
      if (id <= static_cast<int>(terms_.wall_us)) all.insert(id);
    }
    for (const Sibling& sibling : backup_.siblings) {
      if (sibling.tombstone) continue;
      const int id = static_cast<int>(sibling.last_modified_us);
      restored_[id] = ++last_;
      happened_[last_] = {happened_[id].value, all, optional};
      if (!optional) latest_ = last_;
    }
  }
  // A message may come twice: both nodes look before either writes.
  void RestoreOnce() {
    const Object there = Quorum();
    for (uint64_t times = random_.Below(4) == 0 ? 1 : 2; times > 0; --times) RestoreOver(there);
  }
  void RestoreOver(const Object& there) {
    const size_t at = random_.Below(kOwners);
    RestoreTerms terms = terms_;
    if (mistake_ == Mistake::kMerges) return Store(Join(backup_, owners_[at]), at);
    if (mistake_ == Mistake::kOverYounger) terms.timestamp = terms.wall_us = static_cast<uint64_t>(last_);
    if (mistake_ == Mistake::kOtherDots) terms.actor = NewActor();
    const bool looks = mistake_ != Mistake::kDoesNotLook;
    const RestoredObject restored = RestoreObject(looks ? there : Object(), backup_, rule_, terms);
    if (restored.outcome == RestoreOutcome::kRestored) Store(restored.object, at);
  }

  // Values that nothing has superseded, if what was left open came about, or not.
  Ids Expected(bool open_came) {
    if (rule_ == kLww) {
      return latest_ != 0 && happened_[latest_].value != 0 ? Ids{happened_[latest_].value} : Ids{};
    }
    Ids covered, expected;
    for (const auto& [id, event] : happened_) {
      if (!gone_.contains(id) && (open_came || !event.optional)) {
        covered.insert(event.covers.begin(), event.covers.end());
      }
    }
    for (const auto& [id, event] : happened_) {
      const bool there = !gone_.contains(id) && !covered.contains(id) && (open_came || !event.optional);
      if (event.value != 0 && there) expected.insert(event.value);
    }
    return expected;
  }
  std::string_view Judge() {
    Ids found;
    for (const Sibling& sibling : owners_[0].siblings) {
      if (!sibling.tombstone && !found.insert(std::stoi(sibling.content.value)).second) return "a value is there twice";
    }
    const Ids expected = Expected(true);
    if (found == expected || found == Expected(false)) return {};
    return std::ranges::includes(found, expected) ? "a value is back from the dead" : "a value is lost";
  }

  Rng random_;
  ConflictRule rule_;
  Mistake mistake_;
  RestoreTerms terms_;
  std::array<Object, kOwners> owners_;
  std::array<ActorId, kOwners> actors_;
  Object backup_;
  bool restoring_ = false;
  CausalContext context_;
  Ids seen_;
  int last_ = 0, latest_ = 0;
  std::map<int, Happened> happened_;
  Ids gone_;                     // With their disks.
  std::map<int, int> restored_;  // By the write that was backed up.
};

struct Wrong {
  uint64_t runs = 0;
  std::string first;
};

Wrong CountWrong(const ConflictRule& rule, bool replace, Mistake mistake, uint64_t runs) {
  Wrong wrong;
  for (uint64_t seed = 0; seed < runs; ++seed) {
    const std::string_view what = LivingKey(seed, rule, replace, mistake).Run();
    if (!what.empty() && wrong.runs++ == 0) wrong.first = "seed " + std::to_string(seed) + ": " + std::string(what);
  }
  return wrong;
}

TEST(RestoredObject, BringsNothingBackAndLosesNothingInALivingCluster) {
  const uint64_t runs = FormOfThisRun() == TestForm::kLong ? 500'000 : 5'000 / static_cast<uint64_t>(CaseStride());
  for (const ConflictRule& rule : {kSiblings, kLww}) {
    for (const bool replace : {false, true}) {
      const Wrong wrong = CountWrong(rule, replace, Mistake::kNone, runs);
      EXPECT_EQ(wrong.runs, 0u) << (rule == kLww ? "lww" : "siblings") << (replace ? ", replaced, " : ", kept, ")
                                << wrong.first;
    }
  }
}

TEST(RestoredObject, ModelFindsEachMistake) {
  for (const Mistake mistake : {Mistake::kMerges, Mistake::kDoesNotLook, Mistake::kOverYounger, Mistake::kOtherDots,
                                Mistake::kReaps, Mistake::kAnotherCluster}) {
    bool found = false;
    for (uint64_t seed = 0; seed < 20'000 && !found; ++seed) {
      found = !LivingKey(seed, kSiblings, false, mistake).Run().empty() ||
              !LivingKey(seed, kLww, false, mistake).Run().empty();
    }
    EXPECT_TRUE(found) << static_cast<int>(mistake);
  }
}

// ---- Examples

using model::Put;
constexpr ConflictRule kLwwMult{ConflictPolicy::kLastWriterWins, true};
constexpr ConflictRule kSiblingsOne{ConflictPolicy::kSiblings, false};

RestoreTerms Terms(bool replace = false) { return {{99}, 1000, 1000, replace, true}; }

std::set<std::string> ValuesOf(const Object& object) {
  std::set<std::string> values;
  for (const Sibling& sibling : object.siblings) values.insert(sibling.tombstone ? "-" : sibling.content.value);
  return values;
}

TEST(RestoredObject, IsPutWhereThePresentRulePutsValues) {
  const Object of_lww = ApplyWrite({}, {}, Put({1}, "milk", 100), kLww);
  Object siblings = ApplyWrite({}, {}, Put({1}, "bread"), kSiblings);
  siblings = ApplyWrite(siblings, {}, Put({2}, "eggs"), kSiblings);
  siblings.siblings[1].last_modified_us = 50;

  const Object as_sibling = RestoreObject({}, of_lww, kLwwMult, Terms()).object;
  EXPECT_EQ(as_sibling.timestamp, 0u);
  EXPECT_EQ(ValuesOf(as_sibling), std::set<std::string>{"milk"});
  const Object to_register = RestoreObject({}, siblings, kLww, Terms()).object;
  EXPECT_EQ(to_register.timestamp, 50u);
  EXPECT_EQ(ValuesOf(to_register), std::set<std::string>{"eggs"}) << "the latest";
  EXPECT_EQ(ValuesOf(RestoreObject({}, siblings, kSiblings, Terms()).object), (std::set<std::string>{"bread", "eggs"}));
  EXPECT_EQ(ValuesOf(RestoreObject({}, siblings, kSiblingsOne, Terms()).object), std::set<std::string>{"eggs"});
}

TEST(RestoredObject, ReplacesARegisterAndSiblingsAtOnce) {
  const Object backup = ApplyWrite({}, {}, Put({1}, "milk", 100), kLww);
  Object there = ApplyWrite({}, {}, Put({1}, "jam", 101), kLww);
  there = ApplyWrite(there, {}, Put({2}, "tea", 102), kLwwMult);
  ASSERT_EQ(there.siblings.size(), 2u);
  for (const ConflictRule& rule : {kLww, kLwwMult}) {
    EXPECT_EQ(RestoreObject(there, backup, rule, Terms()).outcome, RestoreOutcome::kKept);
    const Object restored = RestoreObject(there, backup, rule, Terms(/*replace=*/true)).object;
    EXPECT_EQ(ValuesOf(restored), std::set<std::string>{"milk"});
    EXPECT_EQ(Join(there, restored), restored);
    EXPECT_EQ(DecodeObject(EncodeObject(restored)), restored);
    EXPECT_EQ(RestoreObject(restored, backup, rule, Terms(/*replace=*/true)).outcome, RestoreOutcome::kDone);
  }
}

TEST(RestoredObject, SaysWhyNothingIsWritten) {
  const Object milk = ApplyWrite({}, {}, Put({1}, "milk"), kSiblings);
  const Object deleted = ApplyWrite(milk, ContextOf(milk), model::Delete({2}), kSiblings);
  const auto outcome = [&](const Object& there, const Object& backup, bool replace) {
    return RestoreObject(there, backup, kSiblings, Terms(replace)).outcome;
  };
  EXPECT_EQ(outcome(milk, deleted, true), RestoreOutcome::kNoValue);
  EXPECT_EQ(outcome(deleted, milk, false), RestoreOutcome::kRestored);
  EXPECT_EQ(outcome(milk, milk, true), RestoreOutcome::kKept) << "it has the same value";
  Object late = deleted;
  late.siblings[0].last_modified_us = 1001;
  EXPECT_EQ(outcome(late, milk, true), RestoreOutcome::kYounger);
  // In another cluster, equal actors would mean nothing.
  const Object newer = ApplyWrite(milk, ContextOf(milk), Put({1}, "oat milk"), kSiblings);
  EXPECT_EQ(outcome(milk, newer, false), RestoreOutcome::kRestored);
  RestoreTerms elsewhere = Terms();
  elsewhere.same_cluster = false;
  EXPECT_EQ(RestoreObject(milk, newer, kSiblings, elsewhere).outcome, RestoreOutcome::kKept);
}

}  // namespace
}  // namespace dynamo::restored
