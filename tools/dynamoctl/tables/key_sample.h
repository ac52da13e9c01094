// Notices from the order of a full export's first items that a table has its partition key and sort key swapped.
#pragma once

#include <boost/json/value.hpp>
#include <set>
#include <string>

namespace dynamo::ctl {

// AWS's exports do not name the key, but they list the items of one partition key together. The result is only a sign,
// since no rule fixes that order.
class KeySample {
 public:
  // `description`: the table's, from DescribeTable.
  explicit KeySample(const boost::json::value& description);

  bool is_full() const { return items_ == kItemsMax; }
  void Add(const boost::json::value& item);
  // Empty: nothing speaks against the key.
  std::string Doubt() const;

 private:
  static constexpr size_t kItemsMax = 4096;

  struct Attribute {
    std::string name;
    boost::json::value last;
    size_t repeats = 0;  // Items with the value of the item before.
  };

  Attribute partition_, sort_;
  std::set<std::string> sort_values_;  // Their hashes.
  size_t items_ = 0;
};

}  // namespace dynamo::ctl
