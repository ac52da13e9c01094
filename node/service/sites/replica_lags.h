// What a member knows of the lags of the global tables toward their replicas at other sites.
#pragma once

#include <map>

#include "node/core/sites/gaps.h"
#include "node/env/handler/site_handler.h"
#include "node/protocol/messages.h"

namespace dynamo {

class ReplicaLags {
 public:
  // The ages count from a time after `asked`. A lag that is unknown leaves what was known.
  void Learn(const peer::LagReport::Replicas& replicas, TimePoint asked);
  void OnFailure(const Error& error) { failure_ = error.message; }
  void AddTo(peer::LagReport* report, TimePoint now) const;

  // What the global tables had acknowledged before this time is at the site. A replica that is being seeded does not
  // count, so that it makes no site late.
  TimePoint ThroughOf(const std::string& site) const;
  // Adds the tables, their walks and their errors.
  void Describe(TimePoint asked, SiteStatus* status) const;
  // The number of tables.
  int64_t StaleHere() const;

 private:
  struct Known {
    peer::LagReport::Replica replica;
    TimePoint through = kSinceEver;
  };

  TimePoint listed_ = kSinceEver;
  std::map<uint64_t, Known> replicas_;
  std::string failure_;
};

}  // namespace dynamo
