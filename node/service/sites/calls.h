// Calls of one shard to other sites, and to members on their behalf.
#pragma once

#include <map>

#include "node/service/base/replica_range.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

template <class Message>
peer::Request AsRequest(Message message) {
  peer::Request request;
  MessageIn<Message>(&request) = std::move(message);
  return request;
}

template <class Response>
Async<Result<Response>> Expect(Async<Result<peer::Response>> asked) {
  co_return ResponseAs<Response>(co_await std::move(asked));
}

// The member may be this node; then this shard answers.
Async<Result<peer::Response>> AskMember(LocalShard* shard, NodeId member, peer::Request request, TimePoint deadline);
// All at once. A member that is down is not asked.
Async<std::vector<Result<peer::Response>>> AskMembers(LocalShard* shard, std::vector<NodeId> members,
                                                      peer::Request request, TimePoint deadline);

inline size_t MajorityAmong(size_t owners) { return owners / 2 + 1; }
// The fewest disks that have an acknowledged write of a shared type.
size_t FewestSharedCopies(const Topology& topology);
inline ReplicaRange ReplicasOf(const ShardContext& shard, const SharedRange& range) {
  return {range.partition, shard.NOf({range.type, {}, {}})};
}
const PreferenceList& PreferenceListOf(ShardContext& shard, const SharedRange& range);
// kNotOwner: the range does not exist, is not shared, or is not this node's.
Status CheckOwnsShared(ShardContext& shard, const SharedRange& range);
// kConflict: the type's data must not cross to or from the site.
Status CheckFlows(const ShardContext& shard, const std::string& type, const std::string& site);

class SiteLinks {
 public:
  enum class Lane : uint8_t { kWrites, kBulk };

  explicit SiteLinks(ShardContext* shard);

  // Errors of the transport or of the site. After an error the lane takes a new connection, and the site's next
  // address. `timeout`: zero for site_timeout. Time for the bytes that are on their way is added.
  Async<Result<peer::Response>> Ask(std::string site, Lane lane, peer::Request request, Duration timeout = {});
  // Needs no topology.
  Async<Result<peer::Response>> AskAddress(std::string address, peer::Request request);

  // The sites that have answered this node's last greeting, and have shown neither side to be stale.
  SiteNames reachable;
  // By site: what its wall clock showed at the last greeting, and when.
  std::map<std::string, std::pair<WallMicros, TimePoint>> clocks;

 private:
  // A large request that times out gives the next ones more time, so that a slow link does not repeat it for ever.
  static constexpr Duration kTimePerByteMin{10}, kTimePerByteMax{160};
  static constexpr size_t kTimedBytesMin = 16u << 10;

  struct Connection {
    std::string addresses;
    uint64_t number = 0;
    bool failed = false;
    TimePoint made;
    size_t bytes = 0;  // Of unanswered requests.
    Duration time_per_byte = kTimePerByteMin;
    Counter* sent = nullptr;
  };
  Status CheckPort() const;
  void Connect(const std::string& site, Transport* transport, Connection* connection);

  ShardContext* shard_;
  std::map<std::pair<std::string, Lane>, Connection> connections_;
};

}  // namespace dynamo
