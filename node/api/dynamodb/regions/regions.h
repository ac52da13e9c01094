// What a region means, in an ARN or in a signature. The name of a site means that site. Any other region means the site
// that gets the request.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/api/api_env.h"
#include "node/core/table/definition.h"

namespace dynamo::dynamodb {

// Of "arn:aws:dynamodb:REGION:ACCOUNT:table/NAME". Empty for any other text.
std::string_view RegionOfArn(std::string_view name_or_arn);

// Of one node.
class Regions {
 public:
  enum class Meaning : uint8_t { kThisSite, kOtherSite, kRemovedSite };

  // `env` outlives it.
  explicit Regions(const ApiEnv* env) : env_(env) {}

  Meaning MeaningOf(std::string_view region) const;
  bool IsElsewhere(std::string_view region) const { return MeaningOf(region) != Meaning::kThisSite; }
  // The name of this site, or AWS's default region if the cluster is no site.
  std::string Own() const;

  // Whether this site's table has the items of the table in that other region. So has a table whose replica was
  // perhaps lost with its site, since the clients of that site turn to this one.
  bool StandsIn(const table::Definition& table, std::string_view region) const;
  // The ValidationException for a request that names another site. `by`: "ARN" or "signature".
  tl::unexpected<Error> Misdirected(std::string_view by, std::string_view region) const;

 private:
  const ApiEnv* env_;
};

}  // namespace dynamo::dynamodb
