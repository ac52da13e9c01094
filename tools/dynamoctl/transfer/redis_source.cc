#include "tools/dynamoctl/transfer/redis_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace dynamo::ctl {
namespace {

RedisReply EmptyArray() { return {.kind = RedisReply::Kind::kArray, .text = {}, .items = {}}; }

}  // namespace

std::string FieldOfInfo(std::string_view info, std::string_view name) {
  const std::string start = fmt::format("\n{}:", name);
  const size_t at = info.find(start);
  if (at == std::string_view::npos) return {};
  info.remove_prefix(at + start.size());
  return std::string(info.substr(0, info.find('\r')));
}

Status CheckSourceLink(RedisClient& client, int database, std::atomic<SourceLink>* link) {
  if (*link != SourceLink::kSound) return {};
  const auto info = client.Run(database, {{"INFO", "replication"}});
  if (!info) return Fail(info.error());
  if (info->front().kind != RedisReply::Kind::kError) {
    if (FieldOfInfo(info->front().text, "master_link_status") == "down") *link = SourceLink::kReplicaIsCutOff;
    return {};
  }
  // Each user may send HELLO. A server that does not know it counts as a master.
  const auto hello = client.Run(database, {{"HELLO", "2"}});
  if (!hello) return Fail(hello.error());
  const auto is_role = [](const RedisReply& name, const RedisReply& value) {
    return name.text == "role" && value.text == "replica";
  };
  const std::vector<RedisReply>& items = hello->front().items;
  if (std::ranges::adjacent_find(items, is_role) != items.end()) *link = SourceLink::kReplicaDoesNotTell;
  return {};
}

Result<std::vector<RedisReply>> SharedSource::Run(int database, const std::vector<RedisCommand>& commands) {
  const std::lock_guard lock(mutex_);
  return RunLocked(database, commands);
}

Result<std::optional<RedisReply>> SharedSource::ReadInPages(int database, const KindOfValue& kind,
                                                            const std::string& key, size_t elements) {
  for (int scans = 0; scans < kReadsPerKeyMax; ++scans) {
    bool ends_empty = false;
    auto value = Scan(database, kind, key, elements, &ends_empty);
    if (!value || !*value || !ends_empty) return value;
    // That is also the page of a key that has gone, and that may be back by now.
    const auto count = Run(database, {{kind.count, key}});
    if (!count) return Fail(count.error());
    const RedisReply& now = count->front();
    if (now.kind != RedisReply::Kind::kNumber) return value;
    if (now.number == 0) return EmptyArray();
    if (std::cmp_greater_equal((**value).items.size() / kind.words, now.number)) return value;
  }
  return RedisReply{.kind = RedisReply::Kind::kError,
                    .text = fmt::format("clients have removed the key during each of {} reads", kReadsPerKeyMax),
                    .items = {}};
}

Result<std::optional<RedisReply>> SharedSource::Scan(int database, const KindOfValue& kind, const std::string& key,
                                                     size_t elements, bool* ends_empty) {
  const std::lock_guard lock(mutex_);
  RedisReply value = EmptyArray();
  std::string cursor = "0";
  do {
    const RedisCommand ask{kind.scan, key, cursor, "COUNT", std::to_string(elements)};
    // A new connection may lead to another process, in which the cursor would skip elements.
    auto replies = cursor == "0" ? RunLocked(database, {ask}) : client_.Continue({ask});
    if (!replies) return Fail(replies.error());
    std::vector<RedisReply>& page = replies->front().items;
    if (page.size() != 2 || page[0].kind != RedisReply::Kind::kText || !IsValue(kind, page[1])) return std::nullopt;
    cursor = std::move(page[0].text);
    *ends_empty = page[1].items.empty();
    std::ranges::move(page[1].items, std::back_inserter(value.items));
  } while (cursor != "0");
  DropRepeatedElements(kind, &value);
  return value;
}

Result<std::optional<RedisReply>> SharedSource::ReadByFields(int database, const std::string& key) {
  std::map<std::string, RedisReply> fields;
  // A field is also missing for the moment in which a client replaces the whole hash.
  bool missed = true;
  for (int passes = 0; missed && passes < kReadsPerKeyMax; ++passes) {
    auto names = Run(database, {{"HKEYS", key}});
    if (!names) return Fail(names.error());
    if (names->front().kind != RedisReply::Kind::kArray) return std::nullopt;
    missed = false;
    std::map<std::string, RedisReply> earlier = std::exchange(fields, {});
    for (RedisReply& name : names->front().items) {
      if (fields.insert(earlier.extract(name.text)).inserted) continue;
      auto field = Run(database, {{"HGET", key, name.text}});
      if (!field) return Fail(field.error());
      if (field->front().kind == RedisReply::Kind::kNull) {
        missed = true;
        continue;
      }
      if (field->front().kind != RedisReply::Kind::kText) return std::nullopt;
      fields.emplace(std::move(name.text), std::move(field->front()));
    }
  }
  // The hash lives on if clients have replaced all its fields.
  if (fields.empty()) return std::nullopt;
  RedisReply value = EmptyArray();
  for (auto& [name, field] : fields) {
    value.items.push_back({.kind = RedisReply::Kind::kText, .text = name, .items = {}});
    value.items.push_back(std::move(field));
  }
  return value;
}

Result<std::vector<int64_t>> SharedSource::SampleElementBytes(int database, const std::vector<NamedKey>& keys) {
  constexpr const char* kSampled = "8";
  std::vector<RedisCommand> asks;
  asks.reserve(keys.size());
  for (const NamedKey& key : keys)
    asks.push_back({key.kind->words == 2 ? "HRANDFIELD" : "SRANDMEMBER", key.name, kSampled});
  const auto names = Run(database, asks);
  if (!names) return Fail(names.error());
  asks.clear();
  for (size_t i = 0; i < keys.size(); ++i) {
    if (keys[i].kind->words != 2) continue;
    for (const RedisReply& name : (*names)[i].items) asks.push_back({"HSTRLEN", keys[i].name, name.text});
  }
  const auto lengths = Run(database, asks);
  if (!lengths) return Fail(lengths.error());
  auto length = lengths->begin();
  std::vector<int64_t> means;
  for (size_t i = 0; i < keys.size(); ++i) {
    int64_t bytes = 0;
    for (const RedisReply& name : (*names)[i].items)
      bytes += std::ssize(name.text) +
               (keys[i].kind->words == 2 ? std::clamp<int64_t>((length++)->number, 0, INT32_MAX) : 0);
    means.push_back(bytes / std::max<int64_t>(std::ssize((*names)[i].items), 1));
  }
  return means;
}

Result<std::vector<RedisReply>> SharedSource::RunLocked(int database, const std::vector<RedisCommand>& commands) {
  if (commands.empty()) return std::vector<RedisReply>();
  // The check comes first: a replica that has restarted may lack keys now, and have its link right afterwards.
  const auto refusal = client_.Select(database);
  if (!refusal) return Fail(refusal.error());
  if (*refusal) return client_.Run(database, commands);
  if (client_.connections() != checked_connection_) {
    if (Status checked = CheckSourceLink(client_, database, link_); !checked) return Fail(std::move(checked.error()));
    checked_connection_ = client_.connections();
  }
  return client_.Continue(commands);
}

}  // namespace dynamo::ctl
