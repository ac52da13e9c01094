// Decides the next step for the certificates that the operator issues: a pure function of the
// existing certificates, the time, and what the nodes use. The Secrets are the only record, so a
// restarted operator continues from them.
//
// A certificate authority is replaced in five steps, each of which waits for the previous one:
// 1. The next authority is created.
// 2. All nodes trust it besides the old one. All Secrets for clients have it, and the clients have had time to load it.
// 3. It issues the nodes' certificates.
// 4. It takes the place of the old one.
// 5. The nodes stop trusting the old one.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/tls/authority.h"

namespace dynamo::op {

enum class CertificateUse { kPeer, kClient };
std::string NameOf(CertificateUse use);  // "peer" or "client", as in the nodes' settings and metrics.

// Certificates of one kind of connections.
struct UseView {
  CertificateUse use = CertificateUse::kPeer;
  std::vector<std::string> names;  // Names that the certificate must have.
  std::optional<CertificateFacts> leaf;
  std::string signed_by;             // ID of the current or next authority; empty: another one.
  std::vector<std::string> trusted;  // IDs of the trusted authorities, in order.
  // Name of a pod that does not use the current files yet; empty: all do.
  std::string behind_with_trust, behind_with_leaf;
  std::string clients_behind = {};  // Why clients may not trust the newest authority yet; empty: they do.
};

inline constexpr char kCertManagerUnknown[] =
    "the API server does not support Certificates of cert-manager.io/v1: install cert-manager, or set spec.tls.peers "
    "to OperatorManaged or SecretRef";

// A Secret that the operator does not write, and that nodes cannot start with.
struct MissingSecret {
  std::string reason, message;  // For a condition.
  bool degraded = true;         // false: cert-manager is going to write the Secret.
  bool of_users = false;        // The Secret of users, not of certificates.
};

// A certificate that nodes use and the operator does not write.
struct ExternalCertificate {
  std::string secret;
  WallMicros not_after = 0;
  bool by_cert_manager = false;
};

struct CertificatesView {
  std::optional<CertificateFacts> authority, next;
  std::string token;          // The rotateToken of the last rotation.
  std::vector<UseView> uses;  // Certificates that the operator issues.
  std::optional<MissingSecret> missing;
  std::vector<ExternalCertificate> external;
  // The spec requests certificates from cert-manager, but the nodes still use the operator's.
  bool moves_to_cert_manager = false;
};

struct CertificateStep {
  // kTrustNext: trust the next authority, or the current one if the certificates are signed by
  // neither.
  enum class What { kMakeAuthority, kMakeNext, kTrustNext, kIssue, kPromote, kDropOld };
  What what = What::kMakeAuthority;
  CertificateUse use = CertificateUse::kPeer;  // For kTrustNext, kIssue and kDropOld.
  bool by_next = false;                        // For kIssue: the next authority signs, because all nodes trust it.
  friend bool operator==(const CertificateStep&, const CertificateStep&) = default;
};
// For messages, such as "issue the peer certificate".
std::string ToString(const CertificateStep& step);

// nullopt: nothing to do, or a node is waited for (see RotationWaitMessage).
std::optional<CertificateStep> NextCertificateStep(const CertificatesView& view, const std::string& token,
                                                   WallMicros now);

// What the rotation waits for, as a message; empty: nothing.
std::string RotationWaitMessage(const CertificatesView& view);
// Whether nodes still have to take over what is in the Secrets. Only they tell when they have.
bool AwaitsNodes(const CertificatesView& view);

// Two thirds of its lifetime have passed.
bool IsDue(const CertificateFacts& certificate, WallMicros now);

}  // namespace dynamo::op
