#include "node/core/version/context.h"

#include "common/base/check.h"
#include "node/core/version/claimed_context.h"

namespace dynamo {
namespace {

constexpr uint8_t kContextVersion = 1;
constexpr uint8_t kSeenVersion = 3;
constexpr size_t kTagBytes = std::tuple_size_v<MacTag>;

// The length separates the key from the signed data.
Bytes SignedText(std::string_view body, std::string_view storage_key) {
  Bytes text;
  text.reserve(body.size() + storage_key.size() + 10);
  ByteWriter writer(&text);
  writer.String(storage_key);
  writer.Raw(body);
  return text;
}

tl::unexpected<Error> Bad(std::string_view why) {
  return Fail(Errc::kBadContext,
              "causal context: " + std::string(why) + "; read the key again and use its new context");
}

}  // namespace

ContextSigner::ContextSigner(const std::vector<ContextKey>& keys) {
  bool signs = false;
  for (const ContextKey& key : keys) {
    keys_.insert_or_assign(key.id, MacKey(key.secret));
    if (!key.signs || (signs && key.id < signing_id_)) continue;
    signing_id_ = key.id;
    signs = true;
  }
  DYNAMO_CHECK(signs);
}

Result<Bytes> ContextSigner::Seal(uint8_t version, std::string_view content, std::string_view storage_key) const {
  Bytes token;
  ByteWriter writer(&token);
  writer.U8(version);
  writer.U32(signing_id_);
  writer.Raw(content);
  if (token.size() + kTagBytes > kContextBytesMax) {
    return Fail(Errc::kTooLarge, "the causal context of this key is " + std::to_string(token.size() + kTagBytes) +
                                     " bytes long, more than " + std::to_string(kContextBytesMax) +
                                     ": too many actors have written the key");
  }
  const MacTag tag = keys_.at(signing_id_).Sign(SignedText(token, storage_key));
  token.append(tag.begin(), tag.end());
  return token;
}

Result<std::string_view> ContextSigner::Open(uint8_t version, std::string_view token,
                                             std::string_view storage_key) const {
  if (token.size() > kContextBytesMax) return Bad("too large");
  if (token.size() < kTagBytes) return Bad("truncated");
  const std::string_view body = token.substr(0, token.size() - kTagBytes);
  ByteReader in(body);
  if (in.U8() != version) return Bad("unknown version");
  const auto key = keys_.find(in.U32());
  if (!in.ok() || key == keys_.end()) return Bad("signed with an unknown key");
  if (!key->second.Verify(SignedText(body, storage_key), token.substr(body.size()))) {
    return Bad("modified, or of another object; to copy an object, write it without its context");
  }
  return body.substr(body.size() - in.remaining());
}

Result<Bytes> ContextSigner::Sign(const CausalContext& context, std::string_view storage_key) const {
  Bytes content;
  ByteWriter writer(&content);
  context.vclock.EncodeTo(writer);
  writer.Varint(context.timestamp);
  return Seal(kContextVersion, content, storage_key);
}

Result<CausalContext> ContextSigner::Verify(std::string_view token, std::string_view storage_key) const {
  if (token.empty()) return CausalContext();
  const Result<std::string_view> content = Open(kContextVersion, token, storage_key);
  if (!content) return Fail(content.error());
  ByteReader in(*content);
  CausalContext context;
  context.vclock = VersionVector::DecodeFrom(in);
  context.timestamp = in.Varint();
  if (!in.at_end() || context.timestamp > kCounterMax) return Bad("malformed");
  return context;
}

Result<CausalContext> VersionsClaimedBy(std::string_view token) {
  if (token.size() > ContextSigner::kContextBytesMax) return Bad("too large");
  ByteReader in(token);
  if (in.U8() != kContextVersion) return Bad("unknown version");
  in.U32();
  CausalContext claimed{VersionVector::DecodeFrom(in), in.Varint()};
  if (!in.ok() || in.remaining() != kTagBytes) return Bad("malformed");
  return claimed;
}

Result<Bytes> ContextSigner::SignSeen(const DotSet& seen, std::string_view storage_key) const {
  Bytes content;
  ByteWriter writer(&content);
  seen.EncodeTo(writer);
  return Seal(kSeenVersion, content, storage_key);
}

Result<DotSet> ContextSigner::VerifySeen(std::string_view token, std::string_view storage_key) const {
  const Result<std::string_view> content = Open(kSeenVersion, token, storage_key);
  if (!content) return Fail(content.error());
  ByteReader in(*content);
  DotSet seen = DotSet::DecodeFrom(in);
  if (!in.at_end()) return Bad("malformed");
  return seen;
}

}  // namespace dynamo
