#include "common/users/users.h"

#include <fmt/format.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"

namespace dynamo {
namespace {

constexpr std::array<std::pair<Permission, std::string_view>, 15> kPermissionNames = {{
    {Permission::kGet, "riak_kv.get"},
    {Permission::kPut, "riak_kv.put"},
    {Permission::kDelete, "riak_kv.delete"},
    {Permission::kListKeys, "riak_kv.list_keys"},
    {Permission::kListBuckets, "riak_kv.list_buckets"},
    {Permission::kGetPreferenceList, "riak_kv.get_preflist"},
    {Permission::kGetBucket, "riak_core.get_bucket"},
    {Permission::kSetBucket, "riak_core.set_bucket"},
    {Permission::kGetBucketType, "riak_core.get_bucket_type"},
    {Permission::kSetBucketType, "riak_core.set_bucket_type"},
    {Permission::kReadItems, "dynamodb.read"},
    {Permission::kWriteItems, "dynamodb.write"},
    {Permission::kManageTable, "dynamodb.manage"},
    {Permission::kReplicateTable, "dynamodb.replicate"},
    {Permission::kPutItems, "dynamodb.put"},
}};

std::string DrawBase32(size_t size) {
  constexpr std::string_view kDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  std::string text(size, '\0');
  DYNAMO_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(text.data()), static_cast<int>(size)) == 1);
  for (char& c : text) c = kDigits[static_cast<uint8_t>(c) % kDigits.size()];
  return text;
}

// The permission that includes this one, or else itself.
Permission WholeOf(Permission permission) {
  return permission == Permission::kPutItems ? Permission::kWriteItems : permission;
}

std::vector<std::string_view> FieldsThatDiffer(const User& before, const User& after) {
  std::vector<std::string_view> fields;
  if (before.password != after.password) fields.emplace_back("password");
  if (before.access_keys != after.access_keys) fields.emplace_back("access_keys");
  if (before.service_accounts != after.service_accounts) fields.emplace_back("service_accounts");
  if (before.session_secret != after.session_secret) fields.emplace_back("session_secret");
  if (before.grants != after.grants) fields.emplace_back("grants");
  if (before.limits != after.limits) fields.emplace_back("limits");
  return fields;
}

}  // namespace

std::string_view PermissionName(Permission permission) {
  return std::ranges::find(kPermissionNames, permission, &std::pair<Permission, std::string_view>::first)->second;
}

std::vector<std::string_view> AllPermissionNames() {
  std::vector<std::string_view> names;
  names.reserve(kPermissionNames.size());
  for (const auto& [permission, name] : kPermissionNames) {
    if (WholeOf(permission) == permission) names.push_back(name);
  }
  return names;
}

std::optional<Permission> PermissionNamed(std::string_view name) {
  const auto* const found =
      std::ranges::find_if(kPermissionNames, [name](const auto& named) { return SameWord(named.second, name); });
  return found == kPermissionNames.end() ? std::nullopt : std::optional(found->first);
}

bool Grant::Covers(Permission permission, GrantTarget target) const {
  if (!permissions.contains(permission) && !permissions.contains(WholeOf(permission))) return false;
  if (type && *type != target.type) return false;
  if (!bucket) return true;
  return match == Match::kPrefix ? target.bucket.starts_with(*bucket) : target.bucket == *bucket;
}

bool User::May(Permission permission, GrantTarget target) const {
  return std::ranges::any_of(grants, [&](const Grant& grant) { return grant.Covers(permission, target); });
}

bool User::MayAll() const {
  std::set<Permission> everywhere;
  for (const Grant& grant : grants) {
    if (!grant.type) everywhere.insert(grant.permissions.begin(), grant.permissions.end());
  }
  return std::ranges::all_of(kPermissionNames,
                             [&](const auto& named) { return everywhere.contains(WholeOf(named.first)); });
}

const User* Users::Find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : &found->second;
}

const User* Users::FindByAccessKey(std::string_view id) const {
  const auto found = names_by_access_key_.find(id);
  return found == names_by_access_key_.end() ? nullptr : Find(found->second);
}

std::vector<UserChange> ChangesBetween(const Users& before, const Users& after) {
  std::vector<UserChange> changes;
  for (const auto& [name, user] : before.by_name()) {
    if (after.Find(name) == nullptr) changes.push_back({UserChange::Kind::kRemoved, name});
  }
  for (const auto& [name, user] : after.by_name()) {
    const User* const earlier = before.Find(name);
    if (earlier == nullptr) {
      changes.push_back({UserChange::Kind::kAdded, name});
    } else if (*earlier != user) {
      changes.push_back({UserChange::Kind::kChanged, name, FieldsThatDiffer(*earlier, user)});
    }
  }
  std::ranges::sort(changes, {}, &UserChange::name);
  return changes;
}

AccessKey DrawAccessKey() { return {"DYNA" + DrawBase32(16), DrawSecret()}; }

std::string DrawSecret() { return DrawBase32(40); }

std::string DenialText(std::string_view user, Permission permission, GrantTarget target) {
  return fmt::format("Permission denied: User '{}' does not have '{}' on {}{}{}", user, PermissionName(permission),
                     target.type, target.bucket.empty() ? "" : "/", target.bucket);
}

}  // namespace dynamo
