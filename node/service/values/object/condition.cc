#include "node/service/values/object/condition.h"

#include <algorithm>

#include "common/base/text.h"
#include "node/env/handler/entity_tag.h"

namespace dynamo {
namespace {

// `tags`: "one, other".
bool Lists(std::string_view tags, std::string_view tag) {
  while (!tags.empty()) {
    const size_t end = std::min(tags.find(','), tags.size());
    if (TrimAscii(tags.substr(0, end)) == tag) return true;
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
      return Fail(ConditionError(FailedCondition::kExists, "the key exists"));
    case PutCondition::Kind::kUnmodified: {
      const Result<CausalContext> read = signer.Verify(condition.value, storage_key);
      if (!read) return Fail(read.error());
      if (absent) return Fail(ConditionError(FailedCondition::kNotFound, "the key does not exist"));
      if (*read == ContextOf(found)) return {};
      return Fail(ConditionError(FailedCondition::kModified, "the key was written since it was read"));
    }
    case PutCondition::Kind::kMatchesTag:
      if (absent) return Fail(ConditionError(FailedCondition::kNotFound, "the key does not exist"));
      if (condition.value == "*") return {};
      // The tag of one sibling does not cover the others, which were written since.
      if (Lists(condition.value, EntityTagOf(found))) return {};
      return Fail(ConditionError(FailedCondition::kModified, "the object has another entity tag"));
  }
  return Fail(Errc::kInvalidArgument, "unknown condition");
}

}  // namespace dynamo
