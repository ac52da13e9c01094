// The figures that a request may ask for: consumed capacity and the metrics of item collections. They limit nothing.
#pragma once

#include <map>
#include <string>

#include "node/api/dynamodb/request.h"

namespace dynamo::dynamodb {

// Of one table.
class Capacity {
 public:
  // `index`: nullptr for the table itself.
  void AddRead(uint64_t units, bool consistent, const table::Index* index = nullptr);
  void Add(const table::Written& written);

  static bool IsAskedBy(const Request& request);
  // `table`: as the request names it.
  void Write(const Request& request, std::string_view table, std::string* out) const;
  // As the member of the answer to a request for one table, if the request asks for it.
  void Report(const Request& request, std::string* out) const;

 private:
  double table_ = 0;
  std::map<std::string, double> local_, global_;
};

// Only a table with a local index has them.
bool AsksForCollectionMetrics(const Request& request, const table::Schema& schema);
std::string CollectionMetricsOf(const table::Schema& schema, std::string_view item);

}  // namespace dynamo::dynamodb
