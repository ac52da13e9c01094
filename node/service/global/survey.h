// Asks the leaders of all partitions how far the replicas of global tables are: for the lag (rule G9), and for the end
// of a seeding or of a departure (rules G15 and G16).
#pragma once

#include <functional>
#include <map>

#include "node/service/global/batch_sender.h"

namespace dynamo::table {

// Of one replica at this site, in one partition or in all of them.
struct ReplicaProgress {
  struct Toward {
    ReplicaId other = 0;
    uint64_t lag = 0;     // Microseconds, or kUnknownAge.
    uint32_t walks = 0;   // Partitions.
    bool proved = false;  // It has a proof for all writes of this site, and has just shown that it is not stale.
    std::string error = {};

    static auto Fields(auto& self) { return std::tie(self.other, self.lag, self.walks, self.proved, self.error); }
  };

  bool seeded = true;
  // The partition goes by the table's present terms, and has no locks of the table.
  bool is_quiet = true;
  std::vector<Toward> others = {};  // As in ReplicaTerms.

  static auto Fields(auto& self) { return std::tie(self.seeded, self.is_quiet, self.others); }
};

// In the order of the tables, which are global. The lags count from the call. A partition that does not answer makes
// all lags unknown.
Async<std::vector<ReplicaProgress>> Survey(TableCalls* calls, std::vector<TablePtr> tables);

// The procedure that answers for one partition. `sender_of` may return nullptr.
using SenderOf = std::function<const BatchSender*(PartitionId, ReplicaId self, ReplicaId other)>;
consistent::Reply AnswerSurvey(const ShardContext& shard, std::string_view question, const consistent::View& view,
                               const SenderOf& sender_of);

}  // namespace dynamo::table
