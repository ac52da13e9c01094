#include "node/core/version/context.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "tests/unit/core/version/version_generators.h"

namespace dynamo {
namespace {

using model::AnyBytes;
using model::AnyVector;
using model::Pick;

const ContextKey kOld{1, "the old secret", false};
const ContextKey kCurrent{2, "the secret that signs", true};
const ContextKey kNew{3, "the next secret", false};

const ContextSigner& Signer() {
  static const ContextSigner signer({kOld, kCurrent, kNew});
  return signer;
}

rc::Gen<CausalContext> AnyContext() {
  return rc::gen::exec([] {
    CausalContext context;
    if (Pick(0, 1) == 0) context.vclock = *AnyVector();
    if (Pick(0, 1) == 0) context.timestamp = Pick(0, kCounterMax - 1);
    return context;
  });
}

bool IsRefused(const ContextSigner& signer, std::string_view token, std::string_view storage_key) {
  const auto context = signer.Verify(token, storage_key);
  return !context && context.error().code == Errc::kBadContext;
}

// A token with a valid tag for any body.
Bytes Signed(Bytes body, const std::string& storage_key) {
  Bytes text;
  ByteWriter(&text).String(storage_key);
  const MacTag tag = MacKey(kCurrent.secret).Sign(text + body);
  body.append(tag.begin(), tag.end());
  return body;
}

RC_GTEST_PROP(Context, VerifiesWhatItSigned, ()) {
  const CausalContext context = *AnyContext();
  const std::string key = AnyBytes();
  RC_ASSERT(Signer().Verify(*Signer().Sign(context, key), key) == context);
}

RC_GTEST_PROP(Context, EqualContextsHaveEqualTokens, ()) {
  const CausalContext a = *AnyContext(), b = *AnyContext();
  RC_ASSERT((*Signer().Sign(a, "k") == *Signer().Sign(b, "k")) == (a == b));
}

RC_GTEST_PROP(Context, RejectsEveryFlippedBit, ()) {
  const Bytes token = *Signer().Sign(*AnyContext(), "k");
  for (size_t bit = 0; bit < 8 * token.size(); ++bit) {
    Bytes flipped = token;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    RC_ASSERT(IsRefused(Signer(), flipped, "k"));
  }
}

RC_GTEST_PROP(Context, RejectsTruncationAndExtension, ()) {
  const Bytes token = *Signer().Sign(*AnyContext(), "k");
  for (size_t size = 1; size < token.size(); ++size) RC_ASSERT(IsRefused(Signer(), token.substr(0, size), "k"));
  RC_ASSERT(IsRefused(Signer(), token + AnyBytes() + '\0', "k"));
}

RC_GTEST_PROP(Context, IsValidForItsKeyOnly, ()) {
  const std::string key = AnyBytes();
  const std::string other = *rc::gen::distinctFrom(key);
  const Bytes token = *Signer().Sign(*AnyContext(), key);
  RC_ASSERT(IsRefused(Signer(), token, other));
  RC_ASSERT(IsRefused(Signer(), token, key + '\0'));
}

RC_GTEST_PROP(Context, IsRejectedByOtherClusters, ()) {
  const ContextSigner non_member({{kCurrent.id, "another secret", true}});
  RC_ASSERT(IsRefused(non_member, *Signer().Sign(*AnyContext(), "k"), "k"));
}

RC_GTEST_PROP(Context, RejectsArbitraryBytes, ()) {
  const Bytes token = *rc::gen::nonEmpty<std::string>();
  RC_ASSERT(IsRefused(Signer(), token, "k"));
  RC_ASSERT(IsRefused(Signer(), Bytes("\1\0\0\0\2", 5) + token, "k"));
}

TEST(Context, EmptyTokenIsAnEmptyContext) {
  EXPECT_EQ(Signer().Verify("", "k"), CausalContext());
  EXPECT_EQ(Signer().Verify(*Signer().Sign({}, "k"), "k"), CausalContext());
}

TEST(Context, KeysCanBeReplacedWithoutRejectingTokens) {
  CausalContext context;
  context.vclock.Add({{5}, 3});
  const ContextSigner before({{1, "a", true}});
  const ContextSigner spreading({{1, "a", true}, {2, "b", false}});
  const ContextSigner signing({{1, "a", true}, {2, "b", true}});
  const ContextSigner retired({{2, "b", true}});

  const Bytes of_a = *before.Sign(context, "k");
  EXPECT_EQ(*spreading.Sign(context, "k"), of_a) << "a key that only verifies does not sign";
  EXPECT_EQ(signing.Verify(of_a, "k"), context);
  const Bytes of_b = *signing.Sign(context, "k");
  EXPECT_NE(of_b, of_a) << "the highest signing id is used";
  EXPECT_EQ(spreading.Verify(of_b, "k"), context) << "an outdated member can already verify it";
  EXPECT_EQ(retired.Verify(of_b, "k"), context);
  EXPECT_TRUE(IsRefused(retired, of_a, "k"));
  EXPECT_TRUE(IsRefused(before, of_b, "k"));
}

TEST(Context, IsIndependentOfTheOrderOfKeys) {
  const ContextSigner one({{1, "a", true}, {7, "b", true}, {4, "c", true}});
  const ContextSigner other({{7, "b", true}, {4, "c", true}, {1, "a", true}});
  EXPECT_EQ(*one.Sign({}, "k"), *other.Sign({}, "k"));
}

TEST(ContextDeathTest, RequiresASigningKey) {
  EXPECT_DEATH(ContextSigner({kOld, kNew}), "signs");
  EXPECT_DEATH(ContextSigner({}), "signs");
}

TEST(Context, SignRejectsOversizedContexts) {
  const auto of_actors = [](uint64_t actors) {
    CausalContext context;
    for (uint64_t actor = 1; actor <= actors; ++actor) context.vclock.Add({ActorId{actor}, 1});
    return context;
  };
  uint64_t fits = 1, too_many = 1 << 16;
  while (too_many - fits > 1) {
    const uint64_t actors = (fits + too_many) / 2;
    (Signer().Sign(of_actors(actors), "k") ? fits : too_many) = actors;
  }
  const Bytes largest = *Signer().Sign(of_actors(fits), "k");
  EXPECT_GT(largest.size(), ContextSigner::kContextBytesMax - 32);
  EXPECT_EQ(Signer().Verify(largest, "k"), of_actors(fits));
  EXPECT_EQ(Signer().Sign(of_actors(too_many), "k").error().code, Errc::kTooLarge);
}

TEST(Context, VerifyRejectsOversizedTokens) {
  const Bytes huge(ContextSigner::kContextBytesMax + 1, '\1');
  const auto context = Signer().Verify(huge, "k");
  ASSERT_FALSE(context);
  EXPECT_EQ(context.error().code, Errc::kBadContext);
  EXPECT_NE(context.error().message.find("too large"), std::string::npos);
}

// Even with a valid tag, as a bug could create it.
TEST(Context, RejectsNonCanonicalTokens) {
  const auto body = [](uint64_t actor, uint64_t counter, uint64_t timestamp) {
    Bytes out;
    ByteWriter writer(&out);
    writer.U8(1);
    writer.U32(kCurrent.id);
    writer.Varint(1), writer.U64(actor), writer.Varint(counter);
    writer.Varint(timestamp);
    return out;
  };
  EXPECT_TRUE(Signer().Verify(Signed(body(7, kCounterMax, kCounterMax), "k"), "k"));
  for (const Bytes& bad : {body(7, uint64_t{1} << 63, 0), body(7, ~uint64_t{0}, 0), body(7, 1, uint64_t{1} << 63),
                           body(7, 0, 0), body(0, 1, 0), body(7, 1, 0) + "x"}) {
    EXPECT_TRUE(IsRefused(Signer(), Signed(bad, "k"), "k")) << ToHex(bad);
  }
  Bytes million;
  ByteWriter writer(&million);
  writer.U8(1), writer.U32(kCurrent.id), writer.Varint(1'000'000);
  EXPECT_TRUE(IsRefused(Signer(), Signed(million, "k"), "k"));
}

}  // namespace
}  // namespace dynamo
