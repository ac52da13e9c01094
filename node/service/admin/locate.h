// Finds the nodes of a key: the walk of the ring, and what each member stores of the object.
#pragma once

#include "node/env/handler/admin_handler.h"
#include "node/service/shard/shard.h"

namespace dynamo {

// On the shard that has the key. kNotFound: no such bucket type.
Async<Result<KeyLocation>> LocateKey(Shard* shard, KeyPtr key);

}  // namespace dynamo
