// The rules of docs/dev/global-tables.md that the procedures keep.
#include "tests/sim/planted_bug.h"
#include "tests/sim/scenarios/global/test_replica.h"

namespace dynamo::table {
namespace {

constexpr WallMicros kSecond = TestReplica::kSecond;

// eu has made the table, and us is its replica. ap is not listed yet.
struct ThreeSites {
  TestReplica eu{1, {}}, us{2, {1}}, ap{3, {1, 2}};

  ThreeSites() { Join({&eu, &us}); }
  void Exchange() { ExchangeAll({&eu, &us}); }
  void AddThird() { Join({&eu, &us, &ap}); }
};

void ExchangeHoldsOnlyWithout(std::string_view bug, bool (*holds)(ThreeSites&)) {
  for (const std::string_view planted : {bug, sim::kNoBug}) {
    sim::planted_bug = planted;
    ThreeSites sites;
    EXPECT_EQ(holds(sites), planted == sim::kNoBug) << "planted: " << planted;
  }
}

WriteItem Prepared(const std::string& key, const std::string& value) {
  return {.item = TestReplica::ItemOf(key, value), .part_of = PartOf{{HashOf("token"), /*attempt=*/7}}};
}

TEST(Exchange, UpdateOfAFastSitesItemWins) {
  ExchangeHoldsOnlyWithout("stamp-below-item", [](ThreeSites& s) {
    s.us.now += 100 * kSecond;
    s.us.Put("k", "first");
    s.Exchange();
    s.eu.Put("k", "second");
    s.Exchange();
    return s.us.Get("k") == "second";
  });
}

TEST(Exchange, FormerLeaderDoesNotSetACursorBack) {
  ExchangeHoldsOnlyWithout("cursor-of-former-leader", [](ThreeSites& s) {
    const Acknowledge late{s.eu.id(), s.us.id(), s.eu.CursorOf(s.us), s.eu.leader_epoch++};
    s.eu.Put("k", "new");
    s.Exchange();
    return !s.eu.Run(late) && s.eu.CursorOf(s.us).value_or(ReplicationProgress()).through == s.eu.record().end;
  });
}

TEST(Exchange, WriteAfterAPurgeWinsAgainstTheDeleteMarkerElsewhere) {
  ExchangeHoldsOnlyWithout("stamp-below-purged", [](ThreeSites& s) {
    s.eu.now += 100 * kSecond;
    s.eu.Delete("k");
    s.Exchange();
    s.eu.Purge();
    s.eu.now -= 100 * kSecond;
    s.eu.Put("k", "new");
    s.Exchange();
    return s.us.Get("k") == "new";
  });
}

TEST(Exchange, NewReplicaWritesAboveTheDeleteMarkersThatItNeverGot) {
  ExchangeHoldsOnlyWithout("purged-time-stays", [](ThreeSites& s) {
    const WallMicros deleted = s.eu.now = s.us.now += 100 * kSecond;
    s.eu.Delete("k");
    s.Exchange();
    s.eu.Purge();
    s.us.Purge();
    s.AddThird();
    s.ap.Put("k", "new");
    return s.ap.objects[s.ap.NameOf("k")].siblings.front().last_modified_us > deleted;
  });
}

TEST(Exchange, EqualTimesEndEqual) {
  ThreeSites s;
  s.eu.Put("k", "of eu");
  s.us.Put("k", "of us");
  s.eu.Put("deleted", "value");
  s.us.Delete("deleted");
  s.Exchange();
  EXPECT_EQ(s.eu.Get("k"), s.us.Get("k"));
  EXPECT_EQ(s.eu.Get("deleted"), "absent");
  EXPECT_EQ(s.us.Get("deleted"), "absent");
}

TEST(Exchange, BeginsOnlyAfterOlderLocks) {
  ExchangeHoldsOnlyWithout("exchange-ignores-locks", [](ThreeSites&) {
    TestReplica local(0, {});
    Must(local.Write(Prepared("k", "without a stamp")));
    local.schema.replica = {1, ReplicaPhase::kActive};
    const bool waits = !local.Adopt({1, 2});
    const uint64_t item = LockedItem(local.NameOf("k"));
    Must(local.Run(Finish{7, item, /*applies=*/true}, {local.layout.Prepared(local.partition(), 7, item)}));
    return waits && local.Adopt({1, 2});
  });
}

TEST(Exchange, FinishAsksForTheRecordOfItsLock) {
  ThreeSites s;
  Must(s.eu.Write(Prepared("k", "committed")));
  const Finish finish{7, LockedItem(s.eu.NameOf("k")), /*applies=*/true};
  const KeyName prepared = s.eu.layout.Prepared(s.eu.partition(), 7, finish.item);
  EXPECT_EQ(Must(s.eu.Run(finish, {prepared})).needs, s.eu.id());
  EXPECT_FALSE(Must(s.eu.Run(finish, {prepared, s.eu.layout.RecordOf(s.eu.id(), s.eu.partition())})).needs);
  s.Exchange();
  EXPECT_EQ(s.us.Get("k"), "committed");
}

TEST(Exchange, NewExpiryKeepsTheStamp) {
  ExchangeHoldsOnlyWithout("new-expiry-is-a-write", [](ThreeSites& s) {
    Must(s.eu.Write({.item = TestReplica::ItemOf("k", "first", /*ttl=*/2'000'000'000)}));
    s.Exchange();
    s.us.now += kSecond;
    s.us.Put("k", "second");
    s.eu.now += 2 * kSecond;
    s.eu.schema.ttl_attribute.clear();
    Must(s.eu.Run(Sweep(), {}, s.eu.layout.Segment(s.eu.schema, nullptr)));
    s.Exchange();
    return s.eu.Get("k") == "second";
  });
}

TEST(Exchange, RenewalWinsAgainstALaterExpiry) {
  ExchangeHoldsOnlyWithout("expiry-has-own-stamp", [](ThreeSites& s) {
    for (const char* key : {"renewed", "left"})
      Must(s.eu.Write({.item = TestReplica::ItemOf(key, "first", s.eu.now / kSecond + 5)}));
    s.Exchange();
    s.us.now += kSecond;
    s.us.Put("renewed", "second");
    s.eu.now += 10 * kSecond;
    for (const char* key : {"renewed", "left"})
      Must(s.eu.Write({.kind = WriteItem::Kind::kExpire, .item = TestReplica::ItemOf(key), .expired_by = s.eu.now}));
    EXPECT_EQ(s.eu.Get("renewed"), "absent");
    s.Exchange();
    EXPECT_EQ(s.us.Get("left"), "absent");
    return s.eu.Get("renewed") == "second" && s.us.Get("renewed") == "second";
  });
}

TEST(Exchange, OutboxHasALimitAndAWalkMakesUpForIt) {
  ExchangeHoldsOnlyWithout("outbox-grows", [](ThreeSites& s) {
    s.eu.Put("deleted", "value");
    s.Exchange();
    s.eu.outbox_bytes_max = 1000;
    s.eu.Delete("deleted");
    for (int i = 0; i < 50; ++i) s.eu.Put(std::to_string(i), "value");
    const bool is_limited = s.eu.record().end - s.eu.record().floor <= 1000;
    s.Exchange();
    EXPECT_EQ(s.us.Get("deleted"), "absent");
    EXPECT_EQ(s.us.Get("0"), "value");
    return is_limited;
  });
}

TEST(Exchange, EqualPagesCrossAsHashes) {
  ThreeSites s;
  s.eu.Put("k", "value");
  s.Exchange();
  for (TestReplica* const replica : {&s.eu, &s.us}) replica->Adopt({2, 1});
  size_t hashes = 0;
  for (int batches = 0; batches < 4; ++batches) {
    const Batch batch = Must(s.eu.Read(s.us.id(), s.eu.CursorOf(s.us)));
    EXPECT_TRUE(batch.entries.empty());
    hashes += batch.page.has_value();
    s.eu.SendOne(&s.us);
  }
  EXPECT_EQ(hashes, 1);
  EXPECT_EQ(s.eu.CursorOf(s.us)->backfill, "");
}

// ap is lost after its delete marker has reached only us, which then purges the delete marker.
TEST(Exchange, DeleteMarkerThatArrivesIsPassedOn) {
  ExchangeHoldsOnlyWithout("grave-not-passed-on", [](ThreeSites& s) {
    s.eu.Put("k", "value");
    s.AddThird();
    s.ap.now = s.us.now += kSecond;
    s.ap.Delete("k");
    s.ap.SendAll(&s.us);
    s.us.Purge();
    for (TestReplica* const replica : {&s.eu, &s.us}) replica->Adopt({1, 2});
    s.Exchange();
    return s.eu.Get("k") == "absent" && s.us.Get("k") == "absent";
  });
}

TEST(Exchange, DeleteMarkerStaysUntilAllHaveIt) {
  ExchangeHoldsOnlyWithout("purge-awaits-one", [](ThreeSites& s) {
    s.eu.Put("k", "value");
    s.AddThird();
    s.eu.now += kSecond;
    s.eu.Delete("k");
    s.eu.SendAll(&s.us);
    s.eu.Purge();
    s.eu.SendAll(&s.ap);
    return s.ap.Get("k") == "absent";
  });
}

TEST(Exchange, DeleteMarkerOfTheFutureStays) {
  ThreeSites s;
  s.us.now += 100 * kSecond;
  s.us.Delete("k");
  s.Exchange();
  s.eu.Purge();
  EXPECT_EQ(s.eu.record().purged, 0);
}

TEST(Exchange, DelayedBatchBringsNothingBack) {
  ExchangeHoldsOnlyWithout("old-batch-passes", [](ThreeSites& s) {
    s.us.Put("k", "value");
    const Batch delayed = Must(s.us.Read(s.eu.id(), s.us.CursorOf(s.eu)));
    s.eu.now += kSecond;
    s.eu.Delete("k");
    s.eu.SendAll(&s.us);
    s.eu.Purge();
    Must(s.eu.Receive(s.us.id(), delayed));
    return s.eu.Get("k") == "absent";
  });
}

// us knows of ap, and eu does not.
TEST(Exchange, DeleteMarkerIsNotPurgedBehindANewReplica) {
  ExchangeHoldsOnlyWithout("lists-may-differ", [](ThreeSites& s) {
    s.eu.Put("k", "value");
    s.Exchange();
    s.us.Adopt({1, 2, 3});
    s.eu.now += kSecond;
    s.eu.Delete("k");
    s.eu.SendAll(&s.us);
    s.eu.Purge();
    return s.eu.record().purged == 0;
  });
}

TEST(Exchange, WriteOfALostSiteReachesAllThatRemain) {
  ExchangeHoldsOnlyWithout("new-list-begins-no-walk", [](ThreeSites& s) {
    s.AddThird();
    s.ap.Put("k", "value");
    s.ap.SendAll(&s.us);
    for (TestReplica* const replica : {&s.eu, &s.us}) replica->Adopt({1, 2});
    s.Exchange();
    return s.eu.Get("k") == "value";
  });
}

// The only source of two new replicas is lost.
TEST(Exchange, EmptyReplicasDoNotSeedEachOther) {
  ExchangeHoldsOnlyWithout("unseeded-replica-walks", [](ThreeSites&) {
    TestReplica us{2, {1}}, ap{3, {1, 2}};
    Join({&us, &ap});
    return !us.record().seeded && !ap.record().seeded;
  });
}

TEST(Exchange, ReplicaThatHasLostASentWriteIsStale) {
  ExchangeHoldsOnlyWithout("witness-is-ignored", [](ThreeSites& s) {
    const TestReplica snapshot = s.eu;
    s.eu.Put("k", "value");
    s.Exchange();
    s.eu = snapshot;
    s.us.SendOne(&s.eu);
    return !s.eu.Write({.item = TestReplica::ItemOf("other")});
  });
}

TEST(Exchange, RepeatedPositionsDoNotHideALoss) {
  ExchangeHoldsOnlyWithout("lives-are-equal", [](ThreeSites& s) {
    const TestReplica snapshot = s.eu;
    s.eu.Put("a", "lost");
    s.Exchange();
    s.eu = snapshot;
    ++s.eu.leader_epoch;
    s.eu.Put("b", "counts as sent");
    s.eu.SendOne(&s.us);
    return s.eu.record().stale;
  });
}

TEST(Exchange, ReplicaThatHasLostOnlyArrivalsCatchesUp) {
  ThreeSites s;
  const TestReplica snapshot = s.us;
  s.eu.Put("k", "value");
  s.eu.SendAll(&s.us);
  s.us = snapshot;
  ++s.us.leader_epoch;
  s.Exchange();
  EXPECT_FALSE(s.us.record().stale);
  EXPECT_EQ(s.us.Get("k"), "value");
}

TEST(Exchange, ReplicaThatHasLostAPurgedDeleteMarkerIsStale) {
  ExchangeHoldsOnlyWithout("needed-is-ignored", [](ThreeSites& s) {
    s.eu.Put("k", "value");
    s.Exchange();
    const TestReplica snapshot = s.us;
    s.eu.now += kSecond;
    s.eu.Delete("k");
    s.eu.SendAll(&s.us);
    s.eu.Purge();
    s.us = snapshot;
    s.eu.SendAll(&s.us);
    return s.us.record().stale;
  });
}

TEST(Exchange, AcceptedLossMakesStale) {
  ExchangeHoldsOnlyWithout("loss-is-ignored", [](ThreeSites& s) {
    s.us.version += consistent::Version{1} << 40;
    return s.us.record().stale;
  });
}

// us has lost a deletion, and only eu can tell.
TEST(Exchange, StaleReplicaFillsNoNewOne) {
  ExchangeHoldsOnlyWithout("walk-awaits-no-list", [](ThreeSites& s) {
    s.eu.Put("k", "value");
    s.Exchange();
    const TestReplica snapshot = s.us;
    s.us.Delete("k");
    s.Exchange();
    s.us = snapshot;
    for (TestReplica* const replica : {&s.us, &s.ap}) replica->Adopt({1, 2, 3});
    s.us.SendAll(&s.ap);
    return s.ap.Get("k") == "absent";
  });
}

// The item is deleted after the backfill has passed the delete markers.
TEST(Exchange, ProofAwaitsTheDeletionsDuringTheBackfill) {
  ExchangeHoldsOnlyWithout("proof-at-end-of-walk", [](ThreeSites&) {
    TestReplica eu{1, {}}, us{2, {1}};
    for (TestReplica* const replica : {&eu, &us}) replica->Adopt({1, 2});
    eu.Put("k", "value");
    for (int batches = 0; batches < 2; ++batches) eu.SendOne(&us);
    eu.Delete("k");
    eu.SendOne(&us, /*with_outbox=*/false);
    EXPECT_EQ(eu.CursorOf(us)->backfill, "");
    const bool waits = !us.record().seeded;
    eu.SendOne(&us);
    return waits && us.record().seeded;
  });
}

TEST(Exchange, RefusesMalformedBatchesWhole) {
  const std::vector<void (*)(Batch*)> faults = {
      [](Batch* batch) { batch->entries.back().item = TestReplica::ItemOf("another key"); },
      [](Batch* batch) { batch->entries.back().item = ItemWith({{"pk", Text("p")}}); },
      [](Batch* batch) { batch->entries.back().item = TestReplica::ItemOf("b", std::string(kItemSizeMax, 'x')); },
      [](Batch* batch) { batch->entries.back() = {batch->entries.back().key + "x"}; },
      [](Batch* batch) { batch->entries.back().time = UINT64_MAX; },
      [](Batch* batch) { batch->purged = UINT64_MAX; },
      [](Batch* batch) { batch->progress.backfill = "d" + std::string(1 << 20, 'x'); },
      [](Batch* batch) { batch->progress.complete_through = batch->progress.through + 1; }};
  ThreeSites s;
  s.eu.Put("a", "value");
  s.eu.Put("b", "value");
  for (const auto fault : faults) {
    Batch batch = Must(s.eu.Read(s.us.id(), s.eu.CursorOf(s.us)));
    fault(&batch);
    const Result<Arrived> arrived = s.us.Receive(s.eu.id(), batch);
    EXPECT_TRUE(!arrived && arrived.error().code == Errc::kInvalidArgument);
    EXPECT_EQ(s.us.Get("a"), "absent");
  }
}

}  // namespace
}  // namespace dynamo::table
