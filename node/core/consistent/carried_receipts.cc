#include "node/core/consistent/carried_receipts.h"

#include <utility>

namespace dynamo::consistent {
namespace {

constexpr uint8_t kCarrierFormat = 1;

Object TombstoneWith(Version version, Bytes content) {
  Sibling value;
  value.tombstone = true;
  value.content.value = std::move(content);
  return ObjectOfChange(version, std::move(value));
}

}  // namespace

Result<CarriedReceipts> CarriedReceipts::OfStep(std::string_view writes) {
  CarriedReceipts carried;
  const Result<std::vector<ListedObject>> listed = ReadObjects(writes);
  if (!listed) return Fail(listed.error());
  if (listed->empty() || !IsCarrier(listed->back().name)) return carried;
  const Result<Object> carrier = DecodeObject(listed->back().object);
  if (!carrier) return Fail(carrier.error());
  ByteReader in(carrier->siblings.empty() ? std::string_view() : carrier->siblings.front().content.value);
  if (in.U8() != kCarrierFormat) in.Invalidate();
  while (!in.at_end()) {
    const KeyName name{Bytes(kReceiptBucket), Bytes(in.String())};
    carried.Put(name, TombstoneWith(carrier->timestamp, Bytes(in.String())));
    if (!in.ok()) return Fail(Errc::kCorrupt, "the receipts of a step are malformed");
  }
  return carried;
}

const Object* CarriedReceipts::Find(const KeyName& name) const {
  const auto found = receipts_.find(name);
  return found == receipts_.end() ? nullptr : &found->second;
}

void CarriedReceipts::Carry(Version version, Bytes* writes) {
  size_t bytes = 0;
  for (const auto& [name, receipt] : receipts_)
    bytes += name.key.size() + receipt.siblings.front().content.value.size();
  if (bytes > kBytesMax) return Store(version, writes);
  Bytes content;
  content.reserve(2 * bytes);
  ByteWriter out(&content);
  out.U8(kCarrierFormat);
  for (const auto& [name, receipt] : receipts_) {
    out.String(name.key);
    out.String(receipt.siblings.front().content.value);
  }
  AppendObject({Bytes(kReceiptBucket), {}}, EncodeObject(TombstoneWith(version, std::move(content))), writes);
}

// Rule 13 needs the version of the step that stores a tombstone.
void CarriedReceipts::Store(Version version, Bytes* writes) {
  for (auto& [name, receipt] : std::exchange(receipts_, {}))
    AppendObject(name, EncodeObject(ObjectOfChange(version, std::move(receipt.siblings.front()))), writes);
}

}  // namespace dynamo::consistent
