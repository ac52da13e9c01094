// What a Redis command returns. resp_writer.h turns it into the bytes that a client gets.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"

namespace dynamo::redis {

enum class ReplyKind : uint8_t {
  kNull,
  kNullArray,
  kStatus,
  kError,  // The text begins with a code in capitals, as "ERR syntax error".
  kInteger,
  kBulk,
  kDouble,     // The text is the number.
  kBigNumber,  // The text is the number.
  kVerbatim,   // The text begins with its format and a colon, as "txt:".
  kBoolean,
  kArray,
  kSet,
  kMap,  // The items are names and values, in turn.
};

inline constexpr size_t kVerbatimPrefixBytes = 4;

// Points into a Reply, which must outlive it.
struct ReplyView {
  ReplyKind kind = ReplyKind::kNull;
  int64_t number = 0;     // The integer, the boolean, or the number of items.
  std::string_view text;  // Of an array, set or map: its packed items.

  bool is_error() const { return kind == ReplyKind::kError; }
  bool has_items() const { return kind >= ReplyKind::kArray; }

  // Removes the first item from this view, and returns it. `number` must be above 0.
  ReplyView TakeItem();
};

// Items are packed into one string: a reply takes about as much memory as it takes on the wire, and bytes() tells how
// much.
class Reply {
 public:
  Reply() = default;
  explicit Reply(ReplyView view) : Reply(view.kind, view.number, Bytes(view.text)) {}

  static Reply Null() { return {}; }
  static Reply NullArray() { return {ReplyKind::kNullArray, 0, {}}; }
  static Reply Ok() { return Status("OK"); }
  static Reply Status(Bytes text) { return {ReplyKind::kStatus, 0, std::move(text)}; }
  static Reply Error(Bytes text) { return {ReplyKind::kError, 0, std::move(text)}; }
  static Reply Integer(int64_t value) { return {ReplyKind::kInteger, value, {}}; }
  static Reply Count(uint64_t value) { return Integer(static_cast<int64_t>(value)); }
  // 1 or 0, which is how commands say yes or no.
  static Reply Flag(bool value) { return Integer(value ? 1 : 0); }
  static Reply Bulk(Bytes text) { return {ReplyKind::kBulk, 0, std::move(text)}; }
  static Reply Double(Bytes text) { return {ReplyKind::kDouble, 0, std::move(text)}; }
  static Reply BigNumber(Bytes text) { return {ReplyKind::kBigNumber, 0, std::move(text)}; }
  // The format is cut or padded to three characters.
  static Reply Verbatim(std::string_view text, std::string_view format = "txt");
  static Reply Boolean(bool value) { return {ReplyKind::kBoolean, value ? 1 : 0, {}}; }
  // These three have no items yet.
  static Reply Array() { return {ReplyKind::kArray, 0, {}}; }
  static Reply Set() { return {ReplyKind::kSet, 0, {}}; }
  static Reply Map() { return {ReplyKind::kMap, 0, {}}; }

  // Allocates the memory for further items with so many bytes() in all. Growing would copy a long reply.
  void Reserve(size_t items, size_t bytes);
  // Appends an item to an array, set or map.
  Reply& Add(ReplyView item);
  Reply& Add(const Reply& item) { return Add(item.view()); }
  Reply& AddBulk(std::string_view text) { return Add(ReplyView{ReplyKind::kBulk, 0, text}); }

  ReplyView view() const { return {kind_, number_, text_}; }
  ReplyKind kind() const { return kind_; }
  bool is_error() const { return kind_ == ReplyKind::kError; }
  int64_t number() const { return number_; }
  const Bytes& text() const { return text_; }
  Bytes TakeText() && { return std::move(text_); }
  std::vector<ReplyView> items() const;
  size_t bytes() const { return text_.size(); }

  friend bool operator==(const Reply&, const Reply&) = default;

 private:
  Reply(ReplyKind kind, int64_t number, Bytes text) : kind_(kind), number_(number), text_(std::move(text)) {}

  ReplyKind kind_ = ReplyKind::kNull;
  int64_t number_ = 0;
  Bytes text_;
};

}  // namespace dynamo::redis
