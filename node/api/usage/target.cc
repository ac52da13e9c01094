#include "node/api/usage/target.h"

#include "common/base/hash.h"
#include "common/base/text.h"

namespace dynamo::usage {
namespace {

void Shorten(std::string* name) {
  constexpr size_t kHashDigits = 8, kCharacterBytesMax = 4;
  if (name->size() <= Tallies::kNameBytesMax) return;
  const std::string end = "..." + ToHex(HashOf(*name)).substr(0, kHashDigits);
  size_t kept = Tallies::kNameBytesMax - end.size();
  for (size_t i = 1; i < kCharacterBytesMax && ((*name)[kept] & 0xc0) == 0x80; ++i) --kept;
  // A new string, which does not keep the capacity.
  std::string(name->substr(0, kept) + end).swap(*name);
}

}  // namespace

Target Shortened(Target target) {
  Shorten(&target.name);
  Shorten(&target.part);
  if (target.key) Shorten(&*target.key);
  return target;
}

admin::Place PlaceOf(const Target& target) {
  admin::Place place;
  if (target.kind == kTable) {
    place.table = target.name;
    if (!target.part.empty()) place.index = target.part;
  } else {
    place.type = PercentEncode(target.name);
    if (!target.part.empty()) place.bucket = PercentEncode(target.part);
  }
  if (target.key) place.key = PercentEncode(*target.key);
  return place;
}

}  // namespace dynamo::usage
