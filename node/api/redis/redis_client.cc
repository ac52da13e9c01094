#include "node/api/redis/redis_client.h"

#include "node/core/redis/key_name.h"

namespace dynamo {
namespace {

constexpr std::pair<redis::Rights, Permission> kPermissionsOfRights[] = {{redis::kMayGet, Permission::kGet},
                                                                         {redis::kMayPut, Permission::kPut},
                                                                         {redis::kMayDelete, Permission::kDelete},
                                                                         {redis::kMayList, Permission::kListKeys}};

}  // namespace

RedisClient::RedisClient(const ApiEnv* api, RedisShard* shared, RedisPeer other_end)
    : env(api),
      shard(shared),
      peer(std::move(other_end)),
      close(api->clock, &peer.has_gone),
      keys(api),
      holds(api),
      replies(api->limits.response_memory),
      id(api->random->rng().Next() >> 16) {}

bool RedisClient::IsConsistent(int in_database) const {
  return in_database >= redis::kFirstConsistentDatabase || env->redis->IsConsistent(redis::kBucketType) ||
         !env->redis->HasType(redis::kBucketType);
}

bool RedisClient::authenticated() const { return is_anonymous() || (user && env->auth->IsValid(*user)); }

std::optional<redis::Reply> RedisClient::RefuseSharedMemory() const {
  if (!authenticated()) return redis::Reply::Error("NOAUTH Authentication required.");
  if (is_anonymous() || (user && env->auth->MayUseSharedMemory(*user))) return std::nullopt;
  return redis::Reply::Error("NOPERM a user without grants may have 64 KiB of commands or replies waiting");
}

std::optional<redis::Reply> RedisClient::Refuse(redis::Rights needed, int in_database) const {
  if (is_anonymous() || needed == 0) return std::nullopt;
  if (!user) return redis::Reply::Error("NOAUTH Authentication required.");
  const std::string bucket = std::to_string(in_database);
  for (const auto& [right, permission] : kPermissionsOfRights) {
    if ((needed & right) == 0) continue;
    auto denied = env->auth->Deny(ClientAuth::Api::kRedis, [this] { return peer.address; }, *user, permission,
                                  {redis::TypeOfDatabase(in_database), bucket});
    if (denied) return redis::Reply::Error("NOPERM " + *denied);
  }
  return std::nullopt;
}

redis::Rights RedisClient::DeniedIn(int in_database) const {
  if (is_anonymous()) return 0;
  const std::string bucket = std::to_string(in_database);
  redis::Rights denied = 0;
  for (const auto& [right, permission] : kPermissionsOfRights) {
    if (!user || !env->auth->Allows(*user, permission, {redis::TypeOfDatabase(in_database), bucket})) denied |= right;
  }
  return denied;
}

AuditedChange RedisClient::AuditChange(std::string operation, std::string fields) const {
  return {env->audit,
          {"redis", peer.address, user ? std::string_view(user->name) : ""},
          std::move(operation),
          std::move(fields)};
}

void RedisClient::Reset() {
  protocol = 2;
  database = 0;
  name.clear();
  user.reset();
  Unwatch();
}

}  // namespace dynamo
