#include "node/api/riak/http/datatype_json.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/api/http/json_text.h"

namespace dynamo {
namespace {

namespace json = boost::json;

// Parsed JSON can take 24 times as much memory as its text if it consists of many small values.
constexpr size_t kValuesMax = 10'100;

// Counts a character outside strings.
size_t Count(char wanted, std::string_view text) {
  size_t count = 0;
  bool quoted = false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == '"') {
      quoted = !quoted;
    } else if (text[i] == wanted && !quoted) {
      ++count;
    }
  }
  return count;
}

// nullopt: not an operation of a counter.
std::optional<int64_t> IncrementFrom(const json::value& operation) {
  if (operation.is_int64()) return operation.get_int64();
  if (operation == "increment") return 1;
  if (operation == "decrement") return -1;
  const json::object* fields = operation.if_object();
  if (fields == nullptr || fields->size() != 1) return std::nullopt;
  const auto& [name, amount] = *fields->begin();
  if (!amount.is_int64()) return std::nullopt;
  if (name == "increment") return amount.get_int64();
  if (name == "decrement" && amount.get_int64() != std::numeric_limits<int64_t>::min()) return -amount.get_int64();
  return std::nullopt;
}

// Appends one element or a list of them. False: `value` is neither.
bool AppendElements(const json::value& value, std::vector<Bytes>* out) {
  if (const json::array* list = value.if_array()) {
    const auto append = [out](const json::value& one) { return one.is_string() && AppendElements(one, out); };
    return std::ranges::all_of(*list, append);
  }
  if (!value.is_string()) return false;
  out->emplace_back(std::string_view(value.get_string()));
  return true;
}

// False: not an operation of the change's type.
bool ReadSetOperation(const json::value& operation, CrdtChange* change) {
  const json::object* fields = operation.if_object();
  if (fields == nullptr) return false;
  for (const auto& [name, value] : *fields) {
    const bool adds = name == "add" || name == "add_all";
    const bool removes = (name == "remove" || name == "remove_all") && change->type == CrdtType::kSet;
    if (!adds && !removes) return false;
    if (!AppendElements(value, adds ? &change->add : &change->remove)) return false;
  }
  return true;
}

std::string_view OperationsOf(CrdtType type) {
  switch (type) {
    case CrdtType::kCounter: return R"(a 64-bit integer, {"increment": 1} or {"decrement": 1})";
    case CrdtType::kSet: return R"({"add": "a", "add_all": ["b"], "remove": "c", "remove_all": ["d"]})";
    case CrdtType::kGrowOnlySet: break;
  }
  return R"({"add": "a", "add_all": ["b"]})";
}

}  // namespace

std::string DataToJson(const CrdtValue& value, std::string_view context) {
  json::object out;
  out["type"] = std::string(CrdtTypeName(value.type));
  if (value.type == CrdtType::kCounter) {
    out["value"] = value.counter;
  } else {
    json::array elements;
    elements.reserve(value.elements.size());
    for (const Bytes& element : value.elements) elements.emplace_back(element);
    out["value"] = std::move(elements);
  }
  if (!context.empty()) out["context"] = Base64Encode(context);
  return json::serialize(out);
}

std::string DataNotFoundJson(CrdtType type) {
  return fmt::format(R"({{"type":"{}","error":"notfound"}})", CrdtTypeName(type));
}

Result<DataUpdate> DataUpdateFromJson(std::string_view text, CrdtType type) {
  if (Count(',', text) > kValuesMax) {
    return Fail(Errc::kInvalidArgument, "Couldn't decode JSON: more than 10000 changes in one request");
  }
  auto parsed = ParseJson(text);
  if (!parsed) return Fail(Errc::kInvalidArgument, "Couldn't decode JSON: " + parsed.error().message);
  json::value operation = std::move(*parsed);
  DataUpdate update;
  update.change.type = type;
  json::object* fields = operation.if_object();
  // The parser keeps only the last of several fields with one name. No operation has an object within the object.
  const bool repeats = fields != nullptr && Count(':', text) > fields->size();
  if (fields != nullptr && fields->contains("context")) {
    const json::string* encoded = fields->at("context").if_string();
    auto context = encoded != nullptr ? Base64Decode(std::string_view(*encoded)) : std::nullopt;
    if (!context) return Fail(Errc::kBadContext, "the context is not base64");
    update.context = std::move(*context);
    fields->erase("context");
  }
  bool valid = false;
  if (type == CrdtType::kCounter) {
    const auto increment = IncrementFrom(operation);
    valid = increment.has_value();
    update.change.increment = increment.value_or(0);
  } else {
    valid = ReadSetOperation(operation, &update.change);
  }
  if (valid && !repeats) return update;
  return Fail(Errc::kInvalidArgument,
              fmt::format("Invalid operation on datatype '{}': {}expected {}", CrdtTypeName(type),
                          valid ? "a field is given twice; " : "", OperationsOf(type)));
}

}  // namespace dynamo
