#include "tools/dynamoctl/tables/key_sample.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "common/base/hash.h"
#include "tools/dynamoctl/tables/table_client.h"

namespace dynamo::ctl {

KeySample::KeySample(const boost::json::value& description) {
  for (const boost::json::value& key : ArrayIn(description, "KeySchema"))
    (StringIn(key, "KeyType") == "HASH" ? partition_ : sort_).name = StringIn(key, "AttributeName");
}

void KeySample::Add(const boost::json::value& item) {
  if (is_full() || MemberOf(item, partition_.name).is_null() || MemberOf(item, sort_.name).is_null()) return;
  ++items_;
  for (Attribute* attribute : {&partition_, &sort_}) {
    const boost::json::value& value = MemberOf(item, attribute->name);
    if (value == attribute->last) ++attribute->repeats;
    attribute->last = value;
  }
  sort_values_.insert(ToBytes(HashOf(boost::json::serialize(sort_.last))));
}

std::string KeySample::Doubt() const {
  // Fewer can be neighbors by chance.
  constexpr size_t kRepeatsMin = 6;
  const bool is_grouped = sort_values_.size() > 1 && sort_values_.size() + sort_.repeats == items_;
  if (!is_grouped || sort_.repeats < kRepeatsMin || sort_.repeats <= partition_.repeats) return "";
  return fmt::format(
      "warning: the export groups its items by {0}, so {0} seems to be the source's partition key; the "
      "table has the partition key {1} and the sort key {0}, so check whether they are swapped",
      sort_.name, partition_.name);
}

}  // namespace dynamo::ctl
