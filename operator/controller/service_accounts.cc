#include "operator/controller/service_accounts.h"

#include <fmt/format.h>

#include <utility>

#include "common/aws/aws_account.h"
#include "common/kube/live_reader.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/user_spec.h"
#include "operator/controller/certificate_secrets.h"
#include "operator/controller/resource_reconciler.h"

namespace dynamo::op {
namespace {

using kube::Answer;
using kube::Object;

// Where the pod mounts the token and ca.crt.
constexpr char kMountOfLogin[] = "/var/run/dynamo";

// The names are those of the variables that AWS's SDKs read.
Object AddressOf(const Object& user, const Object& binding) {
  const std::string endpoint = Held(binding, kAwsEndpointField);
  const std::string url = "https" + endpoint.substr(endpoint.find("://"));
  Object data{{kAwsEndpointField, url},
              {kAwsStreamsEndpointField, url},
              {"AWS_ENDPOINT_URL_STS", url},
              {"AWS_REGION", Held(binding, "AWS_REGION")},
              {"AWS_DEFAULT_REGION", Held(binding, "AWS_REGION")},
              {"AWS_ROLE_ARN", fmt::format("arn:aws:iam::{}:role/{}", kAwsAccount, kube::NameOf(user))},
              {"AWS_WEB_IDENTITY_TOKEN_FILE", fmt::format("{}/token", kMountOfLogin)},
              {"ca.crt", Held(binding, "ca.crt")}};
  // Without an authority of its own, the cluster has a certificate that the system trusts.
  if (Held(binding, "ca.crt").empty()) return data;
  for (const char* variable : {"AWS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"})
    data[variable] = fmt::format("{}/ca.crt", kMountOfLogin);
  return data;
}

Answer<std::optional<LoginObstacle>> WriteAddress(kube::RestClient* client, const Object& user, const std::string& key,
                                                  const Object& data, MissingAddress missing) {
  const kube::LiveReader reader(client);
  const auto [namespace_, name] = kube::SplitKey(key);
  const auto account = reader.Get(kube::ServiceAccounts(), namespace_, name);
  if (!account) return tl::unexpected(account.error());
  if (!*account) return LoginObstacle{"ServiceAccountMissing", "there is no ServiceAccount " + key};
  // Otherwise the author of any DynamoUser could direct the pods of another namespace to a store of its own.
  if (kube::AnnotationOf(**account, kUserAnnotation) != kube::KeyOf(user)) {
    return LoginObstacle{"ServiceAccountNotAnnotated", fmt::format("the ServiceAccount {} needs the annotation {}: {}",
                                                                   key, kUserAnnotation, kube::KeyOf(user))};
  }

  const std::string map_name = LoginSecretName(name);
  const auto before = reader.Get(kube::ConfigMaps(), namespace_, map_name);
  if (!before) return tl::unexpected(before.error());
  if (!*before && missing == MissingAddress::kStaysMissing) return std::nullopt;
  if (*before && kube::LabelOf(**before, kManagedByLabel) != kOperatorName)
    return LoginObstacle{"NameTaken", fmt::format("the ConfigMap {}/{} already exists and belongs to something else",
                                                  namespace_, map_name)};
  const kube::json::value* const had = *before ? kube::Find(**before, "data") : nullptr;
  if (had != nullptr && *had == kube::json::value(data) && IsOwner(**account, **before)) return std::nullopt;

  const Object metadata{{"name", map_name},
                        {"namespace", namespace_},
                        {"labels", {{kManagedByLabel, kOperatorName}}},
                        {"ownerReferences", OwnedBy(**account, kube::ServiceAccounts())}};
  const auto written = client->Apply(
      kube::ConfigMaps(), {{"apiVersion", "v1"}, {"kind", "ConfigMap"}, {"metadata", metadata}, {"data", data}});
  if (!written) return tl::unexpected(written.error());
  return std::nullopt;
}

}  // namespace

// Kubernetes lets each service account read both documents.
Answer<Object> ReadTokenIssuer(kube::RestClient* client, const Object& cluster) {
  const auto discovery = client->GetDocument("/.well-known/openid-configuration");
  if (!discovery) return tl::unexpected(discovery.error());
  const auto key_set = client->GetDocument("/openid/v1/jwks");
  if (!key_set) return tl::unexpected(key_set.error());
  // With an audience of its own, no other cluster can use the tokens that its clients show it.
  return Object{{"issuer", kube::StringAt(*discovery, "issuer")},
                {"audience", fmt::format("{}.{}.svc", kube::NameOf(cluster), kube::NamespaceOf(cluster))},
                {"keys", kube::ArrayAt(*key_set, "keys")}};
}

Answer<std::optional<LoginObstacle>> WriteAddresses(kube::RestClient* client, const Object& user, const Object& binding,
                                                    MissingAddress missing) {
  const kube::json::array accounts = ServiceAccountsOf(user);
  if (accounts.empty()) return std::nullopt;
  if (Held(binding, "uri").empty()) return LoginObstacle{"NodesPending", "the cluster has no address yet"};
  if (!Held(binding, kAwsEndpointField).contains("://"))
    return LoginObstacle{"TablesOff", "the cluster has no port for DynamoDB clients"};
  const Object data = AddressOf(user, binding);
  std::optional<LoginObstacle> first;
  for (const kube::json::value& account : accounts) {
    auto obstacle = WriteAddress(client, user, std::string(account.as_string()), data, missing);
    if (!obstacle && !IsRefused(obstacle.error())) return obstacle;
    if (!obstacle) {
      obstacle = LoginObstacle{"AddressNotWritten",
                               obstacle.error().message +
                                   "; the operator needs the rights to get "
                                   "serviceaccounts and to get, create, patch and delete configmaps in that namespace"};
    }
    if (!first) first = *std::move(obstacle);
  }
  return first;
}

}  // namespace dynamo::op
