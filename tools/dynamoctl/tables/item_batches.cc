#include "tools/dynamoctl/tables/item_batches.h"

#include <fmt/format.h>
#include <malloc.h>

#include <array>
#include <boost/json/serializer.hpp>
#include <set>

#include "node/core/table/item/number.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

size_t MemoryOf(const json::value& value) {
  size_t bytes = sizeof(value) + (value.is_string() ? value.get_string().size() : 0);
  if (const json::array* list = value.if_array()) {
    for (const json::value& element : *list) bytes += MemoryOf(element);
  } else if (const json::object* object = value.if_object()) {
    for (const json::key_value_pair& member : *object) bytes += member.key().size() + MemoryOf(member.value());
  }
  return bytes;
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

// `name`: of the member that holds the value.
Hash128 DigestOfPart(const json::value& value, std::string_view name) {
  if (const json::string* text = value.if_string())
    return name == "N" || name == "NS" ? HashOf(table::ParseNumber(*text).value_or("")) : HashOf(*text);
  std::vector<std::string> parts;
  if (const json::object* object = value.if_object()) {
    for (const json::key_value_pair& member : *object)
      parts.push_back(ToBytes(HashOf(member.key())) + ToBytes(DigestOfPart(member.value(), member.key())));
  } else if (const json::array* list = value.if_array()) {
    for (const json::value& element : *list) parts.push_back(ToBytes(DigestOfPart(element, name)));
  } else {
    parts.emplace_back(value == true ? "true" : "false");
  }
  const bool is_ordered = value.is_array() && name == "L";
  if (!is_ordered) std::ranges::sort(parts);
  std::string all;
  for (const std::string& part : parts) all += part;
  return HashOf(all, /*seed=*/1 + static_cast<uint64_t>(value.kind()));
}

void AppendJson(const json::value& value, std::string* text) {
  json::serializer serializer;
  serializer.reset(&value);
  for (std::array<char, 4096> buffer; !serializer.done();) *text += serializer.read(buffer.data(), buffer.size());
}

// Declare it before the answer.
struct LongAnswerTurn {
  std::unique_lock<std::mutex> lock;
  ~LongAnswerTurn() {
    if (lock) ReturnFreeMemory();
  }
};

tl::unexpected<Error> LeftUnprocessed(const TableClient& client) {
  return Fail(Errc::kOverloaded,
              fmt::format("table {} leaves items unprocessed; for a node, see dynamoctl status", client.table()));
}

}  // namespace

TableKey::TableKey(const json::value& description) {
  for (const json::value& attribute : ArrayIn(description, "KeySchema"))
    names_.push_back(StringIn(attribute, "AttributeName"));
}

json::value TableKey::Of(const json::value& item) const {
  json::object key;
  for (const std::string& name : names_) key[name] = MemberOf(item, name);
  return key;
}

Hash128 TableKey::DigestOf(const json::value& item) const { return DigestOfItem(Of(item)); }

Hash128 DigestOfItem(const json::value& item) { return DigestOfPart(item, {}); }

json::object ObjectWith(std::string_view name, json::value value) {
  json::object object;
  object[name] = std::move(value);
  return object;
}

void ReturnFreeMemory() { malloc_trim(0); }

size_t PrepareForBatch(ItemChange* change) {
  const size_t bytes = MemoryOf(change->item);
  if (bytes > kBytesOfABatch) ShortenNumbers(&change->item);
  return bytes;
}

Status WriteBatchOnce(TableClient* client, const TableKey& key, ItemChanges* batch) {
  // As text, since a tree would copy the items. The name of a table needs no escapes.
  std::string request = fmt::format(R"({{"RequestItems":{{"{}":[)", client->table());
  for (const ItemChange& change : *batch) {
    request += change.deletes ? R"({"DeleteRequest":{"Key":)" : R"({"PutRequest":{"Item":)";
    AppendJson(change.item, &request);
    request += &change == &batch->back() ? "}}]}}" : "}},";
  }
  const Result<json::value> answer = client->SendTextOnce("BatchWriteItem", request);
  if (!answer) return Fail(answer.error());
  // The answer may spell an item in another way than the request.
  std::set<Hash128> unprocessed;
  for (const json::value& write : ArrayIn(MemberOf(*answer, "UnprocessedItems"), client->table())) {
    const json::value& put = MemberOf(MemberOf(write, "PutRequest"), "Item");
    unprocessed.insert(key.DigestOf(put.is_null() ? MemberOf(MemberOf(write, "DeleteRequest"), "Key") : put));
  }
  if (unprocessed.empty()) {
    batch->clear();
    return {};
  }
  const auto is_written = [&](const ItemChange& change) { return !unprocessed.contains(key.DigestOf(change.item)); };
  const auto written = static_cast<size_t>(std::ranges::count_if(*batch, is_written));
  if (written + unprocessed.size() == batch->size()) std::erase_if(*batch, is_written);
  return LeftUnprocessed(*client);
}

Status ReadBatch(TableClient* client, Retries* retries, json::array keys, std::mutex* long_answers,
                 const std::function<void(json::value)>& take) {
  return SendUntilEmpty(retries, keys, [&]() -> Status {
    json::object reads = ObjectWith("Keys", keys);
    reads["ConsistentRead"] = true;
    LongAnswerTurn turn{{*long_answers, std::defer_lock}};
    Result<json::value> answer = client->SendOnce(
        "BatchGetItem", ObjectWith("RequestItems", ObjectWith(client->table(), std::move(reads))), &turn.lock);
    if (!answer) return Fail(std::move(answer.error()));
    // Otherwise any empty object would say that the items are absent.
    if (!MemberOf(*answer, "Responses").is_object())
      return Fail(Errc::kCorrupt, "the answer to BatchGetItem has no responses");
    if (json::array* const items = answer->at("Responses").get_object()[client->table()].if_array()) {
      for (json::value& item : *items) take(std::move(item));
    }
    keys = ArrayIn(MemberOf(MemberOf(*answer, "UnprocessedKeys"), client->table()), "Keys");
    return keys.empty() ? Status() : LeftUnprocessed(*client);
  });
}

}  // namespace dynamo::ctl
