// The filters of Lambda's event source mappings: patterns of EventBridge, with exact values, prefix, exists and
// anything-but.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace dynamo::ctl {

class EventFilter {
 public:
  // kInvalidArgument: a pattern is malformed, has another operator, or could match no record.
  static Result<EventFilter> Parse(const std::vector<std::string>& patterns);

  // Whether one pattern matches the record of an event, or there is none.
  bool Passes(const boost::json::value& record) const;

 private:
  std::vector<boost::json::value> patterns_;
};

}  // namespace dynamo::ctl
