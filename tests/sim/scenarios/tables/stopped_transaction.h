// A transaction whose coordinator stops where a test wants it to.
#pragma once

#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {

// Has begun a transaction, and prepared its one write. The status has another first owner than the item.
class StoppedTransaction {
 public:
  static constexpr uint64_t kAttempt = 77;

  explicit StoppedTransaction(OrdersCluster* cluster, table::WriteItem::Kind kind = table::WriteItem::Kind::kPut,
                              bool has_token = true)
      : cluster_(cluster), write_{kind, cluster->Order(1)} {
    while (status_owner() == item_owner()) token_ += 't';
    const uint64_t hash = has_token ? HashOf(table::Encode(Bytes("orders"), write_)).low | 1 : 0;
    Send(table::Begin{{kAttempt, hash}});
    table::WriteItem part = write_;
    part.part_of = table::PartOf{{HashOf(token_), kAttempt}};
    stamp_ =
        Must(cluster->On(cluster->tables().Write(cluster->orders, part, cluster->tables().NewDeadline()))).prepared;
  }

  const Bytes& token() const { return token_; }
  size_t item_owner() const { return cluster_->WalkOf(cluster_->KeyOf(write_.item))[0]; }
  size_t status_owner() const { return cluster_->WalkOf(status())[0]; }
  ObjectKey status() const {
    const table::KeyName name = cluster_->orders->layout.StatusOf(HashOf(token_));
    return {kTablesType, name.bucket, name.key};
  }

  table::Decision Decide(table::Decision wanted, uint64_t attempt = kAttempt) {
    return Must(table::Decode<table::Decided>(Send(table::Decide{attempt, wanted, stamp_}))).decision;
  }
  table::Transacted::Outcome Repeat() {
    return Must(cluster_->On(cluster_->tables().Transact({{cluster_->orders, write_}}, token_,
                                                         cluster_->tables().NewDeadline())))
        .outcome;
  }
  bool IsApplied() { return cluster_->Stores(cluster_->KeyOf(write_.item)); }

 private:
  template <class Call>
  Bytes Send(const Call& call) {
    return Must(
        cluster_->Await(cluster_->RunInGroup(status_owner(), table::CallOn({{status().bucket, status().key}}, call),
                                             std::chrono::seconds(5), std::chrono::seconds(6))));
  }

  OrdersCluster* cluster_;
  table::WriteItem write_;
  Bytes token_ = "t";
  std::optional<table::Stamp> stamp_;
};

}  // namespace dynamo::sim
