// The one way in which backups, restores, schedules, users, bucket types, tables and triggers are reconciled.
//
// A pass reads the resource from the API server, and writes only to the version that it has read. An error of the API
// server ends the pass, and changes no state: the next pass goes on from what was written. Only a refusal, which
// waiting does not cure, is shown in the condition Ready.
#pragma once

#include <optional>
#include <string>

#include "common/base/log.h"
#include "common/kube/controller.h"
#include "common/kube/rest_client.h"

namespace dynamo::op {

// A resource during one pass. Writes that would change nothing are not sent.
class Subject {
 public:
  // `client` and `resource` outlive this.
  Subject(kube::RestClient* client, const kube::Resource* resource, kube::Object object)
      : client_(client), resource_(resource), object_(std::move(object)) {}

  // As of the last write.
  const kube::Object& object() const { return object_; }

  // Merges these fields; null removes one.
  kube::Answer<void> WriteStatus(const kube::Object& fields);
  kube::Answer<void> WriteMetadata(const kube::Object& fields);
  // Sets the condition Ready and the observed generation beside `fields`.
  kube::Answer<void> Report(bool ready, const std::string& reason, const std::string& message,
                            kube::Object fields = {});

 private:
  kube::Answer<void> Write(const char* part, const kube::Object& fields);

  kube::RestClient* client_;
  const kube::Resource* resource_;
  kube::Object object_;
};

// The fields for Subject::WriteMetadata. The finalizers of others stay.
kube::Object WithFinalizer(const kube::Object& object, const char* finalizer, bool present);

// When to look again; nullopt: only after a change.
using NextPass = kube::Answer<std::optional<Duration>>;

inline NextPass After(const kube::Answer<void>& written, std::optional<Duration> wait) {
  return written ? NextPass(wait) : tl::unexpected(written.error());
}

// Thread-safe for different keys.
class ResourceReconciler : public kube::Reconciler {
 public:
  kube::ReconcileResult Reconcile(const std::string& key) final;

 protected:
  // `client` and `resource` outlive this.
  ResourceReconciler(kube::RestClient* client, const kube::Resource* resource, Logger log)
      : client_(client), resource_(resource), log_(std::move(log)) {}

  // Also called while the resource is being deleted.
  virtual NextPass Pass(Subject* subject) = 0;
  virtual void OnGone(const std::string& /*key*/) {}

  kube::RestClient* client() const { return client_; }
  const kube::Resource& resource() const { return *resource_; }
  const Logger& log() const { return log_; }
  WallMicros Now() const { return client_->clock()->Wall(); }

 private:
  kube::RestClient* const client_;
  const kube::Resource* const resource_;
  const Logger log_;
};

// Whether the same request would be refused again.
bool IsRefused(const kube::ApiError& error);

}  // namespace dynamo::op
