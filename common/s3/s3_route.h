// How requests reach one bucket. The settings give the first route, and the refusals of S3 correct it.
#pragma once

#include <optional>
#include <string>

#include "common/base/net.h"
#include "common/base/result.h"
#include "common/http/message.h"

namespace dynamo {

struct S3Route {
  // Where requests name the bucket.
  enum class Style { kPath, kVirtualHost };

  // `endpoint`: a URL; empty: that of AWS in the region. kInvalidArgument: it is malformed.
  static Result<S3Route> First(std::string bucket, const std::string& endpoint, std::string region);

  // The route that a refusal asks for: with another region, or with the bucket in the host's name. nullopt: the answer
  // asks for no other. No answer leads away from the domain of the endpoint, or from those of AWS.
  std::optional<S3Route> CorrectedBy(const http::Answer& answer) const;

  Url Server() const;
  // Of the bucket, with a slash at the end.
  std::string Path() const;

  std::string bucket;
  std::optional<Url> endpoint;  // nullopt: AWS.
  std::string region;
  Style style = Style::kPath;
};

// The region in which the bucket is, according to a refusal; empty: the answer names none.
std::string RegionNamedBy(const http::Answer& answer);

}  // namespace dynamo
