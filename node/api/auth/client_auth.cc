#include "node/api/auth/client_auth.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "node/api/net/connection_limits.h"
#include "node/core/redis/key_name.h"

namespace dynamo {
namespace {

constexpr std::array<const char*, 4> kApiNames = {"http", "pb", "redis", "dynamodb"};

std::string_view NameOfApi(ClientAuth::Api api) { return kApiNames[static_cast<size_t>(api)]; }

// "dynamodb.read+dynamodb.put:tables/shop-*".
std::string TextOfGrant(const Grant& grant) {
  std::vector<std::string_view> names;
  names.reserve(grant.permissions.size());
  for (const Permission permission : grant.permissions) names.push_back(PermissionName(permission));
  return fmt::format("{}:{}{}{}{}", fmt::join(names, "+"), grant.type.value_or("*"), grant.bucket ? "/" : "",
                     grant.bucket.value_or(""), grant.match == Grant::Match::kPrefix ? "*" : "");
}

// What the user may do, and who can act as it.
std::string FieldsOfUser(const User& user) {
  std::vector<std::string> keys, grants;
  keys.reserve(user.access_keys.size());
  grants.reserve(user.grants.size());
  for (const auto& [id, secret] : user.access_keys) keys.push_back(FingerprintOf(id));
  for (const Grant& grant : user.grants) grants.push_back(TextOfGrant(grant));
  return AuditField("name", user.name) + AuditField("keys", fmt::to_string(fmt::join(keys, ","))) +
         AuditField("service_accounts", fmt::to_string(fmt::join(user.service_accounts, ","))) +
         AuditField("grants", fmt::to_string(fmt::join(grants, ",")));
}

std::string FieldsOfIssuer(const Users& users) {
  const std::optional<TokenIssuer>& issuer = users.token_issuer();
  if (!issuer) return {};
  return AuditField("issuer", issuer->issuer) + AuditField("audience", issuer->audience) +
         AuditField("keys", FingerprintOf(fmt::to_string(fmt::join(issuer->keys, ""))));
}

constexpr char kUsersFile[] = "users-file";

// The file may have changed while the node was down.
void AuditFirstUsers(const Users& users, AuditTrail* audit) {
  for (const auto& [name, user] : users.by_name())
    audit->Record({kUsersFile}, "LoadUser", FieldsOfUser(user), kAuditOk);
  if (users.token_issuer()) audit->Record({kUsersFile}, "LoadTokenIssuer", FieldsOfIssuer(users), kAuditOk);
}

std::string_view OperationOf(UserChange::Kind kind) {
  switch (kind) {
    case UserChange::Kind::kAdded: return "AddUser";
    case UserChange::Kind::kChanged: return "ChangeUser";
    case UserChange::Kind::kRemoved: return "RemoveUser";
  }
  return {};
}

}  // namespace

ClientAuth::ClientAuth(std::unique_ptr<UserReloader> reloader, Options options, Metrics* metrics)
    : reloader_(std::move(reloader)), options_(options) {
  for (size_t i = 0; i < kApiNames.size(); ++i) {
    const Labels labels = ApiLabels(kApiNames[i]);
    failures_[i] = &metrics->counter("dynamo_auth_failures_total",
                                     "Number of requests without a valid user name and password.", labels);
    denials_[i] = &metrics->counter("dynamo_auth_denials_total",
                                    "Number of requests of users without the necessary permission.", labels);
  }
}

Result<std::unique_ptr<ClientAuth>> ClientAuth::Open(std::string users_file, Options options, Metrics* metrics,
                                                     Logger log) {
  auto reloader = UserReloader::Open(std::move(users_file), metrics, std::move(log));
  if (!reloader) return Fail(std::move(reloader.error()));
  if (options.audit != nullptr) AuditFirstUsers(*(*reloader)->users(), options.audit);
  return std::unique_ptr<ClientAuth>(new ClientAuth(std::move(*reloader), options, metrics));
}

Async<Result<std::optional<UserIdentity>>> ClientAuth::Authenticate(Scope* scope, Claim claim) {
  const auto users = reloader_->users();
  const User* user = users->Find(claim.name);
  const auto right = co_await checks_.Check(scope, user != nullptr ? user->password : users->decoy(), claim.password);
  if (!right) co_return Fail(right.error());
  if (user != nullptr && *right) co_return UserIdentity{user->name, user->password};
  CountFailure(claim.api);
  // A name that no user has may be a password in the wrong field.
  const std::string_view known_name = user != nullptr ? std::string_view(user->name) : "";
  if (options_.audit != nullptr) options_.audit->RecordFailedLogin({NameOfApi(claim.api), claim.client, known_name});
  co_return std::optional<UserIdentity>();
}

bool ClientAuth::TakesAsAnonymous(std::string_view name) const {
  return options_.closing && reloader_->users()->Find(name) == nullptr;
}

std::shared_ptr<const User> ClientAuth::UserOf(const UserIdentity& identity) const {
  auto users = reloader_->users();
  const User* user = users->Find(identity.name);
  if (user == nullptr || user->password != identity.password) return nullptr;
  return {std::move(users), user};
}

bool ClientAuth::IsValid(const UserIdentity& identity) const { return UserOf(identity) != nullptr; }

bool ClientAuth::MayUseSharedMemory(const UserIdentity& identity) const {
  const auto user = UserOf(identity);
  return user != nullptr && MayUseSharedMemory(*user);
}

bool ClientAuth::Allows(const UserIdentity& identity, Permission permission, GrantTarget target) const {
  const auto user = UserOf(identity);
  return user != nullptr && user->May(permission, target);
}

std::optional<std::string> ClientAuth::Deny(Api api, const AskAddress& client, const UserIdentity& identity,
                                            Permission permission, GrantTarget target) {
  if (Allows(identity, permission, target)) return std::nullopt;
  std::string database_name;
  if (const auto database = redis::DatabaseIn(target.type, target.bucket)) {
    database_name = redis::GivenBucketName(target.type, target.bucket);
    target.bucket = database_name;
    // All users run the stored scripts, so a grant on an ordinary bucket of that name must not open them.
    if (*database != redis::kScriptsDatabase && Allows(identity, permission, target)) return std::nullopt;
  }
  CountDenial(api);
  if (options_.audit != nullptr) {
    const std::string fields = ShortAuditField("type", target.type) + ShortAuditField("bucket", target.bucket);
    options_.audit->RecordDenial({NameOfApi(api), client(), identity.name}, PermissionName(permission), fields);
  }
  return DenialText(identity.name, permission, target);
}

void ClientAuth::Reload() {
  const auto before = reloader_->users();
  reloader_->Reload();
  const auto after = reloader_->users();
  if (options_.audit == nullptr || after == before) return;
  for (const UserChange& change : ChangesBetween(*before, *after)) {
    const User* const user = after->Find(change.name);
    const std::string fields = (user != nullptr ? FieldsOfUser(*user) : AuditField("name", change.name)) +
                               AuditField("changed", fmt::to_string(fmt::join(change.fields, ",")));
    options_.audit->Record({kUsersFile}, OperationOf(change.kind), fields, kAuditOk);
  }
  if (before->token_issuer() != after->token_issuer())
    options_.audit->Record({kUsersFile}, "ChangeTokenIssuer", FieldsOfIssuer(*after), kAuditOk);
}

}  // namespace dynamo
