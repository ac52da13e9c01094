#include "operator/certificates/rotation.h"

#include <fmt/format.h>

#include <algorithm>

namespace dynamo::op {
namespace {

using What = CertificateStep::What;

bool Trusts(const UseView& use, const std::string& id) {
  return std::ranges::find(use.trusted, id) != use.trusted.end();
}

// The certificate is missing, due for renewal, or lacks a name.
bool NeedsLeaf(const UseView& use, WallMicros now) {
  if (!use.leaf || IsDue(*use.leaf, now)) return true;
  return std::ranges::any_of(use.names, [&](const std::string& name) {
    return std::ranges::find(use.leaf->names, name) == use.leaf->names.end();
  });
}

bool AllTrustNext(const CertificatesView& view) {
  return view.next && std::ranges::all_of(view.uses, [&](const UseView& use) {
           return use.behind_with_trust.empty() && use.clients_behind.empty() && !use.trusted.empty() &&
                  use.trusted.front() == view.next->id;
         });
}

bool AllUseTheirs(const CertificatesView& view) {
  return std::ranges::all_of(view.uses, [](const UseView& use) { return use.behind_with_leaf.empty(); });
}

// The next authority comes first in the bundle, because nodes report the expiry of the first one.
std::optional<CertificateStep> Rotate(const CertificatesView& view) {
  const std::string& next = view.next->id;
  for (const UseView& use : view.uses) {
    if (use.trusted.empty() || use.trusted.front() != next) return CertificateStep{What::kTrustNext, use.use};
  }
  for (const UseView& use : view.uses) {
    if (use.signed_by == next) continue;
    if (!AllTrustNext(view)) return std::nullopt;
    return CertificateStep{What::kIssue, use.use, /*by_next=*/true};
  }
  if (!AllUseTheirs(view)) return std::nullopt;
  return CertificateStep{What::kPromote};
}

}  // namespace

namespace {

// The authority that signed the certificate no longer exists. The nodes must trust the current one
// before it issues.
std::optional<CertificateStep> Adopt(const CertificatesView& view, const UseView& use) {
  if (use.trusted.empty() || use.trusted.front() != view.authority->id) {
    return CertificateStep{What::kTrustNext, use.use};
  }
  if (!use.behind_with_trust.empty() || !use.clients_behind.empty()) return std::nullopt;
  return CertificateStep{What::kIssue, use.use};
}

}  // namespace

std::string NameOf(CertificateUse use) { return use == CertificateUse::kPeer ? "peer" : "client"; }

std::string ToString(const CertificateStep& step) {
  const std::string use = NameOf(step.use);
  switch (step.what) {
    case What::kMakeAuthority: return "create the certificate authority";
    case What::kMakeNext: return "create the next certificate authority";
    case What::kTrustNext: return fmt::format("trust the new certificate authority ({})", use);
    case What::kIssue:
      return fmt::format("issue the {} certificate{}", use, step.by_next ? " by the next certificate authority" : "");
    case What::kPromote: return "promote the next certificate authority";
    case What::kDropOld: return fmt::format("stop trusting the old certificate authority ({})", use);
  }
  return "unknown";
}

bool IsDue(const CertificateFacts& certificate, WallMicros now) {
  if (now >= certificate.not_after) return true;
  return (certificate.not_after - now) * 3 <= certificate.not_after - std::min(certificate.not_before, now);
}

std::optional<CertificateStep> NextCertificateStep(const CertificatesView& view, const std::string& token,
                                                   WallMicros now) {
  if (view.uses.empty()) return std::nullopt;
  if (!view.authority) return CertificateStep{What::kMakeAuthority};
  for (const UseView& use : view.uses) {
    // The old certificate serves until the clients trust the only authority that could renew it.
    const bool waits = use.leaf && now < use.leaf->not_after && !view.next && !use.clients_behind.empty();
    if (NeedsLeaf(use, now) && !waits) return CertificateStep{What::kIssue, use.use, AllTrustNext(view)};
  }
  for (const UseView& use : view.uses) {
    if (use.signed_by.empty() && !view.next) return Adopt(view, use);
  }
  if (view.next) return Rotate(view);
  for (const UseView& use : view.uses) {
    const bool alone = use.trusted.size() == 1 && Trusts(use, view.authority->id);
    if (alone) continue;
    if (!AllUseTheirs(view)) return std::nullopt;
    return CertificateStep{What::kDropOld, use.use};
  }
  if (token != view.token || IsDue(*view.authority, now)) return CertificateStep{What::kMakeNext};
  return std::nullopt;
}

std::string RotationWaitMessage(const CertificatesView& view) {
  for (const UseView& use : view.uses) {
    const bool issued = view.next ? use.signed_by == view.next->id : !use.signed_by.empty();
    if (!use.behind_with_trust.empty() && !issued) {
      return use.behind_with_trust + " does not trust the new certificate authority yet";
    }
    if (!use.clients_behind.empty()) return use.clients_behind;
  }
  for (const UseView& use : view.uses) {
    if (!use.behind_with_leaf.empty()) {
      return use.behind_with_leaf + " does not use its new certificate yet";
    }
  }
  return "";
}

bool AwaitsNodes(const CertificatesView& view) { return view.next || !RotationWaitMessage(view).empty(); }

}  // namespace dynamo::op
