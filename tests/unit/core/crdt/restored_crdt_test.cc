#include "node/core/crdt/restored_crdt.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <array>
#include <optional>

#include "node/core/crdt/crdt_codec.h"
#include "tests/unit/core/crdt/crdt_testing.h"

namespace dynamo::model {
namespace {

constexpr uint64_t kBegan = 1000;

RestoreTerms DataTerms(bool replace) { return {{99}, kBegan, 0, replace, true}; }

RestoreOutcome OutcomeAt(const CrdtReplica& there, const CrdtReplica& backup, bool replace) {
  return RestoreCrdt(there.state, backup.state, DataTerms(replace)).outcome;
}

CrdtOperation RestoreAt(CrdtReplica& there, const CrdtReplica& backup, bool replace = false) {
  const RestoredCrdt restored = RestoreCrdt(there.state, backup.state, DataTerms(replace));
  EXPECT_EQ(restored.outcome, RestoreOutcome::kRestored);
  EXPECT_EQ(DecodeOperation(EncodeOperation(restored.operation)), restored.operation);
  there.Receive(restored.operation);
  EXPECT_EQ(DecodeState(EncodeState(there.state)), there.state);
  EXPECT_EQ(OutcomeAt(there, backup, replace), RestoreOutcome::kDone);
  return restored.operation;
}

TEST(RestoredCrdt, CounterThatWasDeletedHasTheValueOfTheBackup) {
  CrdtReplica counter(kCounter, 1);
  counter.Increment(5);
  const CrdtReplica backup = counter;
  EXPECT_EQ(OutcomeAt(counter, backup, false), RestoreOutcome::kKept);
  counter.Increment(2);
  counter.Delete();
  CrdtReplica other = counter;
  const CrdtOperation operation = RestoreAt(counter, backup);
  EXPECT_EQ(counter.counter(), 5);
  // A repeated message, also with the state of another replica, adds nothing.
  counter.Receive(operation);
  other.Receive(operation);
  counter.Receive(other);
  EXPECT_EQ(counter.counter(), 5);
  counter.Increment(1);
  EXPECT_EQ(counter.counter(), 6);
}

TEST(RestoredCrdt, ReplacedCounterKeepsIncrementsThatItHasNotSeen) {
  CrdtReplica counter(kCounter, 1);
  counter.Increment(5);
  const CrdtReplica backup = counter;
  EXPECT_EQ(OutcomeAt(counter, backup, true), RestoreOutcome::kKept) << "it has the same value";
  counter.Increment(100);
  CrdtReplica other(kCounter, 2);
  const CrdtOperation concurrent = other.Increment(3);
  RestoreAt(counter, backup, /*replace=*/true);
  EXPECT_EQ(counter.counter(), 5);
  counter.Receive(concurrent);
  EXPECT_EQ(counter.counter(), 8);
}

TEST(RestoredCrdt, SetHasTheElementsOfTheBackup) {
  for (const CrdtType type : {kSet, kGrowOnlySet}) {
    CrdtReplica set(type, 1);
    set.Add({"a", "b"});
    const CrdtReplica backup = set;
    set.Add({"c"});
    EXPECT_EQ(OutcomeAt(set, backup, false), RestoreOutcome::kKept);
    CrdtReplica other(type, 2);
    const CrdtOperation concurrent = other.Add({"d"});
    RestoreAt(set, backup, /*replace=*/true);
    EXPECT_EQ(set.elements(), "a b");
    set.Receive(concurrent);
    EXPECT_EQ(set.elements(), "a b d");
    CrdtReplica empty(type, 3);
    RestoreAt(empty, backup);
    EXPECT_EQ(empty.elements(), "a b");
  }
}

TEST(RestoredCrdt, OlderValueGivesWayToTheBackup) {
  for (const CrdtType type : {kCounter, kSet}) {
    const CrdtChange change = type == kCounter ? Change(1) : Change({"a"});
    CrdtReplica behind(type, 1);
    behind.Write(change);
    CrdtReplica backup = behind;
    backup.actor = {2};
    backup.Write(type == kCounter ? Change(10) : Change({"b"}));
    CrdtReplica changed = behind;
    changed.actor = {3};
    changed.Write(type == kCounter ? Change(100) : Change({"c"}));
    EXPECT_EQ(OutcomeAt(changed, backup, false), RestoreOutcome::kKept) << "the backup has not seen all";
    RestoreTerms elsewhere = DataTerms(false);
    elsewhere.same_cluster = false;
    EXPECT_EQ(RestoreCrdt(behind.state, backup.state, elsewhere).outcome, RestoreOutcome::kKept);
    RestoreAt(behind, backup);
    EXPECT_EQ(ValueOf(behind.state), ValueOf(backup.state));
  }
}

TEST(RestoredCrdt, WhatTheBackupHasIsOlderEvenIfAClockWasAhead) {
  for (const CrdtType type : {kCounter, kSet}) {
    CrdtReplica there(type, 1);
    there.floor = kBegan + 500;
    there.Write(type == kCounter ? Change(8) : Change({"a"}));
    const CrdtReplica backup = there;
    there.actor = {2};
    there.floor = 0;
    there.Write(type == kCounter ? Change(30) : Change({"b"}));
    RestoreAt(there, backup, /*replace=*/true);
    EXPECT_EQ(ValueOf(there.state), ValueOf(backup.state));
  }
}

// A counter or set that three owners change. Dots are times.
struct Changed {
  explicit Changed(CrdtType type) : replica(type, 1) {}

  // Draws changes, and returns what they have added to a counter; nullopt: one of them has deleted it.
  std::optional<int64_t> Change(int most) {
    std::optional<int64_t> added = 0;
    for (int left = *rc::gen::inRange(0, most + 1); left > 0; --left) {
      const uint64_t owner = *rc::gen::inRange(0, 3);
      replica.actor = {1 + owner + (renewed[owner] ? 10 : 0)};
      replica.floor = now;
      now += 2;
      ++changes;
      if (*rc::gen::inRange(0, 10) == 0) {
        replica.Delete();
        added.reset();
      } else if (replica.state.head.type == kCounter) {
        const int64_t by = *rc::gen::inRange(1, 100);
        replica.Increment(by);
        if (added) *added += by;
        incremented += by;
      } else {
        const Bytes element(1, *rc::gen::element('a', 'b', 'c'));
        *rc::gen::arbitrary<bool>() ? replica.Add({element}) : replica.Remove({element});
      }
    }
    return added;
  }

  CrdtReplica replica;
  std::array<bool, 3> renewed{};
  uint64_t now = 1, changes = 0;
  int64_t incremented = 0;
};

RC_GTEST_PROP(RestoredCrdt, ChangesSinceTheRestoreBeganStay, ()) {
  Changed there(*rc::gen::element(kCounter, kSet));
  there.Change(4);
  const CrdtReplica backup = there.replica;
  there.Change(4);
  RestoreTerms terms{{99}, there.now, 0, *rc::gen::arbitrary<bool>(), true};
  // Owners hear of the restore one after another, or not at all.
  there.incremented = 0;
  there.changes = 0;
  there.Change(2);
  const int64_t meanwhile = there.incremented;
  const bool began_at_once = there.changes == 0;
  terms.renewed = there.now;
  for (bool& renewed : there.renewed) renewed = *rc::gen::inRange(0, 4) > 0;
  const CrdtReplica before = there.replica;
  there.changes = 0;
  const std::optional<int64_t> added = there.Change(4);

  const RestoredCrdt restored = RestoreCrdt(there.replica.state, backup.state, terms);
  const bool is_counter = before.state.head.type == kCounter;
  if (restored.outcome == RestoreOutcome::kRestored) {
    there.replica.Receive(restored.operation);
    RC_ASSERT(added.has_value());
    RC_ASSERT(is_counter || there.changes == 0);
    RC_ASSERT(there.replica.elements() == backup.elements());
    const int64_t kept = there.replica.counter() - backup.counter();
    RC_ASSERT(kept >= *added);
    RC_ASSERT(kept <= *added + meanwhile);
  } else if (terms.replace && is_counter && added && began_at_once && std::ranges::count(there.renewed, true) == 3) {
    // Counters that are always busy are restored, too.
    RC_ASSERT(backup.state.head.absent() || before.state.head.absent() || before.counter() == backup.counter());
  }
}

TEST(RestoredCrdt, ValueThatTheBackupLacksIsNotRemoved) {
  CrdtReplica set(kSet, 1);
  set.Add({"a"});
  EXPECT_EQ(OutcomeAt(set, CrdtReplica(kSet, 2), true), RestoreOutcome::kNoValue);
}

}  // namespace
}  // namespace dynamo::model
