// When a partition may change its owners: which data a receiver must have first (Dynamo section 6.2).
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "common/base/ids.h"
#include "node/core/antientropy/leaf_range.h"

namespace dynamo {

// The current and future owners of a partition for one N, each in walk order.
struct OwnersChange {
  std::vector<NodeId> current;
  std::vector<NodeId> pending;  // Empty: no change.
  // N decreases. An acknowledged write may be on W nodes that mostly stop being owners, so the remaining owners must
  // first copy from each of them.
  bool shrinks = false;

  friend bool operator==(const OwnersChange&, const OwnersChange&) = default;
};

// The nodes that must receive data before the change, in order: the new owners, or if N decreases, all remaining ones.
std::vector<NodeId> ReceiversOf(const OwnersChange& change);

// The owner that `receiver` replaces; none if there are more new owners than old ones, or if N decreases.
NodeId PredecessorOf(const OwnersChange& change, NodeId receiver);

// The nodes from which `receiver` copies: first its predecessor, which has all the data it needs, then the others in
// walk order. Only nodes that are up.
std::vector<NodeId> DonorsOf(const OwnersChange& change, NodeId receiver, const std::function<bool(NodeId)>& is_up);

// Whether `receiver` has enough data to own the partition. It has everything that the owners in `compared` had when
// they learned of the change. Required is
//  - all data of its predecessor, so that every acknowledged write stays on as many owners as before. If the number of
//    owners changes, it also needs the data of each other owner that is up;
//  - if the predecessor is down, or there is none: the data of all other owners, because a write with W=1 may be on any
//    one of them. Without other owners the receiver must wait: data that only the predecessor has must not be lost.
// Owners in `given_up` are not waited for while they are down (NotWaitedFor, disaster_recovery.h).
//
// Owners in `damaged` permanently cannot read part of their data. Then the data of all other owners suffices, if at
// least one of them can read it.
bool IsCovered(const OwnersChange& change, NodeId receiver, const std::set<NodeId>& compared,
               const std::function<bool(NodeId)>& is_up, const std::set<NodeId>& given_up = {},
               const std::set<NodeId>& damaged = {});

// The owners with which a receiver has compared its data, each with the Merkle leaves that it could not read.
using ComparedOwners = std::map<NodeId, std::set<LeafIndex>>;

// Applies IsCovered to each leaf: damage on two owners is harmless unless it affects the same leaf.
bool IsEveryLeafCovered(const OwnersChange& change, NodeId receiver, const ComparedOwners& compared,
                        const std::function<bool(NodeId)>& is_up, const std::set<NodeId>& given_up);

// The owners for which `receiver` still waits after it has compared its data with all that are up: until they return or
// are given up.
std::vector<NodeId> WaitsFor(const OwnersChange& change, NodeId receiver, const std::function<bool(NodeId)>& is_up,
                             const std::set<NodeId>& given_up);

}  // namespace dynamo
