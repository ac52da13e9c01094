// The opaque texts with which a client goes on reading. They hold no secret and grant nothing; a checksum tells a
// damaged one, or one that belongs to another request.
#pragma once

#include "common/base/text.h"
#include "node/core/table/item/codec.h"
#include "node/env/handler/table_handler.h"

namespace dynamo::dynamodb {

struct ShardIterator {
  table::ShardCursor cursor;
  WallMicros issued_us = 0;

  static auto Fields(auto& self) { return std::tie(self.cursor, self.issued_us); }
};

// The NextToken of a SELECT.
struct SelectPlace {
  size_t range = 0;
  Bytes after = {};  // Empty: the range is read from its start.

  static auto Fields(auto& self) { return std::tie(self.range, self.after); }
};

template <class Content>
std::string TokenOf(const Content& content, uint64_t request_hash = 0) {
  Bytes bytes = table::Encode(content);
  ByteWriter(&bytes).U64(HashOf(bytes, request_hash).low);
  return Base64Encode(bytes);
}

template <class Content>
std::optional<Content> ReadToken(std::string_view token, uint64_t request_hash = 0) {
  const Bytes bytes = Base64Decode(token).value_or("");
  ByteReader in(bytes);
  Content content;
  table::ReadField(in, &content);
  return TokenOf(content, request_hash) == token ? std::optional(std::move(content)) : std::nullopt;
}

}  // namespace dynamo::dynamodb
