#include "node/core/redis/resp_writer.h"

#include <algorithm>

#include "node/core/redis/numbers.h"

namespace dynamo::redis {
namespace {

constexpr std::string_view kRespLineEnd = "\r\n";
// Above what a script can return.
constexpr int kRespDepthMax = 1024;

void WriteLine(char kind, std::string_view text, Bytes* out) {
  out->push_back(kind);
  out->append(text).append(kRespLineEnd);
}

void WriteText(char kind, std::string_view text, Bytes* out) {
  Bytes line(text);
  std::ranges::replace_if(line, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  WriteLine(kind, line, out);
}

void WriteNumber(char kind, int64_t number, Bytes* out) { WriteLine(kind, std::to_string(number), out); }

void WriteBulk(std::string_view text, Bytes* out, char kind = '$') {
  WriteNumber(kind, static_cast<int64_t>(text.size()), out);
  // Once, because the line end could double the capacity for a large string.
  if (out->capacity() - out->size() < text.size() + kRespLineEnd.size()) {
    out->reserve(out->size() + text.size() + kRespLineEnd.size());
  }
  out->append(text).append(kRespLineEnd);
}

std::optional<Reply> TakeReply(std::string_view* left, int depth);

std::optional<Reply> TakeItems(Reply reply, int64_t items, std::string_view* left, int depth) {
  for (; items > 0; --items) {
    const std::optional<Reply> item = TakeReply(left, depth + 1);
    if (!item) return std::nullopt;
    reply.Add(*item);
  }
  return reply;
}

std::optional<Reply> TakeBulk(ReplyKind kind, size_t bytes, std::string_view* left) {
  if (left->size() < bytes + kRespLineEnd.size()) return std::nullopt;
  if (kind == ReplyKind::kVerbatim && bytes < kVerbatimPrefixBytes) return std::nullopt;
  Reply reply(ReplyView{kind, 0, left->substr(0, bytes)});
  left->remove_prefix(bytes + kRespLineEnd.size());
  return reply;
}

std::optional<Reply> TakeReply(std::string_view* left, int depth) {
  const size_t end = left->find(kRespLineEnd);
  if (end == 0 || end == std::string_view::npos || depth > kRespDepthMax) return std::nullopt;
  const char kind = left->front();
  const std::string_view line = left->substr(1, end - 1);
  left->remove_prefix(end + kRespLineEnd.size());
  switch (kind) {
    case '_': return Reply::Null();
    case '+': return Reply::Status(Bytes(line));
    case '-': return Reply::Error(Bytes(line));
    case ',': return Reply::Double(Bytes(line));
    case '(': return Reply::BigNumber(Bytes(line));
    case '#': return Reply::Boolean(line == "t");
    default: break;
  }
  const std::optional<int64_t> number = ParseInteger(line);
  if (!number) return std::nullopt;
  if (kind == ':') return Reply::Integer(*number);
  if (*number < 0) return kind == '$' ? Reply::Null() : Reply::NullArray();
  if (static_cast<size_t>(*number) > left->size()) return std::nullopt;
  switch (kind) {
    case '=': return TakeBulk(ReplyKind::kVerbatim, static_cast<size_t>(*number), left);
    case '$': return TakeBulk(ReplyKind::kBulk, static_cast<size_t>(*number), left);
    case '*': return TakeItems(Reply::Array(), *number, left, depth);
    case '~': return TakeItems(Reply::Set(), *number, left, depth);
    case '%': return TakeItems(Reply::Map(), 2 * *number, left, depth);
    default: return std::nullopt;
  }
}

}  // namespace

void WriteRespHead(ReplyView reply, int version, Bytes* out) {
  const bool typed = version >= 3;
  switch (reply.kind) {
    case ReplyKind::kNull: return typed ? WriteLine('_', "", out) : WriteNumber('$', -1, out);
    case ReplyKind::kNullArray: return typed ? WriteLine('_', "", out) : WriteNumber('*', -1, out);
    case ReplyKind::kStatus: return WriteText('+', reply.text, out);
    case ReplyKind::kError: return WriteText('-', reply.text, out);
    case ReplyKind::kInteger: return WriteNumber(':', reply.number, out);
    case ReplyKind::kBulk: return WriteBulk(reply.text, out);
    case ReplyKind::kDouble: return typed ? WriteText(',', reply.text, out) : WriteBulk(reply.text, out);
    case ReplyKind::kBigNumber: return typed ? WriteText('(', reply.text, out) : WriteBulk(reply.text, out);
    case ReplyKind::kVerbatim:
      return typed ? WriteBulk(reply.text, out, '=') : WriteBulk(reply.text.substr(kVerbatimPrefixBytes), out);
    case ReplyKind::kBoolean:
      return typed ? WriteLine('#', reply.number != 0 ? "t" : "f", out) : WriteNumber(':', reply.number, out);
    case ReplyKind::kArray: return WriteNumber('*', reply.number, out);
    case ReplyKind::kSet: return WriteNumber(typed ? '~' : '*', reply.number, out);
    case ReplyKind::kMap: return WriteNumber(typed ? '%' : '*', typed ? reply.number / 2 : reply.number, out);
  }
}

void WriteResp(ReplyView reply, int version, Bytes* out) {
  WriteRespHead(reply, version, out);
  while (reply.has_items() && reply.number > 0) WriteResp(reply.TakeItem(), version, out);
}

std::optional<Reply> ReadResp(std::string_view written) {
  std::optional<Reply> reply = TakeReply(&written, /*depth=*/0);
  return written.empty() ? reply : std::nullopt;
}

}  // namespace dynamo::redis
