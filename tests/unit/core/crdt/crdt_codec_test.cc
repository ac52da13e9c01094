// The encodings of counters and sets are canonical, and a single wrong bit is detected.
#include "node/core/crdt/crdt_codec.h"

#include <gtest/gtest.h>

#include <functional>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "tests/unit/core/crdt/crdt_testing.h"

namespace dynamo {
namespace {

using model::Change;
using model::CrdtReplica;
using model::kCounter;
using model::kGrowOnlySet;
using model::kSet;

struct Samples {
  std::vector<CrdtState> states;
  std::vector<CrdtOperation> operations;
};

// Values of all types, with gaps, superseded dots and removed parts.
Samples SampleValues() {
  Samples samples;
  for (const CrdtType type : {kCounter, kSet, kGrowOnlySet}) {
    CrdtReplica a(type, 1), b(type, ~uint64_t{0});
    samples.states.push_back(a.state);
    const auto change = [&](CrdtReplica& by, CrdtChange what) {
      samples.operations.push_back(by.Write(std::move(what)));
      samples.states.push_back(by.state);
    };
    const bool counter = type == kCounter;
    a.floor = 200;
    change(a, counter ? Change(-5) : Change({"", "x", std::string(200, 'y')}));
    change(a, counter ? Change(int64_t{1} << 40) : Change({"x", "z"}));
    b.Receive(samples.operations.back());
    change(b, counter ? Change(3) : type == kSet ? Change({"w"}, {"x", "missing"}) : Change({"w", "x"}));
    change(a, model::Deletion());
    change(a, counter ? Change(1) : Change({"x"}));
    b.Receive(samples.operations.back());
    samples.states.push_back(b.state);
  }
  return samples;
}

// The result of a decoder: an error must be kCorrupt.
template <class T>
bool Decodes(const Result<T>& decoded) {
  EXPECT_TRUE(decoded || decoded.error().code == Errc::kCorrupt);
  return decoded.has_value();
}

bool DecodesAnything(std::string_view encoded) {
  const bool part = Decodes(CrdtPartOf(encoded)), state = Decodes(DecodeState(encoded));
  const bool head = Decodes(DecodeHead(encoded)), operation = Decodes(DecodeOperation(encoded));
  const Bytes good = EncodeState({});
  return part || state || head || operation || Decodes(JoinEncodedCrdts(encoded, good)) ||
         Decodes(JoinEncodedCrdts(good, encoded));
}

std::vector<Bytes> SampleEncodings() {
  std::vector<Bytes> all;
  const Samples samples = SampleValues();
  for (const CrdtState& state : samples.states) {
    all.push_back(EncodeState(state));
    all.push_back(EncodeHead(state.head));
  }
  for (const CrdtOperation& operation : samples.operations) all.push_back(EncodeOperation(operation));
  return all;
}

TEST(DataCodec, DecodesWhatItEncoded) {
  const Samples samples = SampleValues();
  for (const CrdtState& state : samples.states) {
    const Bytes encoded = EncodeState(state), head = EncodeHead(state.head);
    EXPECT_EQ(DecodeState(encoded), state);
    EXPECT_EQ(DecodeHead(encoded), state.head);
    EXPECT_EQ(DecodeHead(head), state.head);
    EXPECT_EQ(CrdtPartOf(encoded), CrdtPart::kState);
    EXPECT_EQ(CrdtPartOf(head), CrdtPart::kHead);
    EXPECT_EQ(CheckCrdt(encoded), !state.head.absent());
    EXPECT_EQ(CheckCrdt(head), !state.head.absent());
    for (const auto& [element, dots] : state.elements) EXPECT_EQ(DecodeElementDots(EncodeElementDots(dots)), dots);
  }
  for (const CrdtOperation& operation : samples.operations) {
    const Bytes encoded = EncodeOperation(operation);
    EXPECT_EQ(DecodeOperation(encoded), operation);
    EXPECT_EQ(CheckCrdt(encoded), true);
    EXPECT_EQ(CrdtPartOf(encoded), CrdtPart::kOperation);
  }
}

TEST(DataCodec, EachPartDecodesOnlyAsWhatItIs) {
  const CrdtReplica set(kSet, 1);
  const Bytes head = EncodeHead(set.state.head), operation = EncodeOperation(set.Create(Change({"x"})).value());
  EXPECT_FALSE(Decodes(DecodeState(head)));
  EXPECT_FALSE(Decodes(DecodeOperation(head)));
  EXPECT_FALSE(Decodes(DecodeState(operation)));
  EXPECT_FALSE(Decodes(DecodeHead(operation)));
  EXPECT_FALSE(Decodes(DecodeOperation(EncodeState(set.state))));
}

TEST(DataCodec, IsToldFromOtherObjects) {
  for (const Bytes& encoded : SampleEncodings()) EXPECT_TRUE(IsCrdt(encoded));
  EXPECT_FALSE(IsCrdt(""));
  EXPECT_FALSE(IsCrdt("\1"));
  EXPECT_FALSE(IsCrdt("\2"));
}

TEST(DataCodec, DetectsTruncationExtensionAndEachFlippedBit) {
  for (const Bytes& encoded : SampleEncodings()) {
    for (size_t size = 0; size < encoded.size(); ++size) ASSERT_FALSE(DecodesAnything(encoded.substr(0, size)));
    ASSERT_FALSE(DecodesAnything(encoded + '\0'));
    for (size_t bit = 0; bit < 8 * encoded.size(); ++bit) {
      Bytes flipped = encoded;
      flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
      ASSERT_FALSE(Decodes(CheckCrdt(flipped)));
    }
  }
}

// What follows the version and the checksum, with a valid checksum, as a broken or malicious peer could send it.
Bytes WithValidChecksum(std::string_view body) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(3);
  out.U64(Checksum64(body));
  out.Raw(body);
  return encoded;
}

// Even with a valid checksum the encoding must be canonical.
TEST(DataCodec, EncodingIsCanonical) {
  Rng random(1);
  int decoded = 0;
  for (const Bytes& encoded : SampleEncodings()) {
    ASSERT_EQ(WithValidChecksum(encoded.substr(9)), encoded);
    for (int i = 0; i < 100; ++i) {
      Bytes body = encoded.substr(9);
      const size_t at = random.Below(body.size());
      switch (random.Below(3)) {
        case 0: body[at] = static_cast<char>(random.Below(256)); break;
        case 1: body.erase(at, 1); break;
        default: body.insert(at, 1, static_cast<char>(random.Below(3)));
      }
      const Bytes changed = WithValidChecksum(body);
      const auto state = DecodeState(changed);
      const auto head = DecodeHead(changed);
      const auto operation = DecodeOperation(changed);
      ASSERT_TRUE(!state || EncodeState(*state) == changed);
      ASSERT_TRUE(!head || CrdtPartOf(changed) != CrdtPart::kHead || EncodeHead(*head) == changed);
      ASSERT_TRUE(!operation || EncodeOperation(*operation) == changed);
      decoded += state || head || operation ? 1 : 0;
    }
  }
  EXPECT_GT(decoded, 100);
}

TEST(DataCodec, RejectsStatesThatNoOperationsGive) {
  CrdtReplica set(kSet, 1);
  set.Add({"x"});
  const auto decodes = [&](const std::function<void(CrdtState&)>& change) {
    CrdtState state = set.state;
    change(state);
    return Decodes(DecodeState(EncodeState(state)));
  };
  EXPECT_TRUE(decodes([](CrdtState&) {}));
  EXPECT_FALSE(decodes([](CrdtState& state) { state.elements.clear(); }));
  EXPECT_FALSE(decodes([](CrdtState& state) { ++state.head.bytes; }));
  EXPECT_FALSE(decodes([](CrdtState& state) { state.head.applied = {}; }));
  EXPECT_FALSE(decodes([](CrdtState& state) { state.head.superseded.Add(Dot{{1}, 1}); }));
  EXPECT_TRUE(decodes([](CrdtState& state) { state.head.superseded.Add(Dot{{1}, 2}); }));
  EXPECT_FALSE(decodes([](CrdtState& state) {
    state.elements["y"] = {};
    Summarize(state.elements, &state.head);
  }));
}

TEST(DataCodec, RejectsImpossibleCounterEntries) {
  const auto decodes = [](const std::vector<CounterEntry>& counter) {
    CrdtHead head;
    head.counter = counter;
    return Decodes(DecodeHead(EncodeHead(head)));
  };
  EXPECT_TRUE(decodes({{{1}, 2, 3, -4, 3, -4}, {{2}, 1, kCounterMax, 5, 0, 0}}));
  EXPECT_FALSE(decodes({{{2}, 1, 1, 1, 0, 0}, {{1}, 1, 1, 1, 0, 0}}));  // Out of order.
  EXPECT_FALSE(decodes({{{1}, 1, 1, 1, 0, 0}, {{1}, 1, 1, 1, 0, 0}}));
  EXPECT_FALSE(decodes({{{0}, 1, 1, 1, 0, 0}}));
  EXPECT_FALSE(decodes({{{1}, 0, 1, 1, 0, 0}}));
  EXPECT_FALSE(decodes({{{1}, 2, 1, 1, 0, 0}}));
  EXPECT_FALSE(decodes({{{1}, 1, kCounterMax + 1, 1, 0, 0}}));
  EXPECT_FALSE(decodes({{{1}, 1, 2, 1, 3, 1}}));  // More is removed than there was.
  EXPECT_FALSE(decodes({{{1}, 2, 3, 1, 1, 1}}));
  EXPECT_FALSE(decodes({{{1}, 1, 1, 1, 0, 1}}));
}

TEST(DataCodec, RejectsImpossibleOperations) {
  const CrdtOperation good{kSet, {{1}, 4, 5}, {}, {{"x", 5, {}}, {"y", 0, {{{2}, 1}}}}, {}};
  const auto decodes = [&](const std::function<void(CrdtOperation&)>& change) {
    CrdtOperation operation = good;
    change(operation);
    return Decodes(DecodeOperation(EncodeOperation(operation)));
  };
  EXPECT_TRUE(decodes([](CrdtOperation&) {}));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.dots.actor = {}; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.dots.first = 0; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.dots.last = kCounterMax + 1; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.dots.last = 3; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.elements[0].added = 3; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.elements[0].added = 6; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { std::swap(operation.elements[0], operation.elements[1]); }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.elements[1].element = "x"; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.elements[0].superseded = {{{3}, 1}, {{2}, 1}}; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.type = kCounter; }));
  EXPECT_FALSE(decodes([](CrdtOperation& operation) { operation.counter = {{{1}, 5, 5, 1, 0, 0}}; }));
}

TEST(DataCodec, RejectsElementsWithoutDotsAndOfOtherFormats) {
  EXPECT_FALSE(Decodes(DecodeElementDots(EncodeElementDots({}))));
  Bytes encoded = EncodeElementDots({{{1}, 1}});
  EXPECT_FALSE(Decodes(DecodeElementDots(encoded + '\0')));
  encoded[0] = 1;
  EXPECT_FALSE(Decodes(DecodeElementDots(encoded)));
  EXPECT_FALSE(Decodes(DecodeElementDots("")));
}

TEST(DataCodec, ComparesTheOperationsThatStatesInclude) {
  CrdtReplica a(kSet, 1), b(kSet, 2);
  const Bytes nothing = SeenOf(EncodeState(a.state));
  a.Add({"x"});
  const Bytes of_a = SeenOf(EncodeState(a.state));
  b.Add({"x"});
  const Bytes of_b = SeenOf(EncodeHead(b.state.head));
  b.Receive(a);
  const Bytes of_both = SeenOf(EncodeHead(b.state.head));
  EXPECT_TRUE(HasSeen(of_both, of_a) && HasSeen(of_both, of_b) && HasSeen(of_a, of_a) && HasSeen(of_a, nothing));
  EXPECT_FALSE(HasSeen(of_a, of_b) || HasSeen(of_a, of_both) || HasSeen(nothing, of_a));
  EXPECT_FALSE(HasSeen(of_both + '\0', of_a) || HasSeen(of_both, of_a.substr(1)) || HasSeen(of_both, ""));
  EXPECT_EQ(SeenOf("damaged"), "");
}

TEST(DataCodec, TellsWhichOperationIncludesAnother) {
  CrdtReplica counter(kCounter, 1), set(kSet, 1);
  const Bytes first = EncodeOperation(counter.Increment(1)), deletion = EncodeOperation(counter.Delete());
  const Bytes last = EncodeOperation(counter.Increment(2));
  EXPECT_TRUE(IncludesOperation(last, first) && IncludesOperation(last, deletion) && IncludesOperation(last, last));
  EXPECT_FALSE(IncludesOperation(first, last));
  EXPECT_FALSE(IncludesOperation(last, EncodeOperation(CrdtReplica(kCounter, 2).Increment(1))));
  EXPECT_FALSE(IncludesOperation(last, EncodeState(counter.state)));
  const Bytes add = EncodeOperation(set.Add({"x"})), remove = EncodeOperation(set.Remove({"x"}));
  EXPECT_FALSE(IncludesOperation(remove, add));
}

TEST(JoinEncodedCrdts, JoinsStatesAndAppliesOperations) {
  CrdtReplica a(kSet, 1), b(kSet, 2);
  a.Add({"x"});
  const Bytes before = EncodeState(b.state);
  const Bytes operation = EncodeOperation(b.Add({"y"}));
  const Bytes after = EncodeState(b.state);
  EXPECT_EQ(JoinEncodedCrdts(before, operation), after);
  EXPECT_EQ(JoinEncodedCrdts(operation, after), after);
  EXPECT_EQ(JoinEncodedCrdts(EncodeState(a.state), after), EncodeState(Join(a.state, b.state)));
  EXPECT_FALSE(Decodes(JoinEncodedCrdts(operation, operation)));
  EXPECT_FALSE(Decodes(JoinEncodedCrdts(after, EncodeHead(a.state.head))));
}

TEST(JoinEncodedCrdts, RejectsValuesOfDifferentTypes) {
  CrdtReplica counter(kCounter, 1);
  const Bytes increment = EncodeOperation(counter.Increment(1));
  const Bytes set = EncodeState(CrdtReplica(kSet, 2).state);
  EXPECT_FALSE(Decodes(JoinEncodedCrdts(set, increment)));
  EXPECT_FALSE(Decodes(JoinEncodedCrdts(set, EncodeState(counter.state))));
}

TEST(DigestOfCrdt, IsTheSameForAStateAndItsHead) {
  const Samples samples = SampleValues();
  for (const CrdtState& state : samples.states) {
    EXPECT_EQ(DigestOfCrdt(EncodeState(state)), DigestOfCrdt(EncodeHead(state.head)));
    for (const CrdtState& other : samples.states) {
      EXPECT_EQ(DigestOfCrdt(EncodeState(state)) == DigestOfCrdt(EncodeState(other)), state == other);
    }
  }
}

}  // namespace
}  // namespace dynamo
