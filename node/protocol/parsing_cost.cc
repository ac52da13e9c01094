#include "node/protocol/parsing_cost.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "node/protocol/peer.pb.h"

namespace dynamo {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::io::CodedInputStream;

constexpr size_t kMessageCost = 512, kFieldCost = 48, kCostPerPackedByte = 16;

// The wire types of the Protocol Buffers encoding. Our messages have no groups.
enum class WireType : uint8_t { kVarint = 0, kFixed64 = 1, kLengthDelimited = 2, kFixed32 = 5 };

// False: it is malformed. `content` is set for a length-delimited field.
bool SkipField(CodedInputStream* in, std::string_view message, uint32_t tag, std::string_view* content) {
  uint64_t number = 0;
  switch (static_cast<WireType>(tag & 7)) {
    case WireType::kVarint: return in->ReadVarint64(&number);
    case WireType::kFixed64: return in->Skip(sizeof(uint64_t));
    case WireType::kFixed32: return in->Skip(sizeof(uint32_t));
    case WireType::kLengthDelimited:
      if (!in->ReadVarint64(&number) || number > message.size()) return false;
      *content = message.substr(static_cast<size_t>(in->CurrentPosition()), number);
      return in->Skip(static_cast<int>(number));
  }
  return false;
}

}  // namespace

Status CheckParsingCost(std::string_view request, size_t bytes_max) {
  size_t cost = 0;
  for (std::vector left{std::pair(request, peer::Request::descriptor())}; !left.empty();) {
    const auto [message, type] = left.back();
    left.pop_back();
    CodedInputStream in(reinterpret_cast<const uint8_t*>(message.data()), static_cast<int>(message.size()));
    while (std::cmp_less(in.CurrentPosition(), message.size())) {
      const uint32_t tag = in.ReadTag();
      std::string_view content;
      if (tag == 0 || !SkipField(&in, message, tag, &content))
        return Fail(Errc::kCorrupt, fmt::format("malformed request from a peer ({} bytes)", request.size()));
      const FieldDescriptor* field = type->FindFieldByNumber(static_cast<int>(tag >> 3));
      const Descriptor* inner = field == nullptr ? nullptr : field->message_type();
      if (inner != nullptr) left.emplace_back(content, inner);
      cost += inner != nullptr ? kMessageCost : kFieldCost;
      if (field != nullptr && field->is_packable()) cost += kCostPerPackedByte * content.size();
      if (cost > bytes_max) return Fail(Errc::kTooLarge, "the request has more parts than any node sends at once");
    }
  }
  return {};
}

}  // namespace dynamo
