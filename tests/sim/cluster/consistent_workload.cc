#include "tests/sim/cluster/consistent_workload.h"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <utility>

#include "node/core/topology/ns_in_use.h"
#include "node/service/consistent/group.h"
#include "node/service/shard/shard.h"

namespace dynamo::sim {
namespace {

constexpr int kFirstConsistentClient = 5001;  // Above the clients of the other workloads.
constexpr auto kLedgerProcedure = static_cast<consistent::ProcedureId>(200);
// Each letter names a key. Later letters are used less often, so that owners miss their last change.
constexpr std::string_view kGroupKeys = "abcdefgh";
constexpr char kLedger = '=';

consistent::KeyName KeyOfGroup(char letter, PartitionId partition, uint32_t partitions) {
  return {{kPositionInKeyMark, 'b'}, consistent::ReceiptName({}, partition, partitions).key + letter};
}

oracle::ExecutionId WriterOf(const Object& object) {
  return object.never_written() || object.deleted() ? 0 : std::stoull(object.siblings.front().content.value);
}

}  // namespace

ConsistentWorkload::ConsistentWorkload(SimCluster* cluster, const ConsistentPlan& plan,
                                       std::function<void(const std::string&)> say)
    : cluster_(cluster), plan_(plan), say_(std::move(say)), histories_(plan.clients == 0 ? 0 : plan.partitions) {}

ConsistentWorkload::~ConsistentWorkload() {
  for (size_t i = 0; i < cluster_->size(); ++i) cluster_->node(i).OnStart(nullptr);
}

Status ConsistentWorkload::Create() {
  if (plan_.clients == 0) return {};
  for (size_t i = 0; i < cluster_->size(); ++i) {
    AddProcedure(cluster_->node(i).service());
    cluster_->node(i).OnStart([this](NodeService& service) { AddProcedure(service); });
  }
  return CreateType(cluster_, {ConsistentPlan::kType, {ConflictPolicy::kConsistent, plan_.n_val}});
}

void ConsistentWorkload::AddProcedure(NodeService& service) {
  for (ShardIndex shard = 0; shard < cluster_->config().shards; ++shard) {
    service.shard(shard).groups().AddProcedure(
        kLedgerProcedure, [this](const std::string&, std::string_view arguments, consistent::View* view) {
          return Execute(arguments, view);
        });
  }
}

// The first key is the ledger.
consistent::Reply ConsistentWorkload::Execute(std::string_view arguments, consistent::View* view) {
  ByteReader in(arguments);
  oracle::GroupHistory& history = histories_.at(in.U32());
  const auto verb = static_cast<Verb>(in.U8());
  oracle::Execution execution{in.U64(), WriterOf(view->Get(0)), {}};
  const auto name_of = [view](size_t key) { return std::string(1, view->names()[key].key.back()); };
  for (size_t key = 1; key < view->names().size(); ++key) execution.found[name_of(key)] = WriterOf(view->Get(key));
  if (verb == Verb::kPut || verb == Verb::kDelete || (verb == Verb::kPutIfAbsent && WriterOf(view->Get(1)) == 0)) {
    Content content;
    content.value = std::to_string(history.next_execution());
    view->Put(0, content);
    execution.version = view->Get(0).timestamp;
    for (size_t key = 1; key < view->names().size(); ++key) {
      verb == Verb::kDelete ? view->Delete(key) : view->Put(key, content);
      execution.written[name_of(key)] = WriterOf(view->Get(key));
    }
  }
  return std::to_string(history.Add(std::move(execution)));
}

void ConsistentWorkload::Start(Clients* clients) {
  clients->Start(kFirstConsistentClient, plan_.clients, plan_.think_max,
                 std::bind_front(&ConsistentWorkload::Operate, this));
}

Async<> ConsistentWorkload::Operate(int /*id*/, Rng rng, std::string* changed) {
  constexpr std::array kWrites{Verb::kPut, Verb::kPutIfAbsent, Verb::kDelete};
  const auto partition = static_cast<PartitionId>(rng.Below(plan_.partitions));
  *changed = fmt::format("{}/{}", ConsistentPlan::kType, partition);
  if (rng.Chance(plan_.disturbances)) co_return co_await Disturb(partition, &rng);
  const Verb verb = !rng.Chance(plan_.reads) ? kWrites[rng.Below(kWrites.size())]
                    : rng.Chance(0.2)        ? Verb::kStaleRead
                                             : Verb::kRead;
  std::string keys;
  for (int64_t left = rng.Between(1, 3); left > 0; --left)
    keys += kGroupKeys[rng.Below(1 + rng.Below(kGroupKeys.size()))];
  const Duration timeout(rng.Between(100'000, plan_.timeout_max.count()));
  co_await Call(rng.Below(cluster_->size()), partition, verb, keys, timeout);
}

Async<oracle::ExecutionId> ConsistentWorkload::Call(size_t node, PartitionId partition, Verb verb, std::string keys,
                                                    Duration timeout) {
  oracle::GroupHistory& history = histories_[partition];
  const uint64_t number = history.Begin(verb == Verb::kStaleRead);
  consistent::Call call{{ConsistentPlan::kType, partition}, {}, kLedgerProcedure};
  for (const char letter : kLedger + keys)
    call.keys.push_back(KeyOfGroup(letter, partition, cluster_->config().partitions));
  ByteWriter out(&call.arguments);
  out.U32(partition);
  out.U8(static_cast<uint8_t>(verb));
  out.U64(number);
  const bool reads = verb == Verb::kRead || verb == Verb::kStaleRead;
  if (reads) call.mode = verb == Verb::kRead ? peer::GroupCall::READ : peer::GroupCall::STALE_READ;
  if (say_)
    say_(fmt::format("call {} of partition {} at {}: verb {}, keys {}", number, partition, node, static_cast<int>(verb),
                     keys));

  const consistent::Reply reply = co_await cluster_->RunInGroup(node, std::move(call), timeout, timeout + kExtraWait);
  if (say_)
    say_(fmt::format("  call {} of partition {}: {}", number, partition, reply ? *reply : reply.error().message));
  if (reply) {
    ++(reads ? counts_.reads : counts_.writes_ok);
    history.OnReply(number, std::stoull(*reply));
    co_return std::stoull(*reply);
  }
  const bool unknown = reply.error().code == Errc::kTimeout;
  ++(reads ? counts_.reads_failed : unknown ? counts_.writes_unknown : counts_.writes_failed);
  if (!unknown) history.OnRefusal(number);
  co_return 0;
}

std::vector<uint64_t> ConsistentWorkload::BeginBackup() {
  std::vector<uint64_t> calls;
  calls.reserve(histories_.size());
  for (oracle::GroupHistory& history : histories_) calls.push_back(history.Begin());
  return calls;
}

void ConsistentWorkload::OnBackup(const std::vector<uint64_t>& calls, const std::map<ObjectKey, Bytes>& objects) {
  for (PartitionId partition = 0; partition < calls.size(); ++partition) {
    const auto writer_of = [&](char letter) {
      const consistent::KeyName name = KeyOfGroup(letter, partition, cluster_->config().partitions);
      const auto found = objects.find({ConsistentPlan::kType, name.bucket, name.key});
      return found == objects.end() ? 0 : WriterOf(DecodeObject(found->second).value());
    };
    oracle::Execution read{calls[partition], writer_of(kLedger), {}};
    for (const char letter : kGroupKeys) read.found[std::string(1, letter)] = writer_of(letter);
    if (say_) say_(fmt::format("call {} of partition {} is a backup", calls[partition], partition));
    histories_[partition].OnReply(calls[partition], histories_[partition].Add(std::move(read)));
  }
}

std::vector<size_t> ConsistentWorkload::OwnersOf(PartitionId partition) {
  std::vector<size_t> owners;
  const auto topology = cluster_->NewestTopology();
  if (topology == nullptr || !topology->HasConsistentTypes()) return owners;
  const uint32_t n_val = PlacedBy(topology->types.at(ConsistentPlan::kType));
  const consistent::Majorities majorities{WalkRing(*topology, partition, n_val).owners,
                                          WalkRing(*AfterChange(*topology), partition, n_val).owners};
  for (const NodeId owner : majorities.All()) {
    if (const auto index = cluster_->FindNode(owner)) owners.push_back(*index);
  }
  return owners;
}

Async<> ConsistentWorkload::Disturb(PartitionId partition, Rng* rng) {
  std::vector<size_t> owners = OwnersOf(partition);
  std::erase_if(owners, [this](size_t index) { return !cluster_->node(index).started(); });
  if (owners.empty()) co_return;
  const size_t chosen = owners[rng->Below(owners.size())];
  const bool stops = rng->Chance(0.05);
  if (say_) say_(fmt::format("node {} {} partition {}", chosen, stops ? "hands over" : "claims", partition));
  for (const size_t index : owners) {
    SimNode& node = cluster_->node(index);
    cluster_->world().At(node.process(), cluster_->world().now(), [&node, partition, stops, acts = index == chosen] {
      const ShardIndex at = node.service().shard(0).context().ShardOf(partition);
      Shard& shard = node.service().shard(at);
      if (!shard.context().serving || !shard.groups().Has(ConsistentPlan::kType)) return;
      consistent::Group& group = shard.groups().Of({ConsistentPlan::kType, partition});
      group.context.OnSilent(group.context.ActiveLeader());
      if (acts) stops ? node.service().HandOver(at, [] {}) : group.leader.Start();
    });
  }
  if (!stops && !rng->Chance(0.1)) co_return;
  const size_t victim = stops ? chosen : owners[rng->Below(owners.size())];
  co_await Restart(victim, Duration(rng->Between(0, 20'000)));
}

Async<> ConsistentWorkload::Restart(size_t index, Duration after) {
  SimWorld& world = cluster_->world();
  world.At(kNobody, world.now() + after, [this, index] {
    SimNode& node = cluster_->node(index);
    if (!node.running()) return;
    if (say_) say_(fmt::format("restart of node {}", index));
    node.Crash();
    node.Start();
  });
  co_await SleepUntil(cluster_->clients(), cluster_->client_clock(), cluster_->client_clock().Now() + 2 * after);
}

Async<std::vector<oracle::Violation>> ConsistentWorkload::Check() {
  constexpr Duration kPatient = std::chrono::seconds(30);
  std::vector<oracle::Violation> violations;
  for (PartitionId partition = 0; partition < histories_.size(); ++partition) {
    const std::string name = fmt::format("{}/{}", ConsistentPlan::kType, partition);
    oracle::ExecutionId last = 0;
    for (size_t node = 0; node < cluster_->size(); ++node) {
      if (cluster_->IsOut(node)) continue;
      last = co_await Call(node, partition, Verb::kRead, std::string(kGroupKeys), kPatient);
      if (last == 0) violations.push_back({"P15", name, fmt::format("it cannot be read through node {}", node)});
    }
    if (last == 0) continue;
    std::string wrong = histories_[partition].Check(histories_[partition].execution(last).ledger);
    if (!wrong.empty()) violations.push_back({"P20", name, std::move(wrong)});
  }
  co_return violations;
}

}  // namespace dynamo::sim
