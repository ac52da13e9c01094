#include "tools/dynamoctl/transfer/redis_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

namespace dynamo::ctl {
namespace {

// A command must fit into an eighth of a node's memory budget.
constexpr size_t kPieceBytesMax = size_t{1} << 20, kPieceWordsMax = 10'000;

const KindOfValue kKinds[] = {{"string", "GET", "SET", 1},
                              {"hash", "HGETALL", "HSET", 2, "HEXISTS", "HLEN", "HDEL", "HSCAN"},
                              {"set", "SMEMBERS", "SADD", 1, "SISMEMBER", "SCARD", "SREM", "SSCAN"}};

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

void DropElements(const KindOfValue& kind, const std::vector<bool>& dropped, RedisReply* value) {
  size_t kept = 0;
  for (size_t at = 0; at < value->items.size(); ++at) {
    const size_t element = at / kind.words;
    if (element >= dropped.size() || !dropped[element]) std::swap(value->items[kept++], value->items[at]);
  }
  value->items.resize(kept);
}

void DropRepeatedElements(const KindOfValue& kind, RedisReply* value) {
  const auto name_of = [&](size_t element) -> const std::string& { return value->items[element * kind.words].text; };
  std::vector<size_t> by_name(value->items.size() / kind.words);
  std::iota(by_name.begin(), by_name.end(), 0);
  std::ranges::sort(by_name, {},
                    [&](size_t element) { return std::pair(std::string_view(name_of(element)), element); });
  std::vector<bool> repeated(by_name.size());
  for (size_t i = 1; i < by_name.size(); ++i) repeated[by_name[i - 1]] = name_of(by_name[i - 1]) == name_of(by_name[i]);
  DropElements(kind, repeated, value);
}

std::string Unexpected(std::string_view command, const RedisReply& reply) {
  return reply.kind == RedisReply::Kind::kError ? reply.text : fmt::format("unexpected reply to {}", command);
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
