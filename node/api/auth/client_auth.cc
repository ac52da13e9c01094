#include "node/api/auth/client_auth.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/steady_now.h"
#include "node/api/net/connection_limits.h"
#include "node/core/redis/key_name.h"

namespace dynamo {
namespace {

constexpr std::array<const char*, 4> kApiNames = {"http", "pb", "redis", "dynamodb"};

}  // namespace

ClientAuth::ClientAuth(std::unique_ptr<UserReloader> reloader, Options options, Metrics* metrics, Logger log)
    : reloader_(std::move(reloader)),
      options_(options),
      log_(std::move(log)),
      failure_log_(LogLevel::kWarn, "auth_failed") {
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
  auto reloader = UserReloader::Open(std::move(users_file), metrics, log);
  if (!reloader) return Fail(std::move(reloader.error()));
  return std::unique_ptr<ClientAuth>(new ClientAuth(std::move(*reloader), options, metrics, std::move(log)));
}

Async<Result<std::optional<UserIdentity>>> ClientAuth::Authenticate(Scope* scope, Claim claim) {
  const auto users = reloader_->users();
  const User* user = users->Find(claim.name);
  const auto right = co_await checks_.Check(scope, user != nullptr ? user->password : users->decoy(), claim.password);
  if (!right) co_return Fail(right.error());
  if (user != nullptr && *right) co_return UserIdentity{user->name, user->password};
  OnFailure(claim.api, claim.client);
  co_return std::optional<UserIdentity>();
}

bool ClientAuth::TakesAsAnonymous(std::string_view name) const {
  return options_.closing && reloader_->users()->Find(name) == nullptr;
}

void ClientAuth::OnFailure(Api api, std::string_view client) {
  CountFailure(api);
  const std::lock_guard lock(mutex_);
  failure_log_.Failed(log_, SteadyNow(), fmt::format("api={} client={}", kApiNames[static_cast<size_t>(api)], client));
}

std::shared_ptr<const User> ClientAuth::UserOf(const UserIdentity& identity) const {
  auto users = reloader_->users();
  const User* user = users->Find(identity.name);
  if (user == nullptr || user->password != identity.password) return nullptr;
  return {std::move(users), user};
}

std::shared_ptr<const User> ClientAuth::UserOfAccessKey(std::string_view id) const {
  auto users = reloader_->users();
  const User* user = users->FindByAccessKey(id);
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

std::optional<std::string> ClientAuth::Deny(Api api, const UserIdentity& identity, Permission permission,
                                            GrantTarget target) {
  if (Allows(identity, permission, target)) return std::nullopt;
  std::string database_name;
  if (const auto database = redis::DatabaseIn(target.type, target.bucket)) {
    database_name = redis::GivenBucketName(target.type, target.bucket);
    target.bucket = database_name;
    // All users run the stored scripts, so a grant on an ordinary bucket of that name must not open them.
    if (*database != redis::kScriptsDatabase && Allows(identity, permission, target)) return std::nullopt;
  }
  OnDenied(api, identity.name, permission);
  return DenialText(identity.name, permission, target);
}

void ClientAuth::OnDenied(Api api, std::string_view user, Permission permission) {
  Of(denials_, api).Add();
  const std::lock_guard lock(mutex_);
  denial_log_.Failed(log_, SteadyNow(),
                     fmt::format("api={} user={} permission={}", kApiNames[static_cast<size_t>(api)], user,
                                 PermissionName(permission)));
}

}  // namespace dynamo
