// One comparison of a shared range with another site, which also seeds a new site. It only sends: each site runs its
// own.
#pragma once

#include "node/service/antientropy/anti_entropy.h"
#include "node/service/sites/sender.h"
#include "node/service/sites/shared_trees.h"
#include "node/service/sites/site_cursors.h"

namespace dynamo {

class SiteComparison {
 public:
  // All outlive it.
  struct Parts {
    LocalShard* shard;
    AntiEntropy* anti_entropy;
    SharedTrees* trees;
    SiteLinks* links;
    SiteCursors* cursors;
  };
  SiteComparison(const Parts& parts, SiteSender* sender, SharedRange range, bool awaited)
      : parts_(parts), shard_(parts.shard), sender_(sender), range_(std::move(range)), awaited_(awaited) {}

  // After success the other site has, on a majority of N disks, all of the range that this site had acknowledged
  // before.
  Async<Status> Run();

 private:
  // Rule 4.
  Async<Status> Gather();
  Async<Status> SendDifferences();
  // False: the journal does not reach from one position to the other.
  Async<Result<bool>> OfferJournal(JournalPosition from, JournalPosition to);
  // `keys`: storage keys in their order.
  Async<Status> OfferKeys(std::vector<Bytes> keys);
  Async<Status> OfferDifferingLeaves();
  Async<Status> ScanLeaves(LeafIndex first, LeafIndex last, const SharedLeaves* theirs);
  // `read` returns objects in their order. `theirs`: nullptr if the leaves of the other site are not known.
  Async<Status> TakePage(Async<Result<std::vector<KeyValue>>> read, const SharedLeaves* theirs);
  // `stamp`: from before the scan.
  Async<Status> Take(KeyValue stored, bool is_missing, SiteProof stamp);
  Async<Status> SendOffer();
  // `again`: the large values that are missing make the next offer.
  Async<Status> OfferOnce(bool again);
  Async<Status> ReadAndAdd(KeyPtr key);
  Async<Status> Add(KeyPtr key, peer::SiteObject object);
  Async<Status> SendObjects();

  const Parts parts_;
  LocalShard* const shard_;
  SiteSender* const sender_;
  const SharedRange range_;
  const bool awaited_;

  SiteCursors::Start start_;
  peer::SiteOffer offer_;
  peer::SitePut put_;
  std::vector<KeyPtr> offered_, in_put_, refused_;
  size_t offer_bytes_ = 0, put_bytes_ = 0;
  std::string refusal_;
  Status readable_;  // A damaged object does not keep the others from the site.
};

}  // namespace dynamo
