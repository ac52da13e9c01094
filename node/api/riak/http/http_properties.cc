#include "node/api/riak/http/http_properties.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "node/api/http/json_text.h"
#include "node/api/riak/bucket_properties.h"

namespace dynamo {
namespace {

namespace json = boost::json;

tl::unexpected<Error> Malformed(std::string_view why) {
  return Fail(Errc::kInvalidArgument, fmt::format("Invalid bucket properties: {}", why));
}

}  // namespace

std::string PropertiesToJson(const BucketProperties& properties, const ObjectKey& key) {
  return json::serialize(json::object{{"props", PropertiesOf(properties, key)}});
}

Result<BucketPropertiesChange> PropertiesFromJson(std::string_view text, const BucketProperties& today,
                                                  const ObjectKey& key) {
  const auto parsed = ParseJson(text);
  if (!parsed) return Malformed(parsed.error().message);
  const json::object* root = parsed->if_object();
  const json::value* props = root != nullptr ? root->if_contains("props") : nullptr;
  if (props == nullptr || !props->is_object()) return Malformed("expected {\"props\": {...}}");
  for (const auto& [name, value] : *root) {
    if (name != "props") return Malformed(fmt::format("{} must be inside \"props\"", std::string_view(name)));
  }
  return ChangeOf(props->get_object(), today, key);
}

std::string PreferenceListToJson(const std::vector<PreferredNode>& nodes) {
  json::array list;
  for (const PreferredNode& node : nodes) {
    list.push_back(json::object{{"partition", node.partition}, {"node", node.name}, {"primary", node.owner}});
  }
  return json::serialize(json::object{{"preflist", std::move(list)}});
}

}  // namespace dynamo
