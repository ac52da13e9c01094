// A part of a request that has passed CheckShape. A part that is absent, or null, reads as empty.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <span>
#include <string_view>

namespace dynamo::dynamodb {

namespace json = boost::json;

class Parameter {
 public:
  Parameter() = default;
  // `value` outlives it.
  Parameter(const json::value& value) : value_(value.is_null() ? nullptr : &value) {}

  explicit operator bool() const { return value_ != nullptr; }
  const json::value& operator*() const { return *value_; }
  Parameter operator[](std::string_view name) const {
    const json::value* const member = Is(json::kind::object) ? value_->get_object().if_contains(name) : nullptr;
    return member == nullptr ? Parameter() : *member;
  }

  std::string_view text() const { return Is(json::kind::string) ? std::string_view(value_->get_string()) : ""; }
  bool flag(bool otherwise = false) const { return Is(json::kind::bool_) ? value_->get_bool() : otherwise; }
  int64_t number(int64_t otherwise = 0) const { return Is(json::kind::int64) ? value_->get_int64() : otherwise; }
  std::span<const json::value> elements() const {
    if (!Is(json::kind::array)) return {};
    return {value_->get_array().data(), value_->get_array().size()};
  }
  std::span<const json::key_value_pair> members() const {
    if (!Is(json::kind::object)) return {};
    return {value_->get_object().begin(), value_->get_object().size()};
  }

 private:
  bool Is(json::kind kind) const { return value_ != nullptr && value_->kind() == kind; }

  const json::value* value_ = nullptr;
};

}  // namespace dynamo::dynamodb
