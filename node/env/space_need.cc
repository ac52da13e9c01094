#include "node/env/space_need.h"

#include "node/core/values/encoded_value.h"

namespace dynamo {

SpaceNeed SpaceNeedOf(const WriteOps& ops) {
  SpaceNeed need = SpaceNeed::kNone;
  for (const WriteOp& op : ops) {
    if (op.kind == WriteOp::Kind::kDelete || op.family == ColumnFamily::kMeta || op.uses_reserve) continue;
    if (op.family == ColumnFamily::kNames || HasValue(op.value)) return SpaceNeed::kNewData;
    need = SpaceNeed::kTombstones;
  }
  return need;
}

bool DeletesData(const WriteOp& op) {
  if (op.family != ColumnFamily::kObjects && op.family != ColumnFamily::kHints) return false;
  return op.kind == WriteOp::Kind::kDelete || !HasValue(op.value);
}

}  // namespace dynamo
