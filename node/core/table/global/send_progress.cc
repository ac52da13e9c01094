#include "node/core/table/global/send_progress.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"

namespace dynamo::table {

SendProgress::Action SendProgress::Next(TimePoint now, bool has_page) const {
  const size_t window = is_held() || has_page ? 1 : kInFlightMax;
  if (in_flight_ >= window) return Action::kAwaitAnswer;
  if (now < retry_at_) return Action::kPause;
  return Action::kSend;
}

void SendProgress::Hold() { state_ = has_failed() ? State::kBackingOff : State::kDraining; }

void SendProgress::OnTermBegun(const std::optional<ReplicationProgress>& cursor) {
  answered_ = cursor;
  opens_term_ = true;
  Hold();
}

void SendProgress::Resume() {
  if (!is_held()) return;
  DYNAMO_CHECK(in_flight_ == 0);  // Rule G7.
  known_ = answered_;
  state_ = has_failed() ? State::kProbing : State::kStreaming;
}

bool SendProgress::TakeProbe() { return std::exchange(wants_probe_, false); }

void SendProgress::OnSent(const ReplicationProgress& progress, bool has_page) {
  DYNAMO_CHECK(!is_held());  // Rule G7.
  const bool travels_alone = has_page || has_failed() || !known_ || keys_max_ == 1;
  if (travels_alone) Hold();
  known_ = progress;
  ++in_flight_;
}

void SendProgress::OnReturned() {
  DYNAMO_CHECK(in_flight_ > 0);
  --in_flight_;
}

void SendProgress::OnAccepted(const ReplicationProgress& progress, uint64_t outbox_end) {
  const bool was_failing = has_failed();
  state_ = is_held() ? State::kDraining : State::kStreaming;
  opens_term_ = false;
  // An empty batch does not show that the receiver takes items again.
  if (was_failing && (HasNews(outbox_end) || !progress.backfill.empty())) return;
  keys_max_ = std::min(2 * keys_max_, Batch::kKeysMax);
  backoff_.Reset();
  error_.clear();
}

void SendProgress::OnRefused() {
  Hold();
  RequestProbe();
}

void SendProgress::OnFailure(const Error& error, TimePoint now) {
  constexpr size_t kShrinksBy = 16;
  OnRefused();
  // A few keys can name items that are too large for one call, here or there.
  if (error.code == Errc::kTooLarge && keys_max_ > 1) {
    keys_max_ = std::max<size_t>(1, keys_max_ / kShrinksBy);
    return;
  }
  const bool is_first = !has_failed();
  state_ = State::kBackingOff;
  error_ = error.message;
  if (error.code == Errc::kReadOnly) {
    keys_max_ = 1;
    retry_at_ = now + kPauseForAFullReceiver;
    return;
  }
  if (is_first || in_flight_ == 0) retry_at_ = now + backoff_.Next();
}

}  // namespace dynamo::table
