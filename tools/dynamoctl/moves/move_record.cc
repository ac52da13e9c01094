#include "tools/dynamoctl/moves/move_record.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "common/base/steady_now.h"
#include "tools/dynamoctl/tables/item_batches.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr char kKindOfRefusedKeys[] = "refused";

}  // namespace

Result<Checkpoint> MoveRecord::Peek() {
  TableClient client(&address_, &retries_);
  Result<Checkpoint> checkpoint = PeekAtCheckpoint(&client);
  if (!checkpoint && ExceptionOf(checkpoint.error()) == "AccessDeniedException") {
    checkpoint.error().message += fmt::format(
        "\n  A move needs dynamodb.read, dynamodb.write and dynamodb.manage on its table and on {}.", table());
  }
  return checkpoint;
}

Result<Checkpoint> MoveRecord::Acquire(const std::function<void()>& on_wait) {
  constexpr Duration kAskEvery = std::chrono::milliseconds(250), kPatience = 2 * Checkpoints::kTakenOverAfter;
  TableClient client(&address_, &retries_);
  if (Status there = EnsureStateTable(&client); !there) return Fail(std::move(there.error()));
  for (std::optional<TimePoint> until;; std::this_thread::sleep_for(kAskEvery)) {
    const Result<std::optional<Checkpoint>> acquired = retries_.Run([this] { return checkpoints_.TryToAcquire(); });
    if (!acquired) return Fail(acquired.error());
    if (*acquired) {
      const std::lock_guard lock(mutex_);
      return checkpoint_ = **acquired;
    }
    if (!until) {
      on_wait();
      until = SteadyNow() + kPatience;
    }
    if (SteadyNow() > *until) return Fail(Errc::kConflict, "another process is moving this table");
  }
}

// After a failure, the next process waits for the lease.
void MoveRecord::Release() {
  const std::lock_guard alone(storing_);
  static_cast<void>(checkpoints_.Release(checkpoint()));
}

Status MoveRecord::CheckIsHeld() const {
  if (checkpoints_.is_held()) return {};
  return Fail(Errc::kUnavailable, fmt::format("the lease in table {} could not be renewed", table()));
}

MoveState MoveRecord::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

Checkpoint MoveRecord::checkpoint() const {
  const std::lock_guard lock(mutex_);
  return checkpoint_;
}

void MoveRecord::Change(const std::function<void(MoveState*)>& change) {
  const std::lock_guard lock(mutex_);
  change(&state_);
  checkpoint_.note = MoveStateText(state_);
}

void MoveRecord::Set(Checkpoint checkpoint, MoveState state) {
  const std::lock_guard lock(mutex_);
  checkpoint_ = std::move(checkpoint);
  state_ = std::move(state);
  checkpoint_.note = MoveStateText(state_);
}

Status MoveRecord::Store() {
  const std::lock_guard alone(storing_);
  return retries_.Run([this] { return checkpoints_.Store(checkpoint()); });
}

Status MoveRecord::AddRefused(const json::value& key) {
  constexpr size_t kRefusedMax = 1000;
  if (++refused_ > kRefusedMax) {
    return Fail(Errc::kTooLarge,
                fmt::format("the table has refused {} items; if they do not fit a global index, delete "
                            "that index from the table, and repeat the command",
                            kRefusedMax));
  }
  json::object item = KeyInStateTable(kKindOfRefusedKeys, ToHex(DigestOfItem(key)));
  item["key"] = ObjectWith("M", key);
  return TableClient(&address_, &retries_).Call("PutItem", ObjectWith("Item", std::move(item))).map([](const auto&) {});
}

Result<json::array> MoveRecord::ReadRefused() {
  TableClient client(&address_, &retries_);
  json::object request{{"KeyConditionExpression", "kind = :kind"}, {"ConsistentRead", true}};
  request["ExpressionAttributeValues"] = ObjectWith(":kind", TextAttribute(kKindOfRefusedKeys));
  for (json::array keys;;) {
    const Result<json::value> page = client.Call("Query", request);
    if (!page) return Fail(page.error());
    for (const json::value& item : ArrayIn(*page, "Items")) keys.push_back(MemberOf(MemberOf(item, "key"), "M"));
    request["ExclusiveStartKey"] = MemberOf(*page, "LastEvaluatedKey");
    if (!request["ExclusiveStartKey"].is_object()) return keys;
  }
}

}  // namespace dynamo::ctl
