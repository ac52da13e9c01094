#include "node/service/values/object/condition.h"

#include <algorithm>

#include "node/env/handler/entity_tag.h"

namespace dynamo {
namespace {

constexpr std::string_view kSpace = " \t";

// `tags`: "one, other".
bool Lists(std::string_view tags, std::string_view tag) {
  while (!tags.empty()) {
    const size_t end = std::min(tags.find(','), tags.size());
    std::string_view one = tags.substr(0, end);
    one.remove_prefix(std::min(one.find_first_not_of(kSpace), one.size()));
    one = one.substr(0, one.find_last_not_of(kSpace) + 1);
    if (one == tag) return true;
    tags.remove_prefix(std::min(end + 1, tags.size()));
  }
  return false;
}

}  // namespace

Status CheckPutCondition(const PutCondition& condition, const Object& found, const ContextSigner& signer,
                         std::string_view storage_key) {
  const bool absent = found.never_written() || found.deleted();
  switch (condition.kind) {
    case PutCondition::Kind::kNone: return {};
    case PutCondition::Kind::kAbsent:
      if (absent) return {};
      return Fail(Errc::kConflict, "match_found: the key exists");
    case PutCondition::Kind::kUnmodified: {
      const Result<CausalContext> read = signer.Verify(condition.value, storage_key);
      if (!read) return Fail(read.error());
      if (absent) return Fail(Errc::kConflict, "notfound: the key does not exist");
      if (*read == ContextOf(found)) return {};
      return Fail(Errc::kConflict, "modified: the key was written since it was read");
    }
    case PutCondition::Kind::kMatchesTag:
      if (absent) return Fail(Errc::kConflict, "notfound: the key does not exist");
      if (condition.value == "*") return {};
      // The tag of one sibling does not cover the others, which were written since.
      if (Lists(condition.value, EntityTagOf(found))) return {};
      return Fail(Errc::kConflict, "modified: the object has another entity tag");
  }
  return Fail(Errc::kInvalidArgument, "unknown condition");
}

}  // namespace dynamo
