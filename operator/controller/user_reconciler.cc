#include "operator/controller/user_reconciler.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/split.hpp>
#include <cmath>
#include <cstdlib>
#include <utility>
#include <vector>

#include "common/aws/aws_signature.h"
#include "common/base/bytes.h"
#include "common/base/text.h"
#include "common/kube/live_reader.h"
#include "common/users/secrets_folder.h"
#include "common/users/users.h"
#include "common/users/users_reloader.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/spec.h"
#include "operator/controller/certificate_secrets.h"
#include "operator/controller/node_access.h"
#include "operator/controller/service_accounts.h"

namespace dynamo::op {
namespace {

using kube::Answer;
using kube::Object;
using kube::StringAt;

// The operator may not watch Secrets.
constexpr Duration kPollUsers = std::chrono::minutes(1), kPollMissing = std::chrono::seconds(15);
constexpr Duration kPollNodesForUsers = std::chrono::seconds(3);
// The file is written after this much hashing, so that many new users do not delay the withdrawal of access.
constexpr Duration kHashTimeOfAPass = std::chrono::seconds(10);
constexpr char kUsersField[] = "users.yaml", kHashesField[] = "hashes.json";
// Of a user's Secret. Operator 0.1.2 does not write it.
constexpr char kSourceAnnotation[] = "dynamo.internal/password-source";
constexpr char kRotateTokenAnnotation[] = "dynamo.internal/rotate-token",
               kRotatedAtAnnotation[] = "dynamo.internal/rotated-at";
constexpr char kNextKeyField[] = "nextAccessKey", kPreviousKeysField[] = "previousAccessKeys";
// A node takes 64 KiB before a login, and HTTP sends the password in base64.
constexpr size_t kPasswordBytesMax = size_t{32} << 10;

// Not taken from the user's Secret: an id that two users have would make the nodes refuse the whole file.
std::string AccessKeyIdOf(const std::string& user, const std::string& secret) {
  return "DYNA" + ToHex(Sha256Of(user + '/' + secret).substr(0, 16));
}

UserKeys KeysIn(const Object& login) {
  UserKeys keys{.current = Held(login, kAwsSecretField),
                .next = Held(login, kNextKeyField),
                .rotate_token = kube::AnnotationOf(login, kRotateTokenAnnotation),
                .switched_at_us = kube::ParseTime(kube::AnnotationOf(login, kRotatedAtAnnotation)).value_or(0)};
  if (const std::string previous = Held(login, kPreviousKeysField); !previous.empty())
    boost::split(keys.previous, previous, [](char c) { return c == ' '; });
  return keys;
}

void AddKeys(const std::string& user, const UserKeys& keys, Object* data, Object* annotations) {
  if (!keys.rotate_token.empty()) (*annotations)[kRotateTokenAnnotation] = keys.rotate_token;
  if (keys.switched_at_us != 0) (*annotations)[kRotatedAtAnnotation] = kube::Time(keys.switched_at_us);
  if (keys.current.empty()) return;
  (*data)[kAwsKeyIdField] = Base64Encode(AccessKeyIdOf(user, keys.current));
  (*data)[kAwsSecretField] = Base64Encode(keys.current);
  if (!keys.next.empty()) (*data)[kNextKeyField] = Base64Encode(keys.next);
  if (!keys.previous.empty()) (*data)[kPreviousKeysField] = Base64Encode(fmt::to_string(fmt::join(keys.previous, " ")));
}

void AddRemark(const std::string& remark, std::string* message) {
  if (!remark.empty()) *message += (message->empty() ? "" : "; ") + remark;
}

const char* ReasonOfRefusal(const Error& error) {
  return error.code == Errc::kTooLarge ? "TooManyGrants" : "GrantInvalid";
}

Object SecretOf(Object metadata, const char* type, Object data) {
  return {{"apiVersion", "v1"},
          {"kind", "Secret"},
          {"metadata", std::move(metadata)},
          {"type", type},
          {"data", std::move(data)}};
}

bool WantsLogins(const Object& cluster) {
  return kube::BoolAt(cluster, "spec.auth.enabled") || !kube::BoolAt(cluster, "spec.insecure");
}

// Why the cluster does not take its users from resources; empty: it does.
std::string WhyUsersAreElsewhere(const Object& cluster) {
  if (!WantsLogins(cluster)) return "spec.insecure of the cluster is true, and spec.auth.enabled is not";
  if (StringAt(cluster, "spec.auth.usersSecret").empty()) return "";
  return "spec.auth.usersSecret of the cluster names a Secret with other users";
}

// Whether the cluster has clients that need no login. Otherwise a new user with all grants would give the pods that
// mount the binding Secret more than they have.
bool IsOpenToClients(const Object& cluster) {
  if (kube::IntAt(cluster, "status.ring.epoch") == 0) return false;
  const std::optional<Security> recorded = RecordedSecurity(cluster);
  return recorded ? recorded->logins != Mode::kRequired : !kube::BoolAt(cluster, "spec.auth.enabled");
}

bool IsBuiltIn(const UserEntry* user) { return user != nullptr && user->uid == kBuiltInUid; }

// As the data of a Secret.
Object FirstLoginOf(const std::string& password, const std::string& key_secret) {
  Object login{{"username", Base64Encode(secrets_folder::kFirstUser)}, {"password", Base64Encode(password)}};
  if (key_secret.empty()) return login;
  login[kAwsKeyIdField] = Base64Encode(AccessKeyIdOf(secrets_folder::kFirstUser, key_secret));
  login[kAwsSecretField] = Base64Encode(key_secret);
  return login;
}

kube::json::array AllGrants() {
  kube::json::array permissions;
  for (const std::string_view name : AllPermissionNames()) permissions.emplace_back(name);
  return {Object{{"permissions", std::move(permissions)}, {"on", "any"}}};
}

bool IsReadyAsItIs(const Object& user) {
  return kube::Conditions::FromStatus(user).IsTrue("Ready") &&
         kube::IntAt(user, "status.observedGeneration") == kube::IntAt(user, "metadata.generation");
}

}  // namespace

UserReconciler::UserReconciler(kube::RestClient* client, Logger log, NodeAdminOptions nodes,
                               GeneratePassword generate_password, uint32_t hash_iterations, Hash hash)
    : client_(client),
      log_(std::move(log)),
      nodes_(std::move(nodes)),
      generate_password_(std::move(generate_password)),
      hash_iterations_(hash_iterations),
      hash_(std::move(hash)) {}

Answer<void> UserReconciler::Report(const Object& user, const Verdict& verdict) {
  const std::string secret = LoginSecretName(kube::NameOf(user));
  Object fields;
  if (GetsLoginSecret(user)) fields = {{"secret", secret}, {"binding", {{"name", secret}}}};
  return Subject(client_, &DynamoUsers(), user)
      .Report(verdict.reason == "Ready", verdict.reason, verdict.message, std::move(fields));
}

Answer<Object> UserReconciler::OwnSecret(const Object& owner, const std::string& name, const char* field) {
  auto found = kube::LiveReader(client_).Get(kube::Secrets(), kube::NamespaceOf(owner), name);
  if (!found) return tl::unexpected(found.error());
  Object secret = std::move(*found).value_or(Object{});
  const bool orphan = IsOrphan(secret) && !Held(secret, field).empty();
  if (secret.empty() || orphan || IsOwner(owner, secret)) return secret;
  return kube::Invalid(fmt::format("the Secret {} already exists and belongs to something else", name));
}

// The address is copied to Secrets that the authors of the DynamoUsers can read, so it must be the cluster's own.
Answer<UserReconciler::Binding> UserReconciler::BindingOf(const Object& cluster) {
  const Result<ClusterSpec> spec = ParseSpec(cluster);
  Binding binding{.secret = {},
                  .taken = {},
                  .name = kube::NameOf(cluster) + "-binding",
                  .grace_ms = spec.value_or(ClusterSpec()).client_grace_ms};
  auto own = OwnSecret(cluster, binding.name, "uri");
  if (!own && own.error().kind != kube::ApiError::Kind::kInvalid) return tl::unexpected(own.error());
  if (!own) {
    binding.secret = {{"data", Object{}}};
    binding.taken = own.error().message;
    return binding;
  }
  binding.has_tables =
      own->empty() ? spec && spec->ClientPorts().contains("dynamodb") : !Held(*own, kAwsEndpointField).empty();
  binding.secret = *std::move(own);
  return binding;
}

// The password is copied to a Secret that the author of the DynamoUser can read. So a Secret must allow that.
Answer<UserReconciler::Password> UserReconciler::PasswordOf(const Object& user, const Object& login) {
  std::string current = Held(login, "password");
  const std::string name = StringAt(user, "spec.passwordSecret.name");
  if (name.empty()) return Password{current.empty() ? generate_password_() : std::move(current)};
  const auto found = kube::LiveReader(client_).Get(kube::Secrets(), kube::NamespaceOf(user), name);
  if (!found) return tl::unexpected(found.error());
  const Object secret = found->value_or(Object{});
  const std::string stays = current.empty() ? "" : "; the earlier password stays";
  if (secret.empty()) return Password{current, {"SecretMissing", fmt::format("there is no Secret {}{}", name, stays)}};
  std::string key = StringAt(user, "spec.passwordSecret.key");
  if (key.empty()) key = "password";
  std::string wanted = Held(secret, key.c_str());
  // `echo` and editors end a file with a line end. A password that is in use keeps it.
  if (wanted != current) wanted.erase(wanted.find_last_not_of("\r\n") + 1);
  const std::string source = name + "/" + key, earlier_source = kube::AnnotationOf(login, kSourceAnnotation);
  if (kube::LabelOf(secret, kPasswordLabel) != "true") {
    const std::string advice =
        fmt::format("the Secret {0} needs a label: kubectl label secret {0} {1}=true --namespace {2}", name,
                    kPasswordLabel, kube::NamespaceOf(user));
    // It was copied without the label. A comparison with a password from elsewhere would confirm guesses.
    const bool copied = !current.empty() && (earlier_source.empty() || earlier_source == source) && wanted == current;
    if (copied) return Password{current, {"Ready", "before its next change " + advice}};
    return Password{current, {"SecretNotAllowed", advice + stays}};
  }
  if (wanted.size() > kPasswordBytesMax && wanted != current) {
    return Password{current,
                    {"PasswordTooLong", fmt::format("{} of the Secret {} has {} bytes, and a password may have {}{}",
                                                    key, name, wanted.size(), kPasswordBytesMax, stays)}};
  }
  if (!wanted.empty()) return Password{std::move(wanted), {}, source};
  return Password{current, {"SecretMissing", fmt::format("the Secret {} has no password in {}{}", name, key, stays)}};
}

Answer<UserReconciler::Keys> UserReconciler::RetirePreviousKeys(const Object& user, const Binding& binding,
                                                                UserKeys keys) {
  if (keys.previous.empty()) return Keys{std::move(keys)};
  // The operator does not see the clients that have a copy of the Secret.
  const WallMicros earliest_us = keys.switched_at_us + 1000 * binding.grace_ms;
  if (client_->clock()->Wall() < earliest_us)
    return Keys{std::move(keys), "the previous access key stays valid at least until " + kube::Time(earliest_us)};
  const auto pods = kube::LiveReader(client_).List(kube::Pods(), kube::NamespaceOf(user), "");
  if (!pods) return tl::unexpected(pods.error());
  std::vector<std::string> secrets{LoginSecretName(kube::NameOf(user))};
  if (kube::NameOf(user) == secrets_folder::kFirstUser) secrets.push_back(binding.name);
  const std::vector<std::string> old = PodsStartedBefore(keys.switched_at_us, secrets, pods->items);
  if (old.empty()) {
    keys.previous.clear();
    return Keys{std::move(keys)};
  }
  return Keys{std::move(keys),
              fmt::format("the previous access key stays valid for {} from before the rotation, such as {}",
                          CountText(old.size(), "pod"), old.front())};
}

Answer<UserReconciler::Keys> UserReconciler::KeysOf(const Object& user, const Object& login, const Binding& binding,
                                                    const Password& password) {
  UserKeys keys = KeysIn(login);
  std::string token = StringAt(user, "spec.rotateToken");
  if (keys.current.empty() && !binding.has_tables) return Keys{{.rotate_token = std::move(token)}};
  // Both are in one Secret, so they leak together.
  if (keys.current.empty() || password.text != Held(login, "password"))
    return Keys{{.current = DrawSecret(), .rotate_token = std::move(token)}};
  if (!token.empty() && token != keys.rotate_token) {
    keys.BeginRotation(std::move(token), DrawSecret());
  } else if (!keys.next.empty() && IsReadyAsItIs(user)) {
    // The new token has changed the generation, which is Ready only once the nodes have the next key.
    keys.SwitchToNext(client_->clock()->Wall());
    return Keys{std::move(keys), "the previous access key stays valid for now"};
  }
  return RetirePreviousKeys(user, binding, std::move(keys));
}

Answer<Object> UserReconciler::WriteLogin(const Object& user, const Object& before, const Binding& binding,
                                          const Password& password, const UserKeys& keys) {
  Object data{{"username", Base64Encode(kube::NameOf(user))}, {"password", Base64Encode(password.text)}};
  // A cluster has no binding until its ring is formed. The earlier address stays for so long.
  const Object& address = binding.secret.empty() ? before : binding.secret;
  for (const char* field : {"type", "uri", "host", "port", "pbPort", "redisPort", "ca.crt", kAwsEndpointField,
                            kAwsStreamsEndpointField, "AWS_REGION", "AWS_DEFAULT_REGION"}) {
    if (const std::string value = Held(address, field); !value.empty()) data[field] = Base64Encode(value);
  }
  Object annotations;
  AddKeys(kube::NameOf(user), keys, &data, &annotations);
  const kube::json::value* had = kube::Find(before, "data");
  if (had != nullptr && *had == kube::json::value(data) && IsOwner(user, before)) return before;
  Object login = SecretOf({{"name", LoginSecretName(kube::NameOf(user))},
                           {"namespace", kube::NamespaceOf(user)},
                           {"labels", {{kManagedByLabel, kOperatorName}}},
                           {"ownerReferences", OwnedBy(user, DynamoUsers())}},
                          "servicebinding.io/dynamo", std::move(data));
  const std::string source = password.source.empty() ? kube::AnnotationOf(before, kSourceAnnotation) : password.source;
  if (!source.empty()) annotations[kSourceAnnotation] = source;
  if (!annotations.empty()) login["metadata"].get_object()["annotations"] = std::move(annotations);
  return client_->Apply(kube::Secrets(), login);
}

UserReconciler::Verdict UserReconciler::AdmitWithoutSecret(UserEntry entry, UserTable* table) {
  const UserEntry* const known = table->Find(entry.name);
  const bool login_changed = known == nullptr || !known->password_hash.empty();
  const Status taken = table->Set(entry);
  if (taken) return {.login_changed = login_changed};
  Verdict refusal{ReasonOfRefusal(taken.error()), taken.error().message};
  if (known == nullptr) return refusal;
  // The password and the keys of a deleted Secret end all the same.
  entry.grants = known->grants;
  entry.limits = known->limits;
  if (table->Set(std::move(entry))) refusal.message += "; the earlier grants stay";
  return refusal;
}

Answer<UserReconciler::Verdict> UserReconciler::Admit(const Object& user, const Binding& binding,
                                                      const Object& inherited, UserTable* table,
                                                      Duration* hash_time_left) {
  const std::string name = kube::NameOf(user);
  const UserEntry* const last = table->Find(name);
  UserEntry entry{name, "", GrantsForNodes(kube::ArrayAt(user, "spec.grants")), kube::UidOf(user), ""};
  entry.limits = LimitsForNodes(user);
  entry.service_accounts = ServiceAccountsOf(user);
  if (!entry.service_accounts.empty()) entry.session_secret = table->SessionSecretOf(name);

  // Grants and service accounts can be withdrawn also while the password or the Secret cannot be had.
  if (last != nullptr) {
    UserEntry regranted = *last;
    regranted.grants = entry.grants;
    regranted.service_accounts = entry.service_accounts;
    regranted.session_secret = entry.session_secret;
    if (regranted.password_hash.empty() && regranted.service_accounts.empty()) {
      table->Remove(name);
    } else if (const Status taken = table->Set(std::move(regranted)); !taken) {
      log_.Debug("grants_refused user={} error={}", kube::KeyOf(user), Quoted(taken.error().message));
    }
  }
  auto before = OwnSecret(user, LoginSecretName(name), "username");
  if (!before) return tl::unexpected(before.error());
  if (before->empty() && IsBuiltIn(table->Find(name)))
    before = Object{{"data", FirstLoginOf(Held(inherited, "password"), Held(inherited, kAwsSecretField))}};
  if (before->empty() && !GetsLoginSecret(user)) return AdmitWithoutSecret(std::move(entry), table);
  const auto password = PasswordOf(user, *before);
  if (!password) return tl::unexpected(password.error());
  if (password->text.empty()) {
    const char* stays = table->Find(name) == nullptr ? "" : "; the earlier password stays";
    return Verdict{password->verdict.reason, password->verdict.message + stays};
  }
  const auto keys = KeysOf(user, *before, binding, *password);
  if (!keys) return tl::unexpected(keys.error());
  const auto login = WriteLogin(user, *before, binding, *password, keys->keys);
  if (!login) return tl::unexpected(login.error());

  const UserEntry* known = table->Find(name);
  entry.login_version = kube::UidOf(*login) + "/" + kube::ResourceVersionOf(*login);
  const bool same_login = known != nullptr && known->login_version == entry.login_version;
  // Nothing keeps the hash of a refused user, so the checks come first, with a stand-in of the same length.
  const PasswordHash stand_in{hash_iterations_, NewSalt(), std::string(32, '\0')};
  entry.password_hash = same_login ? known->password_hash : ToText(stand_in);
  for (const std::string& secret : keys->keys.All())
    entry.access_keys.push_back(Object{{"id", AccessKeyIdOf(name, secret)}, {"secret", secret}});
  const auto refusal = [](const Error& error) { return Verdict{ReasonOfRefusal(error), error.message}; };
  Verdict verdict{password->verdict.reason, password->verdict.message, !same_login, !keys->keys.next.empty()};
  AddRemark(keys->remark, &verdict.message);
  if (const Status allowed = table->Check(entry); !allowed) {
    verdict = refusal(allowed.error());
    if (known == nullptr) return verdict;
    entry.grants = known->grants;
    entry.limits = known->limits;
    if (!table->Check(entry)) return verdict;
    verdict.message += "; the earlier grants stay";
  }
  if (!same_login) {
    if (*hash_time_left <= Duration(0))
      return Verdict{"NodesPending", "the operator hashes the passwords of older users first"};
    const auto began = client_->clock()->Now();
    // The Secret also changes with the address, the authority or a label. Another hash would end the logins of open
    // connections, so the salt stays.
    const auto earlier = ParsePasswordHash(known == nullptr ? "" : known->password_hash);
    entry.password_hash = ToText(hash_(password->text, earlier ? earlier->salt : stand_in.salt, hash_iterations_));
    *hash_time_left -= client_->clock()->Now() - began;
    verdict.login_changed =
        known == nullptr || entry.password_hash != known->password_hash || entry.access_keys != known->access_keys;
  }
  const Status taken = table->Set(std::move(entry));
  return taken ? verdict : refusal(taken.error());
}

std::string UserReconciler::UpdateTokenIssuer(const Object& cluster, const std::vector<Object>& users,
                                              UserTable* table) {
  if (std::ranges::all_of(users, [](const Object& user) { return ServiceAccountsOf(user).empty(); })) return "";
  auto issuer = ReadTokenIssuer(client_, cluster);
  const Status taken =
      issuer ? table->SetTokenIssuer(*std::move(issuer)) : Fail(Errc::kUnavailable, issuer.error().message);
  if (taken) return "";
  log_.Warn("token_issuer_unread cluster={} error={}", kube::KeyOf(cluster), Quoted(taken.error().message));
  return table->has_token_issuer()
             ? ""
             : "the operator cannot read the keys with which Kubernetes signs tokens: " + taken.error().message;
}

Answer<bool> UserReconciler::AreNodesOutdated(const Object& cluster, const std::vector<Object>& users) {
  const auto is_at_risk = [](const Object& user) { return IsUnknownToEarlierRelease(user) && !IsReadyAsItIs(user); };
  if (std::ranges::none_of(users, is_at_risk)) return false;
  if (const Result<ClusterSpec> spec = ParseSpec(cluster); spec && spec->RunsEarlierRelease()) return true;
  const auto nodes = FindJobNodes(kube::LiveReader(client_), kube::NamespaceOf(cluster), kube::NameOf(cluster));
  if (!nodes) return tl::unexpected(nodes.error());
  return std::ranges::any_of(nodes->ready, [this](const NodeView& node) {
    const auto answer = nodes_.connect(node, nodes_.timeout).GetUnsecuredClients();
    return !answer && answer.error().code == Errc::kNotFound;
  });
}

Answer<Object> UserReconciler::AdmitFirstUser(const Object& cluster, const Object& before,
                                              const std::vector<Object>& users, UserTable* table) {
  const std::string name = secrets_folder::kFirstUser;
  const bool gets_one = before.empty() || IsOpenToClients(cluster);
  std::string password = Held(before, "password");
  std::string key_secret = Held(before, kAwsSecretField);
  const UserEntry* known = table->Find(name);

  const auto resource = std::ranges::find(users, name, kube::NameOf);
  if (resource != users.end()) {
    if (password.empty() && !gets_one) return Object{};
    const auto own = OwnSecret(*resource, LoginSecretName(name), "username");
    if (!own && !IsRefused(own.error())) return tl::unexpected(own.error());
    if (own && !own->empty()) return FirstLoginOf(Held(*own, "password"), Held(*own, kAwsSecretField));
    return password.empty() ? Object{} : FirstLoginOf(password, key_secret);
  }

  if (!IsBuiltIn(known) && !gets_one) return Object{};
  if (!IsBuiltIn(known) || password.empty() || key_secret.empty()) {
    password = DrawSecret();
    key_secret = DrawSecret();
  }
  UserEntry entry{name, "", AllGrants(), kBuiltInUid, ToHex(Sha256Of(password + key_secret).substr(0, 8))};
  entry.access_keys.push_back(Object{{"id", AccessKeyIdOf(name, key_secret)}, {"secret", key_secret}});
  const bool same_login = known != nullptr && known->login_version == entry.login_version;
  entry.password_hash = same_login ? known->password_hash : ToText(hash_(password, NewSalt(), hash_iterations_));
  if (const Status taken = table->Set(std::move(entry)); !taken) return kube::Invalid(taken.error().message);
  return FirstLoginOf(password, key_secret);
}

Answer<void> UserReconciler::WriteUsers(const Object& cluster, const Object& before, const UserTable& table,
                                        Object first_login) {
  Object data = std::move(first_login);
  data[kUsersField] = Base64Encode(table.File());
  data[kHashesField] = Base64Encode(table.Notes());
  ClusterSpec names;
  names.name = kube::NameOf(cluster);
  names.namespace_ = kube::NamespaceOf(cluster);
  const kube::json::value* had = kube::Find(before, "data");
  const bool is_labelled = kube::LabelOf(before, "app.kubernetes.io/instance") == names.name;
  if (had != nullptr && *had == kube::json::value(data) && is_labelled) return {};
  const auto written = client_->Apply(
      kube::Secrets(), SecretOf(RetainedMetadata(names, UsersSecretName(names.name)), "Opaque", std::move(data)));
  return written ? Answer<void>() : tl::unexpected(written.error());
}

Answer<bool> UserReconciler::AreUsersMounted(const Object& cluster) {
  const std::string name = kube::NameOf(cluster), secret = UsersSecretName(name);
  if (WantsLogins(cluster) && StringAt(cluster, "spec.auth.usersSecret") == secret) return false;
  const auto own = OwnSecret(cluster, secret, kHashesField);
  if (!own && own.error().kind != kube::ApiError::Kind::kInvalid) return tl::unexpected(own.error());
  if (!own || own->empty()) return false;
  const std::string selector =
      fmt::format("app.kubernetes.io/name=dynamo,app.kubernetes.io/instance={},app.kubernetes.io/component=node", name);
  const auto mounts = [&](const kube::Resource& resource, ClientAccess (*access_of)(const Object&)) -> Answer<bool> {
    const auto all = kube::LiveReader(client_).List(resource, kube::NamespaceOf(cluster), selector);
    if (!all) return tl::unexpected(all.error());
    return std::ranges::any_of(all->items, [&](const Object& each) { return access_of(each).users_secret == secret; });
  };
  auto by_template = mounts(kube::StatefulSets(), ClientAccessOfTemplate);
  if (!by_template || *by_template) return by_template;
  return mounts(kube::Pods(), ClientAccessOf);
}

Answer<bool> UserReconciler::Readdress(const std::vector<Object>& users, const Object& cluster) {
  const auto binding = BindingOf(cluster);
  if (!binding) return tl::unexpected(binding.error());
  bool any = false;
  for (const Object& user : users) {
    const auto before = OwnSecret(user, LoginSecretName(kube::NameOf(user)), "username");
    if (!before && !IsRefused(before.error())) return tl::unexpected(before.error());
    if (!before || before->empty()) continue;
    any = true;
    if (binding->secret.empty()) continue;
    const auto written = WriteLogin(user, *before, *binding, {Held(*before, "password")}, KeysIn(*before));
    if (!written && !IsRefused(written.error())) return tl::unexpected(written.error());
  }
  return any;
}

// The kubelet takes up to a minute or two to bring a changed Secret into a pod.
UserReconciler::Lag UserReconciler::LagOfNodes(const Object& cluster, const Answer<JobNodes>& nodes,
                                               const std::string& file, bool ask) {
  const std::string name = kube::NameOf(cluster);
  // The condition alone remembers that a password has changed, so it is written after an error, too.
  if (!nodes) return {"the nodes are unknown: " + nodes.error().message, kPollNodesForUsers};
  if (kube::BoolAt(cluster, "spec.hibernated") && (nodes->ready.empty() || WhyPaused(cluster).empty()))
    return {fmt::format("spec.hibernated of the cluster {} is true", name), kPollUsers, true, "Hibernated"};
  if (nodes->ready.empty()) return {fmt::format("no node of {} is ready", name), kPollMissing, true};
  for (const NodeView& node : nodes->ready) {
    const std::string& users = node.clients.users_secret;
    if (users == UsersSecretName(name)) continue;
    const std::string does = users.empty() ? "asks for no login" : "has the users of the Secret " + users;
    return {fmt::format("{} {} until the operator restarts it: see the conditions of the cluster {}", node.name, does,
                        name),
            kPollMissing, true};
  }
  if (!ask) return {"", kPollMissing};
  const std::string sample = fmt::format("\n{} ", kUsersFileHashGauge);
  const int64_t wanted = UsersFileHash(file);
  Lag lag{"", kPollMissing};
  for (const NodeView& node : nodes->ready) {
    const auto metrics = nodes_.connect(node, nodes_.timeout).GetMetrics();
    const size_t at = metrics ? metrics->find(sample) : std::string::npos;
    if (at == std::string::npos) return {node.name + " does not say which users it has", kPollMissing};
    const int64_t loaded = std::llround(std::strtod(metrics->c_str() + at + sample.size(), nullptr));
    if (loaded == wanted) continue;
    if (lag.message.empty()) lag = {node.name + " has not read the changed users yet", kPollNodesForUsers};
    lag.earlier_files.insert(loaded);
  }
  return lag;
}

NextPass UserReconciler::Pass(const std::string& namespace_, const std::string& name) {
  const kube::LiveReader reader(client_);
  const auto cluster = FindCluster(reader, namespace_, name);
  if (!cluster) return tl::unexpected(cluster.error());
  auto all = client_->List(DynamoUsers(), namespace_);
  // The API server may lack the definition.
  if (!all && all.error().status == 404 && !reader.Serves(DynamoUsers()).value_or(true)) return After({}, std::nullopt);
  if (!all) return tl::unexpected(all.error());
  std::vector<Object>& users = all->items;
  std::erase_if(
      users, [&](const Object& user) { return StringAt(user, "spec.cluster") != name || kube::IsBeingDeleted(user); });
  // Older users get the room in the file first.
  std::ranges::sort(users, kube::IsOlder);
  const auto tell_all = [&](const Verdict& verdict, Answer<void> result, std::optional<Duration> poll = std::nullopt) {
    for (const Object& user : users) {
      if (auto told = Report(user, verdict); !told) result = std::move(told);
    }
    return After(result, poll);
  };
  const auto fail_all = [&](const kube::ApiError& error) -> NextPass {
    if (!IsRefused(error)) return tl::unexpected(error);
    return tell_all({"UsersNotWritten", error.message}, tl::unexpected(error));
  };
  const std::string key = kube::MakeKey(namespace_, name);
  if (cluster->empty() || users.empty()) recent_.Forget(key);
  if (cluster->empty()) return tell_all({"ClusterMissing", NoSuchCluster(name)}, {});
  const std::string elsewhere = WhyUsersAreElsewhere(*cluster);
  const Answer<bool> in_use = elsewhere.empty() ? Answer<bool>(true) : AreUsersMounted(*cluster);
  if (!in_use) return fail_all(in_use.error());
  if (!*in_use) {
    if (users.empty()) return After({}, std::nullopt);
    const auto any = Readdress(users, *cluster);
    if (!any) return fail_all(any.error());
    return tell_all({"UsersElsewhere", elsewhere}, {}, *any ? std::optional(kPollUsers) : std::nullopt);
  }

  const auto before = OwnSecret(*cluster, UsersSecretName(name), kHashesField);
  if (!before) return fail_all(before.error());
  const auto binding = BindingOf(*cluster);
  if (!binding) return fail_all(binding.error());
  UserTable table(Held(*before, kUsersField), Held(*before, kHashesField), users);
  std::vector<Answer<Verdict>> verdicts;
  verdicts.reserve(users.size());
  Duration hash_time_left = kHashTimeOfAPass;
  const Answer<bool> outdated = AreNodesOutdated(*cluster, users);
  if (!outdated) return fail_all(outdated.error());
  for (const Object& user : users) {
    if (*outdated && IsUnknownToEarlierRelease(user)) {
      verdicts.emplace_back(
          Verdict{"NodesOutdated",
                  "serviceAccounts, table and dynamodb.put need version 0.4 on all nodes; the user stays as it was"});
      continue;
    }
    verdicts.push_back(Admit(user, *binding, *before, &table, &hash_time_left));
  }
  const std::string issuer_unknown = UpdateTokenIssuer(*cluster, users, &table);
  auto first_login = AdmitFirstUser(*cluster, *before, users, &table);
  if (!first_login) return fail_all(first_login.error());
  const bool has_new_login = Held({{"data", *first_login}}, "password") != Held(*before, "password") ||
                             Held({{"data", *first_login}}, kAwsSecretField) != Held(*before, kAwsSecretField);
  if (const auto written = WriteUsers(*cluster, *before, table, *std::move(first_login)); !written)
    return fail_all(written.error());
  if (has_new_login) on_new_first_login_(key);

  const auto is_new = [&](size_t i) {
    return verdicts[i] && verdicts[i]->reason == "Ready" && (verdicts[i]->login_changed || !IsReadyAsItIs(users[i]));
  };
  std::vector<const UserEntry*> awaited;
  for (size_t i = 0; i < users.size(); ++i) {
    if (is_new(i)) awaited.push_back(table.Find(kube::NameOf(users[i])));
  }
  recent_.Note(key, UsersFileHash(table.File()), awaited);
  Lag lag{"", kPollMissing};
  Result<admin::Topology> ring = Fail(Errc::kUnavailable, "no node was asked");
  if (!elsewhere.empty()) {
    lag = {elsewhere + ", but pods that have not restarted since still admit this user", kPollMissing, true,
           "UsersElsewhere"};
  } else if (!users.empty()) {
    const auto nodes = FindJobNodes(reader, namespace_, name);
    lag = LagOfNodes(*cluster, nodes, table.File(), !awaited.empty());
    if (nodes && !nodes->ready.empty()) ring = nodes_.connect(NodeToAsk(nodes_, *nodes), nodes_.timeout).GetTopology();
  }

  if (!binding->taken.empty())
    lag = {binding->taken + ", so the login has no address", kPollMissing, true, "NameTaken"};

  Answer<void> result;
  bool all_ready = true, switches_key = false;
  for (size_t i = 0; i < users.size(); ++i) {
    if (!verdicts[i] && !IsRefused(verdicts[i].error())) {
      result = tl::unexpected(verdicts[i].error());
      continue;
    }
    Verdict verdict = verdicts[i] ? *verdicts[i] : Verdict{"SecretMissing", verdicts[i].error().message};
    const auto has_user = [&](int64_t file) { return recent_.Has(key, file, *table.Find(kube::NameOf(users[i]))); };
    const bool waits = is_new(i) && (lag.earlier_files.empty() || !std::ranges::all_of(lag.earlier_files, has_user));
    if (!lag.message.empty() && (waits || (lag.of_all && verdict.reason == "Ready")))
      verdict = {lag.reason, lag.message};
    if (verdict.reason == "Ready" && !issuer_unknown.empty() && !ServiceAccountsOf(users[i]).empty())
      verdict = {"IssuerUnknown", issuer_unknown};
    const MissingAddress missing =
        verdict.reason == "Ready" ? MissingAddress::kIsCreated : MissingAddress::kStaysMissing;
    const auto obstacle = WriteAddresses(client_, users[i], binding->secret, missing);
    if (!obstacle) result = tl::unexpected(obstacle.error());
    if (!obstacle && !IsReadyAsItIs(users[i]) && verdict.reason == "Ready")
      verdict = {"AddressNotWritten", obstacle.error().message};
    if (obstacle && *obstacle && verdict.reason == "Ready") verdict = {(*obstacle)->reason, (*obstacle)->message};
    if (verdict.reason == "Ready") {
      for (const std::string& doubt : DoubtsAbout(kube::ArrayAt(users[i], "spec.grants"), ring ? &*ring : nullptr))
        AddRemark(doubt, &verdict.message);
    }
    switches_key |= verdict.has_next_key && verdict.reason == "Ready";
    all_ready &= verdict.reason == "Ready";
    if (auto told = Report(users[i], verdict); !told) result = std::move(told);
  }
  if (hash_time_left <= Duration(0) || switches_key) return After(result, Duration(0));
  return After(result, all_ready ? kPollUsers : lag.poll);
}

kube::ReconcileResult UserReconciler::Reconcile(const std::string& key) {
  const auto [namespace_, name] = kube::SplitKey(key);
  const NextPass next = Pass(namespace_, name);
  if (next) return {false, *next};
  log_.Warn("users_not_written cluster={} error={}", key, Quoted(ToString(next.error())));
  return {true, std::nullopt};
}

}  // namespace dynamo::op
