#include "node/api/riak/bucket_properties.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "node/api/riak/riak_values.h"
#include "node/core/topology/topology.h"

namespace dynamo {
namespace {

namespace json = boost::json;

using QuorumField = std::optional<QuorumValue> BucketPropertiesChange::*;
using FlagField = std::optional<bool> BucketPropertiesChange::*;

constexpr std::pair<std::string_view, QuorumField> kQuorums[] = {
    {"r", &BucketPropertiesChange::r},
    {"w", &BucketPropertiesChange::w},
    {"dw", &BucketPropertiesChange::dw},
    {"rw", &BucketPropertiesChange::rw},
    {"pr", &BucketPropertiesChange::pr},
    {"pw", &BucketPropertiesChange::pw},
    {"node_confirms", &BucketPropertiesChange::node_confirms}};
constexpr std::pair<std::string_view, FlagField> kFlags[] = {{"basic_quorum", &BucketPropertiesChange::basic_quorum},
                                                             {"notfound_ok", &BucketPropertiesChange::notfound_ok},
                                                             {"allow_mult", &BucketPropertiesChange::allow_mult}};

// Properties of Riak that are not supported; clients may only turn them off.
constexpr std::string_view kNotOffered[] = {
    "precommit", "postcommit", "search", "search_index",  "backend",       "consistent",       "write_once",
    "repl",      "ttl",        "expiry", "hll_precision", "rs_extractfun", "search_extractor", "aae_tree_exclude"};
// Names and states, which clients send along when they copy the properties of a bucket.
constexpr std::string_view kNames[] = {"name", "bucket_type", "active", "claimant"};
constexpr std::string_view kSiblingsOnConflict = "siblings_on_conflict";

json::value ToJson(const QuorumValue& value) {
  switch (value.kind) {
    case QuorumValue::Kind::kOne: return "one";
    case QuorumValue::Kind::kQuorum: return "quorum";
    case QuorumValue::Kind::kAll: return "all";
    case QuorumValue::Kind::kDefault: return "default";
    case QuorumValue::Kind::kNumber: break;
  }
  return value.number;
}

json::object Function(const char* module, const char* name) { return json::object{{"mod", module}, {"fun", name}}; }

tl::unexpected<Error> Invalid(std::string_view name, std::string_view what) {
  return Fail(Errc::kInvalidArgument, fmt::format("Invalid bucket properties: {} {}", name, what));
}

// Converts "true" to true and " 3" to 3, since some clients send all values as strings.
json::value Plain(const json::value& value) {
  if (!value.is_string()) return value;
  const std::string word = ToLower(TrimAscii(std::string_view(value.get_string())));
  if (word == "true" || word == "false") return word == "true";
  const auto number = QuorumFromText("", word);
  return number ? ToJson(*number) : value;
}

bool IsTrue(const json::object& properties, std::string_view name) {
  const json::value* value = properties.if_contains(name);
  return value != nullptr && Plain(*value) == true;
}

std::optional<QuorumValue> QuorumFrom(const json::value& value) {
  if (value.is_string()) {
    const auto word = QuorumFromText("", std::string_view(value.get_string()));
    return word ? std::optional(*word) : std::nullopt;
  }
  const std::optional<int64_t> number = value.is_uint64()  ? std::optional(static_cast<int64_t>(value.get_uint64()))
                                        : value.is_int64() ? std::optional(value.get_int64())
                                                           : std::nullopt;
  if (!number || *number < 0 || *number > INT32_MAX) return std::nullopt;
  return QuorumValue::Number(static_cast<uint32_t>(*number));
}

bool IsNone(std::string_view name, const json::value& value) {
  if (value.is_null() || value == false) return true;
  if (value.is_array()) return value.get_array().empty();
  if (value.is_string()) return value.get_string().empty() || value == kNoIndex || value == "undefined";
  return name == "hll_precision";  // Without effect, since it belongs to an unsupported data type.
}

// Checks a property that cannot be set and differs from its present value. `allow_mult`: after the change.
Status CheckOther(const std::string& name, const json::value& value, const BucketProperties& today, bool allow_mult) {
  const auto is_one_of = [&name](const auto& names) { return std::ranges::find(names, name) != std::end(names); };
  if (is_one_of(kNames) || name == "site_state" || name == kSiblingsOnConflict) return {};
  if (name == "consistent" && (today.policy == ConflictPolicy::kConsistent || !IsNone(name, value)))
    return Invalid(name, "is fixed by the bucket type; create one with dynamoctl type create NAME --policy consistent");
  if (is_one_of(kNotOffered)) {
    if (IsNone(name, value)) return {};
    return Invalid(name, "is not supported by this version");
  }
  if (name == "datatype") {
    if (!today.datatype && IsNone(name, value)) return {};
    return Invalid(name, "is fixed by the bucket type; create one with dynamoctl type create NAME --datatype counter");
  }
  if (name == "n_val") return Invalid(name, "is a property of the bucket type; only an administrator can change it");
  if (name == "last_write_wins") {
    // Without siblings, the last write wins anyway.
    if (value.is_bool() && (value == false || !allow_mult)) return {};
    return Invalid(name, "must be true or false, and not true while allow_mult is");
  }
  // Accepted without effect: version vectors are always dotted, but Riak reports false for its default type.
  if (name == "dvv_enabled" && value.is_bool()) return {};
  for (const char* fixed : {"chash_keyfun", "linkfun", "old_vclock", "young_vclock", "big_vclock", "small_vclock",
                            "dvv_enabled", "sync_on_write"}) {
    if (name == fixed) return Invalid(name, "cannot be changed in this version");
  }
  return Invalid(name, "is not a bucket property");
}

}  // namespace

json::object PropertiesOf(const BucketProperties& properties, const ObjectKey& key) {
  const bool lww = properties.policy == ConflictPolicy::kLastWriterWins && !properties.allow_mult;
  json::object props;
  if (!key.bucket.empty()) props["name"] = key.bucket;
  props["bucket_type"] = key.type;
  props["n_val"] = properties.n_val;
  props["allow_mult"] = properties.allow_mult;
  if (properties.policy == ConflictPolicy::kConsistent) props["consistent"] = true;
  if (properties.datatype) props["datatype"] = std::string(CrdtTypeName(*properties.datatype));
  if (!properties.site_state.empty()) props["site_state"] = properties.site_state;
  if (properties.siblings_on_conflict) props[kSiblingsOnConflict] = true;
  props["last_write_wins"] = lww && key.type != kDefaultType;  // As in Riak.
  props["r"] = ToJson(properties.r);
  props["w"] = ToJson(properties.w);
  props["dw"] = ToJson(properties.dw);
  props["rw"] = ToJson(properties.rw);
  props["pr"] = ToJson(properties.pr);
  props["pw"] = ToJson(properties.pw);
  props["node_confirms"] = ToJson(properties.node_confirms);
  props["basic_quorum"] = properties.basic_quorum;
  props["notfound_ok"] = properties.notfound_ok;
  props["precommit"] = json::array();
  props["postcommit"] = json::array();
  props["chash_keyfun"] = Function("riak_core_util", "chash_std_keyfun");
  props["linkfun"] = Function("riak_kv_wm_link_walker", "mapreduce_linkfun");
  props["old_vclock"] = 86400;
  props["young_vclock"] = 20;
  props["big_vclock"] = 50;
  props["small_vclock"] = 50;
  props["dvv_enabled"] = true;
  props["sync_on_write"] = "backend";
  return props;
}

Result<BucketPropertiesChange> ChangeOf(const json::object& wanted, const BucketProperties& today,
                                        const ObjectKey& key) {
  const json::object now = PropertiesOf(today, key);
  const bool allow_mult = wanted.contains("allow_mult") ? IsTrue(wanted, "allow_mult") : today.allow_mult;
  BucketPropertiesChange change;
  for (const auto& [raw_name, raw_value] : wanted) {
    const std::string name(raw_name);
    const json::value value = Plain(raw_value);
    const auto by_name = [&name](const auto& field) { return field.first == name; };
    if (const auto quorum = std::ranges::find_if(kQuorums, by_name); quorum != std::end(kQuorums)) {
      change.*quorum->second = QuorumFrom(value);
      if (!(change.*quorum->second)) return Invalid(name, "must be a whole number, \"one\", \"quorum\" or \"all\"");
    } else if (const auto flag = std::ranges::find_if(kFlags, by_name); flag != std::end(kFlags)) {
      if (!value.is_bool()) return Invalid(name, "must be true or false");
      change.*flag->second = value.get_bool();
    } else if (const json::value* is = now.if_contains(name); is == nullptr || *is != value) {
      if (auto other = CheckOther(name, value, today, allow_mult); !other) return Fail(other.error());
    }
  }
  if (today.siblings_on_conflict && !change.allow_mult && IsTrue(wanted, "last_write_wins")) change.allow_mult = false;
  // A client that sends all properties back has not chosen to drop concurrent writes.
  if (change.allow_mult == false && IsTrue(wanted, kSiblingsOnConflict)) change.allow_mult.reset();
  return change;
}

AuditedChange AuditPropertiesChange(const ApiEnv& env, Requester requester, const ObjectKey& key) {
  return {env.audit, std::move(requester), "SetProperties",
          AuditField("type", key.type) + AuditField("bucket", key.bucket)};
}

}  // namespace dynamo
