// Messages about copies, moving partitions and unowned objects: accepted input must be limited, sorted
// and within its range.
#include "node/protocol/copy_messages.h"
#include "node/protocol/transfer_messages.h"
#include "tests/fuzz/codec.h"

namespace {

using namespace dynamo;

constexpr uint32_t kPartitions = 8;

template <class Message>
Message Parse(std::string_view body) {
  Message message;
  static_cast<void>(message.ParseFromArray(body.data(), static_cast<int>(body.size())));
  return message;
}

KeyRange RangeOf(PartitionId partition) { return LeafKeyRange(partition, kPartitions, 0, kTreeLeaves - 1); }

void TakeChunk(std::string_view body) {
  const auto sent = Parse<peer::TransferChunk>(body);
  // Add the correct checksum, which a fuzzer would hardly ever find.
  Chunk chunk{{}, sent.more(), sent.last()};
  for (const auto& object : sent.objects()) chunk.objects.push_back({object.storage_key(), object.object()});
  peer::TransferChunk with_checksum;
  ToProto(chunk, &with_checksum);
  static_cast<void>(ChunkOf(sent, RangeOf(0)));
  const auto taken = ChunkOf(with_checksum, RangeOf(0));
  if (!taken) return;
  DYNAMO_CHECK(*taken == chunk && taken->objects.size() <= kChunkObjectsMax);
}

void TakeProof(std::string_view body) {
  const auto entries = EntriesToProve(Parse<peer::UnownedProof>(body), kPartitions);
  if (entries) DYNAMO_CHECK(!entries->empty() && entries->size() <= kProofKeysMax);
  const auto lacking = LackingOf(Parse<peer::UnownedProved>(body), 100);
  if (lacking) DYNAMO_CHECK(lacking->size() <= 100);
}

void TakeQuestions(std::string_view body) {
  const auto range = RangeAskedFor(Parse<peer::TransferGet>(body), kPartitions);
  if (range) DYNAMO_CHECK(range->end.empty() || range->begin <= range->end);
  DYNAMO_CHECK(BytesAskedFor(Parse<peer::TransferGet>(body)) <= kChunkBytesMax);
  ByteReader questions(body), copies(body);
  DYNAMO_CHECK(ReadCopyQuestion(questions).bytes_max <= kCopyBytesMax || !questions.ok());
  Bytes again;
  AppendOwnerCopy(ReadOwnerCopy(copies), &again);
  DYNAMO_CHECK(!copies.ok() || body.starts_with(again));
}

}  // namespace

// The first byte selects the message type.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view body = AsBytes(data + 1, size - 1);
  switch (data[0] % 4) {
    case 0: TakeQuestions(body); break;
    case 2: TakeChunk(body); break;
    default: TakeProof(body); break;
  }
  return 0;
}
