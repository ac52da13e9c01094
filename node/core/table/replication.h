// How the definition of a global table changes: its list of replicas, its shared schema, and the phase of this site's
// replica.
#pragma once

#include <string>

#include "node/core/table/calls.h"

namespace dynamo::table {

// Each replica that a table has ever had takes a few bytes of its definition.
inline constexpr size_t kRemovedReplicasMax = 1000;

// Without a number, and without the settings of the indexes.
SharedSchema SharedSchemaOf(const Schema& schema);
bool HasSharedSchema(const Schema& schema, const SharedSchema& shared_schema);
// The next shared schema, which has the settings of an added index.
SharedSchema SharedSchemaAfter(const SharedSchema& earlier, const Schema& schema);

// Equal at two sites that have nothing to tell each other but their phases.
uint64_t HashOfShared(const Shared& shared);
// kInvalidArgument: no site of this release makes that.
Status CheckShared(const Shared& shared, const KeySchema& key);

// What a site makes of another site's table: an empty table without ids, whose replica `self` is joining. `offered`
// does not list that replica yet. kInvalidArgument: no site of this release offers that.
Result<Definition> AsNewReplica(const Definition& offered, ReplicaId self, const std::string& site, WallMicros now);

// These change the replication of a global table. Call Conclude after them.
void MergeShared(const Shared& heard, Replication* replication);
void RemoveReplica(ReplicaId id, Replication* replication);
// It is gone without having left. If this replica was leaving for that one alone, it stays.
void RemoveLostReplica(ReplicaId id, Replication* replication);
void SetPhase(ReplicaId id, ReplicaPhase phase, Replication* replication);

// Brings the local schema to the shared one, as far as its indexes allow that now. A table whose replica was removed,
// or is the only one, is no longer global; it is deleted if that replica was joining or leaving. A replica that would
// leave no sound one behind stays (rule G22). Added indexes have no ids.
void Conclude(Definition* definition);

// Begins the deletion of a table. A replica that serves leaves first (rule G16). kInvalidArgument: rule G22.
Status BeginDeletion(Definition* definition);

Error TooManyGlobalTables();
// For the procedure that stores a definition: derives its terms, and lists it in the head. kTooLarge: there are too
// many global tables.
Status NoteReplication(Revision revision, Definition* definition, CatalogHead* head);

}  // namespace dynamo::table
