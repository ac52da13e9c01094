// Counters and sets in the JSON format of Riak's HTTP API.
#pragma once

#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/core/crdt/crdt_type.h"

namespace dynamo {

// {"type":"set","value":["milk"],"context":"..."}, without an empty context. An element that is not UTF-8 makes the
// document invalid: check it with FindInvalidUtf8.
std::string DataToJson(const CrdtValue& value, std::string_view context);
// {"type":"set","error":"notfound"}
std::string DataNotFoundJson(CrdtType type);

struct DataUpdate {
  CrdtChange change;
  Bytes context;  // Empty: none.
};

// Parses an update of a counter: an integer, "increment", "decrement", {"increment": 2} or {"decrement": 2}; or of a
// set: {"add": "a", "add_all": ["b", "c"], "remove": "d", "remove_all": [], "context": "..."}. kInvalidArgument:
// malformed, more than 10,000 changes, or a change that the type does not have. kBadContext: not Base64.
Result<DataUpdate> DataUpdateFromJson(std::string_view text, CrdtType type);

}  // namespace dynamo
