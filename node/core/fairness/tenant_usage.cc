#include "node/core/fairness/tenant_usage.h"

namespace dynamo {

TenantUsage::Hold::Hold(TenantUsage* all, Tenant tenant, size_t amount) : all_(all), tenant_(tenant), amount_(amount) {
  if (amount_ == 0) return;
  all_->held_[tenant_] += amount_;
  all_->total_ += amount_;
}

TenantUsage::Hold::~Hold() {
  if (amount_ == 0) return;
  const auto own = all_->held_.find(tenant_);
  own->second -= amount_;
  if (own->second == 0) all_->held_.erase(own);
  all_->total_ -= amount_;
}

bool TenantUsage::IsModest(Tenant tenant, size_t more, size_t limit) const {
  const auto own = held_.find(tenant);
  const bool holds = own != held_.end();
  const size_t tenants = held_.size() + (holds ? 0 : 1);
  return tenants > 1 && (holds ? own->second : 0) + more <= limit / (2 * tenants);
}

}  // namespace dynamo
