#include "node/service/base/typed_call.h"

#include <fmt/format.h>

namespace dynamo {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

const FieldDescriptor* FieldOf(const Descriptor& envelope, const Descriptor* message) {
  const google::protobuf::OneofDescriptor* kinds = envelope.FindOneofByName("kind");
  for (int i = 0; i < kinds->field_count(); ++i) {
    if (kinds->field(i)->message_type() == message) return kinds->field(i);
  }
  return nullptr;
}

}  // namespace

void Wrap(Message* message, Message* envelope) {
  const FieldDescriptor* field = FieldOf(*envelope->GetDescriptor(), message->GetDescriptor());
  DYNAMO_CHECK(field != nullptr);
  message->GetReflection()->Swap(message, envelope->GetReflection()->MutableMessage(envelope, field));
}

Status Unwrap(Message* envelope, Message* message) {
  const google::protobuf::Reflection* reflection = envelope->GetReflection();
  const FieldDescriptor* expected = FieldOf(*envelope->GetDescriptor(), message->GetDescriptor());
  DYNAMO_CHECK(expected != nullptr);
  const FieldDescriptor* held = reflection->GetOneofFieldDescriptor(*envelope, expected->containing_oneof());
  if (held != expected) {
    return Fail(Errc::kInternal, fmt::format("unexpected response from peer: expected {}, got {}", expected->name(),
                                             held == nullptr ? "nothing" : held->name()));
  }
  message->GetReflection()->Swap(message, reflection->MutableMessage(envelope, expected));
  return {};
}

int PeerHandlers::KindOf(const Descriptor& request) {
  const FieldDescriptor* field = FieldOf(*peer::Request::descriptor(), &request);
  DYNAMO_CHECK(field != nullptr);
  return field->number();
}

const peer::RangeId* PeerHandlers::RangeOf(const peer::Request& request) {
  const google::protobuf::Reflection* reflection = request.GetReflection();
  const FieldDescriptor* kind =
      reflection->GetOneofFieldDescriptor(request, request.GetDescriptor()->FindOneofByName("kind"));
  const FieldDescriptor* range = kind == nullptr ? nullptr : kind->message_type()->FindFieldByName("range");
  if (range == nullptr) return nullptr;
  const Message& message = reflection->GetMessage(request, kind);
  return &dynamic_cast<const peer::RangeId&>(message.GetReflection()->GetMessage(message, range));
}

void PeerHandlers::Handle(NodeId from, peer::Request request, Responder respond) const {
  const auto method = methods_.find(request.kind_case());
  if (method == methods_.end()) {
    return respond(EncodeFailure({Errc::kUnsupported, "this node does not answer this kind of request"}));
  }
  method->second(from, &request, std::move(respond));
}

}  // namespace dynamo
