#include "node/core/values/stub.h"

#include <cstdint>

#include "node/core/version/object.h"

namespace dynamo {
namespace {

// Follows the version bytes of objects, heads, patches, counters and sets.
constexpr char kStubVersion = 8;

uint32_t ChecksumOfStub(std::string_view fields) { return static_cast<uint32_t>(Checksum64(fields)); }

}  // namespace

Bytes StubOf(std::string_view object) {
  Bytes stub(1, kStubVersion);
  ByteWriter out(&stub);
  out.Hash(DigestOfObject(object));
  out.Varint(object.size());
  out.U32(ChecksumOfStub(stub));
  return stub;
}

std::optional<Stub> DecodeStub(std::string_view stored) {
  if (!stored.starts_with(kStubVersion)) return std::nullopt;
  ByteReader in(stored.substr(1));
  const Stub stub{in.Hash(), in.Varint()};
  const std::string_view fields = stored.substr(0, stored.size() - in.remaining());
  if (in.U32() != ChecksumOfStub(fields) || !in.at_end()) return std::nullopt;
  return stub;
}

}  // namespace dynamo
