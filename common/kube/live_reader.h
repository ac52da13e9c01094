// Reads from the API server without a cache, for decisions that delete something.
#pragma once

#include <optional>
#include <string>

#include "common/kube/rest_client.h"

namespace dynamo::kube {

// A separate type, so that signatures show where cached objects are not sufficient.
class LiveReader {
 public:
  explicit LiveReader(RestClient* client) : client_(client) {}

  // nullopt: the API server reports that the object does not exist. An error means that this is
  // unknown.
  Answer<std::optional<Object>> Get(const Resource& resource, const std::string& namespace_,
                                    const std::string& name) const {
    // No object has such a name, and the API server would read the path as another one.
    if (name.find_first_of("/%") != std::string::npos) return std::optional<Object>();
    auto object = client_->Get(resource, namespace_, name);
    if (object) return std::optional<Object>(std::move(*object));
    if (object.error().kind == ApiError::Kind::kNotFound) return std::optional<Object>();
    return tl::unexpected(object.error());
  }

  Answer<bool> Serves(const Resource& resource) const { return client_->Serves(resource); }

  Answer<ObjectList> List(const Resource& resource, const std::string& namespace_, const std::string& label_selector,
                          const std::string& field_selector = "") const {
    return client_->List(resource, namespace_, {label_selector, field_selector});
  }

 private:
  RestClient* client_;
};

}  // namespace dynamo::kube
