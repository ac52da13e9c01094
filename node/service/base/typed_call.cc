#include "node/service/base/typed_call.h"

#include <fmt/format.h>

namespace dynamo {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

struct PathToRange {
  const FieldDescriptor* kind;
  const FieldDescriptor* range;
};

// By the field number of each kind of request that has a range.
std::map<int, PathToRange> FindPathsToRanges() {
  std::map<int, PathToRange> paths;
  const google::protobuf::OneofDescriptor* kinds = peer::Request::descriptor()->FindOneofByName("kind");
  for (int i = 0; i < kinds->field_count(); ++i) {
    const FieldDescriptor* kind = kinds->field(i);
    if (const FieldDescriptor* range = kind->message_type()->FindFieldByName("range"))
      paths[kind->number()] = {kind, range};
  }
  return paths;
}

}  // namespace

const FieldDescriptor& FindKind(const Descriptor& envelope, const Descriptor& message) {
  const google::protobuf::OneofDescriptor* kinds = envelope.FindOneofByName("kind");
  for (int i = 0;; ++i) {
    DYNAMO_CHECK(i < kinds->field_count());
    if (kinds->field(i)->message_type() == &message) return *kinds->field(i);
  }
}

Error UnexpectedResponse(const FieldDescriptor& expected, const peer::Response& response) {
  const FieldDescriptor* held = peer::Response::descriptor()->FindFieldByNumber(response.kind_case());
  return {Errc::kInternal, fmt::format("unexpected response from peer: expected {}, got {}", expected.name(),
                                       held == nullptr ? "nothing" : held->name())};
}

const peer::RangeId* PeerHandlers::RangeOf(const peer::Request& request) {
  static const std::map<int, PathToRange> paths = FindPathsToRanges();
  const auto path = paths.find(request.kind_case());
  if (path == paths.end()) return nullptr;
  const Message& message = request.GetReflection()->GetMessage(request, path->second.kind);
  return &dynamic_cast<const peer::RangeId&>(message.GetReflection()->GetMessage(message, path->second.range));
}

void PeerHandlers::Handle(NodeId from, peer::Request request, Responder respond) const {
  const auto method = methods_.find(request.kind_case());
  if (method == methods_.end()) {
    return respond(EncodeFailure({Errc::kUnsupported, "this node does not answer this kind of request"}));
  }
  method->second(from, &request, std::move(respond));
}

}  // namespace dynamo
