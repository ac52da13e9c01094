#include "node/core/consistent/step_builder.h"

#include <fmt/format.h>

#include "common/base/check.h"

namespace dynamo::consistent {
namespace {

Error LacksSpaceFor(Space need) {
  if (need == Space::kForValues) return {Errc::kReadOnly, "the disks of too many owners of the key are full"};
  return {Errc::kReadOnly,
          "the disks of too many owners of the key are full, and take further deletes once the earlier ones have "
          "freed space"};
}

}  // namespace

Reply StepBuilder::Read(const std::vector<KeyName>& names, const Procedure& procedure, const Page* page,
                        Turn* turn) const {
  View view(&names, &objects_, last_version_ + 1, inputs_.now, page, counters_, inputs_.median_time);
  view.Begin(inputs_.partition, View::Mode::kRead, turn);
  return procedure(&view);
}

std::optional<Reply> StepBuilder::Change(const ChangeId& id, const KeyName& receipt_name,
                                         const std::vector<KeyName>& names, const Procedure& procedure,
                                         const Page* page, Turn* turn) {
  if (!receipts_.contains(receipt_name)) {
    Result<Receipt> stored = Receipt::Of(objects_.at(receipt_name));
    if (!stored) return Fail(std::move(stored.error()));
    receipts_.emplace(receipt_name, *std::move(stored));
  }
  Receipt& receipt = receipts_.at(receipt_name);
  if (std::optional<Reply> earlier = receipt.Find(id.number)) return earlier;
  if (receipt.IsFullFor(id)) return std::nullopt;

  View view(&names, &objects_, ++last_version_, inputs_.now, page, counters_, inputs_.median_time);
  view.Begin(inputs_.partition, View::Mode::kChange, turn);
  Reply reply = procedure(&view);
  if (turn != nullptr && turn->waits) {
    --last_version_;
    return reply;
  }
  DYNAMO_CHECK(view.version() >= last_version_);  // Rule 8.
  last_version_ = view.version();
  if (reply) {
    if (Status kept = Keep(&view, reply->size()); !kept) reply = Fail(std::move(kept.error()));
  }
  DYNAMO_CHECK(!receipt.Find(id.number));  // Rule 9: the change has run for the first time.
  receipt.Add(id, reply);
  return reply;
}

bool StepBuilder::IsPlacedHere(const KeyName& name) const {
  if (PartitionBitsOf(name.bucket) != 0) return PartitionIn(name.bucket, name.key) == inputs_.partition;
  return name.bucket.starts_with(kPositionInKeyMark) && name.key.size() >= kPositionInKeyBytes &&
         PartitionOfPrefix(PrefixOfKey(name.key), inputs_.partitions) == inputs_.partition;
}

Status StepBuilder::Keep(View* view, size_t reply_bytes) {
  Objects writes = view->TakeWrites();
  std::vector<Bytes> encoded;
  size_t bytes = 0;
  for (const auto& [name, object] : writes) {
    if (!IsPlacedHere(name) && !objects_.contains(name))
      return Fail(Errc::kInvalidArgument, "the request writes a key of another partition");
    if (const Space need = view->SpaceFor(object); need > inputs_.space) return Fail(LacksSpaceFor(need));
    bytes += encoded.emplace_back(EncodeObject(object)).size();
  }
  if (bytes > kCallBytesMax) {
    return Fail(Errc::kTooLarge, fmt::format("the request writes {} bytes; the limit of a consistent bucket type is {}",
                                             bytes, kCallBytesMax));
  }
  if (reply_bytes >= Receipt::kFullBytes && bytes + reply_bytes > kCallBytesMax) {
    return Fail(
        Errc::kTooLarge,
        fmt::format("the request writes and returns {} bytes together; the limit of a consistent bucket type is {}",
                    bytes + reply_bytes, kCallBytesMax));
  }
  bytes_ += bytes;
  counters_ = view->counters();
  auto next = encoded.begin();
  for (auto& [name, object] : writes) {
    objects_[name] = std::move(object);
    written_[name] = std::move(*next++);
  }
  return {};
}

Bytes StepBuilder::Writes(Receipts receipts, CarriedReceipts* carried) const {
  Bytes list;
  if (!has_changes()) return list;
  // Otherwise the last append would move all large objects before it.
  size_t bytes = 2 * CarriedReceipts::kBytesMax;
  for (const auto& [name, object] : written_) bytes += name.bucket.size() + name.key.size() + object.size() + 16;
  list.reserve(bytes);
  for (const auto& [name, object] : written_) AppendObject(name, object, &list);
  for (const auto& [name, receipt] : receipts_) carried->Put(name, receipt.ToObject(last_version_));
  receipts == Receipts::kCarried ? carried->Carry(last_version_, &list) : carried->Store(last_version_, &list);
  return list;
}

}  // namespace dynamo::consistent
