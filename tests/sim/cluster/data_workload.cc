#include "tests/sim/cluster/data_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/values/key_text.h"
#include "tests/sim/cluster/elements.h"

namespace dynamo::sim {
namespace {

constexpr int kFirstClient = 1001;  // Above those of Workload.
constexpr int64_t kIncrementMin = -5, kIncrementMax = 20;
// Out of 100 operations; the rest adds.
constexpr int kReads = 15, kForgedContexts = 2;
constexpr int kRemovals = 15, kStaleRemovals = 8, kBlindRemovals = 8;  // Of sets.
// Elements that are added again and again. Together with the others they let a set grow beyond 1 KiB, where its
// elements become records of their own, and the removals let it shrink below half of that, where it becomes one value
// again.
constexpr uint64_t kCommonElements = 12;
constexpr std::string_view kOnce = "once";  // Begins the names of the others.
constexpr int64_t kElementsMax = 6;         // In one change.
constexpr int kReadTries = 5;

// Mostly counters and sets.
constexpr std::array kDataTypes{CrdtType::kCounter, CrdtType::kSet, CrdtType::kSet, CrdtType::kCounter,
                                CrdtType::kGrowOnlySet};

std::string NameOf(CrdtType type) { return std::string(CrdtTypeName(type)) + "s"; }

std::string Padded(std::string name, size_t size) {
  name.resize(std::max(name.size(), size), '.');
  return name;
}

oracle::DataSeen SeenIn(const std::optional<CrdtValue>& value) {
  if (!value) return {};
  return {true, value->counter, {value->elements.begin(), value->elements.end()}};
}

oracle::Elements HalfOf(const oracle::Elements& elements, Rng& rng) {
  oracle::Elements half;
  for (const std::string& element : elements) {
    if (rng.Chance(0.5)) half.insert(element);
  }
  return half;
}

std::string Show(const oracle::Elements& elements) {
  std::string text;
  for (const std::string& element : elements) text += " " + element.substr(0, element.find('.'));
  return text;
}

std::string Show(const oracle::DataHistory::Change& change) {
  std::string text;
  if (change.increment != 0) text += fmt::format(" increment {}", change.increment);
  if (!change.add.empty()) text += " add" + Show(change.add);
  if (!change.remove.empty()) text += " remove" + Show(change.remove);
  if (change.clear) text += " delete";
  return text + (change.context ? " with context" : "");
}

}  // namespace

DataWorkload::DataWorkload(SimCluster* cluster, const Plan& plan, std::function<void(const std::string&)> say)
    : cluster_(cluster), requests_(plan.workload), plan_(plan.data), say_(std::move(say)) {
  if (plan_.clients == 0) return;
  for (int i = 0; i < plan_.keys; ++i) {
    const CrdtType type = kDataTypes[static_cast<size_t>(i) % kDataTypes.size()];
    const ObjectKey key{NameOf(type), "bucket", "data" + std::to_string(i)};
    keys_.push_back({key, type, History(ToString(key), type == CrdtType::kCounter)});
  }
}

Status DataWorkload::CreateTypes(SimCluster* cluster, const Plan& plan) {
  if (plan.data.clients == 0) return {};
  for (const CrdtType type : {CrdtType::kCounter, CrdtType::kSet, CrdtType::kGrowOnlySet}) {
    CreateBucketType create;
    create.name = NameOf(type);
    create.type.n_val = cluster->config().n_val;
    create.type.datatype = type;
    if (Status created = CreateType(cluster, std::move(create)); !created) return created;
  }
  return {};
}

std::vector<ObjectKey> DataWorkload::keys() const {
  std::vector<ObjectKey> keys;
  for (const Key& key : keys_) keys.push_back(key.key);
  return keys;
}

// ---- Clients

void DataWorkload::Start(Clients* clients) {
  clients->Start(kFirstClient, plan_.clients, plan_.think_max, std::bind_front(&DataWorkload::Operate, this),
                 plan_.beat);
}

Async<> DataWorkload::Operate(int id, Rng stream, std::string* concerned) {
  Client* const client = &clients_[id];
  client->id = id;
  client->rng = stream;
  Rng& rng = client->rng;
  Key* const key = &keys_[rng.Below(keys_.size())];
  *concerned = ToString(key->key);
  const bool counter = key->type == CrdtType::kCounter;
  int draw = static_cast<int>(rng.Below(100));
  if ((draw -= kReads) < 0) {
    co_await Read(client, key);
    co_return;
  }
  if ((draw -= kForgedContexts) < 0) co_return co_await AddWithForgedContext(client, key);
  if ((draw -= plan_.deletes) < 0) {
    const Memory memory = rng.Chance(0.5) ? client->memories[key->key] : Memory();
    History::Change change;
    change.clear = true;
    // A counter is deleted as the store finds it.
    if (!counter && !memory.token.empty()) change.context = memory.context;
    co_return co_await Change(client, key, std::move(change), memory.token);
  }
  History::Change change;
  if (counter) {
    change.increment = rng.Between(kIncrementMin, kIncrementMax);
    co_return co_await Change(client, key, std::move(change), {});
  }
  const bool removes = key->type == CrdtType::kSet && draw < kRemovals + kStaleRemovals + kBlindRemovals;
  if (!removes) {
    change.add = DrawElements(rng);
    co_return co_await Change(client, key, std::move(change), {});
  }
  if (draw < kRemovals && !co_await Read(client, key)) co_return;
  const Memory memory = client->memories[key->key];
  const bool blind = draw >= kRemovals + kStaleRemovals || memory.token.empty();
  change.remove = HalfOf(memory.elements, rng);
  if (!blind) change.context = memory.context;
  if (rng.Chance(0.2)) {
    change.add = DrawElements(rng);
    for (const std::string& element : change.remove) change.add.erase(element);
  }
  if (change.remove.empty() && change.add.empty()) co_return;
  co_await Change(client, key, std::move(change), blind ? Bytes() : memory.token);
}

oracle::Elements DataWorkload::DrawElements(Rng& rng) {
  oracle::Elements elements;
  for (int64_t left = rng.Between(1, kElementsMax); left > 0; --left) {
    if (rng.Chance(0.5)) {
      const uint64_t common = rng.Below(kCommonElements);
      elements.insert(Padded(fmt::format("common{}", common), common * plan_.element_bytes_max / kCommonElements));
    } else {
      elements.insert(Padded(fmt::format("{}{}", kOnce, ++elements_), rng.Below(plan_.element_bytes_max)));
    }
  }
  return elements;
}

Async<bool> DataWorkload::Read(Client* client, Key* key) {
  const size_t node = client->rng.Below(cluster_->size());
  const Duration timeout = DrawTimeout(requests_, client->rng);
  FetchRequest request{key->key, DrawReadOptions(requests_, client->rng, timeout)};
  const auto reply = co_await cluster_->Fetch(node, std::move(request), timeout + kExtraWait);
  const auto say = [&](const std::string& what) {
    if (say_) say_(fmt::format("client {} fetch {} at {}: {}", client->id, ToString(key->key), node, what));
  };
  if (!reply) {
    ++counts_.reads_failed;
    say(reply.error().message);
    co_return false;
  }
  ++counts_.reads;
  const oracle::DataSeen seen = SeenIn(reply->value);
  say(seen.found ? fmt::format("{}{}", seen.counter, Show(seen.elements)) : "not found");
  client->memories[key->key] = {reply->context, key->history.AddRead(seen), seen.elements};
  co_return true;
}

Async<Result<UpdateReply>> DataWorkload::Send(Client* client, const Key* key, History::Change change, Bytes token) {
  Rng& rng = client->rng;
  const size_t node = rng.Below(cluster_->size());
  const Duration timeout = DrawTimeout(requests_, rng);
  UpdateRequest request;
  request.key = key->key;
  request.change.type = key->type;
  request.change.increment = change.increment;
  request.change.add.assign(change.add.begin(), change.add.end());
  request.change.remove.assign(change.remove.begin(), change.remove.end());
  request.change.clear = change.clear;
  request.context = std::move(token);
  request.options = WriteOptionsOf(requests_, timeout);
  request.return_value = rng.Chance(0.3);
  if (say_) say_(fmt::format("client {} update {} at {}:{}", client->id, ToString(key->key), node, Show(change)));
  co_return co_await cluster_->Update(node, std::move(request), timeout + kExtraWait);
}

Async<> DataWorkload::Change(Client* client, Key* key, History::Change change, Bytes token) {
  const History::ChangeId id = key->history.Begin(change);
  const auto reply = co_await Send(client, key, change, std::move(token));
  const oracle::Outcome outcome = reply ? oracle::Outcome::kOk : oracle::OutcomeOf(reply.error().code);
  const History::Context context = key->history.End(id, outcome);
  if (outcome == oracle::Outcome::kOk) ++counts_.writes_ok;
  if (outcome == oracle::Outcome::kFailed) ++counts_.writes_failed;
  if (outcome == oracle::Outcome::kUnknown) ++counts_.writes_unknown;
  if (say_) {
    say_(fmt::format("  change {} of {} {}", id, ToString(key->key), reply ? "ok" : reply.error().message));
  }
  if (reply) {
    CheckStored(*key, id, change);
    if (reply->value) CheckReply(key, change, *reply->value);
    if (!reply->context.empty()) client->memories[key->key] = {reply->context, context, change.add};
  } else if (reply.error().code == Errc::kInvalidArgument) {
    wrong_replies_.push_back({"P14", ToString(key->key), "a valid change was refused: " + reply.error().message});
  }
}

// Other clients may have changed the value before this change, but not after it.
void DataWorkload::CheckReply(Key* key, const History::Change& change, const CrdtValue& value) {
  const oracle::DataSeen seen = SeenIn(value);
  key->history.AddRead(seen);
  const bool all_added = std::ranges::includes(seen.elements, change.add);
  const bool some_left = !change.context && std::ranges::any_of(change.remove, [&](const std::string& element) {
    return seen.elements.contains(element);
  });
  if (all_added && !some_left) return;
  wrong_replies_.push_back({"P14", ToString(key->key), "the reply to" + Show(change) + " shows" + Show(seen.elements)});
}

void DataWorkload::CheckStored(const Key& key, History::ChangeId id, const History::Change& change) {
  const int w = static_cast<int>(std::max(requests_.w, requests_.dw.value_or(0)));
  const int lost = static_cast<int>(cluster_->DisksHurt());
  for (const std::string& element : change.add) {
    // Another client may have added the others as well, and superseded this addition.
    if (!element.starts_with(kOnce) || key.history.MayBeRemoved(id, element)) continue;
    const int disks = DisksWith(*cluster_, key.key, element);
    if (disks >= w - lost) continue;
    wrong_replies_.push_back({"P14", ToString(key.key),
                              fmt::format("change {} is acknowledged, and {} disks have it; W is {}", id, disks, w)});
  }
}

Async<> DataWorkload::AddWithForgedContext(Client* client, Key* key) {
  Rng& rng = client->rng;
  Bytes token = client->memories[key->key].token;
  if (token.empty()) co_return;
  const uint64_t bit = rng.Below(token.size() * 8);
  token[bit / 8] = static_cast<char>(token[bit / 8] ^ (1 << (bit % 8)));
  History::Change change;
  if (key->type == CrdtType::kCounter) {
    change.increment = 1'000'000;
  } else {
    change.add = {fmt::format("forged{}", ++elements_)};
  }
  // Whatever the response, the change must never take effect.
  key->history.End(key->history.Begin(change), oracle::Outcome::kFailed);
  const auto reply = co_await Send(client, key, change, std::move(token));
  ++(reply ? counts_.writes_unknown : counts_.writes_failed);
  if (reply) wrong_replies_.push_back({"P14", ToString(key->key), "a forged context was taken"});
}

// ---- After all faults

Async<Result<FetchReply>> DataWorkload::ReadOwners(size_t node, ObjectKey key) {
  FetchRequest request;
  request.key = std::move(key);
  request.options.r = AllWithDisks(*cluster_);
  request.options.timeout = std::chrono::seconds(10);
  Result<FetchReply> reply = Fail(Errc::kTimeout, "not tried");
  Clock& clock = cluster_->client_clock();
  for (int i = 0; i < kReadTries && !reply; ++i) {
    // A set that has lost elements with a damaged table is repaired after the first read.
    if (i > 0) co_await SleepUntil(cluster_->clients(), clock, clock.Now() + std::chrono::seconds(5));
    reply = co_await cluster_->Fetch(node, request, std::chrono::seconds(11));
  }
  co_return reply;
}

Async<std::vector<std::string>> DataWorkload::ReadAll() {
  std::vector<std::string> failures;
  // Without all disks a read does not ask all owners. Those that it finds behind are repaired soon after.
  Clock& clock = cluster_->client_clock();
  for (int round = DisksLost(*cluster_) > 0 ? 0 : 2; round <= 2; ++round) {
    for (Key& key : keys_) {
      for (size_t node = 0; node < cluster_->size(); ++node) {
        if (cluster_->IsOut(node)) continue;
        const Result<FetchReply> reply = co_await ReadOwners(node, key.key);
        if (round < 2) continue;
        const std::string reader = "node " + std::to_string(node);
        if (reply) {
          const oracle::DataSeen seen = SeenIn(reply->value);
          if (say_)
            say_(fmt::format("final fetch {} at {}: {}{}", ToString(key.key), node, seen.counter, Show(seen.elements)));
          key.history.AddFinalRead(reader, seen);
        } else {
          failures.push_back(
              fmt::format("{} cannot be read at {}: {}", ToString(key.key), reader, reply.error().message));
        }
      }
    }
    if (round < 2) co_await SleepUntil(cluster_->clients(), clock, clock.Now() + std::chrono::seconds(5));
  }
  co_return failures;
}

Async<std::vector<std::string>> DataWorkload::DeleteAll() {
  std::vector<std::string> failures;
  for (const Key& key : keys_) {
    for (size_t node = 0; node < cluster_->size(); ++node) {
      if (cluster_->IsOut(node)) continue;
      UpdateRequest request;
      request.key = key.key;
      request.change.type = key.type;
      request.change.clear = true;
      request.options.w = QuorumValue::All();
      request.options.timeout = std::chrono::seconds(10);
      const auto deleted = co_await cluster_->Update(node, std::move(request), std::chrono::seconds(11));
      const auto left = co_await ReadOwners(node, key.key);
      const std::string what = !deleted      ? deleted.error().message
                               : !left       ? left.error().message
                               : left->value ? "it is still there"
                                             : "";
      if (!what.empty()) failures.push_back(fmt::format("delete {} at {}: {}", ToString(key.key), node, what));
    }
  }
  co_return failures;
}

Async<std::vector<std::string>> DataWorkload::DeleteSome() {
  std::vector<std::string> failures;
  Rng rng = cluster_->world().MakeRng("deletes of data");
  // The store asks a majority before it deletes. Together with the nodes that have a change these are more than N.
  const uint32_t n = cluster_->config().n_val;
  const bool whole = cluster_->DisksHurt() == 0;
  for (Key& key : keys_) {
    const size_t node = rng.Below(cluster_->size());
    if (cluster_->IsOut(node) || !rng.Chance(0.4)) continue;
    UpdateRequest request;
    request.key = key.key;
    request.change.type = key.type;
    request.change.clear = true;
    request.options = WriteOptionsOf(requests_, std::chrono::seconds(10));
    History::Change change;
    change.clear = true;
    change.finds_all = whole && requests_.w + n / 2 + 1 > n;
    const History::ChangeId id = key.history.Begin(change);
    const auto deleted = co_await cluster_->Update(node, std::move(request), std::chrono::seconds(11));
    key.history.End(id, deleted ? oracle::Outcome::kOk : oracle::Outcome::kUnknown);
    if (!deleted && whole) failures.push_back(fmt::format("delete {}: {}", ToString(key.key), deleted.error().message));
  }
  co_return failures;
}

std::vector<oracle::Violation> DataWorkload::Check() const {
  std::vector<oracle::Violation> found = wrong_replies_;
  for (const Key& key : keys_) {
    for (oracle::Violation& violation : key.history.Check()) found.push_back(std::move(violation));
  }
  return found;
}

DataWorkload::Moment DataWorkload::Now() {
  Moment now;
  for (Key& key : keys_) now.push_back(key.history.Now());
  return now;
}

std::vector<oracle::Violation> DataWorkload::CheckCopy(const std::map<ObjectKey, Bytes>& states, const Moment& begun,
                                                       const Moment& ended) const {
  std::vector<oracle::Violation> found;
  for (size_t i = 0; i < keys_.size(); ++i) {
    oracle::DataSeen seen;
    if (const auto state = states.find(keys_[i].key); state != states.end()) {
      seen = SeenIn(ValueOf(DecodeState(state->second).value()));
    }
    History then = keys_[i].history.AsOf(begun[i], ended[i]);
    then.AddFinalRead("copy", seen);
    for (oracle::Violation& violation : then.Check()) found.push_back(std::move(violation));
  }
  return found;
}

// ---- Restores

Async<std::map<ObjectKey, DataWorkload::Addition>> DataWorkload::ChangeEach(size_t node, std::string type) {
  std::map<ObjectKey, Addition> additions;
  for (const Key& key : keys_) {
    if (key.key.type != type) continue;
    UpdateRequest request;
    request.key = key.key;
    request.change.type = key.type;
    request.return_value = true;
    oracle::DataSeen added{true, 0, {}};
    if (key.type == CrdtType::kCounter) {
      request.change.increment = added.counter = 1;
    } else {
      request.change.add.push_back(fmt::format("{}{}", kOnce, ++elements_));
      added.elements.insert(request.change.add.front());
    }
    const auto changed = co_await cluster_->Update(node, std::move(request), std::chrono::seconds(11));
    if (changed) additions[key.key] = {SeenIn(changed->value), added};
  }
  co_return additions;
}

Async<std::vector<std::string>> DataWorkload::CompareRestored(size_t node, std::map<ObjectKey, Bytes> copy,
                                                              std::map<ObjectKey, Addition> before,
                                                              std::map<ObjectKey, Addition> meanwhile) {
  std::vector<std::string> wrong;
  for (const auto& [key, addition] : meanwhile) {
    const auto now = co_await ReadOwners(node, key);
    if (!now) {
      wrong.push_back(fmt::format("{} cannot be read: {}", ToString(key), now.error().message));
      continue;
    }
    std::vector<oracle::DataSeen> allowed;
    if (const auto first = before.find(key); first != before.end()) allowed.push_back(first->second.after);
    if (const auto state = copy.find(key); state != copy.end()) {
      allowed.push_back(SeenIn(ValueOf(DecodeState(state->second).value())));
    }
    const oracle::DataSeen seen = SeenIn(now->value);
    const bool right = std::ranges::any_of(allowed, [&, &added = addition.added](oracle::DataSeen base) {
      base.counter += added.counter;
      base.elements.insert(added.elements.begin(), added.elements.end());
      return seen == base;
    });
    if (right) continue;
    wrong.push_back(fmt::format("{} is {}{} after a restore, during which clients added to it", ToString(key),
                                seen.counter, Show(seen.elements)));
  }
  co_return wrong;
}

}  // namespace dynamo::sim
