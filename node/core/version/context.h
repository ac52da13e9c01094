// Signed causal contexts: opaque to clients, and valid only for the object from which they were read.
//
// A fabricated context could delete data, because it claims to have seen versions that the client never read. So each
// context is signed with a key from the topology.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/mac.h"
#include "common/base/result.h"
#include "node/core/version/dot_set.h"
#include "node/core/version/object.h"

namespace dynamo {

// To replace the signing key, add a new key that only verifies, then let it sign, and later remove the old one.
struct ContextKey {
  uint32_t id = 0;
  Bytes secret;
  bool signs = false;

  friend bool operator==(const ContextKey&, const ContextKey&) = default;
};

class ContextSigner {
 public:
  // At least one key must sign. If several do, the highest id is used.
  explicit ContextSigner(const std::vector<ContextKey>& keys);

  // The token consists of version byte 1, the key id (4 bytes), the encoded context, and a 16-byte tag over all of
  // these and the storage key. kTooLarge: it would exceed kContextBytesMax.
  Result<Bytes> Sign(const CausalContext& context, std::string_view storage_key) const;
  // kBadContext: truncated, modified, signed with an unknown key, of another object, or larger than kContextBytesMax.
  // An empty token is an empty context.
  Result<CausalContext> Verify(std::string_view token, std::string_view storage_key) const;

  // The same for the contexts of counters and sets: the operations that a client has seen. They have version byte 3.
  Result<Bytes> SignSeen(const DotSet& seen, std::string_view storage_key) const;
  Result<DotSet> VerifySeen(std::string_view token, std::string_view storage_key) const;

  static constexpr size_t kContextBytesMax = 256 * 1024;

 private:
  Result<Bytes> Seal(uint8_t version, std::string_view content, std::string_view storage_key) const;
  Result<std::string_view> Open(uint8_t version, std::string_view token, std::string_view storage_key) const;

  std::map<uint32_t, MacKey> keys_;
  uint32_t signing_id_ = 0;
};

}  // namespace dynamo
