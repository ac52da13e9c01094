// The directory of names (node/service/replica/key_index_and_stubs.h) on a simulated disk.
#pragma once

#include <string>
#include <vector>

#include "common/base/rng.h"
#include "tests/sim/disk.h"

namespace dynamo::sim {

// Names that are missing, or left over; one line each. While the disk has damaged objects, their names, and those that
// are still to be collected, are not known to be wrong.
std::vector<std::string> WrongNames(const SimDisk& disk);

// The object under a storage key, also if it has a stub. nullptr: there is none, or its copy is lost.
enum class Medium : uint8_t { kApplied, kDurable };
const Bytes* ObjectOn(const SimDisk& disk, const Bytes& storage_key, Medium medium = Medium::kApplied);
// What an operation of the batch stores in `objects`, or the object if that is a stub.
const Bytes& ObjectPutBy(const WriteOp& put, const WriteOps& batch);
// The range of ColumnFamily::kNames that has the copies of all stubs.
std::pair<Bytes, Bytes> RangeOfCopies(const SimDisk& disk);

// What a start of a release without the directory leaves: objects that came and went without their names.
void RunReleaseWithoutNames(SimDisk* disk, Rng* rng);

}  // namespace dynamo::sim
