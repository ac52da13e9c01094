// The JSON of DynamoDB's requests, with their items, expressions, definitions and the tokens of pages.
#include <boost/json/parse.hpp>
#include <cstddef>
#include <cstdint>

#include "common/base/check.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/expressions.h"
#include "node/api/dynamodb/item_json.h"
#include "node/api/dynamodb/keys.h"
#include "node/api/dynamodb/request_shapes.h"
#include "node/api/dynamodb/table_changes.h"
#include "node/api/dynamodb/tokens.h"
#include "tests/lib/table_items.h"

namespace dynamo::dynamodb {
namespace {

// Each error makes valid JSON.
template <class T>
bool Passes(const Result<T>& result) {
  DYNAMO_CHECK(result || json::parse(ErrorJson(result.error())).is_object());
  return result.has_value();
}

void ReadItemRequest(json::value request, std::span<const ShapeMember> members, std::string_view item_name) {
  static const table::Table orders{table::Orders(), table::Layout(8), 0, 0, ""};
  if (!Passes(CheckShape(shapes::Structure("", members), &request))) return;
  if (const auto expressions = ReadExpressions(request, members); Passes(expressions))
    Passes(RangeOfKeyCondition(orders, nullptr, expressions->key_condition));
  const Result<table::Item> item = ReadItem(Parameter(request)[item_name]);
  if (!Passes(item)) return;
  std::string text;
  table::WriteItemJson(*item, &text);
  DYNAMO_CHECK(ReadItem(json::parse(text)) == item);
  Passes(CheckItem(orders.schema(), *item));
  DYNAMO_CHECK(Passes(PlaceOfStartKey(orders, nullptr, *item)) == Passes(CheckKey(orders.schema(), *item)));
}

void ReadTableRequest(json::value request) {
  if (Passes(CheckShape(shapes::Structure("", shapes::kCreateTable), &request))) Passes(NewDefinition(request, 0));
  if (!Passes(CheckShape(shapes::Structure("", shapes::kUpdateTable), &request)) || !Passes(CheckTableUpdate(request)))
    return;
  table::Definition definition = table::Orders();
  json::value settings = json::object();
  Passes(UpdateDefinition(request, 0, &definition, &settings));
}

}  // namespace
}  // namespace dynamo::dynamodb

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo::dynamodb;
  const std::string token = dynamo::Base64Encode({reinterpret_cast<const char*>(data), size});
  static_cast<void>(ReadToken<ShardIterator>(token));
  static_cast<void>(ReadToken<SelectPlace>(token));
  boost::system::error_code error;
  const json::value request = json::parse(std::string_view(reinterpret_cast<const char*>(data), size), error);
  if (error) return 0;
  ReadItemRequest(request, shapes::kPutItem, "Item");
  ReadItemRequest(request, shapes::kUpdateItem, "Key");
  ReadItemRequest(request, shapes::kQuery, "ExclusiveStartKey");
  ReadTableRequest(request);
  return 0;
}
