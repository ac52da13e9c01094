#include "node/protocol/copy_messages.h"

#include <memory>

namespace dynamo {

void AppendCopyQuestion(const CopyQuestion& question, Bytes* out) {
  ByteWriter writer(out);
  writer.String(question.name);
  writer.Varint(question.reap_generation);
  writer.Varint(question.bytes_max);
}

CopyQuestion ReadCopyQuestion(ByteReader& in) {
  const CopyQuestion question{in.String(), in.Varint(), in.Varint()};
  if (question.bytes_max > kCopyBytesMax) in.Invalidate();
  return question;
}

void AppendOwnerCopy(const OwnerCopy& copy, Bytes* out) {
  ByteWriter writer(out);
  writer.U8(static_cast<uint8_t>(copy.kind));
  if (copy.kind != OwnerCopy::Kind::kKnown) return;
  writer.Hash(copy.digest);
  writer.String(copy.object == nullptr ? std::string_view() : *copy.object);
}

OwnerCopy ReadOwnerCopy(ByteReader& in) {
  OwnerCopy copy{static_cast<OwnerCopy::Kind>(in.U8())};
  if (copy.kind > OwnerCopy::Kind::kKnown) in.Invalidate();
  if (copy.kind == OwnerCopy::Kind::kKnown) {
    copy.digest = in.Hash();
    if (const std::string_view object = in.String(); !object.empty()) copy.object = std::make_shared<Bytes>(object);
  }
  return in.ok() ? copy : OwnerCopy();
}

}  // namespace dynamo
