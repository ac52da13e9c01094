#include "tools/dynamoctl/listing_parser.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse_options.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

json::parse_options AnyBytes() {
  json::parse_options options;
  options.allow_invalid_utf8 = true;  // Names can be any bytes.
  return options;
}

tl::unexpected<Error> Malformed() { return Fail(Errc::kCorrupt, "malformed listing from the node"); }

}  // namespace

ListingParser::ListingParser(std::function<void(std::string_view)> on_name)
    : on_name_(std::move(on_name)), parser_(json::storage_ptr(), AnyBytes()) {}

void ListingParser::Add(std::string_view piece) {
  while (status_) {
    // Blanks between documents.
    if (!within_) piece.remove_prefix(std::min(piece.find_first_not_of(" \t\r\n"), piece.size()));
    if (piece.empty()) return;
    within_ = true;
    boost::system::error_code error;
    piece.remove_prefix(parser_.write_some(piece.data(), piece.size(), error));
    if (error) {
      status_ = Malformed();
    } else if (parser_.done()) {
      status_ = Take(parser_.release());
      parser_.reset();
      within_ = false;
    }
  }
}

Status ListingParser::Take(const json::value& document) {
  const json::object* fields = document.if_object();
  if (fields == nullptr) return Malformed();
  if (const json::value* error = fields->if_contains("error")) {
    const std::string reason = error->is_string() ? std::string(error->get_string()) : json::serialize(*error);
    return Fail(Errc::kUnavailable, "the node has stopped the listing: " + reason);
  }
  no_majority_ |= fields->contains("no_majority");
  const bool encoded = fields->contains("percent_encoded_names");
  for (const char* field : {"keys", "buckets"}) {
    const json::value* names = fields->if_contains(field);
    if (names == nullptr) continue;
    if (!names->is_array()) return Malformed();
    may_end_ = !encoded || names->get_array().empty();
    for (const json::value& name : names->get_array()) {
      if (!name.is_string()) return Malformed();
      const std::string_view text = name.get_string();
      on_name_(encoded ? PercentDecode(text, /*plus_is_space=*/false) : std::string(text));
    }
  }
  return {};
}

Status ListingParser::Finish(bool complete) {
  if (!status_ || !complete || (may_end_ && !within_)) return status_;
  return Fail(Errc::kUnavailable, "the listing was interrupted before it was complete");
}

}  // namespace dynamo::ctl
