#include "node/service/recovery/log_record.h"

namespace dynamo {

Status LogRecord::OnRead(const table::Record& record) {
  // A read that was overtaken may bring an older state, and so may the loss of the catalog. Either way, Update has a
  // state with its version.
  if (record.version == version_) return {};
  peer::LogState state;
  if (!state.ParseFromString(record.value)) return Fail(table::MalformedRecord());
  last_seen_ = std::move(state);
  version_ = record.version;
  return {};
}

Async<Result<peer::LogState>> LogRecord::Read() {
  if (Status there = co_await catalog_->CheckType(); !there)
    co_return there.error().code == Errc::kNotFound ? Result<peer::LogState>() : Fail(std::move(there.error()));
  const Result<table::Records> found = co_await calls_->ReadRecord(calls_->layout().StateOfLog(), table::kNoDeadline);
  if (!found) co_return Fail(found.error());
  co_return OnRead(found->records.front()).map([this] { return last_seen_; });
}

Async<Result<peer::LogState>> LogRecord::Update(std::function<bool(peer::LogState*)> change) {
  constexpr int kAttemptsMax = 8;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    Result<peer::LogState> state = co_await Read();
    if (!state || !change(&*state)) co_return state;
    const table::SwapRecord swap{version_, state->SerializeAsString()};
    const Result<consistent::Version> version =
        (co_await calls_->Run(table::CallOn({calls_->layout().StateOfLog()}, swap)))
            .and_then(table::Decode<consistent::Version>);
    if (!version && version.error().code == Errc::kConflict) continue;
    if (!version) co_return Fail(version.error());
    last_seen_ = *state;
    version_ = *version;
    co_return state;
  }
  co_return Fail(Errc::kOverloaded, "overload: the state of the log keeps changing");
}

Async<Status> LogRecord::NoteOutcome(ErrorField field, Status outcome) {
  const std::string text = outcome ? "" : outcome.error().message;
  // The next turn of the job tries again.
  if (*(last_seen_.*field)() != text) {
    static_cast<void>(co_await Update([field, text](peer::LogState* state) {
      return !state->url().empty() && std::exchange(*(state->*field)(), text) != text;
    }));
  }
  co_return outcome;
}

}  // namespace dynamo
