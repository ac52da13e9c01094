// Reads single fields of the large hashes and sets that this node stores.
#pragma once

#include <optional>

#include "node/service/replica/local_shard.h"
#include "node/service/values/redis/field_places.h"

namespace dynamo {

class FieldReader {
 public:
  explicit FieldReader(LocalShard* shard);

  struct SomeFields {
    Bytes head;
    redis::SomeFields fields;
  };
  // nullopt: the key is not large, or all fields have to be read. kTooLarge: see FieldPlaces. kOverloaded, kTimeout:
  // the key is busy.
  Async<Result<std::optional<SomeFields>>> Read(KeyPtr key, redis::FieldsNeeded needed, TimePoint deadline);
  // The part of Read that may take long, for a caller that would hold memory meanwhile. As in FieldPlaces.
  Async<Status> PreparePage(KeyPtr key, redis::FieldsNeeded::Page* page, TimePoint deadline) {
    return places_.PreparePage(std::move(key), page, &shard_->memory.disk, deadline);
  }
  // As ReadFields. The caller holds the key's lock, unless it needs only named fields. `needed` outlives the call.
  Async<Result<std::optional<redis::SomeFields>>> ReadNeeded(KeyPtr key, Bytes head, const redis::FieldsNeeded* needed,
                                                             TimePoint deadline);

 private:
  LocalShard* shard_;
  FieldPlaces places_;
};

}  // namespace dynamo
