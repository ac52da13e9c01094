// Sends the writes that one shard has coordinated to one other site, and keeps the gaps of what it cannot send.
#pragma once

#include "common/base/failure_log.h"
#include "node/env/async/job.h"
#include "node/service/sites/calls.h"

namespace dynamo {

// Rule 6: call it before the object is read.
peer::SiteObject StampedForSite(const LocalShard& shard, const PlacedKey& key, const std::string& site);
// With the whole state, or without parts if there is none. kNotOwner; kCorrupt and other errors of the storage.
Async<Result<peer::SiteObject>> ReadForSite(LocalShard* shard, KeyPtr key, std::string site);

class SiteSender {
 public:
  // The pointers outlive it.
  SiteSender(LocalShard* shard, SiteLinks* links, std::string site);

  void Add(const PlacedKey& key, SiteQueue::Entry entry);
  void OpenGap(const SharedRange& range, TimePoint since);
  // In all of this shard's partitions, also those of other owners. For kNoneMissing, only where this node is the first
  // owner.
  void OpenAllGaps(TimePoint since);
  void OpenGapsOf(const std::string& type, TimePoint since);
  void OutdateDeltas(const KeyRange& range, const std::function<bool(const Bytes&)>& is_chosen);
  // Turns all entries that wait into gaps.
  void DropQueue();
  // Errors as for SiteLinks::Ask, and CheckFlows.
  Async<Result<peer::SiteLacks>> Put(SiteLinks::Lane lane, peer::SitePut put);

  const std::string& site() const { return site_; }
  size_t queued_bytes() const { return queue_.bytes(); }
  Gaps& gaps() { return gaps_; }
  TimePoint Oldest() const { return std::min(queue_.Oldest(), gaps_.Oldest()); }
  // Entries are left, and the site takes them.
  bool is_sending() const { return queue_.Oldest() != kNoneMissing && !failing_; }

  void OnFailure(const Error& error);
  // The latest failure, while something is missing there.
  std::string RecentError() const;

 private:
  struct Batch {
    std::vector<SiteQueue::Entry> entries;
    peer::SitePut put;
    size_t bytes = 0;
  };

  bool MaySend() const;
  void Wake();
  Async<Result<Duration>> SendBatch();
  Async<Batch> Fill();
  // Errors: a comparison has to bring the key.
  Async<Result<peer::SiteObject>> ObjectOf(SiteQueue::Entry* entry);
  Async<> Send(Batch batch);
  void OnRefused(SiteQueue::Entry entry, bool owners_down);
  void OpenGap(const SiteQueue::Entry& entry);

  LocalShard* shard_;
  SiteLinks* links_;
  const std::string site_;
  SiteQueue queue_;
  Gaps gaps_;
  size_t bytes_on_the_way_ = 0;
  bool failing_ = false;
  std::string error_;
  TimePoint error_at_ = kSinceEver;
  FailureLog failures_{LogLevel::kWarn, "site_not_updated"};
  Counter &sent_, &overflows_;
  Job job_{shard_->env, [this] { return SendBatch(); }};
};

}  // namespace dynamo
