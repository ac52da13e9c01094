#include "node/service/values/values.h"

#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/key_name.h"

namespace dynamo {

void Values::OnView() {
  // The first Redis command of a shard may already have waited through a pause.
  if (shard_->topology().types.contains(std::string(redis::kBucketType))) shard_->pauses.Begin();
  tables_.OnView();
  databases().OnView();
}

// An object is moved from its decoding to its write. The other kinds are built anew from their elements.
size_t Values::CopiesToRestore(const ObjectKey& key, std::string_view backed_up) {
  return IsCrdt(backed_up) || redis::IsRedisKey(key) ? 6 : MemoryQuota::kCopies;
}

Result<RestoreDecision> Values::DecideRestore(const KeyPtr& key, const Bytes& there, Bytes backed_up,
                                              const BucketProperties& properties, const RestoreTerms& terms) const {
  const std::optional<CrdtType>& type = properties.datatype;
  if (type && IsCrdt(backed_up)) return DecideCrdtRestore(shard_, key, there, backed_up, *type, terms);
  if (!type && !IsCrdt(backed_up))
    return DecideObjectRestore(shard_, key, there, std::move(backed_up), properties.conflicts(), terms);
  return Fail(Errc::kInvalidArgument, type ? "the backup has an object, but the bucket type holds counters or sets"
                                           : "the backup has a counter or set, but the bucket type holds objects");
}

}  // namespace dynamo
