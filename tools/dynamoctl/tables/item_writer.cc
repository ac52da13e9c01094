#include "tools/dynamoctl/tables/item_writer.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "common/base/hash.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr size_t kBatchesAtOnce = 16;

// The API has no code for it.
bool IsAboutAnIndex(std::string_view refusal) { return refusal.find("IndexName") != std::string_view::npos; }

}  // namespace

ItemWriter::ItemWriter(const Settings* settings, const TableAddress* target, const json::value& description,
                       bool replaces, Retries* retries, ImportCounts* counts)
    : settings_(settings),
      key_(description),
      replaces_(replaces),
      retries_(retries),
      counts_(counts),
      progress_(settings->terminal, "items"),
      writes_(
          kBatchesAtOnce, [=] { return TableClient(target, retries); },
          [this](const BatchOutcome& outcome) { Take(outcome); }) {}

Status ItemWriter::Add(ItemChange change, double share) {
  if (state_) state_ = CheckKey(change);
  if (!state_) return state_;
  progress_.Step(share);
  batch_bytes_ += PrepareForBatch(&change);
  batch_.push_back(std::move(change));
  if (batch_.size() == kItemsPerBatch || batch_bytes_ >= kBytesOfABatch) Flush();
  return state_;
}

// A source lists the items of one partition key together, so a missing sort key soon shows as a repeated key.
Status ItemWriter::CheckKey(const ItemChange& change) {
  constexpr size_t kRecentKeysMax = 4096;
  const json::value key = key_.Of(change.item);
  const std::string text = json::serialize(key);
  if (!change.key.is_null() && change.key != key)
    return Fail(Errc::kConflict, fmt::format("{}the item has the key {:.4096} in the source, but {:.4096} in the table",
                                             change.origin, json::serialize(change.key), text));
  if (recent_keys_.size() == kRecentKeysMax) recent_keys_.clear();
  const bool is_whole =
      std::ranges::all_of(key.get_object(), &json::value::is_object, [](const auto& part) { return &part.value(); });
  if (!is_whole || recent_keys_.insert(ToBytes(HashOf(text))).second) return {};
  return Fail(
      Errc::kConflict,
      fmt::format(
          "{}two items have the key {:.4096}; create the table with the partition key and the sort key of the source",
          change.origin, text));
}

Status ItemWriter::Finish() {
  if (!batch_.empty() && state_) Flush();
  writes_.Finish();
  progress_.Clear();
  return state_;
}

void ItemWriter::AddFailure(std::string_view message, uint64_t items) {
  Report(message);
  counts_->failed += items;
}

void ItemWriter::Report(std::string_view message) {
  progress_.Clear();
  PrintMessage(*settings_->err, message);
}

void ItemWriter::Flush() {
  // In the request, the answer and the comparison.
  constexpr size_t kCopies = 8;
  const bool is_large = batch_bytes_ > kCopies * kBytesOfABatch;
  writes_.Add(std::to_string(++batches_), kCopies * std::exchange(batch_bytes_, 0),
              [this, is_large, batch = std::exchange(batch_, {})](TableClient& client) mutable {
                BatchOutcome outcome;
                Write(client, std::move(batch), &outcome);
                if (is_large) ReturnFreeMemory();
                return outcome;
              });
}

void ItemWriter::Take(const BatchOutcome& outcome) {
  for (const auto count : {&ImportCounts::written, &ImportCounts::unchanged, &ImportCounts::deleted})
    counts_->*count += outcome.counts.*count;
  for (const std::string& key : outcome.kept_keys) {
    Report(fmt::format("item {} has another value in the table, and keeps it", key));
    ++counts_->kept;
  }
  for (const std::string& failure : outcome.failures) {
    if (state_) AddFailure(failure);
  }
  if (!state_) counts_->failed += outcome.failures.size();
  if (state_) state_ = outcome.state;
  constexpr size_t kRefusedAtStartMax = 100;
  // An item that does not fit an index says nothing about the table's key.
  refused_ += static_cast<size_t>(std::ranges::count_if(outcome.failures, std::not_fn(IsAboutAnIndex)));
  if (state_ && refused_ >= kRefusedAtStartMax &&
      counts_->written + counts_->unchanged + counts_->kept + counts_->deleted == 0)
    state_ =
        Fail(Errc::kConflict,
             "the table has refused each item of the first hundred; check the names and types of its key attributes");
}

void ItemWriter::Write(TableClient& client, Batch batch, BatchOutcome* outcome) const {
  Batch existing;
  Status done = SendUntilEmpty(retries_, batch, [&] {
    return replaces_ ? Replace(client, &batch, outcome) : Insert(client, &batch, &existing, outcome);
  });
  if (!done && done.error().code == Errc::kCorrupt) {
    // One invalid item makes a whole batch invalid.
    for (const ItemChange& change : batch)
      batch.size() == 1 ? OnRefused(client, change, done.error().message, outcome)
                        : Write(client, Batch(1, change), outcome);
    done = {};
  }
  if (done) done = Compare(client, existing, outcome);
  if (!done) outcome->state = Fail(retries_->gave_up().value_or(done.error()));
}

Status ItemWriter::Replace(TableClient& client, Batch* batch, BatchOutcome* outcome) const {
  const auto count_deletions = [batch] {
    return static_cast<size_t>(std::ranges::count_if(*batch, &ItemChange::deletes));
  };
  const size_t changes = batch->size(), deletions = count_deletions();
  const Status sent = WriteBatchOnce(&client, key_, batch);
  const size_t deleted = deletions - count_deletions();
  outcome->counts.deleted += deleted;
  outcome->counts.written += changes - batch->size() - deleted;
  return sent;
}

Status ItemWriter::Insert(TableClient& client, Batch* batch, Batch* existing, BatchOutcome* outcome) const {
  json::array statements;
  for (const ItemChange& change : *batch) {
    json::object statement =
        ObjectWith("Statement", json::string(fmt::format(R"(INSERT INTO "{}" VALUE ?)", client.table())));
    statement["Parameters"].emplace_array().push_back(ObjectWith("M", change.item));
    statements.push_back(std::move(statement));
  }
  const auto answer = client.SendOnce("BatchExecuteStatement", ObjectWith("Statements", std::move(statements)));
  if (!answer) return Fail(answer.error());
  if (ArrayIn(*answer, "Responses").size() != batch->size())
    return Fail(Errc::kUnsupported, "the answer to a batch lacks statements");
  Status all;
  const json::value* response = ArrayIn(*answer, "Responses").begin();
  for (ItemChange& change : std::exchange(*batch, {})) {
    const json::value& error = MemberOf(*response++, "Error");
    const std::string code = StringIn(error, "Code"), message = StringIn(error, "Message");
    if (error.is_null()) {
      ++outcome->counts.written;
    } else if (code == "DuplicateItem") {
      existing->push_back(std::move(change));
    } else if (code == "ValidationError" || code == "Serialization") {
      OnRefused(client, change, message, outcome);
    } else {
      all = Fail(code == "ResourceNotFound" ? Errc::kNotFound : Errc::kUnavailable,
                 fmt::format("table {}: {}", client.table(), message));
      batch->push_back(std::move(change));
    }
  }
  return all;
}

Status ItemWriter::Compare(TableClient& client, const Batch& existing, BatchOutcome* outcome) const {
  json::array keys;
  for (const ItemChange& change : existing) keys.push_back(key_.Of(change.item));
  std::set<Hash128> there;
  Status read = ReadBatch(&client, retries_, std::move(keys), &long_answers_,
                          [&there](const json::value& item) { there.insert(DigestOfItem(item)); });
  if (!read) return read;
  for (const ItemChange& change : existing) {
    if (there.contains(DigestOfItem(change.item))) {
      ++outcome->counts.unchanged;
    } else {
      outcome->kept_keys.push_back(json::serialize(key_.Of(change.item)));
    }
  }
  return {};
}

// An item that does not fit a global index may have been imported before the index was added.
void ItemWriter::OnRefused(TableClient& client, const ItemChange& change, std::string_view why,
                           BatchOutcome* outcome) const {
  const std::lock_guard alone(long_answers_);
  const auto there = client.Call("GetItem", ObjectWith("Key", key_.Of(change.item)));
  if (there && !change.deletes && DigestOfItem(MemberOf(*there, "Item")) == DigestOfItem(change.item)) {
    ++outcome->counts.unchanged;
  } else if (there && !replaces_ && IsAboutAnIndex(why) && MemberOf(*there, "Item").is_object()) {
    outcome->kept_keys.push_back(json::serialize(key_.Of(change.item)));
  } else {
    outcome->failures.push_back(
        fmt::format("{}item {:.4096}: {}", change.origin, json::serialize(key_.Of(change.item)), why));
  }
}

}  // namespace dynamo::ctl
