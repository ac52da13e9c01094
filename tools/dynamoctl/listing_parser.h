// Parses the responses of Riak's HTTP API to ?keys=stream and ?buckets=stream.
#pragma once

#include <boost/json/stream_parser.hpp>
#include <functional>
#include <string_view>

#include "common/base/result.h"

namespace dynamo::ctl {

// The text is a sequence of documents, {"keys":["a","b"]}{"keys":[]}, and can be divided anywhere. {"error":"timeout"}
// ends it early. The names of {"percent_encoded_names":true,"keys":["a%FF"]} are decoded. Those of a node, which
// has that field, end with an empty list. Only that shows the end behind a proxy that asks the node in HTTP/1.0.
class ListingParser {
 public:
  explicit ListingParser(std::function<void(std::string_view)> on_name);

  // After an error, which Finish returns, further text is ignored.
  void Add(std::string_view piece);
  // `complete`: the response has ended as it should. kUnavailable: it names an error, or has broken off; kCorrupt:
  // malformed.
  Status Finish(bool complete);
  // Whether a document has "no_majority".
  bool no_majority() const { return no_majority_; }

 private:
  Status Take(const boost::json::value& document);

  std::function<void(std::string_view)> on_name_;
  boost::json::stream_parser parser_;
  bool within_ = false;  // Within a document.
  bool may_end_ = false, no_majority_ = false;
  Status status_;
};

}  // namespace dynamo::ctl
