// Remembers forwarded writes, so that a duplicated frame gets the answer of the first one and no write happens twice.
#pragma once

#include <deque>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/base/ids.h"
#include "common/base/time.h"
#include "node/env/transport.h"

namespace dynamo {

class ForwardedRequests {
 public:
  explicit ForwardedRequests(size_t requests_max) : requests_max_(requests_max) {}

  using RequestId = std::pair<NodeId, uint64_t>;  // The forwarding node, and its number for the request.
  enum class Arrival : uint8_t { kNew, kDuplicate, kFull };

  // kNew: the caller runs the request and calls Finish. kDuplicate: `respond` gets the answer of the first request.
  // kFull: too many requests are in progress, and this one must be rejected.
  //
  // An entry is kept until a second after `keep_until`. Time without requests counts for one second at most, because
  // a process that was suspended reads frames that arrived long ago. At `requests_max` entries the requests that were
  // answered first are forgotten.
  Arrival Begin(const RequestId& id, TimePoint now, TimePoint keep_until, Responder respond);
  // Gives `respond` the answer of the first request. False: the request is not known.
  bool Repeat(const RequestId& id, const Responder& respond);
  // Answers the request and its duplicates.
  void Finish(const RequestId& id, SharedBytes answer);

  size_t size() const { return requests_.size(); }

 private:
  // Longer answers are not kept: a late duplicate of such a request gets none.
  static constexpr size_t kAnswerBytesMax = 1024;
  static constexpr size_t kWaitingMax = 4;
  static constexpr Duration kStretchMax{1'000'000};
  struct Entry {
    TimePoint keep_until;
    Duration end;  // As in by_end_.
    std::vector<Responder> waiting;
    SharedBytes answer;
  };
  // The numbers are random.
  struct HashOfId {
    size_t operator()(const RequestId& id) const noexcept { return id.second; }
  };
  void Purge(TimePoint now);
  // Does nothing if the request is not known.
  void Forget(RequestId id);

  TimePoint last_{};
  Duration awake_{};  // Since the start; idle time is cut as described at Begin.
  size_t requests_max_;
  std::unordered_map<RequestId, Entry, HashOfId> requests_;  // tidy: lookup only
  std::set<std::pair<Duration, RequestId>> by_end_;          // By Entry::end.
  std::deque<RequestId> answered_;  // In the order of their answers; some may be forgotten already.
};

}  // namespace dynamo
