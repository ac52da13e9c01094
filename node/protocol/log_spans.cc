#include "node/protocol/log_spans.h"

#include <algorithm>

namespace dynamo {
namespace {

// Stamps that are ahead still rise faster than the changes of a partition raise its clock.
constexpr uint64_t kTimesSlower = 16;

uint64_t SlowStampAt(const peer::LogSpan& span, WallMicros time) {
  return span.first_stamp() + (std::max(time, span.earliest_us()) - span.earliest_us()) / kTimesSlower;
}

uint64_t StampIn(const peer::LogSpan& span, WallMicros time) { return std::max(time, SlowStampAt(span, time)); }

// The first time that means the stamp or a higher one.
WallMicros TimeOfStamp(const peer::LogSpan& span, uint64_t stamp) {
  if (stamp <= span.first_stamp()) return std::min(stamp, span.earliest_us());
  return std::min(stamp, span.earliest_us() + (stamp - span.first_stamp()) * kTimesSlower);
}

bool HasCaughtUp(const peer::LogSpan& span) { return SlowStampAt(span, span.latest_us()) <= span.latest_us(); }

WallMicros LengthOf(const peer::LogSpan& span) { return span.latest_us() - span.earliest_us(); }

bool Continues(const peer::LogSpan& span, WallMicros time, Duration pause_max) {
  return span.latest_us() <= time + kJitterMicros &&
         time <= span.latest_us() + static_cast<WallMicros>(pause_max.count());
}

// nullptr: the reader has none.
const peer::LogSpan* LastSpanOf(const peer::LogState& state, uint64_t reader) {
  return !state.spans().empty() && state.spans().rbegin()->reader() == reader ? &*state.spans().rbegin() : nullptr;
}

peer::LogSpan* AddSpan(uint64_t reader, WallMicros earliest, WallMicros latest, peer::LogState* state) {
  peer::LogSpan* const span = state->add_spans();
  span->set_reader(reader);
  span->set_earliest_us(earliest);
  span->set_latest_us(latest);
  return span;
}

// Joins the spans around the shortest pause or, if the clocks have jumped at each, drops the shortest span.
void RemoveOneSpan(google::protobuf::RepeatedPtrField<peer::LogSpan>* spans) {
  const auto joins = [spans](int i) {
    return i > 0 && spans->Get(i).is_pause() && spans->Get(i - 1).latest_us() == spans->Get(i).earliest_us() &&
           HasCaughtUp(spans->Get(i - 1)) && spans->Get(i + 1).first_stamp() == 0;
  };
  const auto rank = [&](int i) { return std::pair(!joins(i), LengthOf(spans->Get(i))); };
  int chosen = 0;
  for (int i = 1; i + 1 < spans->size(); ++i) chosen = rank(i) < rank(chosen) ? i : chosen;
  const bool is_joined = joins(chosen);
  if (is_joined) spans->Mutable(chosen - 1)->set_latest_us(spans->Get(chosen + 1).latest_us());
  spans->DeleteSubrange(chosen, is_joined ? 2 : 1);
}

// Until then the base would show as an island after a hole.
bool IsAwaited(const peer::LogState& state, int index) {
  if (index == 0) return false;
  const peer::LogBase &before = state.bases(index - 1), &base = state.bases(index);
  return before.reader() == base.reader() && !before.outside_window() && before.closed() < base.cut();
}

}  // namespace

uint64_t LeastStampAt(const peer::LogState& state, WallMicros now, Duration pause_max) {
  const peer::LogSpan* const last = LastSpanOf(state, state.reader());
  return std::max(state.clock(), last != nullptr && Continues(*last, now, pause_max) ? SlowStampAt(*last, now) : 0);
}

void AddTimeOfRound(const peer::LogRound& round, Duration pause_max, peer::LogState* state) {
  const WallMicros time = round.time_us();
  const bool is_ahead = round.ahead_us() != 0;
  const peer::LogSpan* const last = LastSpanOf(*state, round.reader());
  if (last != nullptr && Continues(*last, time, pause_max)) {
    state->mutable_spans()->rbegin()->set_latest_us(std::max(last->latest_us(), time));
    if (!is_ahead || round.clock() <= StampIn(*last, time) + kJitterMicros) return;
  } else if (last != nullptr && (!is_ahead || HasCaughtUp(*last))) {
    WallMicros paused = 0;
    for (const peer::LogSpan& span : state->spans()) {
      if (span.reader() == round.reader()) paused = std::max(paused, span.latest_us());
    }
    if (paused < time) AddSpan(round.reader(), paused, time, state)->set_is_pause(true);
  }
  AddSpan(round.reader(), time, time, state)->set_first_stamp(is_ahead ? round.clock() : 0);
  while (state->spans_size() > kSpansMax) RemoveOneSpan(state->mutable_spans());
}

void DropUnusedSpans(peer::LogState* state) {
  const auto is_unused = [state](const peer::LogSpan& span) {
    const auto first = std::ranges::find_if(state->bases(), [&span](const peer::LogBase& base) {
      return base.reader() == span.reader() && !base.outside_window();
    });
    return first == state->bases().end() ? span.reader() != state->reader()
                                         : StampIn(span, span.latest_us()) < first->cut();
  };
  for (int i = state->spans_size() - 1; i-- > 0;) {
    if (is_unused(state->spans(i))) state->mutable_spans()->DeleteSubrange(i, 1);
  }
}

uint64_t ServedTimes::StampAt(WallMicros time) const { return StampIn(*span, time); }

std::vector<ServedTimes> ServedTimesOf(const peer::LogState& state) {
  std::vector<ServedTimes> served;
  for (const peer::LogSpan& span : state.spans()) {
    for (int i = 0; i < state.bases_size(); ++i) {
      const peer::LogBase& base = state.bases(i);
      if (base.reader() != span.reader() || base.outside_window() || IsAwaited(state, i)) continue;
      const WallMicros earliest = std::max(span.earliest_us(), TimeOfStamp(span, base.cut())),
                       latest = std::min(span.latest_us(), TimeOfStamp(span, base.closed() + 1) - 1);
      if (earliest <= latest) served.push_back({&span, &base, earliest, latest});
    }
  }
  // A pause that ends after the present was a jump.
  const WallMicros present = served.empty() ? 0 : served.back().latest_us;
  for (ServedTimes& times : served) {
    if (times.span->is_pause()) times.latest_us = std::min(times.latest_us, present);
  }
  std::erase_if(served, [](const ServedTimes& times) { return times.earliest_us > times.latest_us; });
  return served;
}

std::optional<ServedTimes> FindTime(const peer::LogState& state, WallMicros time) {
  const auto rank = [](const ServedTimes& times) { return times.span->is_pause() ? 0 : 1 + LengthOf(*times.span); };
  std::optional<ServedTimes> best;
  for (const ServedTimes& times : ServedTimesOf(state)) {
    if (times.earliest_us <= time && time <= times.latest_us && (!best || rank(times) >= rank(*best))) best = times;
  }
  return best;
}

std::vector<std::pair<WallMicros, WallMicros>> WindowOf(const peer::LogState& state) {
  std::vector<ServedTimes> served = ServedTimesOf(state);
  std::vector<std::pair<WallMicros, WallMicros>> window;
  if (served.empty()) return window;
  const WallMicros present = served.back().latest_us;
  std::ranges::sort(served, {}, &ServedTimes::earliest_us);
  for (const ServedTimes& times : served) {
    if (window.empty() || window.back().second + 1 < times.earliest_us) window.emplace_back(times.earliest_us, 0);
    window.back().second = std::max(window.back().second, times.latest_us);
  }
  auto last = std::ranges::lower_bound(window, present, {}, &std::pair<WallMicros, WallMicros>::second);
  if (const WallMicros end = std::exchange(last->second, present); end > present)
    last = window.emplace(last + 1, present + 1, end) - 1;
  std::rotate(window.begin(), last + 1, window.end());
  return window;
}

}  // namespace dynamo
