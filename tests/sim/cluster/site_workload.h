// Clients that change the same keys at several sites, and the properties of what they see (docs/dev/sites.md).
//
// Each kind of value is treated as a set of numbered additions: siblings, elements, fields, or the bits of a counter.
#pragma once

#include "tests/oracle/check.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/site_group.h"

namespace dynamo::sim {

class SiteWorkload {
 public:
  static constexpr const char* kBucket = "additions";  // Of all its keys but those of Redis.

  // `clocks_are_right`: a removal by the clock takes nothing that is added later.
  SiteWorkload(SiteGroup* group, bool clocks_are_right, std::function<void(const std::string&)> say);

  // Starts the site's clients, which use the types that the site lists, and an administrator that asks for the lag.
  void Start(const std::string& site, Duration think_max);
  void Stop() { stopped_ = true; }
  bool idle() const { return running_ == 0; }
  // Of the site's changes, only those that its lag has promised need to stay.
  void OnLost(const std::string& site) { lost_.insert(site); }
  // Call it often. Finds what is back on a disk after its key was reaped.
  void LookAtDisks();
  // At rest: reads all keys at all remaining sites.
  void Judge();
  void DeleteAll();

  std::vector<oracle::Violation> violations;
  OperationCounts counts;

 private:
  enum class Kind : uint8_t { kObject, kRegister, kCounter, kSet, kHash, kSum };
  using Numbers = std::set<uint32_t>;
  struct Addition {
    std::string site;
    TimePoint began, acknowledged = TimePoint::max();
    bool may_be_removed = false;
    SiteNames removed_by = {}, promised_to = {}, seen_at = {}, reaped_at = {};
  };
  struct Reading {
    Numbers numbers;
    Bytes context;
  };
  struct Key {
    ObjectKey name;
    Kind kind = Kind::kObject;
    size_t padding = 0;
    std::vector<Addition> additions = {};
    Reading last = {};                         // At any site.
    TimePoint cleared = {}, rests_until = {};  // What began before `cleared` may be removed.
    uint32_t clearing = 0;                     // Such removals that run.
    std::string expired_by = {};               // The site that has set its expiry.

    bool MayLack(const Addition& addition) const {
      return addition.may_be_removed || clearing > 0 || addition.began < cleared;
    }
  };

  Key* NewKey(Kind kind);
  bool Lists(const std::string& site, const Key& key) const;
  Async<> RunClient(std::string site, Duration think_max);
  Async<Result<Reading>> Read(std::string site, const Key* key);
  Async<> Add(std::string site, Key* key, Reading replaced);
  Async<Status> SendAddition(std::string site, const Key* key, uint32_t number, Bytes context);
  // Adds to a new Redis key, and lets the key expire while other sites add to it.
  Async<> AddAndExpire(std::string site, Key* key);
  // Without a reading, the whole value.
  Async<Status> Remove(std::string site, Key* key, std::optional<Reading> seen);
  Async<Status> SendRemoval(std::string site, const Key* key, std::optional<Reading> seen);
  Async<Result<redis::Reply>> Execute(std::string site, const Key* key, redis::Command command);
  void BeginClearing(Key* key);
  void EndClearing(Key* key, const Status& done);
  void Conclude(const std::string& site, Key* key, const Numbers& removed, const Status& done, const std::string& what);

  struct OnDisk {
    Numbers numbers;
    bool has_object = false, has_hint = false;
  };
  static OnDisk StoredOn(const SimDisk& disk, const Key& key, const Bytes& storage_key);
  std::vector<OnDisk> StoredAt(const std::string& site, const Key& key);
  // What any coordinator of the site finds.
  Numbers AtAllOwners(const std::string& site, const Key& key);
  Async<> WatchLag(std::string site);
  void CheckLag(const std::string& from, const std::string& to, const std::set<std::string>& types, TimePoint through);
  void Report(const char* property, const Key& key, std::string what);

  SiteGroup* group_;
  const bool clocks_are_right_;
  const std::function<void(const std::string&)> say_;
  Rng rng_;
  const uint64_t ring_seed_;
  std::deque<Key> keys_;
  Key* expiring_ = nullptr;  // The latest such key.
  SiteNames lost_;
  uint32_t running_ = 0;
  bool stopped_ = false;
};

}  // namespace dynamo::sim
