#include "node/service/backup/feed_reader.h"

#include <fmt/format.h>

#include "common/base/check.h"
#include "node/env/async/awaited.h"
#include "node/env/async/task_group.h"
#include "node/protocol/log_spans.h"
#include "node/service/backup/changes_copier.h"
#include "node/service/values/table/tables.h"

namespace dynamo {
namespace {

// The storage repeats a request for about two minutes.
constexpr Duration kCopyTimeout = ChangesCopier::kCopiesFor + std::chrono::minutes(5);

}  // namespace

FeedReader::FeedReader(const BackupNode* node, uint64_t id, Duration lease)
    : node_(node),
      calls_(node->tables->calls()),
      id_(id),
      lease_(lease),
      passed_(calls_->layout().partitions()),
      closed_(passed_.size()) {}

table::Seal FeedReader::SealFor(table::Seal::Action action, table::Stamp least) const {
  return {std::max(least, highest_), id_, action, static_cast<WallMicros>(lease_.count())};
}

Async<Status> FeedReader::Begin() {
  std::map<PartitionId, table::Seal> seals;
  for (PartitionId partition = 0; partition < passed_.size(); ++partition) {
    if (!begun_.contains(partition)) seals[partition] = SealFor(table::Seal::Action::kBegin, 0);
  }
  const table::TableCalls::Seals sealed = co_await calls_->SealEach(std::move(seals));
  for (const auto& [partition, one] : sealed) {
    if (one) begun_.insert(partition);
  }
  co_return table::CheckAllSealed(sealed);
}

Async<Status> FeedReader::End() {
  co_return table::CheckAllSealed(co_await calls_->SealAll(SealFor(table::Seal::Action::kEnd, 0)));
}

Async<FeedReader::Seals> FeedReader::Seal(table::Stamp least) {
  std::map<PartitionId, table::Seal> asked;
  for (PartitionId partition = 0; partition < passed_.size(); ++partition) {
    table::Seal& seal = asked[partition] = SealFor(table::Seal::Action::kRenew, least);
    seal.passed = passed_[partition];
  }
  Seals seals;
  seals.round.set_reader(id_);
  seals.round.set_time_us(TimeOfCuts(*node_->shard));
  seals.of_partitions = co_await calls_->SealEach(std::move(asked));
  highest_ = std::max({highest_, least, table::HighestClock(seals.of_partitions)});
  seals.round.set_clock(highest_);
  if (const WallMicros now = TimeOfCuts(*node_->shard); highest_ > now + kJitterMicros)
    seals.round.set_ahead_us(highest_ - now);
  for (const auto& [partition, sealed] : seals.of_partitions) {
    if (!sealed) continue;
    if (sealed->cursor) {
      seals.backlog_bytes += sealed->end.logged_bytes - sealed->cursor->logged_bytes;
    } else {
      seals.dropped_by = partition;
    }
  }
  co_return seals;
}

// The first owner that is up usually leads.
NodeId FeedReader::CopierOf(PartitionId partition) const {
  ShardContext& shard = *node_->shard;
  const std::vector<NodeId>& owners = shard.OwnersOf(partition, shard.NOf({kTablesType, {}, {}}));
  const auto up = std::ranges::find_if(owners, [&shard](NodeId owner) { return shard.IsUp(owner); });
  return up == owners.end() ? shard.self : *up;
}

Async<Status> FeedReader::Copy(Seals* seals, peer::CopyChanges request) {
  const ShardEnv& env = node_->shard->env;
  request.set_reader(id_);
  std::map<NodeId, peer::CopyChanges> requests;
  for (const auto& [partition, sealed] : seals->of_partitions) {
    if (!sealed || !sealed->cursor) continue;
    const bool is_empty = sealed->cursor->logged_bytes == sealed->end.logged_bytes;
    peer::FeedSegment& segment = is_empty
                                     ? *seals->round.add_segments()
                                     : *requests.try_emplace(CopierOf(partition), request).first->second.add_segments();
    segment.set_partition(partition);
    segment.set_after(sealed->cursor->version);
    segment.set_through(sealed->end.version);
    segment.set_closed(sealed->closed);
    segment.set_logged_bytes(sealed->cursor->logged_bytes);
  }
  std::vector<Async<Result<peer::ChangesCopied>>> copies;
  copies.reserve(requests.size());
  for (auto& [member, own] : requests) copies.push_back(CopyAt(member, std::move(own)));
  Status all = table::CheckAllSealed(seals->of_partitions);
  for (const Result<peer::ChangesCopied>& copied : co_await AwaitAll(env.scope, std::move(copies))) {
    if (!copied) {
      all = Fail(copied.error());
      continue;
    }
    if (!copied->error().empty()) all = Fail(Errc::kUnavailable, copied->error());
    seals->round.mutable_segments()->MergeFrom(copied->segments());
    seals->round.mutable_files()->MergeFrom(copied->files());
  }
  co_return all;
}

// This node copies what another member cannot.
Async<Result<peer::ChangesCopied>> FeedReader::CopyAt(NodeId member, peer::CopyChanges request) {
  ShardContext& shard = *node_->shard;
  const std::string name = request.name();
  const auto rename = [&] {
    request.set_name(fmt::format("{}-{:08x}", name, static_cast<uint32_t>(shard.env.random->Secret())));
  };
  if (member != shard.self) {
    rename();
    auto copied = co_await AwaitUnless<Result<peer::ChangesCopied>>(
        shard.env.scope, shard.env.clock,
        node_->peers->Call<peer::ChangesCopied>(member, request, shard.Now() + kCopyTimeout),
        [&shard, member] { return !shard.IsUp(member); });
    if (copied && *copied) co_return *std::move(copied);
  }
  rename();
  co_return co_await node_->copier->Copy(std::move(request));
}

table::Stamp FeedReader::ClosedAfter(const peer::LogRound& round) const {
  std::vector<table::Stamp> closed = closed_;
  for (const peer::FeedSegment& segment : round.segments()) {
    if (segment.partition() < closed.size())
      closed[segment.partition()] = std::max(closed[segment.partition()], segment.closed());
  }
  return std::ranges::min(closed);
}

void FeedReader::OnStored(const peer::LogRound& round) {
  DYNAMO_CHECK(round.reader() == id_);  // Rule R8.
  for (const peer::FeedSegment& segment : round.segments()) {
    if (segment.partition() >= closed_.size()) continue;
    closed_[segment.partition()] = std::max(closed_[segment.partition()], segment.closed());
    passed_[segment.partition()] = {segment.through(), segment.logged_bytes()};
  }
}

}  // namespace dynamo
