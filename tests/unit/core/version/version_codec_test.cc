// The encodings of objects and contents are canonical, and a single wrong bit is detected.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <functional>

#include "node/core/values/encoded_value.h"
#include "node/core/version/content_codec.h"
#include "node/core/version/object.h"
#include "tests/unit/core/version/version_generators.h"

namespace dynamo {
namespace {

using model::AnyContent;
using model::AnyObject;
using model::AnyRichObject;
using model::Delete;
using model::Pick;
using model::Put;

// Any body with a valid checksum, which a broken or malicious peer could send.
Bytes WithValidChecksum(const std::function<void(ByteWriter&)>& write_body, uint8_t version = 1) {
  Bytes body;
  ByteWriter body_writer(&body);
  write_body(body_writer);
  Bytes out;
  ByteWriter writer(&out);
  writer.U8(version);
  writer.U64(Checksum64(body));
  writer.Raw(body);
  return out;
}

void WriteDot(ByteWriter& out, uint64_t actor, uint64_t counter) {
  out.U64(actor);
  out.Varint(counter);
}

void WriteTombstone(ByteWriter& out, uint64_t actor, uint64_t counter) {
  WriteDot(out, actor, counter);
  out.U8(1);
  out.Varint(99);
}

void ExpectCorrupt(std::string_view encoded) {
  const auto object = DecodeObject(encoded);
  ASSERT_FALSE(object);
  EXPECT_EQ(object.error().code, Errc::kCorrupt);
  const auto header = DecodeValueHeader(encoded);
  ASSERT_FALSE(header);
  EXPECT_EQ(header.error().code, Errc::kCorrupt);
  const Bytes good = EncodeObject(ApplyWrite({}, {}, Put({1}, "v")));
  EXPECT_FALSE(JoinEncoded(encoded, good));
  EXPECT_FALSE(JoinEncoded(good, encoded));
}

RC_GTEST_PROP(ObjectCodec, DecodesWhatItEncoded, ()) {
  const Object object = *AnyRichObject();
  const Bytes encoded = EncodeObject(object);
  RC_ASSERT(DecodeObject(encoded) == object);
  RC_ASSERT(DecodeValueHeader(encoded) == HeaderOf(object));
  RC_ASSERT(HasValue(encoded) == (!object.never_written() && !object.deleted()));
}

TEST(ObjectCodec, HasAValueUnlessNothingIsThere) {
  EXPECT_FALSE(HasValue(""));
  EXPECT_TRUE(HasValue("damaged"));
}

RC_GTEST_PROP(ObjectCodec, EqualBytesAreEqualObjects, ()) {
  const Object a = *AnyObject(), b = *AnyObject();
  RC_ASSERT((EncodeObject(a) == EncodeObject(b)) == (a == b));
  RC_ASSERT((DigestOf(EncodeObject(a)) == Hash128{}) == a.never_written());
}

RC_GTEST_PROP(ObjectCodec, DetectsEveryFlippedBit, ()) {
  const Bytes encoded = EncodeObject(*AnyRichObject());
  for (size_t bit = 0; bit < 8 * encoded.size(); ++bit) {
    Bytes flipped = encoded;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    RC_ASSERT(!DecodeObject(flipped));
    RC_ASSERT(!DecodeValueHeader(flipped));
  }
}

RC_GTEST_PROP(ObjectCodec, DetectsTruncationAndExtension, ()) {
  const Bytes encoded = EncodeObject(*AnyRichObject());
  for (size_t size = 0; size < encoded.size(); ++size) RC_ASSERT(!DecodeObject(encoded.substr(0, size)));
  RC_ASSERT(!DecodeObject(encoded + '\0'));
  RC_ASSERT(!DecodeObject(encoded + encoded));
}

// Even with a valid checksum the encoding must be canonical.
RC_GTEST_PROP(ObjectCodec, EncodingIsCanonical, ()) {
  const Bytes valid = EncodeObject(*AnyRichObject());
  Bytes body = valid.substr(9);
  for (uint64_t changes = Pick(1, 3); changes > 0; --changes) {
    const size_t at = Pick(0, body.size() - 1);
    switch (Pick(0, 2)) {
      case 0: body[at] = static_cast<char>(Pick(0, 255)); break;
      case 1: body.erase(at, 1); break;
      default: body.insert(at, 1, static_cast<char>(Pick(0, 2)));
    }
    if (body.empty()) body = "x";
  }
  const Bytes encoded =
      WithValidChecksum([&body](ByteWriter& out) { out.Raw(body); }, static_cast<uint8_t>(valid.front()));
  const auto object = DecodeObject(encoded);
  const auto header = DecodeValueHeader(encoded);
  RC_ASSERT(object.has_value() == header.has_value());
  if (!object) return;
  RC_ASSERT(EncodeObject(*object) == encoded);
  RC_ASSERT(HeaderOf(*object) == *header);
}

TEST(ObjectCodec, HasTheDocumentedLayout) {
  const Object object = ApplyWrite({}, {}, Delete({7}));
  const Bytes expected = WithValidChecksum([](ByteWriter& out) {
    out.U8(1);
    out.Varint(1), WriteDot(out, 7, 1);
    out.Varint(1), WriteDot(out, 7, 1);
    out.U8(1);
    out.Varint(0);
  });
  EXPECT_EQ(ToHex(EncodeObject(object)), ToHex(expected));
}

TEST(ObjectCodec, RejectsInvalidSiblings) {
  const auto with_siblings = [](std::initializer_list<Dot> dots) {
    return WithValidChecksum([&dots](ByteWriter& out) {
      out.U8(1);
      out.Varint(2), WriteDot(out, 7, 5), WriteDot(out, 8, 5);
      out.Varint(dots.size());
      for (const Dot& dot : dots) WriteTombstone(out, dot.actor.value, dot.counter);
    });
  };
  EXPECT_TRUE(DecodeObject(with_siblings({{{7}, 4}, {{7}, 5}, {{8}, 1}})));
  ExpectCorrupt(with_siblings({{{8}, 1}, {{7}, 1}}));  // Out of order.
  ExpectCorrupt(with_siblings({{{7}, 1}, {{7}, 1}}));  // Duplicate.
  ExpectCorrupt(with_siblings({{{7}, 6}}));            // Above the clock.
  ExpectCorrupt(with_siblings({{{9}, 1}}));            // The actor is not in the clock.
  ExpectCorrupt(with_siblings({{{7}, 0}}));
  ExpectCorrupt(with_siblings({{{0}, 1}}));
}

TEST(ObjectCodec, RejectsInvalidClocks) {
  const auto with_clock = [](std::initializer_list<Dot> dots) {
    return WithValidChecksum([&dots](ByteWriter& out) {
      out.U8(1);
      out.Varint(dots.size());
      for (const Dot& dot : dots) WriteDot(out, dot.actor.value, dot.counter);
      out.Varint(0);
    });
  };
  EXPECT_TRUE(DecodeObject(with_clock({{{7}, 1}, {{8}, kCounterMax}})));
  ExpectCorrupt(with_clock({{{8}, 1}, {{7}, 1}}));
  ExpectCorrupt(with_clock({{{7}, 1}, {{7}, 2}}));
  ExpectCorrupt(with_clock({{{7}, 0}}));
  ExpectCorrupt(with_clock({{{0}, 1}}));
  ExpectCorrupt(with_clock({{{7}, kCounterMax + 1}}));
  ExpectCorrupt(with_clock({{{7}, ~uint64_t{0}}}));
}

TEST(ObjectCodec, RejectsInvalidLwwObjects) {
  const auto with_stamp = [](uint64_t timestamp, std::initializer_list<Dot> dots) {
    return WithValidChecksum([timestamp, &dots](ByteWriter& out) {
      out.U8(2);
      out.Varint(timestamp);
      out.Varint(dots.size());
      for (const Dot& dot : dots) WriteTombstone(out, dot.actor.value, dot.counter);
    });
  };
  EXPECT_TRUE(DecodeObject(with_stamp(5, {{{7}, 5}})));
  ExpectCorrupt(with_stamp(0, {}));
  ExpectCorrupt(with_stamp(5, {}));
  ExpectCorrupt(with_stamp(0, {{{7}, 5}}));
  ExpectCorrupt(with_stamp(5, {{{7}, 5}, {{8}, 5}}));
  ExpectCorrupt(with_stamp(5, {{{0}, 5}}));
  ExpectCorrupt(with_stamp(5, {{{7}, 0}}));
  ExpectCorrupt(with_stamp(kCounterMax + 1, {{{7}, 5}}));
}

TEST(ObjectCodec, RejectsInvalidPairs) {
  const auto pair = [](std::initializer_list<Dot> clock, uint64_t timestamp, std::initializer_list<Dot> dots) {
    return WithValidChecksum(
        [&](ByteWriter& out) {
          out.Varint(clock.size());
          for (const Dot& dot : clock) WriteDot(out, dot.actor.value, dot.counter);
          out.Varint(timestamp);
          out.Varint(dots.size());
          for (const Dot& dot : dots) WriteTombstone(out, dot.actor.value, dot.counter);
        },
        2);
  };
  EXPECT_TRUE(DecodeObject(pair({{{7}, 1}}, 50, {{{7}, 1}, {{7}, 50}})));
  EXPECT_TRUE(DecodeObject(pair({{{7}, 1}}, 50, {{{7}, 1}}))) << "a sibling has replaced the register's value";
  ExpectCorrupt(pair({{{7}, 1}}, 0, {{{7}, 1}}));  // Has no register.
  ExpectCorrupt(pair({}, 50, {{{7}, 50}}));        // Has no siblings.
  ExpectCorrupt(pair({{{7}, 1}}, 50, {{{7}, 50}, {{8}, 50}}));
  ExpectCorrupt(pair({{{7}, 1}}, 50, {{{7}, 50}, {{7}, 1}}));
  ExpectCorrupt(pair({{{7}, 1}}, kCounterMax + 1, {{{7}, 1}}));
}

TEST(ObjectCodec, RejectsUnknownVersionsPoliciesAndFlags) {
  Bytes version = EncodeObject(ApplyWrite({}, {}, Put({1}, "v")));
  for (const char unknown : {0, 4}) {
    version[0] = unknown;
    ExpectCorrupt(version);
  }
  ExpectCorrupt(WithValidChecksum([](ByteWriter& out) { out.U8(3), out.Varint(0), out.Varint(0); }));
  ExpectCorrupt(WithValidChecksum([](ByteWriter& out) {
    out.U8(1);
    out.Varint(1), WriteDot(out, 7, 1);
    out.Varint(1), WriteDot(out, 7, 1);
    out.U8(2);
    out.Varint(0);
  }));
  ExpectCorrupt("");
}

TEST(ObjectCodec, RejectsCountsThatExceedTheData) {
  for (const uint64_t count : {uint64_t{1} << 20, uint64_t{1} << 62, ~uint64_t{0}}) {
    ExpectCorrupt(WithValidChecksum([count](ByteWriter& out) { out.U8(1), out.Varint(count); }));
    ExpectCorrupt(WithValidChecksum([count](ByteWriter& out) { out.U8(1), out.Varint(0), out.Varint(count); }));
    ExpectCorrupt(WithValidChecksum([count](ByteWriter& out) {
      out.U8(1);
      out.Varint(1), WriteDot(out, 7, 1);
      out.Varint(1), WriteDot(out, 7, 1);
      out.U8(0), out.Varint(0);
      for (int i = 0; i < 4; ++i) out.String("");
      out.Varint(count);
    }));
  }
}

TEST(JoinOfEncodings, ReturnsTheDominatingOneUnchanged) {
  const Object base = ApplyWrite({}, {}, Put({1}, std::string(1000, 'b')));
  const Bytes old = EncodeObject(base);
  const Bytes next = EncodeObject(ApplyWrite(base, ContextOf(base), Put({2}, "n")));
  EXPECT_EQ(JoinEncoded(old, next), next);
  EXPECT_EQ(JoinEncoded(next, old), next);
  EXPECT_EQ(JoinEncoded(old, old), old);
}

RC_GTEST_PROP(JoinOfEncodings, IsCommutativeAssociativeAndIdempotent, ()) {
  const Bytes a = EncodeObject(*AnyObject()), b = EncodeObject(*AnyObject()), c = EncodeObject(*AnyObject());
  RC_ASSERT((JoinEncoded(a, b) == JoinEncoded(b, a)));
  RC_ASSERT((JoinEncoded(a, a) == a));
  RC_ASSERT((JoinEncoded(*JoinEncoded(a, b), c) == JoinEncoded(a, *JoinEncoded(b, c))));
}

RC_GTEST_PROP(ContentCodec, DecodesWhatItEncoded, ()) {
  const Content content = *AnyContent();
  const Bytes encoded = EncodeContent(content);
  RC_ASSERT(DecodeContent(encoded) == content);
  for (size_t size = 0; size < encoded.size(); ++size) RC_ASSERT(!DecodeContent(encoded.substr(0, size)));
  RC_ASSERT(!DecodeContent(encoded + '\0'));
}

RC_GTEST_PROP(ContentCodec, SkipAndReadRejectTheSameInput, ()) {
  Bytes encoded;
  ByteWriter writer(&encoded);
  WriteContent(*AnyContent(), writer);
  encoded[Pick(0, encoded.size() - 1)] = static_cast<char>(Pick(0, 255));
  ByteReader read(encoded), skipped(encoded);
  ReadContent(read);
  SkipContent(skipped);
  RC_ASSERT(read.ok() == skipped.ok());
  RC_ASSERT(read.remaining() == skipped.remaining());
}

TEST(ContentCodec, RejectsOtherVersions) {
  Bytes encoded = EncodeContent({});
  encoded[0] = 2;
  EXPECT_EQ(DecodeContent(encoded).error().code, Errc::kCorrupt);
}

}  // namespace
}  // namespace dynamo
