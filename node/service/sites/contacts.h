// Greets each other site every second, and answers their greetings. That binds names, pairs types, and shows a stale
// site. On shard 0.
#pragma once

#include "node/env/handler/site_handler.h"
#include "node/service/quorum/router.h"
#include "node/service/sites/lag_watch.h"

namespace dynamo {

class SiteContacts : public SiteHandler {
 public:
  // Both are those of shard 0, and outlive it.
  SiteContacts(ShardSites* sites, const Router* router)
      : sites_(sites), shard_(sites->shard), router_(router), lags_(sites) {}

  // Starts the loops for sites that are new.
  void OnTopology();
  Async<Result<peer::SiteState>> StateFor(std::string site);
  // What the site had acknowledged before this time is here.
  TimePoint ReceivedThrough(const std::string& site) { return contacts_[site].received_through; }

  Async<Result<std::vector<SiteStatus>>> Report() override;
  Async<Result<CreateCluster>> MakeLike(std::string address, CreateCluster request) override;

 private:
  struct Contact {
    bool greeted = false;
    Status outcome = Fail(Errc::kUnavailable, "no answer yet");
    peer::SiteState state;                // The last one.
    uint64_t era = 0, hash_of_types = 0;  // See SiteCursors.
    Duration clock_ahead{0};
    TimePoint received_through = kSinceEver, last_greeting = kSinceEver;
  };

  Async<> KeepGreeting(std::string site);
  Async<Status> Greet(std::string site);
  // The time and the mark of losses of the last greeting outlast a restart of this node.
  Async<> LoadGreeting(std::string site);
  Async<> StoreGreeting(std::string site);
  Status CheckBelongs(const std::string& site, const peer::SiteState& state) const;
  Async<> Pair(std::string site);
  // The site has removed this one from these types.
  Async<> NoteRemoval(std::string site, std::set<std::string> types);
  bool IsSeeded(const std::string& type);
  uint64_t HashOfAllowMult(const std::string& type) const;
  void Describe(SiteStatus* status);

  ShardSites* sites_;
  LocalShard* shard_;
  const Router* router_;
  LagWatch lags_;
  const TimePoint started_ = shard_->Now();
  bool watches_ = false;
  std::map<std::string, Contact> contacts_;
};

}  // namespace dynamo
