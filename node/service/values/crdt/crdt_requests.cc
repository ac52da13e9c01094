#include "node/service/values/crdt/crdt_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/crdt/restored_crdt.h"
#include "node/service/quorum/put_operation.h"
#include "node/service/quorum/reads.h"
#include "node/service/records/crdt_records.h"
#include "node/service/values/forward/forward_codec.h"

namespace dynamo {
namespace {

Status CheckHoldsDatatype(const ObjectKey& key, const BucketProperties& properties) {
  if (properties.datatype) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("the bucket type '{}' holds objects, not counters or sets", key.type));
}

std::optional<CrdtValue> ShownValue(const CrdtState& state) {
  return state.head.absent() ? std::nullopt : std::optional(ValueOf(state));
}

struct ClientChange {
  CrdtChange change;
  std::optional<DotSet> seen;  // The client's context.
  bool whole = false;          // The reply needs the whole value.
};

// A client's change, or the operation of a restore.
class CrdtMutation final : public Mutation {
 public:
  CrdtMutation(LocalShard* shard, KeyPtr key, WriteTraits traits, std::variant<ClientChange, CrdtOperation> what)
      : Mutation(shard, std::move(key), traits), what_(std::move(what)) {}

  Async<Status> Read(TimePoint /*deadline*/) override {
    const auto* restored = std::get_if<CrdtOperation>(&what_);
    const CrdtType type = restored != nullptr ? restored->type : std::get<ClientChange>(what_).change.type;
    Result<Bytes> stored = co_await shard_->store.Get(key_);
    if (!stored) co_return Fail(OwnStateUnreadable(stored.error()));
    auto only = restored != nullptr ? ElementsToRead(*restored) : NamedElements();
    auto read = co_await ReadStoredCrdt(shard_->env.storage, key_, *std::move(stored), type, std::move(only));
    if (!read) {
      shard_->store.OnReadFailed(*key_, read.error());
      co_return Fail(OwnStateUnreadable(read.error()));
    }
    before_ = *std::move(read);
    co_return Status{};
  }

  // The errors are those of CreateOperation.
  Result<NewVersion> Apply() override {
    const StoredCrdt before = std::exchange(before_, {});
    const Result<CrdtOperation> operation = OperationOn(before.state);
    if (!operation) return Fail(operation.error());
    after_ = before.state;
    dynamo::Apply(*operation, &after_.head, &after_.elements);
    NewVersion version;
    version.dot = {operation->dots.actor, operation->dots.last};
    version.state.message = std::make_shared<const Bytes>(EncodeOperation(*operation));
    version.state.ops = ReplaceCrdt(*key_, before, after_);
    version.state.replaces_value = !before.state.head.absent();
    version.state.summary.header.merges_by_content = true;
    version.state.summary.header.has_value = !after_.head.absent();
    return version;
  }

  // Of a set, it has all elements only if the change asks for the whole value.
  const CrdtState& after() const { return after_; }

 private:
  // nullopt: all elements are needed.
  std::optional<std::vector<Bytes>> NamedElements() const {
    const auto& [change, seen, whole] = std::get<ClientChange>(what_);
    if (whole || change.clear) return std::nullopt;
    std::vector<Bytes> elements = change.add;
    elements.insert(elements.end(), change.remove.begin(), change.remove.end());
    std::ranges::sort(elements);
    elements.erase(std::unique(elements.begin(), elements.end()), elements.end());
    return elements;
  }

  Result<CrdtOperation> OperationOn(const CrdtState& before) const {
    if (const auto* restored = std::get_if<CrdtOperation>(&what_)) return *restored;
    const auto& [change, seen, whole] = std::get<ClientChange>(what_);
    // The dots are times, so that a restore can tell what was changed after it has begun.
    const uint64_t floor = std::max(shard_->hybrid_clock.Latest(), shard_->actors.OperationFloorOf(key_->partition));
    CrdtLimits limits;
    limits.bytes_max = shard_->config->object_bytes_max;
    limits.elements_max = shard_->config->elements_max;
    return CreateOperation(before.head, before.elements, change, seen, shard_->actors.ActorOf(key_->partition), floor,
                           limits);
  }

  std::variant<ClientChange, CrdtOperation> what_;
  StoredCrdt before_;
  CrdtState after_;
};

}  // namespace

Async<Result<FetchReply>> CrdtRequests::Fetch(KeyPtr key, FetchRequest request, Origin origin) {
  return router_->RunCounted(Operation::kGet, key, origin, ReadValue(key, request.options, origin.deadline));
}

Async<Result<FetchReply>> CrdtRequests::ReadValue(KeyPtr key, ReadOptions options, TimePoint deadline) {
  const Result<BucketProperties> properties = router_->PropertiesOf(key->key.type, key->key.bucket);
  if (!properties) co_return Fail(properties.error());
  if (Status fits = CheckHoldsDatatype(key->key, *properties); !fits) co_return Fail(std::move(fits.error()));
  MemoryQuota::Share share;
  Result<ReadState> found = co_await ReadInRoom(shard_, key, *properties, options, deadline, &share);
  if (!found) co_return Fail(std::move(found.error()));
  FetchReply reply{*properties->datatype, std::nullopt, {}, std::move(found->participants)};
  if (found->joined.empty()) co_return reply;
  const Result<CrdtState> state = DecodeState(found->joined);
  if (!state) co_return Fail(state.error());
  reply.value = ShownValue(*state);
  // Contexts are for removing elements.
  if (reply.type == CrdtType::kCounter) co_return reply;
  // The value is shown even if its context is too large to be returned.
  Result<Bytes> context = shard_->SignerOf(key->key).SignSeen(state->head.applied, key->storage_key);
  if (context) reply.context = std::move(*context);
  co_return reply;
}

Async<Result<UpdateReply>> CrdtRequests::Update(KeyPtr key, UpdateRequest request, Origin origin) {
  return router_->RunCounted(Operation::kPut, key, origin,
                             router_->Write<Result<UpdateReply>>(this, key, std::move(request), origin));
}

Result<WriteTask> CrdtRequests::Prepare(const KeyPtr& key, const BucketProperties& properties, UpdateRequest* request,
                                        TimePoint deadline) const {
  if (Status fits = CheckHoldsDatatype(key->key, properties); !fits) return Fail(std::move(fits.error()));
  if (request->change.type != *properties.datatype) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("the bucket type '{}' holds the data type {}, not {}", key->key.type,
                            CrdtTypeName(*properties.datatype), CrdtTypeName(request->change.type)));
  }
  Result<WriteTask> task = MakeWriteTask(*shard_, key, properties, request->options, deadline);
  if (!task) return task;
  ClientChange write{request->change, std::nullopt, request->return_value};
  if (!request->context.empty()) {
    Result<DotSet> seen = shard_->SignerOf(key->key).VerifySeen(request->context, key->storage_key);
    if (!seen) return Fail(std::move(seen.error()));
    write.seen = std::move(*seen);
  }
  const WriteTraits traits{.by_clock = properties.conflicts().by_clock(), .needs_owner = true};
  task->mutation = std::make_shared<CrdtMutation>(shard_, key, traits, std::move(write));
  return task;
}

Async<std::optional<Result<UpdateReply>>> CrdtRequests::RunHere(WriteTask task, BucketProperties properties,
                                                                UpdateRequest* request) {
  const KeyPtr key = task.key;
  const CrdtChange& change = request->change;
  // Without a context a removal covers what a read finds, as for objects. A value is returned as a read would show it,
  // but changes do not wait until one is possible.
  const bool removes_found = request->context.empty() && (change.clear || !change.remove.empty());
  if (removes_found || request->return_value) {
    const Result<CaughtUp> merged = co_await CatchUp(shard_, key, properties, task.deadline);
    if (!merged && removes_found) co_return Fail(merged.error());
  }
  PutOperation::Outcome done = co_await PutOperation::Execute(shard_, task);
  if (!done.written && done.written.error().code == Errc::kConflict) {
    const Result<CaughtUp> merged = co_await CatchUp(shard_, key, properties, task.deadline);
    if (!merged) co_return Fail(merged.error());
    done = co_await PutOperation::Execute(shard_, task);
  }
  if (done.replan) co_return std::nullopt;
  if (!done.written && done.written.error().code == Errc::kConflict) {
    co_return Fail(Errc::kBadContext, "causal context: too old; read the key again and use its new context");
  }
  if (!done.written) co_return Fail(done.written.error());
  const CrdtState& after = static_cast<const CrdtMutation&>(*task.mutation).after();
  UpdateReply reply;
  reply.participants = std::move(done.participants);
  if (request->return_value) reply.value = ShownValue(after);
  if (after.head.type == CrdtType::kCounter) co_return reply;
  // The write is acknowledged even if its context is too large to be returned.
  Result<Bytes> context = shard_->SignerOf(key->key).SignSeen(after.head.applied, key->storage_key);
  if (context) reply.context = std::move(*context);
  co_return reply;
}

Result<RestoreDecision> DecideCrdtRestore(LocalShard* shard, const KeyPtr& key, const Bytes& there,
                                          const Bytes& backed_up, CrdtType type, const RestoreTerms& terms) {
  const Result<CrdtState> wanted = DecodeState(backed_up);
  if (!wanted) return Fail(wanted.error());
  if (wanted->head.type != type) {
    return Fail(Errc::kInvalidArgument, fmt::format("the backup has a {}, but the bucket type holds the data type {}",
                                                    CrdtTypeName(wanted->head.type), CrdtTypeName(type)));
  }
  Result<CrdtState> existing = there.empty() ? CrdtState() : DecodeState(there);
  if (!existing) return Fail(Errc::kUnavailable, existing.error().message);
  existing->head.type = type;
  RestoredCrdt restored = RestoreCrdt(*existing, *wanted, terms);
  Bytes first_write =
      there.empty() && restored.outcome == RestoreOutcome::kRestored ? EncodeOperation(restored.operation) : Bytes();
  const WriteTraits traits{.by_client = false, .needs_owner = true};
  return RestoreDecision{restored.outcome,
                         std::make_shared<CrdtMutation>(shard, key, traits, std::move(restored.operation)),
                         std::move(first_write)};
}

}  // namespace dynamo
