// The receipts that a step repeats for the next step, so that no owner has to read and store them (rule 15).
#pragma once

#include <cstddef>
#include <map>
#include <string_view>

#include "node/core/consistent/receipt.h"

namespace dynamo::consistent {

// The last entry of a step that carries receipts. No owner merges that entry.
inline bool IsCarrier(const KeyName& name) { return name.key.empty() && name.bucket == kReceiptBucket; }

// Each of these receipts is newer than the stored one.
class CarriedReceipts {
 public:
  static constexpr size_t kBytesMax = 512;

  // kCorrupt: malformed.
  static Result<CarriedReceipts> OfStep(std::string_view writes);

  // nullptr: the stored receipt is current.
  const Object* Find(const KeyName& name) const;
  void Put(const KeyName& name, Object receipt) { receipts_[name] = std::move(receipt); }

  // Each of the two ends a step whose last change has this version. Carry stores the receipts if they exceed kBytesMax.
  void Carry(Version version, Bytes* writes);
  void Store(Version version, Bytes* writes);

 private:
  std::map<KeyName, Object> receipts_;
};

}  // namespace dynamo::consistent
