#include "node/core/table/transaction_status.h"

#include <algorithm>
#include <utility>

#include "node/core/table/item/codec.h"
#include "node/core/table/item_change.h"

namespace dynamo::table {
namespace {

// For so long, a pending transaction keeps its token from another request.
constexpr WallMicros kPendingMicros = 5 * kMicrosOfSecond;

// Leaves the status as it is if the key is absent. False: malformed.
bool ReadStoredStatus(const consistent::View& view, TransactionStatus* status) {
  ByteReader in(view.ValueAt(0));
  if (!in.at_end()) ReadField(in, status);
  return in.at_end();
}

void StoreStatus(const TransactionStatus& status, consistent::View* view) {
  view->Put(view->names()[0], Encode(status));
}

// Rule 23.
void CancelStatus(TransactionStatus status, consistent::View* view) {
  if (!status.turn || status.home) return view->Delete(0);
  status.attempt = 0;
  StoreStatus(status, view);
}

}  // namespace

bool Outlasts(const TransactionStatus& there, const TransactionStatus& next, const consistent::View& view, size_t key) {
  if (there.committed || there.turn > next.turn) return true;
  return there.attempt != 0 && !AreApart(view.Get(key).siblings.front().last_modified_us, view.now(), kPendingMicros);
}

Result<TransactionStatus> BeginStatus(Begin begin, consistent::View* view) {
  TransactionStatus there;
  if (!ReadStoredStatus(*view, &there)) return Fail(MalformedRecord());
  if (there.home ? there.request_hash != begin.request_hash : Outlasts(there, begin, *view, 0)) return there;
  // Rule 22. The ten minutes of a claim begin with its first request.
  std::optional<WallMicros> since;
  if (there.home) {
    view->UseReserve();  // The claim takes no further space, and its transaction may have committed.
    begin.home = there.home;
    since = view->Get(0).siblings.front().last_modified_us;
  }
  if (begin.home) begin.turn = view->version();
  if (begin.only_deletes) view->CountAsDeletion();
  Content status;
  status.value = Encode<TransactionStatus>(begin);
  view->Put(0, std::move(status), since);
  return begin;
}

// Rule 14.
Result<Decided> DecideStatus(const Decide& decide, consistent::View* view) {
  TransactionStatus status;
  if (!ReadStoredStatus(*view, &status)) return Fail(MalformedRecord());
  if (status.attempt != decide.attempt) return Decided{Decision::kCancelled};
  if (status.committed) return DecisionIn(status);
  view->UseReserve();
  status.committed = decide.wanted == Decision::kCommitted;
  status.stamp = decide.stamp;
  status.time = decide.time;
  if (status.committed) StoreStatus(status, view);
  if (decide.wanted == Decision::kCancelled) CancelStatus(status, view);
  return Decided{decide.wanted, decide.stamp.value_or(0), decide.time.value_or(0)};
}

// Rule 19.
Status ForgetStatuses(const Forget& forget, const Layout& layout, consistent::View* view) {
  for (const auto& [key, value] : view->page()->values) {
    const Result<TransactionStatus> status = Decode<TransactionStatus>(value.content.value);
    if (!status) return Fail(status.error());
    if (value.dot.counter >= forget.before || std::ranges::binary_search(forget.held, status->attempt)) continue;
    if (AreApart(value.last_modified_us, view->now(), status->answers_for_token() ? kTokenMicros : kPendingMicros))
      view->PutTombstone({layout.Bucket(BucketKind::kStatuses), key});
  }
  return {};
}

}  // namespace dynamo::table
