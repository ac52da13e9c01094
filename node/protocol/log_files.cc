#include "node/protocol/log_files.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <ctime>
#include <utility>

namespace dynamo {
namespace {

constexpr size_t kRoundDigits = 12, kRandomDigits = 16;
constexpr WallMicros kMicrosOfMilli = 1000, kMillisOfSecond = 1000;

// So many decimal digits, a hyphen, and so many hexadecimal ones.
bool HasDigits(std::string_view id, size_t decimal, size_t hexadecimal) {
  return id.size() == decimal + 1 + hexadecimal && id.find_first_not_of("0123456789") == decimal &&
         id[decimal] == '-' && id.find_first_not_of("0123456789abcdef", decimal + 1) == std::string_view::npos;
}

// Whether the next base serves all later cuts.
bool IsRelieved(const peer::LogState& state, int index) {
  return index + 1 < state.bases_size() && state.bases(index).closed() >= state.bases(index + 1).cut();
}

void AddNewBase(peer::LogState* state) {
  const peer::LogBase& base = state->new_base();
  // Two nodes may have made a base at once.
  const bool is_later =
      state->bases().empty() || !IsCurrent(*state) ||
      (base.first_round() >= state->bases().rbegin()->first_round() && base.cut() > state->bases().rbegin()->cut());
  if (base.reader() == state->reader() && is_later) {
    *state->add_bases() = base;
    state->set_bytes_since_base(0);
  }
  state->set_untidy(true);
  state->clear_new_base();
}

}  // namespace

std::string LogUrlOf(std::string_view url) {
  while (url.ends_with('/') && !url.ends_with("://")) url.remove_suffix(1);
  return fmt::format("{}/log", url);
}

std::string LogFolderOf(std::string_view kind, uint64_t folder) { return fmt::format("{}/{:09}", kind, folder); }

std::string NewBaseId(uint64_t first_round, uint64_t random) {
  return fmt::format("{:0{}}-{:0{}x}", first_round, kRoundDigits, random, kRandomDigits);
}

std::string RoundFileOf(std::string_view kind, uint64_t round, uint64_t random) {
  return LogFolderOf(kind, round / kRoundsPerFolder) + '/' + NewBaseId(round, random);
}

std::optional<uint64_t> RoundInName(std::string_view name) {
  name.remove_prefix(name.rfind('/') + 1);
  if (!HasDigits(name, kRoundDigits, kRandomDigits)) return std::nullopt;
  uint64_t round = 0;
  std::from_chars(name.data(), name.data() + name.size(), round);
  return round;
}

std::string NewPinId(WallMicros now, uint64_t random) {
  return fmt::format("{:014}-{:08x}", now / kMicrosOfMilli, static_cast<uint32_t>(random));
}

bool IsPinId(std::string_view id) { return HasDigits(id, /*decimal=*/14, /*hexadecimal=*/8); }

std::string FormatLogTime(WallMicros time) {
  const WallMicros millis = time / kMicrosOfMilli;
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(static_cast<std::time_t>(millis / kMillisOfSecond)),
                     millis % kMillisOfSecond);
}

// ---- The state

void AddRound(const peer::LogRound& round, uint64_t closed, Duration pause_max, peer::LogState* state) {
  for (const peer::ChangesFile& file : round.files())
    state->set_bytes_since_base(state->bytes_since_base() + file.bytes());
  if (state->has_new_base()) AddNewBase(state);
  for (int i = 0; i < state->bases_size(); ++i) {
    peer::LogBase& base = *state->mutable_bases(i);
    if (base.reader() != round.reader() || base.outside_window() || IsRelieved(*state, i)) continue;
    base.set_last_round(round.number());
    base.set_closed(std::max(base.closed(), closed));
  }
  AddTimeOfRound(round, pause_max, state);
  state->set_next_round(round.number() + 1);
  state->set_clock(std::max(state->clock(), round.clock()));
  state->set_ahead_us(round.ahead_us());
}

void EndReader(peer::LogState* state) {
  if (state->reader() != 0) state->add_old_readers(state->reader());
  state->clear_reader();
  state->clear_has_begun();
  state->clear_new_base();
  state->clear_backlog_bytes();
}

bool IsCurrent(const peer::LogState& state) {
  return !state.bases().empty() && state.bases().rbegin()->reader() == state.reader();
}

const peer::LogBase* BaseFor(const peer::LogState& state, const peer::LogPin& pin) {
  const auto found = std::find_if(state.bases().rbegin(), state.bases().rend(), [&pin](const peer::LogBase& base) {
    return base.reader() == pin.reader() && base.cut() <= pin.cut() && pin.cut() <= base.closed();
  });
  return found == state.bases().rend() ? nullptr : &*found;
}

bool NeedsBase(const peer::LogState& state, WallMicros now, Duration day) {
  constexpr uint64_t kLogBytesMin = 256u << 20, kBasesPerDayMax = 24;
  if (!state.has_begun() || state.has_new_base()) return false;
  if (!IsCurrent(state)) return true;
  const auto of_day = static_cast<WallMicros>(day.count());
  const peer::LogBase& last = *state.bases().rbegin();
  const WallMicros age = std::max(now, last.time_us()) - std::min(now, last.time_us());
  return age >= of_day ||
         (age >= of_day / kBasesPerDayMax && state.bytes_since_base() > std::max(kLogBytesMin, last.bytes()));
}

bool NeedsFullBase(const peer::LogState& state, WallMicros now, Duration day) {
  const WallMicros week = 7 * static_cast<WallMicros>(day.count());
  const WallMicros last = state.bases().empty() ? 0 : state.bases().rbegin()->time_us();
  return last < state.started_us() || last / week != now / week;
}

int ExpiredBases(const peer::LogState& state, WallMicros window_begins, WallMicros now) {
  std::set<const peer::LogBase*> serving;
  for (const ServedTimes& times : ServedTimesOf(state)) {
    if (!times.span->is_pause() && times.latest_us >= window_begins && times.earliest_us <= now)
      serving.insert(times.base);
  }
  int expired = 0;
  while (!serving.empty() && !serving.contains(&state.bases(expired))) ++expired;
  return expired;
}

bool Retain(int expired, const std::set<std::string>& needed, peer::LogState* state) {
  bool changed = false;
  for (int i = expired; i-- > 0;) {
    peer::LogBase& base = *state->mutable_bases(i);
    if (needed.contains(base.id())) {
      changed |= !base.outside_window();
      base.set_outside_window(true);
      continue;
    }
    state->mutable_bases()->DeleteSubrange(i, 1);
    state->set_untidy(true);
    changed = true;
  }
  if (changed) DropUnusedSpans(state);
  return changed;
}

bool IsFolderNeeded(const peer::LogState& state, uint64_t folder) {
  if (state.bases().empty() || folder >= state.bases().rbegin()->first_round() / kRoundsPerFolder) return true;
  return std::any_of(state.bases().begin(), state.bases().end(), [folder](const peer::LogBase& base) {
    return base.first_round() / kRoundsPerFolder <= folder && folder <= base.last_round() / kRoundsPerFolder;
  });
}

// ---- Cuts

CutExtension::CutExtension(const peer::LogBase& base, peer::TableCut cut, uint64_t stamp, WallMicros time_us)
    : reader_(base.reader()),
      base_stamp_(cut.stamp()),
      cut_(std::move(cut)),
      closed_(static_cast<size_t>(cut_.versions_size()), base_stamp_) {
  cut_.set_stamp(stamp);
  cut_.set_time_us(time_us);
}

void CutExtension::Add(const peer::LogRound& round) {
  if (round.reader() != reader_) return;
  for (const peer::FeedSegment& segment : round.segments()) {
    if (segment.partition() >= closed_.size()) continue;
    const auto partition = static_cast<int>(segment.partition());
    // Only the round of a former leader leaves a gap that later rounds fill.
    if (segment.after() > cut_.versions(partition)) continue;
    cut_.set_versions(partition, std::max(cut_.versions(partition), segment.through()));
    closed_[segment.partition()] = std::max(closed_[segment.partition()], segment.closed());
  }
  for (const peer::ChangesFile& file : round.files()) {
    if (file.highest() <= base_stamp_) continue;
    peer::ChangesFile& added = *cut_.add_files() = file;
    added.set_lowest(std::max(file.lowest(), base_stamp_ + 1));
  }
}

bool CutExtension::is_whole() const {
  return std::ranges::all_of(closed_, [this](uint64_t closed) { return closed >= cut_.stamp(); });
}

Result<peer::TableCut> CutExtension::Finish() && {
  if (closed_.empty()) return Fail(Errc::kCorrupt, "the base of the log is not one cut");
  if (is_whole()) return std::move(cut_);
  const auto lowest = std::ranges::min_element(closed_);
  return Fail(Errc::kCorrupt,
              fmt::format("files of the log are missing or damaged: it has the changes of partition {} only until {}",
                          lowest - closed_.begin(), FormatLogTime(*lowest)));
}

}  // namespace dynamo
