#include "common/kube/reflector.h"

#include <utility>

#include "common/base/text.h"

namespace dynamo::kube {
namespace {

// A watch that ends sooner and without an event was ended by a proxy, which would repeat that.
constexpr Duration kWatchLeast = std::chrono::seconds(1);

Object NameAndLabelsOf(const Object& object) {
  Object metadata;
  for (const char* field : {"name", "namespace", "resourceVersion", "labels"}) {
    if (const json::value* value = Find(object, std::string("metadata.") + field)) metadata[field] = *value;
  }
  return {{"metadata", std::move(metadata)}};
}

}  // namespace

Reflector::Reflector(RestClient* client, Store* store, Logger log, Options options)
    : client_(client),
      store_(store),
      log_(std::move(log)),
      options_(std::move(options)),
      rng_(options_.seed),
      stop_(client->clock()),
      // Random, so that the watches of many clients do not all end at the same time.
      stream_(client, {Duration(rng_.Between(options_.watch_min.count(), options_.watch_max.count()))}),
      backoff_(options_.backoff_min, options_.backoff_max) {}

void Reflector::Run() {
  while (!stop_.is_set()) {
    if (!List()) {
      BackOff();
      continue;
    }
    while (!stop_.is_set() && Watch()) {
    }
  }
}

void Reflector::Stop() {
  stop_.Set();
  stream_.Stop();
}

bool Reflector::List() {
  auto list = client_->List(options_.resource, options_.namespace_, options_.list);
  if (!list) {
    if (options_.may_be_missing && !client_->Serves(options_.resource).value_or(true)) {
      log_.Warn("definition_missing kind={} hint=\"upgrade the definitions; see docs/kubernetes.md\"",
                options_.resource.kind);
      store_->Replace({});
      return false;
    }
    log_.Warn("list_failed resource={} error={}", options_.resource.plural, Quoted(ToString(list.error())));
    return false;
  }
  version_ = list->resource_version;
  if (options_.labels_only) {
    for (Object& item : list->items) item = NameAndLabelsOf(item);
  }
  store_->Replace(std::move(list->items));
  return true;
}

bool Reflector::Watch() {
  const TimePoint begun = client_->clock()->Now();
  bool any = false;
  const auto end =
      stream_.Run(options_.resource, options_.namespace_, options_.list, version_, [this, &any](WatchEvent event) {
        any = true;
        version_ = ResourceVersionOf(event.object);
        backoff_.Reset();
        if (options_.labels_only) event.object = NameAndLabelsOf(event.object);
        store_->Take(std::move(event));
      });
  if (stop_.is_set()) return true;
  if (end && (any || client_->clock()->Now() - begun >= kWatchLeast)) {
    backoff_.Reset();
    return true;
  }
  if (end) {
    log_.Info("watch_ended resource={} error=\"ended immediately without an event, probably by a proxy\"",
              options_.resource.plural);
    BackOff();
    return true;
  }
  log_.Info("watch_ended resource={} error={}", options_.resource.plural, Quoted(ToString(end.error())));
  // A watch without a resourceVersion, or with an expired one, cannot be resumed.
  if (end.error().kind == ApiError::Kind::kGone) return false;
  BackOff();
  return end.error().kind == ApiError::Kind::kUnknown;
}

void Reflector::BackOff() { stop_.WaitFor(backoff_.NextJittered(rng_)); }

}  // namespace dynamo::kube
