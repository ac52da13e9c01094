#include "tools/dynamoctl/tables/item_writer.h"

#include <fmt/format.h>
#include <malloc.h>

#include <boost/json/serialize.hpp>

#include "common/base/hash.h"
#include "node/core/table/item/number.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr size_t kBatchesAtOnce = 16, kItemsOfABatch = 25, kBytesOfABatch = 512u << 10;

size_t MemoryOf(const json::value& value) {
  size_t bytes = sizeof(value) + (value.is_string() ? value.get_string().size() : 0);
  if (const json::array* list = value.if_array()) {
    for (const json::value& element : *list) bytes += MemoryOf(element);
  } else if (const json::object* object = value.if_object()) {
    for (const json::key_value_pair& member : *object) bytes += member.key().size() + MemoryOf(member.value());
  }
  return bytes;
}

// Equal items become equal, whatever the order of their sets and the spelling of their numbers.
json::value Comparable(json::value value, std::string_view name = {}) {
  if (value.is_string() && (name == "N" || name == "NS")) value = table::ParseNumber(value.get_string()).value_or("");
  if (json::object* object = value.if_object()) {
    for (json::key_value_pair& member : *object) member.value() = Comparable(std::move(member.value()), member.key());
  } else if (json::array* list = value.if_array()) {
    for (json::value& element : *list) element = Comparable(std::move(element), name);
    if (std::ranges::all_of(*list, &json::value::is_string))
      std::ranges::sort(*list, {}, [](const json::value& member) { return std::string_view(member.get_string()); });
  }
  return value;
}

// An answer spells out all zeros of a number, which can make an item too long for a request.
void ShortenNumbers(json::value* value, std::string_view name = {}) {
  constexpr size_t kShortBytes = 20;
  if (json::object* object = value->if_object()) {
    for (json::key_value_pair& member : *object) ShortenNumbers(&member.value(), member.key());
  } else if (json::array* list = value->if_array()) {
    for (json::value& element : *list) ShortenNumbers(&element, name);
  } else if (value->is_string() && (name == "N" || name == "NS") && value->get_string().size() > kShortBytes) {
    const std::string text = table::ParseNumber(value->get_string()).map(table::NumberText).value_or("");
    const size_t point = text.find('.'), first = text.find_first_not_of("-0."), end = text.find_last_not_of('0') + 1;
    if (first == std::string::npos) return;
    if (point == std::string::npos) *value = fmt::format("{}e{}", text.substr(0, end), text.size() - end);
    if (point < first)
      *value = fmt::format("{}{}e-{}", text.starts_with('-') ? "-" : "", text.substr(first), end - point - 1);
  }
}

json::object ObjectWith(std::string_view name, json::value value) {
  json::object object;
  object[name] = std::move(value);
  return object;
}

// The C library keeps what a thread has freed for that thread alone.
void ReturnFreeMemory() { malloc_trim(0); }

// Declare it before the answer.
struct LongAnswerTurn {
  std::unique_lock<std::mutex> lock;
  ~LongAnswerTurn() {
    if (lock) ReturnFreeMemory();
  }
};

// `send` takes from `left` what is done. The time for retries begins anew after any progress.
Status SendUntilEmpty(Retries* retries, const std::vector<ItemChange>& left, const std::function<Status()>& send) {
  Status done;
  while (done && !left.empty()) {
    done = retries->Run([&, before = left.size()] {
      const Status sent = send();
      return !sent && IsTransient(sent.error().code) && left.size() < before ? Status() : sent;
    });
  }
  return done;
}

// The API has no code for it.
bool IsAboutAnIndex(std::string_view refusal) { return refusal.find("IndexName") != std::string_view::npos; }

tl::unexpected<Error> LeftUnprocessed() {
  return Fail(Errc::kOverloaded, "the node leaves items unprocessed; see dynamoctl status");
}

}  // namespace

ItemWriter::ItemWriter(const Settings* settings, const TableAddress* target, const json::value& description,
                       bool replaces, Retries* retries, ImportCounts* counts)
    : settings_(settings),
      replaces_(replaces),
      retries_(retries),
      counts_(counts),
      progress_(settings->terminal, "items"),
      writes_(
          kBatchesAtOnce, [=] { return TableClient(target, retries); },
          [this](const BatchOutcome& outcome) { Take(outcome); }) {
  for (const json::value& attribute : ArrayIn(description, "KeySchema"))
    key_.push_back(StringIn(attribute, "AttributeName"));
}

Status ItemWriter::Add(ItemChange change, double share) {
  if (state_) state_ = CheckKey(change);
  if (!state_) return state_;
  progress_.Step(share);
  const size_t bytes = MemoryOf(change.item);
  if (bytes > kBytesOfABatch) ShortenNumbers(&change.item);
  batch_bytes_ += bytes;
  batch_.push_back(std::move(change));
  if (batch_.size() == kItemsOfABatch || batch_bytes_ >= kBytesOfABatch) Flush();
  return state_;
}

// A source lists the items of one partition key together, so a missing sort key soon shows as a repeated key.
Status ItemWriter::CheckKey(const ItemChange& change) {
  constexpr size_t kRecentKeysMax = 4096;
  const json::value key = KeyOf(change.item);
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
  if (done) done = SendUntilEmpty(retries_, existing, [&] { return Compare(client, &existing, outcome); });
  if (!done) outcome->state = Fail(retries_->gave_up().value_or(done.error()));
}

Status ItemWriter::Replace(TableClient& client, Batch* batch, BatchOutcome* outcome) {
  json::array writes;
  for (const ItemChange& change : *batch)
    writes.push_back(ObjectWith(change.deletes ? "DeleteRequest" : "PutRequest",
                                ObjectWith(change.deletes ? "Key" : "Item", change.item)));
  const auto answer = client.SendOnce("BatchWriteItem", ObjectWith("RequestItems", ObjectWith(client.table(), writes)));
  if (!answer) return Fail(answer.error());
  const json::array& unprocessed = ArrayIn(MemberOf(*answer, "UnprocessedItems"), client.table());
  const json::value* write = writes.begin();
  for (ItemChange& change : std::exchange(*batch, {})) {
    if (std::ranges::count(unprocessed, *write++) > 0) {
      batch->push_back(std::move(change));
    } else {
      ++(change.deletes ? outcome->counts.deleted : outcome->counts.written);
    }
  }
  return batch->empty() ? Status() : LeftUnprocessed();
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

Status ItemWriter::Compare(TableClient& client, Batch* existing, BatchOutcome* outcome) const {
  json::object reads = ObjectWith("ConsistentRead", true);
  json::array& keys = reads["Keys"].emplace_array();
  for (const ItemChange& change : *existing) keys.push_back(KeyOf(change.item));
  LongAnswerTurn turn{{long_answers_, std::defer_lock}};
  auto answer = client.SendOnce("BatchGetItem",
                                ObjectWith("RequestItems", ObjectWith(client.table(), std::move(reads))), &turn.lock);
  if (!answer) return Fail(answer.error());
  json::value there = json::array();
  if (!ArrayIn(MemberOf(*answer, "Responses"), client.table()).empty())
    there = Comparable(std::move(answer->at("Responses").at(client.table())));
  const json::array& unprocessed = ArrayIn(MemberOf(MemberOf(*answer, "UnprocessedKeys"), client.table()), "Keys");
  for (ItemChange& change : std::exchange(*existing, {})) {
    if (std::ranges::count(unprocessed, KeyOf(change.item)) > 0) {
      existing->push_back(std::move(change));
    } else if (std::ranges::count(there.get_array(), Comparable(change.item)) > 0) {
      ++outcome->counts.unchanged;
    } else {
      outcome->kept_keys.push_back(json::serialize(KeyOf(change.item)));
    }
  }
  return existing->empty() ? Status() : LeftUnprocessed();
}

json::value ItemWriter::KeyOf(const json::value& item) const {
  json::object key;
  for (const std::string& name : key_) key[name] = MemberOf(item, name);
  return key;
}

// An item that does not fit a global index may have been imported before the index was added.
void ItemWriter::OnRefused(TableClient& client, const ItemChange& change, std::string_view why,
                           BatchOutcome* outcome) const {
  const std::lock_guard alone(long_answers_);
  const auto there = client.Call("GetItem", ObjectWith("Key", KeyOf(change.item)));
  if (there && !change.deletes && Comparable(MemberOf(*there, "Item")) == Comparable(change.item)) {
    ++outcome->counts.unchanged;
  } else if (there && !replaces_ && IsAboutAnIndex(why) && MemberOf(*there, "Item").is_object()) {
    outcome->kept_keys.push_back(json::serialize(KeyOf(change.item)));
  } else {
    outcome->failures.push_back(
        fmt::format("{}item {:.4096}: {}", change.origin, json::serialize(KeyOf(change.item)), why));
  }
}

}  // namespace dynamo::ctl
