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

// Then the next base serves all later cuts.
bool Reaches(const peer::LogBase& base, const peer::LogBase& next) {
  return base.closed() >= next.cut() && base.latest_us() >= std::min(next.earliest_us(), next.latest_us());
}

// Whether a later base serves all later cuts. After most clocks were ahead, the base from before that time goes on:
// the later ones serve no present time.
bool IsRelieved(const peer::LogState& state, int index, WallMicros now) {
  const peer::LogBase& base = state.bases(index);
  const bool is_past = base.earliest_us() <= now;
  if (is_past && base.latest_us() > now) return false;
  const auto next = std::find_if(state.bases().begin() + index + 1, state.bases().end(),
                                 [&](const peer::LogBase& later) { return !is_past || later.earliest_us() <= now; });
  return next != state.bases().end() && Reaches(base, *next);
}

// While the stamps are ahead, a time means the highest clock of the next round. 0: the round adds no time.
WallMicros LatestTimeAfter(const peer::LogRound& round, uint64_t closed, const peer::LogState& before) {
  if (round.ahead_us() == 0) return std::min(closed, round.time_us());
  return closed >= before.clock() && before.time_us() <= round.time_us() ? before.time_us() : 0;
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
  return LogFolderOf(kind, round / kRoundsOfAFolder) + '/' + NewBaseId(round, random);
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

void AddRound(const peer::LogRound& round, uint64_t closed, peer::LogState* state) {
  for (const peer::ChangesFile& file : round.files())
    state->set_bytes_since_base(state->bytes_since_base() + file.bytes());
  if (state->has_new_base()) AddNewBase(state);
  const WallMicros latest = LatestTimeAfter(round, closed, *state);
  for (int i = 0; i < state->bases_size(); ++i) {
    peer::LogBase& base = *state->mutable_bases(i);
    if (base.reader() != round.reader() || base.outside_window() || IsRelieved(*state, i, round.time_us())) continue;
    base.set_last_round(round.number());
    if (closed < base.closed()) continue;
    base.set_closed(closed);
    // It goes back after most clocks were ahead, and were corrected.
    if (latest > base.latest_us() || (latest != 0 && base.latest_us() > round.time_us() && round.ahead_us() != 0))
      base.set_latest_us(latest);
  }
  state->set_next_round(round.number() + 1);
  state->set_time_us(round.time_us());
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

std::vector<std::pair<WallMicros, WallMicros>> WindowOf(const peer::LogState& state) {
  std::vector<std::pair<WallMicros, WallMicros>> window;
  const peer::LogBase* before = nullptr;
  for (const peer::LogBase& base : state.bases()) {
    if (base.outside_window() || base.earliest_us() > base.latest_us()) continue;
    if (before == nullptr || before->reader() != base.reader()) {
      window.emplace_back(base.earliest_us(), base.latest_us());
    } else if (before->latest_us() >= base.earliest_us()) {
      window.back() = {std::min(window.back().first, base.earliest_us()),
                       std::max(before->latest_us(), base.latest_us())};
    } else {
      continue;  // The log has not reached this base yet.
    }
    before = &base;
  }
  return window;
}

const peer::LogBase* BaseFor(const peer::LogState& state, WallMicros time) {
  const auto found = std::find_if(state.bases().rbegin(), state.bases().rend(), [time](const peer::LogBase& base) {
    return base.earliest_us() <= time && time <= base.latest_us();
  });
  return found == state.bases().rend() ? nullptr : &*found;
}

const peer::LogBase* BaseFor(const peer::LogState& state, const peer::LogPin& pin) {
  const auto found = std::find_if(state.bases().rbegin(), state.bases().rend(), [&pin](const peer::LogBase& base) {
    return base.reader() == pin.reader() && base.cut() <= pin.cut() && pin.cut() <= base.closed();
  });
  return found == state.bases().rend() ? nullptr : &*found;
}

bool NeedsBase(const peer::LogState& state, WallMicros now, Duration day) {
  constexpr uint64_t kLogBytesMin = 256u << 20, kBasesOfADayMax = 24;
  if (!state.has_begun() || state.has_new_base()) return false;
  if (!IsCurrent(state)) return true;
  const auto of_day = static_cast<WallMicros>(day.count());
  const auto past = std::find_if(state.bases().rbegin(), state.bases().rend(),
                                 [now](const peer::LogBase& base) { return base.earliest_us() <= now; });
  // The clocks are probably behind. A base would claim the times of the others.
  if (past == state.bases().rend()) return false;
  const WallMicros age = now - past->earliest_us();
  if (past == state.bases().rbegin())
    return age >= of_day ||
           (age >= of_day / kBasesOfADayMax && state.bytes_since_base() > std::max(kLogBytesMin, past->bytes()));
  // The later bases are from the future. A far jump of the clocks also ends the reader's lease.
  return age >= of_day ||
         (past->reader() != state.reader() && state.bases().rbegin()->earliest_us() - now > 7 * of_day);
}

bool NeedsFullBase(const peer::LogState& state, WallMicros now, Duration day) {
  const WallMicros week = 7 * static_cast<WallMicros>(day.count());
  const WallMicros last = state.bases().empty() ? 0 : state.bases().rbegin()->earliest_us();
  return last < state.started_us() || last / week != now / week;
}

bool Retain(WallMicros window_begins, const std::set<std::string>& needed, peer::LogState* state) {
  bool changed = false;
  for (int i = 0; i + 1 < state->bases_size();) {
    peer::LogBase& base = *state->mutable_bases(i);
    const bool grows =
        base.reader() == state->reader() && !base.outside_window() && !IsRelieved(*state, i, state->time_us());
    if (grows || base.latest_us() >= window_begins) break;
    if (needed.contains(base.id())) {
      changed |= !base.outside_window();
      base.set_outside_window(true);
      ++i;
      continue;
    }
    state->mutable_bases()->DeleteSubrange(i, 1);
    state->set_untidy(true);
    changed = true;
  }
  return changed;
}

bool IsFolderNeeded(const peer::LogState& state, uint64_t folder) {
  if (state.bases().empty() || folder >= state.bases().rbegin()->first_round() / kRoundsOfAFolder) return true;
  return std::any_of(state.bases().begin(), state.bases().end(), [folder](const peer::LogBase& base) {
    return base.first_round() / kRoundsOfAFolder <= folder && folder <= base.last_round() / kRoundsOfAFolder;
  });
}

// ---- Cuts

CutExtension::CutExtension(const peer::LogBase& base, peer::TableCut cut, uint64_t stamp, WallMicros time_us,
                           Duration leap_min)
    : reader_(base.reader()),
      base_stamp_(cut.stamp()),
      goes_by_time_(stamp == 0 && time_us > base.earliest_us()),
      leap_min_us_(static_cast<WallMicros>(leap_min.count())),
      cut_(std::move(cut)),
      closed_(static_cast<size_t>(cut_.versions_size()), base_stamp_) {
  if (stamp != 0 || goes_by_time_) cut_.set_stamp(stamp);
  cut_.set_time_us(time_us);
}

// If the clocks go back, two rounds claim the same time. The later one is right if the step undoes a leap, and
// otherwise the earlier one is.
void CutExtension::ChooseStamp(const peer::LogRound& round) {
  const WallMicros time = round.time_us(), before = std::exchange(last_time_us_, time);
  if (before != 0 && time > before + leap_min_us_) leap_us_ = std::max(leap_us_, time - before);
  // A former leader may write its round late.
  if (time + leap_min_us_ / 2 < before && before - time <= leap_us_ && time < cut_.time_us()) cut_.clear_stamp();
  if (cut_.stamp() == 0 && time >= cut_.time_us())
    cut_.set_stamp(std::max(base_stamp_, round.ahead_us() != 0 ? round.clock() : cut_.time_us()));
}

void CutExtension::Add(const peer::LogRound& round) {
  if (round.reader() != reader_) return;
  if (goes_by_time_) ChooseStamp(round);
  for (const peer::FeedPiece& piece : round.pieces()) {
    if (piece.partition() >= closed_.size()) continue;
    const auto partition = static_cast<int>(piece.partition());
    // Only the round of a former leader leaves a gap that later rounds fill.
    if (piece.after() > cut_.versions(partition)) continue;
    cut_.set_versions(partition, std::max(cut_.versions(partition), piece.through()));
    closed_[piece.partition()] = std::max(closed_[piece.partition()], piece.closed());
  }
  for (const peer::ChangesFile& file : round.files()) {
    if (file.highest() <= base_stamp_) continue;
    peer::ChangesFile& added = *cut_.add_files() = file;
    added.set_lowest(std::max(file.lowest(), base_stamp_ + 1));
  }
}

bool CutExtension::is_whole() const { return is_closed() && leap_us_ == 0; }

bool CutExtension::is_closed() const {
  return cut_.stamp() != 0 && std::ranges::all_of(closed_, [this](uint64_t closed) { return closed >= cut_.stamp(); });
}

Result<peer::TableCut> CutExtension::Finish() && {
  if (closed_.empty()) return Fail(Errc::kCorrupt, "the base of the log is not one cut");
  if (is_closed()) return std::move(cut_);
  const auto lowest = std::ranges::min_element(closed_);
  return Fail(Errc::kCorrupt,
              fmt::format("files of the log are missing or damaged: it has the changes of partition {} only until {}",
                          lowest - closed_.begin(), FormatLogTime(*lowest)));
}

}  // namespace dynamo
