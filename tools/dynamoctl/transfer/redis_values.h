// Strings, hashes and sets in the replies of a server that speaks the protocol of Redis.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/dynamoctl/transfer/redis_client.h"

namespace dynamo::ctl {

// How a kind of value is read and written.
struct KindOfValue {
  std::string name, read, write;
  size_t words;                                              // In the reply for each element.
  std::string has = {}, count = {}, remove = {}, scan = {};  // Commands for elements; a string has none.
};

// By the reply to TYPE. nullptr: the store lacks the kind.
const KindOfValue* KindNamed(const std::string& name);

// Whether `reply` has the form of a reply to `kind.read`.
bool IsValue(const KindOfValue& kind, const RedisReply& reply);
// The order of the elements does not matter.
bool SameValue(const KindOfValue& kind, const RedisReply& a, const RedisReply& b);
// An empty hash or set is absent, too.
bool IsAbsent(const RedisReply& value);
// TYPE calls a HyperLogLog a string.
bool IsHyperLogLog(std::string_view value);

// Removes the elements of a hash or set for which `dropped` is true; it may be shorter than the value.
void DropElements(const KindOfValue& kind, const std::vector<bool>& dropped, RedisReply* value);
// Of the elements that have the same name, the last one stays.
void DropRepeatedElements(const KindOfValue& kind, RedisReply* value);

// Why a reply is not the one that `command` should have.
std::string Unexpected(std::string_view command, const RedisReply& reply);

// Whole elements of a hash or set, as many as one command takes.
using Piece = std::span<const RedisReply>;
// A string has no pieces.
std::vector<Piece> PiecesOf(const KindOfValue& kind, Piece words);

}  // namespace dynamo::ctl
