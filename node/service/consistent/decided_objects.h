// Reads and merges the objects of a group in this node's store. Only decided objects enter the store (rule 3).
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "node/service/consistent/group_context.h"

namespace dynamo::consistent {

// The copies that a node has read for some calls.
struct LoadedObjects {
  MemoryQuota::Share room;  // Of ShardMemory::steps.
  Objects objects = {};
  std::vector<KeyPtr> keys = {};
  std::map<size_t, Page> pages = {};  // By the place of the call.
  size_t bytes = 0;
  size_t wanted_bytes = 0;  // With the object that was not read for lack of room.
};

// Adds the names that `loaded` lacks. `loaded` outlives the call. kInvalidArgument: a key is in another partition.
// kTooLarge: the added objects have more than kCallBytesMax. kStorage: this node cannot read one of them.
// kOverloaded: the room cannot grow; drop `loaded`, and wait for RoomToLoad.
Async<Status> LoadObjects(GroupContext* group, std::vector<KeyName> names, LoadedObjects* loaded);
// Reads one object, of which `loaded` only counts the bytes. kStorage, kOverloaded: as above.
Async<Result<Object>> LoadObject(GroupContext* group, KeyPtr key, LoadedObjects* loaded);
// nullopt: the object is large, or to read it needs a wait or fails.
std::optional<Object> TryLoadSmallObject(GroupContext* group, const KeyName& name);
// `bytes`: with those that are loaded. kOverloaded: as above.
Status MakeRoom(size_t bytes, LoadedObjects* loaded);
size_t RoomToLoad(const LoadedObjects& loaded);
// See ReplyBySize. nullopt: the call needs its objects.
std::optional<Bytes> ReplyWithoutLoading(GroupContext* group, const peer::GroupCall& call);

// Writes the objects that are newer than this node's, in one batch with `also`, without a sync. A nearly full disk
// accepts the batch, because the group cannot go on without it. `read_at`: the reap generation at which another owner
// has read the objects; nullopt: they are those of a step (rule 13). kConflict: that generation is outdated.
Async<Status> MergeDecided(GroupContext* group, ObjectList list, std::optional<ReapGeneration> read_at, WriteOps also);

// Adds the newer objects of a step to the batch, which the caller passes to WriteDecided before it suspends. False:
// nothing was added, because that needs a wait or fails.
bool TryAddDecided(GroupContext* group, std::string_view list, LocalStore::Batch* batch);
Async<Status> WriteDecided(LocalShard* shard, LocalStore::Batch batch);

// The answer to a fetch. kUnavailable: this node's store may lack decided objects (rule 12).
Async<Answer> ReadNewer(GroupContext* group, peer::GroupFetch fetch);
Status CheckStoreCounts(GroupContext* group);

}  // namespace dynamo::consistent
