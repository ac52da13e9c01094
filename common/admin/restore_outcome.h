// What the figures of a restore that has ended mean.
#pragma once

#include "common/admin/types.h"

namespace dynamo::admin {

// Whether the backup has no objects under the names that were asked for, or only keys of Redis that have expired.
inline bool RestoredNothing(const Backup& restore) {
  return restore.objects + restore.kept + restore.younger == 0 && restore.gaps.empty();
}

}  // namespace dynamo::admin
