// What each tenant holds of something for which requests do not wait, such as the places of requests in flight.
#pragma once

#include <cstddef>
#include <map>

#include "node/core/fairness/tenant.h"

namespace dynamo {

class TenantUsage {
 public:
  // Counts an amount until it is destroyed. The TenantUsage outlives it.
  class Hold {
   public:
    Hold(TenantUsage* all, Tenant tenant, size_t amount);
    ~Hold();
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

   private:
    TenantUsage* all_;
    Tenant tenant_;
    size_t amount_;
  };

  size_t total() const { return total_; }
  // Whether the tenant would have at most half of an equal share of the limit. Such a tenant is not the cause of an
  // overflow, and may exceed the limit: all of them together by half of it times the logarithm of their number.
  bool IsModest(Tenant tenant, size_t more, size_t limit) const;
  bool Admits(Tenant tenant, size_t more, size_t limit) const {
    return total_ + more <= limit || IsModest(tenant, more, limit);
  }

 private:
  std::map<Tenant, size_t> held_;  // Has no zeros.
  size_t total_ = 0;
};

}  // namespace dynamo
