// Writes items into a table of the store, many batches at once, and counts what becomes of them.
#pragma once

#include "tools/dynamoctl/tables/item_batches.h"
#include "tools/dynamoctl/transfer/importer.h"

namespace dynamo::ctl {

// A change that the table refuses is printed with its key, and counts as failed. Signs that the table has another key
// than the source end the import.
class ItemWriter {
 public:
  // `description`: the table's, from DescribeTable. Only a writer that replaces can delete. The pointers outlive it.
  ItemWriter(const Settings* settings, const TableAddress* target, const boost::json::value& description, bool replaces,
             Retries* retries, ImportCounts* counts);

  // These two return the error that has ended the import. `share`: as in Progress.
  Status Add(ItemChange change, double share);
  Status Finish();
  void AddFailure(std::string_view message, uint64_t items = 1);
  void Report(std::string_view message);

 private:
  using Batch = ItemChanges;
  struct BatchOutcome {
    ImportCounts counts;
    std::vector<std::string> failures, kept_keys;
    Status state;
    size_t bytes = 0;
  };

  Status CheckKey(const ItemChange& change);
  void Flush();
  void Take(const BatchOutcome& outcome);
  // These run in the threads. Replace and Insert remove from the batch what is done.
  void Write(TableClient& client, Batch batch, BatchOutcome* outcome) const;
  Status Replace(TableClient& client, Batch* batch, BatchOutcome* outcome) const;
  Status Insert(TableClient& client, Batch* batch, Batch* existing, BatchOutcome* outcome) const;
  Status Compare(TableClient& client, const Batch& existing, BatchOutcome* outcome) const;
  void OnRefused(TableClient& client, const ItemChange& change, std::string_view why, BatchOutcome* outcome) const;

  const Settings* settings_;
  const TableKey key_;
  bool replaces_;
  Retries* retries_;
  ImportCounts* counts_;
  mutable std::mutex long_answers_;  // The items of the table may be far larger than those of the source.
  Progress progress_;
  Status state_;
  Batch batch_;
  std::set<std::string> recent_keys_;
  size_t batch_bytes_ = 0, batches_ = 0, refused_ = 0;
  OrderedWork<TableClient, BatchOutcome> writes_;  // Last, since its threads use the others.
};

}  // namespace dynamo::ctl
