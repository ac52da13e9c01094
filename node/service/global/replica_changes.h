// Carries out what clients ask of global tables: adds and removes replicas, and changes what the replicas share.
#pragma once

#include "node/env/handler/replica_handler.h"
#include "node/service/global/global_context.h"

namespace dynamo::table {

class ReplicaChanges final : public ReplicaHandler {
 public:
  // `context` outlives it.
  explicit ReplicaChanges(GlobalContext* context) : context_(context) {}

  Async<Result<Definition>> Add(TablePtr table, NewReplica replica, TimePoint deadline) override;
  Async<Result<Definition>> Remove(TablePtr table, std::string site, TimePoint deadline) override;
  Async<Result<Definition>> Replace(TablePtr table, Definition next, TimePoint deadline) override;
  const Sites* sites() const override;
  Async<Result<Bytes>> RunAtSite(TablePtr table, SiteRequest request, TimePoint deadline) override;
  void SetApi(SiteApi api) override { context_->api = std::move(api); }

 private:
  Status CheckMayChange(const Definition& definition, const std::string& site) const;
  Status CheckMayAdd(const Definition& definition, const std::string& site) const;
  // Rule G20: the new replica would wait for each of them.
  Async<Status> AskOtherReplicas(TablePtr table, std::string site, TimePoint deadline);

  GlobalContext* context_;
};

}  // namespace dynamo::table
