// The lines of the audit trail for one request of the DynamoDB API. No line has an attribute other than a key.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/api/dynamodb/request.h"

namespace dynamo::dynamodb {

// For a request that changes a table, a backup or an export. nullopt: the audit is off, or the request will be refused
// since its user may not change the table.
std::optional<AuditedChange> AuditManagement(const Request& request);

// The type of the exception, unless the request was denied or may have taken effect.
std::string_view AuditOutcomeOf(const Error& error);
std::string_view AuditOutcomeOf(const Result<table::Written>& written);
std::string_view AuditOutcomeOf(const Result<table::Transacted>& transaction);

// Collects a line for each item or page, which must be written before the answer is sent.
class ItemAudit {
 public:
  // `trail`: nullptr if the audit is off. All outlive this.
  ItemAudit(AuditTrail* trail, const Requester* requester, std::string_view operation)
      : trail_(trail), requester_(requester), operation_(operation) {}

  // These return the fields of a line, or nothing if the access is not recorded.
  std::string FieldsOfWrite(const table::Table& table, const table::WriteItem& write) const;
  std::string FieldsOfGet(const table::Table& table, std::string_view key) const;
  std::string FieldsOfPage(std::string_view table, const table::Index* index, std::string_view partition_key) const;
  // Before a write with these fields. kUnavailable: the log refuses lines.
  Status AdmitWrite(std::string_view fields) const;
  // Does nothing without fields.
  void Add(std::string_view fields, std::string_view outcome) {
    if (!fields.empty()) trail_->Append(*requester_, operation_, fields, outcome, &lines_);
  }
  const std::string& lines() const { return lines_; }

 private:
  bool Records(std::string_view table, AuditLevel level) const {
    return trail_ != nullptr && trail_->RecordsItemsOf(table, level);
  }

  AuditTrail* const trail_;
  const Requester* const requester_;
  const std::string_view operation_;
  std::string lines_;
};

// Writes the lines of the requests that end in one wake-up with one system call. One for each shard.
class AuditBatches {
 public:
  // `trail`: nullptr if the audit is off. Both outlive this.
  AuditBatches(AuditTrail* trail, Scope* scope) : trail_(trail), scope_(scope) {}

  // `lines` outlives the call. kStorage: the log has refused them, so their request must not be acknowledged.
  Async<Status> Write(std::string_view lines);

 private:
  struct Batch {
    std::string lines;
    bool is_written = false;
  };

  AuditTrail* const trail_;
  Scope* const scope_;
  std::shared_ptr<Batch> open_;  // nullptr: no request waits.
};

}  // namespace dynamo::dynamodb
