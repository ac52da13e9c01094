#include "tests/sim/cluster/workload.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/core/values/key_text.h"

namespace dynamo::sim {
namespace {

std::string Show(const oracle::Observation& seen) {
  std::string text;
  for (const oracle::WriteId id : seen.values) text += fmt::format(" {}", id);
  return text + (seen.tombstone ? " tombstone" : "");
}

// The end of the type names.
std::string_view SuffixOf(BucketType::Durability durability) {
  switch (durability) {
    case BucketType::Durability::kSync: return "";
    case BucketType::Durability::kInterval: return "-interval";
    case BucketType::Durability::kMemory: return "-memory";
  }
  return "";
}

std::optional<oracle::LwwOrder> OrderOf(const Object& object) {
  if (object.timestamp == 0 || object.siblings.empty()) return std::nullopt;
  const Dot& dot = object.siblings[0].dot;
  return oracle::LwwOrder{object.timestamp, dot.actor.value, dot.counter};
}

}  // namespace

Workload::Workload(SimCluster* cluster, WorkloadPlan plan, std::function<void(const std::string&)> say)
    : cluster_(cluster), plan_(plan), say_(std::move(say)) {
  Rng rng = cluster_->world().MakeRng("keys");
  for (int i = 0; i < plan_.keys; ++i) {
    const bool lww = rng.Chance(plan_.lww_keys);
    std::string type(lww ? "lww" : "siblings");
    if (i % 2 == 0) type += SuffixOf(plan_.durability);
    if (i % 4 == 1 && !lww) type = kDefaultType;
    keys_.push_back({std::move(type), std::string(kBucket), "key" + std::to_string(i)});
    history_.SetPolicy(ToString(keys_.back()), lww ? oracle::Policy::kLastWriterWins : oracle::Policy::kSiblings);
  }
}

Status Workload::CreateTypes(SimCluster* cluster, const WorkloadPlan& plan) {
  if (plan.durability == BucketType::Durability::kSync) return {};
  for (const auto& [name, policy] :
       {std::pair("siblings", ConflictPolicy::kSiblings), {"lww", ConflictPolicy::kLastWriterWins}}) {
    CreateBucketType create;
    create.name = std::string(name) + std::string(SuffixOf(plan.durability));
    create.type.policy = policy;
    create.type.n_val = cluster->config().n_val;
    create.type.durability = plan.durability;
    if (Status created = CreateType(cluster, std::move(create)); !created) return created;
  }
  return {};
}

void Workload::Start(Clients* clients) {
  clients->Start(/*first=*/1, plan_.clients, plan_.think_max, std::bind_front(&Workload::Operate, this));
}

Async<> Workload::Operate(int id, Rng stream, std::string* concerned) {
  Client* const client = &clients_[id];
  client->id = id;
  client->rng = stream;
  Rng& rng = client->rng;
  const ObjectKey key = keys_[rng.Below(keys_.size())];
  *concerned = ToString(key);
  if (IsLoopKey(key)) {
    if (co_await Read(client, key)) co_await Put(client, key, client->memories[key]);
    co_return;
  }
  if (co_await Misbehave(client, key)) co_return;
  int draw = static_cast<int>(rng.Below(100));
  if ((draw -= plan_.blind_puts) < 0) co_return co_await Put(client, key, {});
  if ((draw -= plan_.blind_deletes) < 0 && key.type != kDefaultType)
    co_return co_await Delete(client, key, std::nullopt);
  if ((draw -= plan_.stale_puts) < 0) {
    ++cluster_->faults()[FaultKind::kStaleContext];
    co_return co_await Put(client, key, client->memories[key]);
  }
  if (!co_await Read(client, key)) co_return;
  if ((draw -= plan_.reads) < 0) co_return;
  const Memory memory = client->memories[key];
  if ((draw -= plan_.deletes) < 0) {
    if (memory.token.empty()) co_return;
    co_return co_await Delete(client, key, memory);
  }
  co_await Put(client, key, memory);
}

bool Workload::IsLoopKey(const ObjectKey& key) const {
  const auto place = std::ranges::find(keys_, key) - keys_.begin();
  return place < plan_.loop_keys;
}

oracle::Observation Workload::Observe(const ObjectKey& key, const Object& object) {
  oracle::Observation seen;
  seen.order = OrderOf(object);
  for (const Sibling& sibling : object.siblings) {
    if (sibling.tombstone) {
      seen.tombstone = true;
    } else {
      seen.AddValue(sibling.content.value);
    }
    const std::string write = sibling.tombstone ? "tombstone" : sibling.content.value.substr(0, 12);
    const auto [known, fresh] = dots_.try_emplace({ToString(key), sibling.dot}, write);
    if (!fresh && known->second != write) {
      dot_conflicts_.push_back(fmt::format("{}: one dot names {} and {}", ToString(key), known->second, write));
    }
  }
  return seen;
}

Async<bool> Workload::Read(Client* client, const ObjectKey& key) {
  SimCluster* const site = DrawSite(client->rng);
  const size_t node = client->rng.Below(site->size());
  const Duration timeout = DrawTimeout(plan_, client->rng);
  const uint64_t begun = history_.Now();
  GetRequest request{key, DrawReadOptions(PlanAt(site), client->rng, timeout)};
  const auto reply = co_await site->Get(node, std::move(request), timeout + kExtraWait);
  if (!reply) {
    ++counts_.reads_failed;
    if (say_) say_(fmt::format("client {} get {} at {}: {}", client->id, ToString(key), node, reply.error().message));
    co_return false;
  }
  ++counts_.reads;
  if (reply->object.never_written()) absent_contexts_[key] = reply->context;
  const oracle::Observation seen = Observe(key, reply->object);
  if (say_) say_(fmt::format("client {} get {} at {}:{}", client->id, ToString(key), node, Show(seen)));
  client->memories[key] = {reply->context, oracle::ContextOf(seen)};
  history_.AddRead(client->id, ToString(key), begun, seen);
  co_return true;
}

WorkloadPlan Workload::PlanAt(const SimCluster* site) const {
  WorkloadPlan plan = plan_;
  if (sites_.size() > 1) plan.r = plan.w = site->config().n_val / 2 + 1;
  return plan;
}

void Workload::EndWrite(const SimCluster* site, oracle::WriteId id, const Status& status,
                        std::optional<oracle::LwwOrder> order) {
  const oracle::Outcome outcome = status ? oracle::Outcome::kOk : oracle::OutcomeOf(status.error().code);
  history_.EndWrite(id, outcome, order);
  for (const SimCluster* each : sites_) {
    if (const EndListener& listener = on_end_[each]) listener(history_.writes().at(id), each == site);
  }
  if (outcome == oracle::Outcome::kOk) ++counts_.writes_ok;
  if (outcome == oracle::Outcome::kFailed) ++counts_.writes_failed;
  if (outcome == oracle::Outcome::kUnknown) ++counts_.writes_unknown;
  if (say_) say_(fmt::format("  write {} {}", id, status ? "ok" : status.error().message));
}

Async<> Workload::Put(Client* client, ObjectKey key, Memory memory) {
  Rng& rng = client->rng;
  const oracle::WriteId id = history_.BeginPut(client->id, ToString(key), memory.context);
  PutRequest request;
  request.key = key;
  request.content.value = oracle::MakeValue(id, rng.Below(plan_.value_bytes_max));
  request.context = memory.token;
  request.return_object = rng.Chance(0.3);
  if (say_) say_(fmt::format("  write {} after{}", id, Show({memory.context.ids, {}, memory.context.tombstone, {}})));
  static_cast<void>(co_await PutOnce(client->id, rng.Fork(), std::move(request), id));
}

// No write of the key precedes the first read that has not found it.
Async<Result<Bytes>> Workload::ContextOfAbsent(SimCluster* site, size_t node, ObjectKey key, Duration limit) {
  if (absent_contexts_.contains(key)) co_return absent_contexts_[key];
  const auto reply = co_await site->Get(node, {key, {}}, limit);
  if (!reply) co_return Fail(reply.error());
  co_return absent_contexts_.try_emplace(key, reply->context).first->second;
}

Async<Status> Workload::PutOnce(int client, Rng rng, PutRequest request, oracle::WriteId id) {
  const ObjectKey key = request.key;
  SimCluster* const site = DrawSite(rng);
  const size_t node = rng.Below(site->size());
  const Duration timeout = DrawTimeout(plan_, rng);
  request.options = WriteOptionsOf(PlanAt(site), timeout);
  if (key.type == kDefaultType && request.context.empty()) {
    const Result<Bytes> absent = co_await ContextOfAbsent(site, node, key, timeout + kExtraWait);
    if (!absent) {
      const Status unsent = Fail(Errc::kUnavailable, absent.error().message);
      EndWrite(site, id, unsent, std::nullopt);
      co_return unsent;
    }
    request.context = *absent;
  }
  if (say_) say_(fmt::format("client {} put {} at {}: write {}", client, ToString(key), node, id));
  const auto reply = co_await site->Put(node, std::move(request), timeout + kExtraWait);
  std::optional<oracle::LwwOrder> order;
  if (reply && reply->object) {
    const oracle::Observation seen = Observe(key, *reply->object);
    if (seen.values.size() == 1 && seen.values[0] == id) order = seen.order;
  }
  Status status = reply ? Status() : Status(Fail(reply.error()));
  EndWrite(site, id, status, order);
  co_return status;
}

Async<> Workload::Delete(Client* client, ObjectKey key, std::optional<Memory> memory) {
  Rng& rng = client->rng;
  SimCluster* const site = DrawSite(rng);
  const size_t node = rng.Below(site->size());
  const Duration timeout = DrawTimeout(plan_, rng);
  std::optional<oracle::Context> context;
  if (memory) context = memory->context;
  const oracle::WriteId id = history_.BeginDelete(client->id, ToString(key), context);
  DeleteRequest request;
  request.key = key;
  if (memory) request.context = memory->token;
  request.read_options = DrawReadOptions(PlanAt(site), rng, timeout);
  request.options = WriteOptionsOf(PlanAt(site), timeout);
  if (say_) say_(fmt::format("client {} delete {} at {}: write {}", client->id, ToString(key), node, id));
  const Status status = co_await site->Delete(node, std::move(request), timeout + kExtraWait);
  EndWrite(site, id, status, std::nullopt);
}

std::vector<oracle::Violation> Workload::CheckCopy(const std::map<ObjectKey, Bytes>& objects, uint64_t begun,
                                                   uint64_t ended) {
  oracle::History then = history_.AsOf(begun, ended);
  for (const ObjectKey& key : keys_) {
    const auto found = objects.find(key);
    const std::string name = ToString(key);
    // It leaves out what is deleted.
    if (found == objects.end()) then.OnReaped(name);
    then.AddFinalRead(
        name, "copy",
        found == objects.end() ? oracle::Observation() : Observe(key, DecodeObject(found->second).value()));
  }
  return oracle::Check(then);
}

Async<size_t> Workload::WriteAll() {
  for (const ObjectKey& key : keys_) {
    do {
      co_await Put(&clients_[0], key, {});
    } while (!history_.WritesTo(ToString(key)).back()->acknowledged());
  }
  co_return keys_.size();
}

Async<std::vector<std::string>> Workload::ReadAll() {
  std::vector<std::string> failures;
  for (SimCluster* site : sites_) co_await ReadAllAt(site, &failures);
  co_return failures;
}

Async<> Workload::ReadAllAt(SimCluster* site, std::vector<std::string>* failures) {
  co_await RepairOwners(site, keys_);
  for (const ObjectKey& key : keys_) {
    for (size_t node = 0; node < site->size(); ++node) {
      if (site->IsOut(node)) continue;
      const Result<GetReply> reply = co_await ReadOwners(site, node, key);
      const std::string reader = "node " + site->config().service.site_name + std::to_string(node);
      if (reply) {
        const oracle::Observation seen = Observe(key, reply->object);
        if (say_) say_(fmt::format("final get {} at {}:{}", ToString(key), node, Show(seen)));
        history_.AddFinalRead(ToString(key), reader, seen);
      } else {
        failures->push_back(fmt::format("{} cannot be read at {}: {}", ToString(key), reader, reply.error().message));
      }
    }
  }
}

}  // namespace dynamo::sim
