#include "tools/dynamoctl/redis_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace dynamo::ctl {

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
  const std::lock_guard lock(mutex_);
  RedisReply value{.kind = RedisReply::Kind::kArray, .text = {}, .items = {}};
  std::string cursor = "0";
  do {
    const RedisCommand ask{kind.scan, key, cursor, "COUNT", std::to_string(elements)};
    // A new connection may lead to another process, in which the cursor would skip elements.
    auto replies = cursor == "0" ? RunLocked(database, {ask}) : client_.Continue({ask});
    if (!replies) return Fail(replies.error());
    std::vector<RedisReply>& page = replies->front().items;
    if (page.size() != 2 || page[0].kind != RedisReply::Kind::kText || !IsValue(kind, page[1])) return std::nullopt;
    cursor = std::move(page[0].text);
    std::ranges::move(page[1].items, std::back_inserter(value.items));
  } while (cursor != "0");
  DropRepeatedElements(kind, &value);
  return value;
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
