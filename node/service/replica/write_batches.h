// Sends the writes that a shard has for another node in one *wake-up*, an iteration of its event loop, in one message.
// That node stores them in one step and answers with a byte for each (ObjectBatches).
//
// Only what is ordinary travels so. A write that the node does not store is sent alone, and that answer tells why.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "node/service/base/peers.h"
#include "node/service/base/placed_key.h"

namespace dynamo {

class WriteBatches {
 public:
  // All outlive this.
  WriteBatches(ShardContext* shard, Peers* peers) : shard_(shard), peers_(peers) {}

  enum class Outcome : uint8_t { kStored, kSendAlone };
  struct Write {
    KeyPtr key;
    SharedBytes object;
    ReapGeneration reap_generation = 0;
    bool sync = false;
    // Called once, after Add has returned.  Errors as for Peers::Call.
    std::function<void(const Result<Outcome>&)> done;
  };
  // Whether the object may be added. `deadline`: of the client; it must not be earlier than that of a replica.
  bool Takes(const Bytes& object, TimePoint deadline) const;
  // The write is sent at the present epoch, whatever changes until the end of the wake-up.
  void Add(NodeId owner, Write write);

 private:
  // What the writes of one message have in common.
  struct Address {
    NodeId owner;
    ShardIndex shard = 0;
    uint64_t epoch = 0;
    bool sync = false;

    friend auto operator<=>(const Address&, const Address&) = default;
  };
  struct Batch {
    std::vector<Write> writes;
    size_t bytes = 0;
  };

  static Async<> SendSoon(WriteBatches* self);
  void Send(const Address& to, Batch batch);

  ShardContext* shard_;
  Peers* peers_;
  std::map<Address, Batch> batches_;
};

}  // namespace dynamo
