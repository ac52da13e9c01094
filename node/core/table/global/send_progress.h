// Decides when a partition of a global table sends its next batch to one other replica, and which progress that batch
// continues (rule G7). BatchSender does the I/O.
//
//                 Resume      OnSent             OnAccepted  OnRefused, OnTermBegun  OnFailure
//   kStreaming    -           kDraining if alone -           kDraining               kBackingOff
//   kDraining     kStreaming  not allowed        -           -                       kBackingOff
//   kBackingOff   kProbing    not allowed        kDraining   -                       -
//   kProbing      -           kBackingOff        kStreaming  kBackingOff             kBackingOff
#pragma once

#include <optional>
#include <string>

#include "common/base/backoff.h"
#include "node/core/table/exchange_calls.h"
#include "node/core/table/replica_record.h"

namespace dynamo::table {

class SendProgress {
 public:
  static constexpr size_t kInFlightMax = 16;
  // Only an item shows whether it has space again.
  static constexpr Duration kPauseForAFullReceiver = std::chrono::seconds(15);

  enum class State {
    kStreaming,   // A batch continues the one before it, without waiting for its answer.
    kDraining,    // The batches in flight may be refused, so the next one waits, and continues the last answer.
    kBackingOff,  // As kDraining, but no batch has been accepted since a failure.
    kProbing,     // An empty batch is being read, to see whether the failure has ended.
  };
  enum class Action { kAwaitAnswer, kPause, kSend };

  // kPause lasts until retry_at(). `has_page`: the next batch would have a page of a backfill.
  Action Next(TimePoint now, bool has_page) const;

  void OnTermBegun(const std::optional<ReplicationProgress>& cursor);
  // Follows Action::kSend, before the batch is read.
  void Resume();
  // Requires !is_held(). The batch travels alone if it has a page, continues no progress, or may have only one key.
  void OnSent(const ReplicationProgress& progress, bool has_page);
  // Once for each OnSent, also if the answer is out of date.
  void OnReturned();
  // `progress`: that of the batch.
  void OnAccepted(const ReplicationProgress& progress, uint64_t outbox_end);
  void OnRefused();
  // kTooLarge counts as a refusal as long as the batches can shrink.
  void OnFailure(const Error& error, TimePoint now);

  // The next batch is sent even if it is empty.
  void RequestProbe() { wants_probe_ = true; }
  // Returns whether a probe was requested, and ends the request.
  bool TakeProbe();
  void set_answered(const std::optional<ReplicationProgress>& progress) { answered_ = progress; }

  State state() const { return state_; }
  // A batch that was read before must not be sent.
  bool is_held() const { return state_ == State::kDraining || state_ == State::kBackingOff; }
  // Batches are empty until one is accepted.
  bool has_failed() const { return state_ == State::kBackingOff || state_ == State::kProbing; }
  bool HasNews(uint64_t outbox_end) const { return wants_probe_ || !known_ || known_->through < outbox_end; }
  bool is_walking() const { return known_ && !known_->backfill.empty(); }
  // The next batch continues it.
  const std::optional<ReplicationProgress>& known() const { return known_; }
  // The receiver's last answer.
  const std::optional<ReplicationProgress>& answered() const { return answered_; }
  // No batch of this term has been accepted.
  bool opens_term() const { return opens_term_; }
  size_t in_flight() const { return in_flight_; }
  size_t keys_max() const { return keys_max_; }
  TimePoint retry_at() const { return retry_at_; }
  const std::string& error() const { return error_; }

 private:
  void Hold();

  State state_ = State::kStreaming;
  std::optional<ReplicationProgress> known_, answered_;
  bool wants_probe_ = false, opens_term_ = false;
  size_t in_flight_ = 0, keys_max_ = Batch::kKeysMax;
  TimePoint retry_at_{};
  Backoff backoff_{std::chrono::milliseconds(50), std::chrono::seconds(2)};
  std::string error_;
};

}  // namespace dynamo::table
