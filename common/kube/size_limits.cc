#include "common/kube/size_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <string>
#include <utility>

namespace dynamo::kube {
namespace {

// No resource has this field, and the API server stores no unknown one at the top of an object.
constexpr char kOmittedField[] = "omittedBytes";
constexpr size_t kManagedFieldsBytesMax = size_t{64} << 10;

// A member of an object or an item of an array, as text.
struct Child {
  std::string_view key, value;
  // Without white space, and with one byte for each escape: the API server writes & as \u0026.
  size_t bytes = 0;
};

// `container` begins with a bracket. Malformed text gives arbitrary children within it, and is left to the parser.
void ForEachChild(std::string_view container, const auto& visit) {
  Child child;
  size_t depth = 0, begin = 0, end = 0;
  for (size_t at = 1; at < container.size(); ++at) {
    const char c = container[at];
    if (c == ' ' || c == '\n' || c == '\r' || c == '\t') continue;
    const bool closes = c == ']' || c == '}';
    if (depth == 0 && (closes || c == ',' || c == ':')) {
      const std::string_view text = child.bytes == 0 ? std::string_view() : container.substr(begin, end - begin);
      child.value = text;
      if (c != ':' && !text.empty()) visit(child);
      if (closes) return;
      child = {};
      if (c == ':' && text.size() >= 2) child.key = text.substr(1, text.size() - 2);
      continue;
    }
    if (child.bytes++ == 0) begin = at;
    if (c == '[' || c == '{') ++depth;
    if (closes) --depth;
    if (c == '"') {
      for (++at, ++child.bytes; at < container.size() && container[at] != '"'; ++at, ++child.bytes) {
        if (container[at] == '\\' && at + 1 < container.size()) at += container[at + 1] == 'u' ? 5 : 1;
      }
    }
    end = at + 1;
  }
}

// Copies a text, from its beginning to its end, without the fields that exceed their limits.
class Shortener {
 public:
  Shortener(std::vector<SizeLimit> limits, std::string_view text) : limits_(std::move(limits)), rest_(text) {}

  std::string Run() && {
    const std::string_view root = rest_.substr(std::min(rest_.find('{'), rest_.size()));
    bool wraps = false;
    ForEachChild(root, [&](const Child& child) {
      if (child.key == "items") ForEachChild(child.value, [this](const Child& item) { ShortenObject(item.value); });
      if (child.key == "object") ShortenObject(child.value);
      wraps |= child.key == "items" || child.key == "object";
    });
    if (!wraps) ShortenObject(root.substr(0, root.rfind('}') + 1));
    out_ += rest_;
    return std::move(out_);
  }

 private:
  void ShortenObject(std::string_view object) {
    kept_bytes_.assign(limits_.size(), 0);
    omitted_.clear();
    ShortenFields(object, "");
    if (omitted_.empty()) return;
    Replace(object.substr(object.size() - 1, 0), fmt::format(R"(,"{}":{})", kOmittedField, json::serialize(omitted_)));
  }

  void ShortenFields(std::string_view object, const std::string& prefix) {
    if (!object.starts_with('{')) return;
    ForEachChild(object, [&](const Child& child) {
      const std::string path = prefix + std::string(child.key), below = path + ".";
      bool leads_to_limit = false;
      for (size_t i = 0; i < limits_.size(); ++i) {
        for (const std::string& field : limits_[i].fields) {
          if (field == path) return KeepOrOmit(i, path, child);
          leads_to_limit |= field.starts_with(below);
        }
      }
      if (leads_to_limit) ShortenFields(child.value, below);
    });
  }

  void KeepOrOmit(size_t limit, const std::string& path, const Child& field) {
    if (kept_bytes_[limit] + field.bytes <= limits_[limit].bytes_max) {
      kept_bytes_[limit] += field.bytes;
      return;
    }
    omitted_[path] = field.bytes;
    Replace(field.value, "null");
  }

  // `part` lies within rest_.
  void Replace(std::string_view part, std::string_view with) {
    const auto before = static_cast<size_t>(part.data() - rest_.data());
    out_.append(rest_.substr(0, before)).append(with);
    rest_.remove_prefix(before + part.size());
  }

  const std::vector<SizeLimit> limits_;
  std::string_view rest_;
  std::string out_;
  std::vector<size_t> kept_bytes_;  // Of the current object, by limit.
  Object omitted_;                  // Of the current object.
};

}  // namespace

Result<Object> ParseWithin(const std::vector<SizeLimit>& limits, std::string_view text) {
  std::vector<SizeLimit> all = limits;
  // It repeats the structure of the other fields, and clients can set it.
  all.push_back({{"metadata.managedFields"}, kManagedFieldsBytesMax});
  if (std::ranges::all_of(all, [text](const SizeLimit& limit) { return text.size() <= limit.bytes_max; }))
    return ParseObject(text);
  return ParseObject(Shortener(std::move(all), text).Run());
}

size_t OmittedBytes(const Object& object, std::string_view field) {
  const json::value* all = object.if_contains(kOmittedField);
  const json::value* bytes = all != nullptr && all->is_object() ? all->get_object().if_contains(field) : nullptr;
  return bytes != nullptr && bytes->is_int64() ? static_cast<size_t>(bytes->get_int64()) : 0;
}

}  // namespace dynamo::kube
