#include "node/api/dynamodb/access/request_audit.h"

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/item_json.h"

namespace dynamo::dynamodb {
namespace {

// The table that is changed or made, or whose backup or export it is.
std::string_view ManagedTableOf(const Request& request) {
  for (const char* member : {"TargetTableName", "TableName", "TableArn", "ResourceArn", "BackupArn"}) {
    // A client can send members that its operation ignores.
    if (std::ranges::count(request.members, std::string_view(member), &ShapeMember::name) == 0) continue;
    const std::string_view resource = TableNameIn(request[member].text());
    return resource.substr(0, resource.find('/'));
  }
  return {};
}

// A member that the operation ignores may hold anything.
json::value WithoutUnknownMembers(const Shape& shape, Parameter value) {
  if (shape.kind == Shape::Kind::kList) {
    json::array elements;
    for (const Parameter element : value.elements()) {
      if (element) elements.push_back(WithoutUnknownMembers(*shape.element, element));
    }
    return elements;
  }
  if (shape.kind != Shape::Kind::kStructure) return *value;
  json::object members;
  for (const ShapeMember& member : shape.members) {
    if (value[member.name]) members[member.name] = WithoutUnknownMembers(*member.shape, value[member.name]);
  }
  return members;
}

std::string ParametersOf(const Request& request) {
  std::string fields;
  for (const ShapeMember& member : request.members) {
    const Parameter given = request[member.name];
    if (given && member.name != "TableName" && member.name != "ClientToken")
      fields += AuditParameter(member.name, WithoutUnknownMembers(*member.shape, given));
  }
  return fields;
}

bool MayChangeTable(const User* user, std::string_view table) {
  return user == nullptr || user->May(Permission::kManageTable, {kTablesType, table}) ||
         user->May(Permission::kReplicateTable, {kTablesType, table});
}

std::string ItemFields(const table::Table& table, std::string_view item) {
  table::Item key;
  for (const table::KeyAttribute& attribute : table.schema().key) {
    if (const auto value = table::AttributeOf(item, attribute.name))
      table::AppendElement(table::Type::kMap, {attribute.name, *value}, &key);
  }
  std::string text;
  WriteItemJson(key, &text);
  constexpr size_t kAroundTheValues = 64;
  std::string fields;
  fields.reserve(table.definition.name.size() + 2 * text.size() + kAroundTheValues);
  AppendAuditField("table", table.definition.name, &fields);
  AppendAuditField("item", text, &fields);
  return fields;
}

std::string_view ActionOf(table::WriteItem::Kind kind) {
  switch (kind) {
    case table::WriteItem::Kind::kUpdate: return "update";
    case table::WriteItem::Kind::kDelete: return "delete";
    case table::WriteItem::Kind::kCheck: return "check";
    default: return "put";
  }
}

}  // namespace

std::optional<AuditedChange> AuditManagement(const Request& request) {
  const std::string_view table = ManagedTableOf(request);
  if (request.env->audit == nullptr || !MayChangeTable(request.caller->user.get(), table)) return std::nullopt;
  return AuditedChange(request.env->audit, request.caller->requester, std::string(request.operation),
                       AuditField("table", table) + ParametersOf(request));
}

std::string_view AuditOutcomeOf(const Error& error) {
  const std::string_view type = TypeOf(error);
  if (type == kAccessDenied) return kAuditDenied;
  return type == "InternalServerError" || error.effect == Effect::kPossible ? kAuditUnknown : type;
}

std::string_view AuditOutcomeOf(const Result<table::Written>& written) {
  if (!written) return AuditOutcomeOf(written.error());
  switch (written->outcome) {
    case table::Written::Outcome::kDone: return kAuditOk;
    case table::Written::Outcome::kConditionFailed: return "ConditionalCheckFailedException";
    case table::Written::Outcome::kIndexesBehind: return "ProvisionedThroughputExceededException";
    case table::Written::Outcome::kLocked: return "TransactionConflictException";
  }
  return kAuditUnknown;
}

std::string_view AuditOutcomeOf(const Result<table::Transacted>& transaction) {
  if (!transaction) return AuditOutcomeOf(transaction.error());
  switch (transaction->outcome) {
    case table::Transacted::Outcome::kCommitted:
    case table::Transacted::Outcome::kRepeated: return kAuditOk;
    case table::Transacted::Outcome::kCancelled: return "TransactionCanceledException";
    case table::Transacted::Outcome::kInProgress: return "TransactionInProgressException";
    case table::Transacted::Outcome::kOtherRequest: return "IdempotentParameterMismatchException";
  }
  return kAuditUnknown;
}

std::string ItemAudit::FieldsOfWrite(const table::Table& table, const table::WriteItem& write) const {
  if (!Records(table.definition.name, AuditLevel::kWrites)) return {};
  std::string fields = ItemFields(table, write.item);
  AppendAuditField("action", ActionOf(write.kind), &fields);
  return fields;
}

std::string ItemAudit::FieldsOfGet(const table::Table& table, std::string_view key) const {
  return Records(table.definition.name, AuditLevel::kAll) ? ItemFields(table, key) : "";
}

std::string ItemAudit::FieldsOfPage(std::string_view table, const table::Index* index,
                                    std::string_view partition_key) const {
  if (!Records(table, AuditLevel::kAll)) return {};
  // The key of an index is the value of an attribute.
  return AuditField("table", table) +
         (index != nullptr ? AuditField("index", index->name) : AuditField("partition", partition_key));
}

Status ItemAudit::AdmitWrite(std::string_view fields) const {
  if (fields.empty() || trail_->TakesLines()) return {};
  return Fail(Errc::kUnavailable, "The node cannot write its audit trail, and so has changed nothing");
}

Async<Status> AuditBatches::Write(std::string_view lines) {
  if (open_ == nullptr) open_ = std::make_shared<Batch>();
  const std::shared_ptr<Batch> batch = open_;
  batch->lines += lines;
  co_await scope_->Yield();
  if (open_ == batch) {
    open_ = nullptr;
    batch->is_written = trail_->Write(batch->lines);
  }
  if (batch->is_written) co_return Status{};
  co_return Fail(Errc::kStorage, "The node cannot write its audit trail. A write may have taken effect");
}

}  // namespace dynamo::dynamodb
