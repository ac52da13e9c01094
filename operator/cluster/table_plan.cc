#include "operator/cluster/table_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cctype>
#include <optional>
#include <utility>

namespace dynamo::op {
namespace {

using kube::ArrayAt;
using kube::Object;
using kube::StringAt;
namespace json = kube::json;

constexpr char kStreamPart[] = "stream", kTimeToLivePart[] = "timeToLive", kProtectionPart[] = "deletionProtection";

// The fields of a spec are the members of AWS's API, but for their first letter.
json::value WithCapitals(const json::value& value) {
  if (value.is_array()) {
    json::array elements;
    for (const json::value& element : value.get_array()) elements.push_back(WithCapitals(element));
    return elements;
  }
  if (!value.is_object()) return value;
  Object members;
  for (const json::key_value_pair& member : value.get_object()) {
    std::string name(member.key());
    if (!name.empty()) name.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(name.front())));
    members[name] = WithCapitals(member.value());
  }
  return members;
}

Object WantedBy(const Object& resource) {
  const json::value* const spec = resource.if_contains("spec");
  return spec != nullptr && spec->is_object() ? WithCapitals(*spec).get_object() : Object{};
}

std::vector<Object> ObjectsAt(const Object& parent, const char* list) {
  std::vector<Object> objects;
  for (const json::value& element : ArrayAt(parent, list)) {
    if (element.is_object()) objects.push_back(element.get_object());
  }
  return objects;
}

// Empty: no element has that name.
Object ElementNamed(const std::vector<Object>& elements, const char* field, const std::string& name) {
  const auto found = std::ranges::find(elements, name, [field](const Object& each) { return StringAt(each, field); });
  return found == elements.end() ? Object{} : *found;
}

Object DefinitionOfAttribute(const Object& table, const Object& key_element) {
  return ElementNamed(ObjectsAt(table, "AttributeDefinitions"), "AttributeName",
                      StringAt(key_element, "AttributeName"));
}

// "id (S, HASH), time (N, RANGE)". `keyed`: the table, or one of its indexes.
std::string KeyText(const Object& table, const Object& keyed) {
  std::string text;
  for (const Object& element : ObjectsAt(keyed, "KeySchema")) {
    text += fmt::format("{}{} ({}, {})", text.empty() ? "" : ", ", StringAt(element, "AttributeName"),
                        StringAt(DefinitionOfAttribute(table, element), "AttributeType"), StringAt(element, "KeyType"));
  }
  return text;
}

std::string IndexText(const Object& table, const Object& index) {
  std::set<std::string> included;
  for (const json::value& name : ArrayAt(index, "Projection.NonKeyAttributes")) included.insert(json::serialize(name));
  std::string text = fmt::format("the key {} and the projection {}", KeyText(table, index),
                                 StringAt(index, "Projection.ProjectionType"));
  for (const std::string& name : included) text += " " + name;
  return text;
}

// Only those that these use, since DynamoDB refuses others.
json::array DefinitionsUsedBy(const Object& table, const std::vector<Object>& keyed) {
  json::array definitions;
  for (const Object& each : keyed) {
    for (const Object& element : ObjectsAt(each, "KeySchema")) {
      json::value definition = DefinitionOfAttribute(table, element);
      if (std::ranges::count(definitions, definition) == 0) definitions.push_back(std::move(definition));
    }
  }
  return definitions;
}

class TablePlanner {
 public:
  TablePlanner(const Object& resource, const ObservedTable& observed, std::string own_site)
      : name_(TableNameOf(resource)),
        wanted_(WantedBy(resource)),
        declared_(DeclaredParts(resource)),
        observed_(observed),
        table_(observed.table),
        own_site_(std::move(own_site)) {}

  TablePlan Plan() && {
    const std::string status = StringAt(table_, "TableStatus");
    if (table_.empty()) {
      PlanCreation();
    } else if (status == "DELETING") {
      Await("a table of this name is being deleted");
    } else if (std::string difference = FirstDifference(); !difference.empty()) {
      plan_.difference = std::move(difference);
    } else if (status == "CREATING") {
      Await("the table is being created or restored");
    } else {
      PlanChanges();
    }
    return std::move(plan_);
  }

  std::vector<TableStep> Deletion() && {
    // Only the spec's own word ends a protection.
    if (wanted_.contains("DeletionProtectionEnabled")) PlanProtection();
    if (plan_.steps.empty()) Step("DeleteTable", {}, "delete the table");
    return std::move(plan_.steps);
  }

 private:
  void Step(std::string operation, Object parameters, std::string purpose) {
    if (!parameters.contains("ResourceArn")) parameters["TableName"] = name_;
    plan_.steps.push_back({std::move(operation), std::move(parameters), std::move(purpose)});
  }

  void Await(std::string what) {
    if (plan_.awaited.empty()) plan_.awaited = std::move(what);
  }

  // Whether the resource governs the part, which the table has.
  bool Governs(const std::string& part) {
    if (declared_.contains(part)) return true;
    plan_.undeclared.push_back(part);
    return false;
  }

  // The site that makes the table and its replicas, if it is not this one.
  std::optional<std::string> OtherFirstSite() const {
    const std::vector<Object> replicas = ObjectsAt(wanted_, "Replicas");
    if (ElementNamed(replicas, "RegionName", own_site_).empty()) return std::nullopt;
    std::string first = StringAt(replicas.front(), "RegionName");
    return first == own_site_ ? std::nullopt : std::optional(std::move(first));
  }

  void PlanCreation() {
    if (const auto site = OtherFirstSite())
      return Await(fmt::format("the site {} has not made this replica yet", *site));
    Object parameters{{"BillingMode", "PAY_PER_REQUEST"},
                      {"DeletionProtectionEnabled", kube::BoolAt(wanted_, "DeletionProtectionEnabled")}};
    for (const char* list : {"KeySchema", "GlobalSecondaryIndexes", "LocalSecondaryIndexes", "Tags"}) {
      if (!ArrayAt(wanted_, list).empty()) parameters[list] = ArrayAt(wanted_, list);
    }
    if (kube::BoolAt(wanted_, "StreamSpecification.StreamEnabled"))
      parameters["StreamSpecification"] = wanted_.at("StreamSpecification");
    std::vector<Object> keyed{wanted_};
    for (const char* list : {"GlobalSecondaryIndexes", "LocalSecondaryIndexes"}) {
      for (Object& index : ObjectsAt(wanted_, list)) keyed.push_back(std::move(index));
    }
    parameters["AttributeDefinitions"] = DefinitionsUsedBy(wanted_, keyed);
    Step("CreateTable", std::move(parameters), "create the table");
  }

  std::string DifferenceOfIndexes(const char* list) const {
    for (const Object& wanted : ObjectsAt(wanted_, list)) {
      const std::string name = StringAt(wanted, "IndexName");
      const Object there = ElementNamed(ObjectsAt(table_, list), "IndexName", name);
      if (there.empty() && list == std::string_view("LocalSecondaryIndexes"))
        return fmt::format("the table exists without the local index {}, which cannot be added", name);
      if (there.empty() || StringAt(there, "IndexStatus") == "DELETING") continue;
      if (IndexText(table_, there) != IndexText(wanted_, wanted))
        return fmt::format("the index {} exists with {}; give the new index another name", name,
                           IndexText(table_, there));
    }
    return {};
  }

  std::string FirstDifference() const {
    if (KeyText(table_, table_) != KeyText(wanted_, wanted_))
      return "the table exists with the key " + KeyText(table_, table_);
    if (StringAt(table_, "TableStatus") == "ARCHIVED")
      return "this replica has lost changes; delete it, and add it again";
    for (const char* list : {"LocalSecondaryIndexes", "GlobalSecondaryIndexes"}) {
      if (std::string difference = DifferenceOfIndexes(list); !difference.empty()) return difference;
    }
    // Between two streams, the changes would be in neither.
    const std::string view = StringAt(table_, "StreamSpecification.StreamViewType");
    if (view.empty() || !kube::BoolAt(wanted_, "StreamSpecification.StreamEnabled")) return {};
    if (view == StringAt(wanted_, "StreamSpecification.StreamViewType")) return {};
    return fmt::format("the table has a stream of the type {}; for another type, first set streamEnabled to false",
                       view);
  }

  void PlanChanges() {
    PlanProtection();
    PlanTags();
    PlanTimeToLive();
    PlanRecovery();
    PlanIndexes();
    PlanStream();
    PlanReplicas();
    if (StringAt(table_, "TableStatus") != "ACTIVE") Await("the table is being updated");
  }

  void PlanProtection() {
    const bool is_on = kube::BoolAt(table_, "DeletionProtectionEnabled");
    const bool wanted = kube::BoolAt(wanted_, "DeletionProtectionEnabled");
    if (is_on == wanted || (is_on && !Governs(kProtectionPart))) return;
    Step("UpdateTable", {{"DeletionProtectionEnabled", wanted}}, "change the deletion protection");
  }

  void PlanTags() {
    const std::string arn = StringAt(table_, "TableArn");
    const std::vector<Object> there = ObjectsAt({{"Tags", observed_.tags}}, "Tags"),
                              wanted = ObjectsAt(wanted_, "Tags");
    json::array added, removed;
    for (const Object& tag : wanted) {
      if (ElementNamed(there, "Key", StringAt(tag, "Key")) != tag) added.push_back(tag);
    }
    for (const Object& tag : there) {
      const std::string key = StringAt(tag, "Key");
      if (ElementNamed(wanted, "Key", key).empty() && Governs("tag/" + key)) removed.emplace_back(key);
    }
    if (!removed.empty()) Step("UntagResource", {{"ResourceArn", arn}, {"TagKeys", removed}}, "remove tags");
    if (!added.empty()) Step("TagResource", {{"ResourceArn", arn}, {"Tags", added}}, "set tags");
  }

  void PlanTimeToLive() {
    const std::string there = StringAt(observed_.time_to_live, "AttributeName");
    const bool is_wanted = kube::BoolAt(wanted_, "TimeToLiveSpecification.Enabled");
    const std::string wanted = is_wanted ? StringAt(wanted_, "TimeToLiveSpecification.AttributeName") : "";
    if (!there.empty() && !Governs(kTimeToLivePart)) return;
    if (StringAt(observed_.time_to_live, "TimeToLiveStatus").ends_with("ING"))
      Await("the time to live is being applied");
    if (there == wanted) return;
    // Another attribute takes two steps.
    const Object specification{{"Enabled", there.empty()}, {"AttributeName", there.empty() ? wanted : there}};
    Step("UpdateTimeToLive", {{"TimeToLiveSpecification", specification}}, "change the time to live");
  }

  void PlanRecovery() {
    if (!declared_.contains(kRecoveryPart)) return;
    const bool is_on = StringAt(observed_.recovery, "PointInTimeRecoveryStatus") == "ENABLED";
    const bool wanted = kube::BoolAt(wanted_, "PointInTimeRecoverySpecification.PointInTimeRecoveryEnabled");
    const int64_t days = kube::IntAt(observed_.recovery, "RecoveryPeriodInDays");
    const int64_t wanted_days = kube::IntAt(wanted_, "PointInTimeRecoverySpecification.RecoveryPeriodInDays", days);
    if (is_on == wanted && (!wanted || days == wanted_days)) return;
    const json::value specification =
        wanted ? wanted_.at("PointInTimeRecoverySpecification") : Object{{"PointInTimeRecoveryEnabled", false}};
    Step("UpdateContinuousBackups", {{"PointInTimeRecoverySpecification", specification}},
         "change the point-in-time recovery");
  }

  void ChangeIndex(const char* action, const Object& index, Object parameters, const char* verb) {
    parameters["GlobalSecondaryIndexUpdates"] = json::array(1, Object{{action, index}});
    Step("UpdateTable", std::move(parameters), fmt::format("{} the index {}", verb, StringAt(index, "IndexName")));
  }

  // One at a time, and an index goes only once those that may take its place can be read.
  void PlanIndexes() {
    const std::vector<Object> there = ObjectsAt(table_, "GlobalSecondaryIndexes"),
                              wanted = ObjectsAt(wanted_, "GlobalSecondaryIndexes");
    for (const Object& index : there) {
      const std::string name = StringAt(index, "IndexName"), status = StringAt(index, "IndexStatus");
      if (!Governs("index/" + name) || status == "ACTIVE") continue;
      const bool is_wanted = !ElementNamed(wanted, "IndexName", name).empty();
      if (status == "CREATING" && !is_wanted) return ChangeIndex("Delete", {{"IndexName", name}}, {}, "delete");
      return Await(fmt::format("the index {} is being {}", name, status == "CREATING" ? "built" : "deleted"));
    }
    for (const Object& index : wanted) {
      if (!ElementNamed(there, "IndexName", StringAt(index, "IndexName")).empty()) continue;
      return ChangeIndex("Create", index, {{"AttributeDefinitions", DefinitionsUsedBy(wanted_, {index})}}, "create");
    }
    for (const Object& index : there) {
      const std::string name = StringAt(index, "IndexName");
      if (declared_.contains("index/" + name) && ElementNamed(wanted, "IndexName", name).empty())
        return ChangeIndex("Delete", {{"IndexName", name}}, {}, "delete");
    }
  }

  void PlanStream() {
    const bool is_on = kube::BoolAt(table_, "StreamSpecification.StreamEnabled");
    const bool wanted = kube::BoolAt(wanted_, "StreamSpecification.StreamEnabled");
    if (is_on == wanted || (is_on && !Governs(kStreamPart))) return;
    const json::value specification = wanted ? wanted_.at("StreamSpecification") : Object{{"StreamEnabled", false}};
    Step("UpdateTable", {{"StreamSpecification", specification}}, wanted ? "enable the stream" : "disable the stream");
  }

  void ChangeReplica(const char* action, const std::string& site, const char* verb) {
    if (const auto first = OtherFirstSite())
      return Await(fmt::format("the site {} has yet to {} the replica at {}", *first, verb, site));
    const Object update{{action, Object{{"RegionName", site}}}};
    Step("UpdateTable", {{"ReplicaUpdates", json::array(1, update)}}, fmt::format("{} the replica at {}", verb, site));
  }

  // In the same order as the indexes. The description of a table lacks the replica of its own site.
  void PlanReplicas() {
    const std::vector<Object> there = ObjectsAt(table_, "Replicas"), wanted = ObjectsAt(wanted_, "Replicas");
    for (const Object& replica : there) {
      const std::string site = StringAt(replica, "RegionName"), status = StringAt(replica, "ReplicaStatus");
      if (!Governs("replica/" + site) || status == "ACTIVE") continue;
      if (status != "DELETING" && ElementNamed(wanted, "RegionName", site).empty())
        return ChangeReplica("Delete", site, "delete");
      return Await(fmt::format("the replica at {} has the status {}", site, status));
    }
    for (const Object& replica : wanted) {
      const std::string site = StringAt(replica, "RegionName");
      if (site != own_site_ && ElementNamed(there, "RegionName", site).empty())
        return ChangeReplica("Create", site, "create");
    }
    for (const Object& replica : there) {
      const std::string site = StringAt(replica, "RegionName");
      if (declared_.contains("replica/" + site) && ElementNamed(wanted, "RegionName", site).empty())
        return ChangeReplica("Delete", site, "delete");
    }
  }

  const std::string name_;
  const Object wanted_;
  const std::set<std::string> declared_;
  const ObservedTable& observed_;
  const Object& table_;
  const std::string own_site_;
  TablePlan plan_;
};

}  // namespace

const kube::Resource& DynamoTables() {
  static const kube::Resource resource{"dynamo.internal", "v1alpha1", "DynamoTable", "dynamotables"};
  return resource;
}

std::string TableNameOf(const Object& resource) {
  const std::string name = StringAt(resource, "spec.tableName");
  return name.empty() ? kube::NameOf(resource) : name;
}

std::set<std::string> PartsInSpec(const Object& resource) {
  const Object wanted = WantedBy(resource);
  std::set<std::string> parts;
  for (const Object& index : ObjectsAt(wanted, "GlobalSecondaryIndexes"))
    parts.insert("index/" + StringAt(index, "IndexName"));
  for (const Object& replica : ObjectsAt(wanted, "Replicas"))
    parts.insert("replica/" + StringAt(replica, "RegionName"));
  for (const Object& tag : ObjectsAt(wanted, "Tags")) parts.insert("tag/" + StringAt(tag, "Key"));
  if (wanted.contains("StreamSpecification")) parts.insert(kStreamPart);
  if (wanted.contains("TimeToLiveSpecification")) parts.insert(kTimeToLivePart);
  if (wanted.contains("PointInTimeRecoverySpecification")) parts.insert(kRecoveryPart);
  if (wanted.contains("DeletionProtectionEnabled")) parts.insert(kProtectionPart);
  return parts;
}

std::set<std::string> DeclaredParts(const Object& resource) {
  std::set<std::string> parts = PartsInSpec(resource);
  for (const json::value& part : ArrayAt(resource, "status.declared")) parts.emplace(part.as_string());
  return parts;
}

TablePlan PlanTable(const Object& resource, const ObservedTable& observed, const std::string& own_site) {
  return TablePlanner(resource, observed, own_site).Plan();
}

std::vector<TableStep> PlanDeletion(const Object& resource, const ObservedTable& observed) {
  return TablePlanner(resource, observed, "").Deletion();
}

}  // namespace dynamo::op
