// Answers the requests that arrive on one shard's connections of the site port. The transport has authenticated the
// site. Only the messages of site.proto and the hold of a restore are served, and only for types that flow with that
// site.
#pragma once

#include <vector>

#include "node/protocol/restore_leases.h"
#include "node/service/sites/contacts.h"

namespace dynamo {

class SiteServer : public PeerHandler {
 public:
  // Both outlive it. `contacts` is used on shard 0.
  SiteServer(ShardSites* sites, SiteContacts* contacts);

  void OnPeerRequest(PeerRequest request, Responder respond) override;
  void OnPeerUnreachable(NodeId /*peer*/) override {}
  Status CheckSender(NodeId peer) const override;

 private:
  using Answer = Async<Result<peer::Response>>;
  // Those of one site within the last hour.
  struct Restores {
    std::map<uint64_t, TimePoint> running;  // By run: when it was last heard of.
    std::vector<TimePoint> ended;
  };

  Result<std::string> SiteOf(NodeId from) const;
  Status CheckClusters(const std::string& site, const peer::Request& request) const;
  Async<> Respond(std::string site, peer::Request request, size_t bytes, Headroom::Reservation copies,
                  Responder respond);
  Answer Serve(std::string site, peer::Request request);
  bool AdmitRestore(const std::string& site, const LeaseRequest& lease);
  Async<Result<peer::SiteLacks>> Store(std::string site, peer::SitePut put);
  template <class Message, class Work>
  Answer InRange(std::string site, Message message, Work work);

  ShardSites* sites_;
  LocalShard* shard_;
  SiteContacts* contacts_;
  size_t bytes_ = 0;                          // Of the requests that run.
  std::map<std::string, Restores> restores_;  // By site.
};

}  // namespace dynamo
