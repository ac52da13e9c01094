// The calls between the sites of global tables, and their replies. Each call begins with its SiteVerb.
#pragma once

#include "node/core/table/exchange_calls.h"

namespace dynamo::table {

enum class SiteVerb : uint8_t { kSendBatch, kGreet, kTell, kInvite, kLeave, kRun, kRemind };

// Of all calls but batches. A definition has at most about 60 KiB.
inline constexpr size_t kSiteCallBytesMax = 128u << 10;

// Names the two replicas of a call.
struct Route {
  ReplicaId from = 0, to = 0;

  static auto Fields(auto& self) { return std::tie(self.from, self.to); }
};

struct SendBatch {
  static constexpr SiteVerb kVerb = SiteVerb::kSendBatch;
  using Reply = Arrived;

  Route route;
  uint32_t partition = 0;
  Batch batch;

  static auto Fields(auto& self) { return std::tie(self.route, self.partition, self.batch); }
};

struct Greeted {
  // kGone: the site does not have the replica, and never will again. kCallerRemoved: the site has removed the caller's.
  enum class Finding : uint8_t { kSame, kDiffers, kGone, kCallerRemoved };

  Finding finding = Finding::kSame;
  ReplicaPhase phase = ReplicaPhase::kJoining;
  bool knows_that_caller_leaves = false;

  static auto Fields(auto& self) { return std::tie(self.finding, self.phase, self.knows_that_caller_leaves); }
};

// Asks for each replica whether it exists, and has the caller's list and shared schema.
struct Greet {
  static constexpr SiteVerb kVerb = SiteVerb::kGreet;
  using Reply = Bounded<Greeted, 4 * CatalogHead::kGlobalTablesMax>;

  struct One {
    Route route;
    uint64_t hash = 0;  // HashOfShared.

    static auto Fields(auto& self) { return std::tie(self.route, self.hash); }
  };
  Bounded<One, Reply::kSizeMax> replicas;

  static auto Fields(auto& self) { return std::tie(self.replicas); }
};

// Returns what the receiver has afterwards.
struct Tell {
  static constexpr SiteVerb kVerb = SiteVerb::kTell;
  using Reply = Shared;
  // kPropose merges only a shared schema that has the next number. kCheck merges nothing, and fails unless the
  // receiver's site admits a replica at `site`.
  enum class Kind : uint8_t { kMerge, kPropose, kCheck };

  Route route;
  Kind kind = Kind::kMerge;
  Shared shared;
  std::string site = {};

  static auto Fields(auto& self) { return std::tie(self.route, self.kind, self.shared, self.site); }
};

// Creates a replica. The site has it before any list names it, so a listed replica that is absent is gone for good.
struct Invite {
  static constexpr SiteVerb kVerb = SiteVerb::kInvite;
  using Reply = ListedReplica;

  Definition table;
  bool needs_encryption = false;

  static auto Fields(auto& self) { return std::tie(self.table, self.needs_encryption); }
};

// Has the receiver delete its replica. Returns the replica's phase.
struct Leave {
  static constexpr SiteVerb kVerb = SiteVerb::kLeave;
  using Reply = ReplicaPhase;

  Route route;

  static auto Fields(auto& self) { return std::tie(self.route); }
};

// Rule G23. Follows the finding kGone. Returns whether the receiver has the replica now, which is then stale.
struct Remind {
  static constexpr SiteVerb kVerb = SiteVerb::kRemind;
  using Reply = bool;

  Route route;
  std::string table;
  uint64_t seed_of_keys = 0;
  Shared shared;

  static auto Fields(auto& self) { return std::tie(self.route, self.table, self.seed_of_keys, self.shared); }
};

// Has the receiver's API run an operation on its replica.
struct RunOperation {
  static constexpr SiteVerb kVerb = SiteVerb::kRun;
  using Reply = Bytes;

  Route route;
  std::string operation, request;

  static auto Fields(auto& self) { return std::tie(self.route, self.operation, self.request); }
};

}  // namespace dynamo::table
