// Finds and reads the objects of a store, for export and import.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "tools/dynamoctl/object_client.h"
#include "tools/dynamoctl/retries.h"
#include "tools/dynamoctl/transfer/export_format.h"

namespace dynamo::ctl {

struct Selection {
  std::vector<std::string> types;
  std::string bucket;  // As people give it; a database includes an ordinary bucket of its name. Empty: all buckets.
};

struct Visitor {
  // Called once, before the others, with the selected types that have buckets.
  std::function<Status(std::vector<StoredType>)> types;
  // Called before the keys of the bucket; not for counters and sets.
  std::function<Status(StoredBucket)> bucket;
  // `datatype`: see StoredObject; `share`: of the bucket's keys up to this one.
  std::function<Status(ObjectName, const std::string& datatype, double share)> key;
  // Called for each listing that may lack names, with its type or bucket as people name it.
  std::function<Status(std::string)> gap;
};

// kUnsupported: it has neither objects nor counters nor sets.
Result<StoredType> ReadType(ObjectClient& client, const std::string& name);

// Visits all selected objects. Stops at the first error of the visitor or of the node, and returns it. kUnsupported: a
// type has neither objects nor counters nor sets.
Status Visit(ObjectClient& client, Retries& retries, const Selection& selection, const Visitor& visitor);

// nullopt: it has been deleted. kUnsupported: it is a counter of Riak 1.4.
Result<std::optional<StoredObject>> ReadObject(ObjectClient& client, const ObjectName& name,
                                               const std::string& datatype);

}  // namespace dynamo::ctl
