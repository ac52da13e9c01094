#include "node/service/global/survey.h"

#include <fmt/format.h>

namespace dynamo::table {
namespace {

// The keys of the call are the fence, and the record of each table.
struct SurveyQuestion {
  struct One {
    uint64_t table = 0;
    ReplicaTerms terms;

    static auto Fields(auto& self) { return std::tie(self.table, self.terms); }
  };
  bool site_is_drained = false;
  std::vector<One> tables = {};

  static auto Fields(auto& self) { return std::tie(self.site_is_drained, self.tables); }
};

ReplicaProgress Unknown(const ReplicaTerms& terms, const std::string& error) {
  ReplicaProgress progress{/*seeded=*/false, /*is_quiet=*/false};
  for (const ReplicaId other : terms.others) progress.others.push_back({other, kUnknownAge, 0, false, error});
  return progress;
}

void AddPartition(const ReplicaProgress& part, ReplicaProgress* sum) {
  sum->seeded &= part.seeded;
  sum->is_quiet &= part.is_quiet;
  for (size_t i = 0; i < sum->others.size(); ++i) {
    ReplicaProgress::Toward& all = sum->others[i];
    const ReplicaProgress::Toward& one = part.others[i];
    all.lag = std::max(all.lag, one.lag);
    all.walks += one.walks;
    all.proved &= one.proved;
    if (all.error.empty()) all.error = one.error;
  }
}

// `sender`: nullptr if this leader has none yet.
ReplicaProgress::Toward ProgressToward(const ReplicaTerms& terms, const ReplicaRecord& record, ReplicaId id,
                                       const BatchSender* sender, TimePoint now) {
  const ReplicaRecord::Other* const other = record.Find(id);
  std::optional<ReplicationProgress> progress = other == nullptr    ? std::nullopt
                                                : sender != nullptr ? sender->answered()
                                                                    : other->cursor;
  if (progress && !record.Knows(progress->history_point)) progress.reset();
  const bool has_all = OwnWritesIn(progress) >= record.last_own || (record.last_own == 0 && !terms.sources.empty());
  const TimePoint through = has_all ? now : sender != nullptr ? sender->through() : kSinceEver;
  // Zero means that nothing is left.
  return {id, std::max<uint64_t>(has_all ? 0 : 1, AgeOf(through, now)),
          !progress || !progress->backfill.empty() ? 1u : 0u,
          progress && progress->complete_through >= record.last_own && sender != nullptr && sender->is_confirmed(),
          sender != nullptr ? sender->error() : ""};
}

}  // namespace

consistent::Reply AnswerSurvey(const ShardContext& shard, std::string_view question, const consistent::View& view,
                               const SenderOf& sender_of) {
  const Result<SurveyQuestion> asked = Decode<SurveyQuestion>(question);
  if (!asked || view.names().size() != 1 + asked->tables.size()) return Fail(MalformedRecord());
  const Result<Fence> fence = DecodeFence(view.ValueAt(0));
  if (!fence) return Fail(fence.error());
  if (asked->site_is_drained && !shard.sites().drained)
    return Fail(Errc::kUnavailable, "the partition's leader does not know of the drain yet");
  const PartitionId partition = PartitionIn(view.names().front().bucket, view.names().front().key);
  std::vector<ReplicaProgress> all;
  for (const auto& [table, terms] : asked->tables) {
    const size_t key = 1 + all.size();
    const auto record = DecodeReplicaRecord(view.ValueAt(key), view.Get(key).timestamp, view.version());
    if (!record) return Fail(record.error());
    const bool has_locks = !fence->ExclusiveLocks(&Lock::table, table).empty();
    // At a drained site, a lag of zero also says that no further write will be acknowledged.
    if (!*record || (*record)->stale || terms.phase == ReplicaPhase::kStale || (has_locks && asked->site_is_drained)) {
      all.push_back(Unknown(terms, ""));
      continue;
    }
    ReplicaProgress& progress =
        all.emplace_back((*record)->seeded, (*record)->revision == terms.revision && !has_locks);
    for (const ReplicaId other : terms.others)
      progress.others.push_back(
          ProgressToward(terms, **record, other, sender_of(partition, terms.id, other), shard.Now()));
  }
  return Encode(all);
}

Async<std::vector<ReplicaProgress>> Survey(TableCalls* calls, std::vector<TablePtr> tables) {
  const Layout layout = calls->layout();
  SurveyQuestion question{calls->shard()->sites().drained};
  std::vector<ReplicaProgress> sums;
  for (const TablePtr& table : tables) {
    question.tables.push_back({table->schema().id, *table->schema().replica});
    ReplicaProgress& sum = sums.emplace_back();
    for (const ReplicaId other : table->schema().replica->others) sum.others.push_back({other, 0, 0, /*proved=*/true});
  }
  const Bytes arguments = Encode(question);
  const TimePoint deadline = calls->NewDeadline();
  const auto add = [&](PartitionId partition, const consistent::Reply& reply) {
    const auto parts = reply.and_then(Decode<std::vector<ReplicaProgress>>);
    for (size_t i = 0; i < sums.size(); ++i) {
      const bool fits = parts && parts->size() == sums.size() && (*parts)[i].others.size() == sums[i].others.size();
      const std::string error = parts ? "" : fmt::format("partition {}: {}", partition, parts.error().message);
      AddPartition(fits ? (*parts)[i] : Unknown(question.tables[i].terms, error), &sums[i]);
    }
  };
  for (PartitionId next = 0; next < layout.partitions() && !tables.empty();) {
    std::vector<PartitionId> asked;
    std::vector<consistent::Call> some;
    for (; next < layout.partitions() && some.size() < TableCalls::kCallsAtOnce; ++next) {
      if (!calls->HasMajority(next)) {
        add(next, Fail(Errc::kUnavailable, "no majority of its owners is up"));
        continue;
      }
      consistent::Call& call =
          some.emplace_back(consistent::GroupId{kTablesType, next}, std::vector{layout.Fence(next)},
                            consistent::ProcedureId::kSurvey, arguments, peer::GroupCall::READ);
      for (const SurveyQuestion::One& one : question.tables) call.keys.push_back(layout.RecordOf(one.terms.id, next));
      call.deadline = std::min(deadline, calls->shard()->ReplicaDeadline());
      call.is_part = true;
      asked.push_back(next);
    }
    const std::vector<consistent::Reply> replies = co_await calls->RunEach(std::move(some));
    for (size_t i = 0; i < asked.size(); ++i) add(asked[i], replies[i]);
  }
  co_return sums;
}

}  // namespace dynamo::table
