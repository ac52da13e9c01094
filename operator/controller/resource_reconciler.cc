#include "operator/controller/resource_reconciler.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "operator/controller/actor.h"

namespace dynamo::op {
namespace {

// Whether a merge patch (RFC 7386) would leave the value as it is.
bool HasAlready(const kube::json::value* value, const kube::json::value& patch) {
  if (value == nullptr || value->is_null()) return patch.is_null();
  if (!patch.is_object() || !value->is_object()) return *value == patch;
  return std::ranges::all_of(patch.get_object(), [value](const auto& field) {
    return HasAlready(value->get_object().if_contains(field.key()), field.value());
  });
}

}  // namespace

bool IsRefused(const kube::ApiError& error) {
  return error.kind == kube::ApiError::Kind::kForbidden || error.kind == kube::ApiError::Kind::kInvalid;
}

kube::Object WithFinalizer(const kube::Object& object, const char* finalizer, bool present) {
  kube::json::array all;
  bool had = false;
  for (const kube::json::value& name : kube::ArrayAt(object, "metadata.finalizers")) {
    had |= name == finalizer;
    if (name != finalizer) all.push_back(name);
  }
  if (had == present) return {};
  if (present) all.emplace_back(finalizer);
  return {{"finalizers", std::move(all)}};
}

kube::Answer<void> Subject::Write(const char* part, const kube::Object& fields) {
  if (HasAlready(object_.if_contains(part), fields)) return {};
  kube::Object patch{{"metadata", kube::Object{}}};
  patch[part] = fields;
  patch["metadata"].get_object()["resourceVersion"] = kube::ResourceVersionOf(object_);
  const std::string namespace_ = kube::NamespaceOf(object_), name = kube::NameOf(object_);
  auto written = patch.contains("status") ? client_->StatusPatch(*resource_, namespace_, name, patch)
                                          : client_->MergePatch(*resource_, namespace_, name, patch);
  if (!written) return tl::unexpected(written.error());
  object_ = std::move(*written);
  return {};
}

kube::Answer<void> Subject::WriteStatus(const kube::Object& fields) { return Write("status", fields); }
kube::Answer<void> Subject::WriteMetadata(const kube::Object& fields) { return Write("metadata", fields); }

kube::Answer<void> Subject::Report(bool ready, const std::string& reason, const std::string& message,
                                   kube::Object fields) {
  kube::Conditions conditions = kube::Conditions::FromStatus(object_);
  const int64_t generation = kube::IntAt(object_, "metadata.generation");
  conditions.Set("Ready", ready ? "True" : "False", reason, message, generation, kube::Time(client_->clock()->Wall()));
  fields["observedGeneration"] = generation;
  fields["conditions"] = conditions.ToJson();
  return WriteStatus(fields);
}

kube::ReconcileResult ResourceReconciler::Reconcile(const std::string& key) {
  const auto [namespace_, name] = kube::SplitKey(key);
  auto object = client_->Get(*resource_, namespace_, name);
  if (!object) {
    const bool gone = object.error().kind == kube::ApiError::Kind::kNotFound;
    if (gone) OnGone(key);
    if (!gone)
      log_.Warn("reconcile_failed kind={} name={} error={}", resource_->kind, key, Quoted(ToString(object.error())));
    return {!gone, std::nullopt};
  }
  Subject subject(client_, resource_, std::move(*object));
  const NextPass next = Pass(&subject);
  if (next) return {false, *next};
  log_.Warn("reconcile_failed kind={} name={} error={}", resource_->kind, key, Quoted(ToString(next.error())));
  // A job that has ended keeps its result.
  if (IsRefused(next.error()) && kube::StringAt(subject.object(), "status.endedAt").empty()) {
    const Trouble trouble = TroubleOf(next.error());
    if (const auto said = subject.Report(false, trouble.reason, trouble.message); !said)
      log_.Warn("status_update_failed kind={} name={} error={}", resource_->kind, key, Quoted(ToString(said.error())));
  }
  return {true, std::nullopt};
}

}  // namespace dynamo::op
