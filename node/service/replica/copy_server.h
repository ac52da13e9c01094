// An owner's side of ReadBatches: says what this node stores under a key, to its own reads and to those of other nodes.
//
// A copy is known only if it is the node's whole state of the key, at the topology and the reap generation of the read.
// It is unknown if the key has hints, cannot be read, may have been lost, or needs a large read of the disk.
#pragma once

#include <vector>

#include "node/protocol/copy_messages.h"
#include "node/service/base/placed_key.h"
#include "node/service/base/typed_call.h"

namespace dynamo {

class LocalShard;

// The view of the cluster by which a read has chosen its owners.
struct CopyTerms {
  TopologyVersion topology;
  ReapGeneration reap_generation = 0;
  size_t bytes_max = 0;  // Of the object to return. 0: only the digest.
};

class CopyServer {
 public:
  explicit CopyServer(LocalShard* shard);

  OwnerCopy TryRead(const PlacedKey& key, const CopyTerms& terms);
  // Follows kOnDisk, and never returns that.
  Async<OwnerCopy> ReadDisk(KeyPtr key, CopyTerms terms);

 private:
  struct Miss {
    size_t place = 0;  // Among the questions.
    KeyPtr key;
    CopyTerms terms;
  };

  bool MayAnswer(const Hash128& position, const CopyTerms& terms) const;
  OwnerCopy AnswerPeer(std::string_view name, const CopyTerms& terms, KeyPtr* placed);
  void OnGet(NodeId from, peer::CopiesGet get, PeerReply<peer::Copies> reply);
  Async<Result<peer::Copies>> AnswerFromDisk(std::vector<OwnerCopy> copies, std::vector<Miss> misses);

  LocalShard* shard_;
};

}  // namespace dynamo
