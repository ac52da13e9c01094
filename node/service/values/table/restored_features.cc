#include "node/service/values/table/restored_features.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <vector>

#include "node/core/table/stream_shards.h"

namespace dynamo {
namespace {

// Of Definition::settings; see api/dynamodb/recovery/recovery_window.cc.
constexpr char kRecoverySetting[] = "Recovery";

boost::json::object ParsedSettings(const table::Definition& definition) {
  boost::json::error_code malformed;
  const boost::json::value settings = boost::json::parse(definition.settings, malformed);
  return settings.is_object() ? settings.get_object() : boost::json::object();
}

// nullptr: the table with this id has no recovery.
boost::json::object* RecoveryOf(uint64_t table_id, boost::json::object* settings) {
  boost::json::value* const recovery = settings->if_contains(kRecoverySetting);
  if (recovery == nullptr || !recovery->is_object()) return nullptr;
  const boost::json::value* const id = recovery->get_object().if_contains("TableId");
  return id != nullptr && *id == static_cast<int64_t>(table_id) ? &recovery->get_object() : nullptr;
}

}  // namespace

void MakeCopy(table::Definition* definition) {
  definition->schema.ttl_attribute.clear();
  boost::json::object settings = ParsedSettings(*definition);
  if (settings.erase(kRecoverySetting) > 0) definition->settings = boost::json::serialize(settings);
}

void RenewStream(table::Stream source, WallMicros now, table::Definition* definition) {
  source = table::WithoutSplits(std::move(source));
  definition->latest_stream_label = table::LabelOfStream(now);
  definition->schema.stream = {
      0, definition->latest_stream_label, source.has_old_images, source.has_new_images, source.shards, now};
}

void RenewRecovery(uint64_t source_id, WallMicros now, table::Definition* definition) {
  boost::json::object settings = ParsedSettings(*definition);
  boost::json::object* const recovery = RecoveryOf(source_id, &settings);
  if (recovery == nullptr) return;
  (*recovery)["TableId"] = static_cast<int64_t>(definition->schema.id);
  (*recovery)["Since"] = static_cast<int64_t>(now);
  definition->settings = boost::json::serialize(settings);
}

std::optional<std::string> NoteOnFeatures(const table::Definition& source, const std::string& restored_name) {
  const bool is_copy = restored_name != source.name;
  std::vector<std::string> features;
  if (!source.schema.ttl_attribute.empty()) features.push_back("the TTL of " + source.schema.ttl_attribute);
  if (source.schema.stream && source.schema.stream->state != table::State::kDeleting)
    features.emplace_back(is_copy ? "the stream" : "a new stream, which has a new ARN");
  boost::json::object settings = ParsedSettings(source);
  if (RecoveryOf(source.schema.id, &settings) != nullptr)
    features.emplace_back(is_copy ? "point-in-time recovery" : "point-in-time recovery, while the log runs");
  if (features.empty()) return std::nullopt;
  return fmt::format("table {} is a {}; switched {}: {}", restored_name, is_copy ? "copy" : "replacement",
                     is_copy ? "off" : "on", fmt::join(features, "; "));
}

}  // namespace dynamo
