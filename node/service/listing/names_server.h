// Answers requests for the names of the objects that this node owns, one page at a time. Nothing is kept between pages.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "node/core/listing/names_page.h"
#include "node/service/base/memory_quota.h"
#include "node/service/base/typed_call.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

// Each shard has one, which answers for the whole node. Peers ask that of shard 0.
class NamesServer {
 public:
  // The same of another shard of this node.
  using OfShard = std::function<NamesServer*(ShardIndex)>;
  // Resumes when this shard's objects of a consistent bucket type show the writes that it has accepted.
  using AwaitMerges = std::function<Async<Status>(std::string type)>;

  // All outlive it.
  NamesServer(LocalShard* shard, PeerHandlers* handlers, OfShard of_shard, AwaitMerges await_merges);

  // A page has nothing of the partitions that it refuses: those that this node does not own, before and after reading
  // and in one topology, and those whose names are not complete. Needs a topology. kCorrupt: no such partition.
  // kUnavailable: the node is starting, or the topology changed with each attempt.
  Async<Result<peer::NamesPage>> Read(peer::NamesGet get);

 private:
  struct Asked;
  struct Holding;
  class InPartitions;

  void OnGet(NodeId from, peer::NamesGet get, PeerReply<peer::NamesPage> reply);

  Async<Result<std::vector<Holding>>> AskShards(std::shared_ptr<const Asked> asked, bool before_reading);
  // On the thread of `here`.
  static Async<Result<Holding>> LookAt(NamesServer* here, std::shared_ptr<const Asked> asked, bool before_reading);

  Async<Result<NamesPage>> ReadKeys(std::shared_ptr<const Asked> asked, InPartitions answered);
  Async<Result<NamesPage>> ReadBuckets(std::shared_ptr<const Asked> asked, InPartitions answered);
  Async<Result<std::vector<KeyValue>>> Scan(Bytes begin, Bytes end, size_t max_names, bool gives_way);

  // The key index also names values that reads do not show; see key_properties.h.
  Async<Result<NamesPage>> WithoutHidden(ObjectKey bucket, NamesPage page, bool gives_way);
  // Reads the objects of these names in the bucket. Returns their size.
  Async<Result<size_t>> AddShown(ObjectKey bucket, std::span<const Bytes> names, std::vector<Bytes>* shown);
  Async<Result<bool>> IsShown(Bytes entry);

  LocalShard* shard_;
  OfShard of_shard_;
  AwaitMerges await_merges_;
};

}  // namespace dynamo
