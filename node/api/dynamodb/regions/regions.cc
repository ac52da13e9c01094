#include "node/api/dynamodb/regions/regions.h"

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/shape.h"
#include "node/core/topology/sites.h"
#include "node/env/handler/replica_handler.h"

namespace dynamo::dynamodb {
namespace {

// nullptr: the cluster is no site.
const Sites* SitesOf(const ApiEnv& env) {
  const Sites* const sites = env.replicas != nullptr ? env.replicas->sites() : nullptr;
  return sites != nullptr && !sites->name.empty() ? sites : nullptr;
}

}  // namespace

std::string_view RegionOfArn(std::string_view name_or_arn) {
  if (TableNameIn(name_or_arn).size() == name_or_arn.size()) return {};
  for (int part = 0; part < 3; ++part) name_or_arn.remove_prefix(name_or_arn.find(':') + 1);
  return name_or_arn.substr(0, name_or_arn.find(':'));
}

Regions::Meaning Regions::MeaningOf(std::string_view region) const {
  const Sites* const sites = region.empty() ? nullptr : SitesOf(*env_);
  if (sites == nullptr) return Meaning::kThisSite;
  const auto other = sites->others.find(std::string(region));
  if (other == sites->others.end()) return Meaning::kThisSite;
  return other->second.removed() ? Meaning::kRemovedSite : Meaning::kOtherSite;
}

std::string Regions::Own() const {
  const Sites* const sites = SitesOf(*env_);
  return sites != nullptr ? sites->name : "us-east-1";
}

bool Regions::StandsIn(const table::Definition& table, std::string_view region) const {
  if (MeaningOf(region) == Meaning::kRemovedSite) return static_cast<bool>(table.highest_rank);
  return table.replication && table.replication->shared.At(std::string(region)) != nullptr;
}

tl::unexpected<Error> Regions::Misdirected(std::string_view by, std::string_view region) const {
  if (MeaningOf(region) == Meaning::kRemovedSite) {
    return Invalid("The {0} names the region {1}, a site that was removed: for the tables here, name the region {2}",
                   by, region, Own());
  }
  return Invalid(
      "The {0} names the region {1}, but the request has reached another site, {2}: send the request to the endpoint "
      "of {1}, or name the region {2}",
      by, region, Own());
}

}  // namespace dynamo::dynamodb
