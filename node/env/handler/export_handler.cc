#include "node/env/handler/export_handler.h"

namespace dynamo {

BucketAndPrefix BucketAndPrefixOf(std::string_view url) {
  constexpr std::string_view kScheme = "s3://";
  if (!url.starts_with(kScheme)) return {};
  url.remove_prefix(kScheme.size());
  const size_t slash = url.find('/');
  if (slash == std::string_view::npos) return {std::string(url), ""};
  return {std::string(url.substr(0, slash)), std::string(url.substr(slash + 1))};
}

std::string SseAlgorithmOf(const StorageTerms& terms) {
  return terms.encryption.empty() || terms.encryption == "AES256" ? terms.encryption : "KMS";
}

std::string KmsKeyOf(const StorageTerms& terms) {
  return terms.encryption == "AES256" || terms.encryption == "aws:kms" ? "" : terms.encryption;
}

}  // namespace dynamo
