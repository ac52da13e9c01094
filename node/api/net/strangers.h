// Keeps clients without credentials from taking all connections: at the limit, the oldest of them makes room.
#pragma once

#include <boost/intrusive/list.hpp>

#include "node/api/net/connection.h"

namespace dynamo {

// The connections of one shard whose clients have not logged in, of all APIs that share a limit. A connection leaves
// when it is trusted, evicted or destroyed.
class Strangers {
 public:
  void Add(Connection* connection) { oldest_first_.push_back(*connection); }
  // Evicts connections, but never `newcomer`, until `limiter` has room for `need`, or none is left.
  void MakeRoom(const ConnectionLimiter& limiter, ConnectionLimiter::Need need, const Connection* newcomer = nullptr);

 private:
  boost::intrusive::list<Connection, boost::intrusive::constant_time_size<false>> oldest_first_;
};

}  // namespace dynamo
