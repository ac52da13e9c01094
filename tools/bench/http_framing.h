// What the protocols over HTTP share. It understands the responses of the compared servers, not all that HTTP allows.
#pragma once

#include <charconv>

#include "common/base/text.h"
#include "tools/bench/protocol.h"

namespace dynamo::bench {

class HttpFraming : public Protocol {
 public:
  size_t ResponseSize(std::string_view in, bool /*read*/) const override {
    constexpr std::string_view kLength = "\r\nContent-Length: ";
    const size_t end = in.find(kHeadEnd);
    if (end == std::string_view::npos) return 0;
    size_t length = 0, field = in.substr(0, end).find(kLength);
    if (field == std::string_view::npos) field = in.substr(0, end).find("\r\ncontent-length: ");
    if (field != std::string_view::npos) std::from_chars(in.data() + field + kLength.size(), in.data() + end, length);
    const size_t size = end + kHeadEnd.size() + length;
    return in.size() < size ? 0 : size;
  }
  bool IsLast(std::string_view response) const override {
    // Both the name and its lower-case form end so.
    return response.substr(0, response.find(kHeadEnd)).find("onnection: close") != std::string_view::npos;
  }

 protected:
  static std::string_view StatusOf(std::string_view response) { return response.substr(response.find(' ') + 1, 3); }
  static std::string_view BodyOf(std::string_view response) {
    return Trimmed(response.substr(response.find(kHeadEnd)));
  }

 private:
  static constexpr std::string_view kHeadEnd = "\r\n\r\n";
};

}  // namespace dynamo::bench
