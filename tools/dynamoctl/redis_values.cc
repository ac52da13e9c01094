#include "tools/dynamoctl/redis_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace dynamo::ctl {
namespace {

// A command must fit into an eighth of a node's memory budget.
constexpr size_t kPieceBytesMax = size_t{1} << 20, kPieceWordsMax = 10'000;

const KindOfValue kKinds[] = {{"string", "GET", "SET", 1},
                              {"hash", "HGETALL", "HSET", 2, "HEXISTS", "HLEN", "HDEL"},
                              {"set", "SMEMBERS", "SADD", 1, "SISMEMBER", "SCARD", "SREM"}};

// The elements of a hash or set in an order that does not depend on the server.
std::vector<std::vector<std::string>> Elements(const KindOfValue& kind, const RedisReply& reply) {
  std::vector<std::vector<std::string>> all;
  for (size_t at = 0; at + kind.words <= reply.items.size(); at += kind.words) {
    auto& element = all.emplace_back();
    for (size_t i = 0; i < kind.words; ++i) element.push_back(reply.items[at + i].text);
  }
  std::ranges::sort(all);
  return all;
}

}  // namespace

const KindOfValue* KindNamed(const std::string& name) {
  const auto found = std::ranges::find(kKinds, name, &KindOfValue::name);
  return found == std::end(kKinds) ? nullptr : found;
}

bool SameValue(const KindOfValue& kind, const RedisReply& a, const RedisReply& b) {
  return a.kind == b.kind &&
         (a.kind == RedisReply::Kind::kArray ? Elements(kind, a) == Elements(kind, b) : a.text == b.text);
}

bool IsAbsent(const RedisReply& value) {
  return value.kind == RedisReply::Kind::kNull || (value.kind == RedisReply::Kind::kArray && value.items.empty());
}

bool IsValue(const KindOfValue& kind, const RedisReply& reply) {
  if (kind.has.empty()) return reply.kind == RedisReply::Kind::kText || reply.kind == RedisReply::Kind::kNull;
  return reply.kind == RedisReply::Kind::kArray && reply.items.size() % kind.words == 0 &&
         std::ranges::all_of(reply.items, [](const RedisReply& item) { return item.kind == RedisReply::Kind::kText; });
}

// A HyperLogLog has a header of 16 bytes, with the encoding and three unused bytes after the name.
bool IsHyperLogLog(std::string_view value) {
  return value.size() >= 16 && value.starts_with("HYLL") && (value[4] == 0 || value[4] == 1) &&
         value.substr(5, 3).find_first_not_of('\0') == std::string_view::npos;
}

std::string Unexpected(std::string_view command, const RedisReply& reply) {
  return reply.kind == RedisReply::Kind::kError ? reply.text
                                                : fmt::format("{} was not answered as Redis does", command);
}

std::vector<Piece> PiecesOf(const KindOfValue& kind, Piece words) {
  std::vector<Piece> pieces;
  size_t begin = 0, bytes = 0;
  for (size_t at = 0; at < words.size(); at += kind.words) {
    size_t more = 0;
    for (const RedisReply& word : words.subspan(at, kind.words)) more += word.text.size();
    if (at > begin && (bytes + more > kPieceBytesMax || at - begin >= kPieceWordsMax)) {
      pieces.push_back(words.subspan(begin, at - begin));
      begin = at;
      bytes = 0;
    }
    bytes += more;
  }
  if (begin < words.size()) pieces.push_back(words.subspan(begin));
  return pieces;
}

}  // namespace dynamo::ctl
