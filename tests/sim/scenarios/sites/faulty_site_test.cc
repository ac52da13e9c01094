// A site is trusted with its shared types alone. Here the site c sends what no release sends.
#include <gmock/gmock.h>

#include "node/protocol/reap_messages.h"
#include "tests/lib/test_form.h"
#include "tests/sim/scenarios/sites/shared_sites.h"

namespace dynamo::sim {
namespace {

using google::protobuf::FieldDescriptor;

// The sites a and b share all types. Site c has all of them but `siblings`.
class FaultySite : public SharedSites {
 public:
  explicit FaultySite(std::string_view bug, uint64_t seed = 1)
      : SharedSites(bug, {.sites = 3, .shares = false, .seed = seed}) {
    for (const std::string type : kTypes) Share(type, type == "siblings" ? SiteNames{"a", "b"} : names());
    EXPECT_TRUE(AwaitDecisions());
    CatchUp();
  }

  static peer::Request PutOf(const ObjectKey& key, const Bytes& part) {
    peer::Request request;
    peer::SiteObject& object = *request.mutable_site_put()->add_objects();
    object.set_type(key.type);
    object.set_bucket(key.bucket);
    object.set_key(key.key);
    object.set_proved(kCounterMax);
    if (!part.empty()) object.add_parts(part);
    return request;
  }

  // Whether both sites take, exchange, delete and reap keys of all partitions in the type that c does not have.
  bool OtherTypeWorks() {
    constexpr int kKeys = 24;
    bool works = true;
    for (int i = 0; i < kKeys; ++i) works &= Put(i % 2 == 0 ? "a" : "b", Key(i)) && Put("a", Key(i, "default"));
    world.RunFor(20s);
    for (int i = 0; i < kKeys && works; ++i) works &= Has("a", Key(i)) == true && Has("b", Key(i)) == true;
    for (int i = 0; i < kKeys && works; ++i) Delete("a", Key(i));
    const auto is_left = [](const auto& object) { return ParseStorageKey(object.first).value().type == "siblings"; };
    const auto left = [&] {
      return std::ranges::any_of(sites.at("b").node(0).disk().applied(ColumnFamily::kObjects), is_left) ? "not reaped"
                                                                                                        : "";
    };
    // A site may hold the reaping back for an hour, as its restores do.
    return works && Await(left, 70min).empty();
  }
};

TEST(FaultySite, ItsClaimThatASiteIsStaleStopsOnlyItsTypesUntilItIsRemoved) {
  for (const std::string_view bug : {kNoBug, std::string_view("stale-for-all-sites")}) {
    FaultySite group(bug);
    peer::Request claim = group.PutOf(group.Key(0, "lww"), "");
    claim.mutable_site_put()->mutable_objects(0)->set_needed(1);
    group.Send("c", "a", claim);
    group.world.RunFor(5s);
    EXPECT_FALSE(group.Put("a", group.Key(0, "lww")));
    EXPECT_EQ(group.OtherTypeWorks(), bug == kNoBug);
    Must(group.Change("a", ChangeSites{ChangeSites::Kind::kRemove, "c"}));
    group.world.RunFor(5s);
    EXPECT_EQ(group.Put("a", group.Key(0, "lww")), bug == kNoBug);
  }
}

TEST(FaultySite, CannotMakeASiteDemandAProofThatAThirdOneHasNotMade) {
  for (const std::string_view bug : {kNoBug, std::string_view("proof-of-third-site-is-trusted")}) {
    FaultySite group(bug);
    std::optional<peer::Request> step;
    group.network.watch = [&step](auto&, auto& to, const peer::Request& request) {
      if (to == "b" && request.site_step().kind() == peer::SiteStep::REAP) step = request;
      return 0s;
    };
    group.Put("a", group.Key(0, "lww"));
    group.Delete("a", group.Key(0, "lww"));
    group.AwaitReaping();
    ASSERT_TRUE(step);
    step->mutable_site_step()->clear_proofs();
    ToProto(SiteProofs{{"a", {.needed = kCounterMax / 2}}}, step->mutable_site_step()->mutable_proofs());
    group.Send("c", "b", *step);
    group.world.RunFor(20s);
    EXPECT_EQ(group.OtherTypeWorks(), bug == kNoBug);
  }
}

TEST(FaultySite, ItsHighCountersDoNotReachTheVersionsOfOtherTypes) {
  for (const std::string_view bug : {kNoBug, std::string_view("foreign-counter-raises-floor")}) {
    FaultySite group(bug);
    // Site c reads the actors of a from the keys that they share.
    for (int i = 0; i < 24; ++i) {
      const ObjectKey key = group.Key(i, "redis");
      group.Put("a", key);
      Object tombstone = Must(group.On(group["a"].Get(0, {key, {}}, 10s))).object;
      tombstone.siblings.front() = {
          {tombstone.siblings.front().dot.actor, kCounterMax / 2 + i % 2}, /*tombstone=*/true, 1, {}};
      tombstone.vclock.Add(tombstone.siblings.front().dot);
      for (const char* to : {"a", "b"}) group.Send("c", to, group.PutOf(key, EncodeObject(tombstone)));
      group.Send("a", "c", group.PutOf(key, EncodeObject(tombstone)));
    }
    group.world.RunFor(1min);
    EXPECT_EQ(group.OtherTypeWorks(), bug == kNoBug);
  }
}

// Changes the fields of real messages so that they still decode.
class Mutator {
 public:
  explicit Mutator(uint64_t seed) : rng_(seed) {}

  void Mutate(google::protobuf::Message* message) {
    const google::protobuf::Reflection& access = *message->GetReflection();
    for (int i = 0; i < message->GetDescriptor()->field_count(); ++i) {
      const FieldDescriptor* field = message->GetDescriptor()->field(i);
      const int count = field->is_repeated() ? access.FieldSize(*message, field) : 0;
      if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
        if (!field->is_repeated() && access.HasField(*message, field)) Mutate(access.MutableMessage(message, field));
        for (int j = 0; j < count; ++j) Mutate(access.MutableRepeatedMessage(message, field, j));
      } else if (field->is_repeated() && field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
        if (field->type() == FieldDescriptor::TYPE_STRING) {
          // Text must stay UTF-8 to decode.
          if (count > 0 && rng_.Chance(0.05)) access.SetRepeatedString(message, field, 0, "other");
          continue;
        }
        for (int j = 0; j < count && rng_.Chance(field->name() == "parts" ? 0.8 : 0.05); ++j)
          access.SetRepeatedString(message, field, j, Changed(access.GetRepeatedString(*message, field, j)));
      } else if (!field->is_repeated() && rng_.Chance(0.08)) {
        MutateSingle(message, field);
      }
    }
  }

 private:
  uint64_t Extreme() {
    constexpr uint64_t kEdges[] = {0, 1, 7, 8, UINT32_MAX, kCounterMax / 2, kCounterMax, UINT64_MAX};
    return kEdges[rng_.Below(std::size(kEdges))] - rng_.Below(2);
  }

  void MutateSingle(google::protobuf::Message* message, const FieldDescriptor* field) {
    const google::protobuf::Reflection& access = *message->GetReflection();
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_UINT32: return access.SetUInt32(message, field, static_cast<uint32_t>(Extreme()));
      case FieldDescriptor::CPPTYPE_UINT64: return access.SetUInt64(message, field, Extreme());
      case FieldDescriptor::CPPTYPE_BOOL: return access.SetBool(message, field, rng_.Chance(0.5));
      case FieldDescriptor::CPPTYPE_ENUM: return access.SetEnumValue(message, field, static_cast<int>(rng_.Below(4)));
      default: break;
    }
    // The parser refuses a text that is not UTF-8.
    if (field->type() == FieldDescriptor::TYPE_STRING)
      return access.SetString(message, field, rng_.Chance(0.5) ? "a" : "b");
    if (field->name() == "type") return access.SetString(message, field, SiteGroup::kTypes.at(rng_.Below(5)));
    access.SetString(message, field, Changed(access.GetString(*message, field)));
  }

  // An encoded value keeps a valid checksum.
  Bytes Changed(Bytes bytes) {
    size_t body = 0;
    for (size_t at = 1; at < 4 && at + 8 < bytes.size(); ++at) {
      if (ByteReader(std::string_view(bytes).substr(at)).U64() == Checksum64(bytes.substr(at + 8))) body = at + 8;
    }
    if (bytes.empty() || rng_.Chance(0.05)) return Bytes(rng_.Chance(0.5) ? 0 : 70'000, '\0');
    const size_t at = body + rng_.Below(std::min<size_t>(bytes.size() - body, rng_.Chance(0.8) ? 100 : SIZE_MAX));
    ByteReader old(std::string_view(bytes).substr(at));
    old.Varint();
    Bytes number;
    ByteWriter(&number).Varint(Extreme());
    // Versions occur twice in a value: in its vector and at its sibling.
    const Bytes before = bytes.substr(at - std::min<size_t>(at, 8), std::min<size_t>(at, 8));
    const size_t length = old.ok() ? bytes.size() - at - old.remaining() : 1;
    const size_t twin = before.empty() ? Bytes::npos : bytes.find(before + bytes.substr(at, length), at);
    if (twin != Bytes::npos) bytes.replace(twin + before.size(), length, number);
    bytes.replace(at, length, number);
    if (body == 0) return bytes;
    Bytes checksum;
    ByteWriter(&checksum).U64(Checksum64(std::string_view(bytes).substr(body)));
    return bytes.replace(body - 8, 8, checksum);
  }

  Rng rng_;
};

// Clients at a and c change and delete each kind of value. Their requests may fail, since c damages its own types.
void UseSharedTypes(FaultySite& group) {
  for (int i = 0; i < 8; ++i) {
    SimCluster& site = group[i % 2 == 0 ? "a" : "c"];
    const int key = i / 2 % 2;
    const bool deletes = i >= 6;
    const Bytes padding(key == 0 ? 1 : 40'000, 'x');
    group.Put(i % 2 == 0 ? "a" : "c", group.Key(key, "lww"));
    if (deletes) static_cast<void>(group.On(site.Delete(0, {group.Key(key, "lww"), {}, {}, {}}, 10s)));
    const CrdtChange count{CrdtType::kCounter, deletes ? 0 : 1, {}, {}, deletes},
        add{CrdtType::kSet, 0, std::vector(deletes ? 0 : 1, padding + std::to_string(i)), {}, deletes};
    static_cast<void>(group.On(site.Update(0, {group.Key(key, "counters"), count, {}, {}}, 10s)));
    static_cast<void>(group.On(site.Update(0, {group.Key(key, "sets"), add, {}, {}}, 10s)));
    for (const redis::Command& command : {redis::Command{"hset", "", std::to_string(i), padding}, {"incr", ""}}) {
      const ObjectKey name = redis::ObjectOf(0, command[0] + std::to_string(key));
      static_cast<void>(
          group.On(site.Execute(0, {name, {deletes ? redis::Command{"pexpire", "", "1"} : command}, 2, {}}, 10s)));
    }
    group.world.RunFor(300ms);
  }
  group.world.RunFor(25s);
}

TEST(FaultySite, NoMessageThatDecodesEndsANodeOrStopsAnotherType) {
  const uint64_t seeds = FormOfThisRun() == TestForm::kLong ? 100 : 2;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    FaultySite group(kNoBug, seed);
    std::map<int, std::vector<peer::Request>> seen;
    group.network.watch = [&seen](auto& from, auto& to, const peer::Request& request) {
      if ((from == "c" || to == "c") && !request.has_site_hello()) seen[request.kind_case()].push_back(request);
      return 0s;
    };
    UseSharedTypes(group);
    group["c"].node(0).Crash();
    group["c"].node(0).Start();
    UseSharedTypes(group);
    group.network.watch = nullptr;
    seen[peer::Request::kRestoreLease].emplace_back().mutable_restore_lease()->set_end(true);
    Mutator mutator(seed);
    Rng rng(seed);
    for (int i = 0; i < 1500; ++i) {
      const auto& of_kind = rng.Chance(0.6) ? seen.at(peer::Request::kSitePut)
                                            : std::next(seen.begin(), rng.Between(0, std::ssize(seen) - 1))->second;
      peer::Request request = of_kind[rng.Below(of_kind.size())];
      // A claim that a site is stale would end all further messages, so it comes late.
      mutator.Mutate(&request);
      for (int j = 0; j < request.site_put().objects_size() && i < 1400; ++j) {
        request.mutable_site_put()->mutable_objects(j)->set_proved(kCounterMax);
        request.mutable_site_put()->mutable_objects(j)->clear_needed();
      }

      for (const char* to : {"a", "b"}) group.Send("c", to, request);
      group.world.RunFor(2ms);
      if (i % 500 == 499) UseSharedTypes(group);
    }
    EXPECT_TRUE(group.OtherTypeWorks()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace dynamo::sim
