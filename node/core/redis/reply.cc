#include "node/core/redis/reply.h"

namespace dynamo::redis {

ReplyView ReplyView::TakeItem() {
  ByteReader in(text);
  ReplyView item;
  item.kind = static_cast<ReplyKind>(in.U8());
  item.number = static_cast<int64_t>(in.Varint());
  item.text = in.String();
  text.remove_prefix(text.size() - in.remaining());
  --number;
  return item;
}

Reply Reply::Verbatim(std::string_view text, std::string_view format) {
  Bytes whole(format);
  whole.resize(kVerbatimPrefixBytes - 1, ' ');
  whole.append(":").append(text);
  return {ReplyKind::kVerbatim, 0, std::move(whole)};
}

void Reply::Reserve(size_t items, size_t bytes) {
  constexpr size_t kBytesBeforeAnItemMax = 24;
  text_.reserve(text_.size() + items * kBytesBeforeAnItemMax + bytes);
}

Reply& Reply::Add(ReplyView item) {
  ByteWriter out(&text_);
  out.U8(static_cast<uint8_t>(item.kind));
  out.Varint(static_cast<uint64_t>(item.number));
  out.String(item.text);
  ++number_;
  return *this;
}

std::vector<ReplyView> Reply::items() const {
  std::vector<ReplyView> all;
  for (ReplyView left = view(); left.has_items() && left.number > 0;) all.push_back(left.TakeItem());
  return all;
}

}  // namespace dynamo::redis
