#include "node/protocol/log_files.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <ctime>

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
    const bool is_last = i + 1 == state->bases_size();
    if (base.reader() != round.reader() || base.outside_window() || (!is_last && Reaches(base, state->bases(i + 1))))
      continue;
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
  const peer::LogBase& last = *state.bases().rbegin();
  const auto of_day = static_cast<WallMicros>(day.count()), apart_min = of_day / kBasesOfADayMax;
  // A base from the future serves no time.
  if (last.earliest_us() > now) return last.earliest_us() - now > apart_min;
  const WallMicros age = now - last.earliest_us();
  return age >= of_day || (age >= apart_min && state.bytes_since_base() > std::max(kLogBytesMin, last.bytes()));
}

bool Retain(WallMicros window_begins, const std::set<std::string>& needed, peer::LogState* state) {
  bool changed = false;
  for (int i = 0; i + 1 < state->bases_size();) {
    peer::LogBase& base = *state->mutable_bases(i);
    const peer::LogBase& next = state->bases(i + 1);
    const bool grows = base.reader() == state->reader() && !base.outside_window() && !Reaches(base, next);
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
                           WallMicros last_time_us)
    : reader_(base.reader()),
      base_stamp_(cut.stamp()),
      last_time_us_(last_time_us),
      cut_(std::move(cut)),
      closed_(static_cast<size_t>(cut_.versions_size()), base_stamp_) {
  if (stamp != 0 || time_us > base.earliest_us()) cut_.set_stamp(stamp);
  cut_.set_time_us(time_us);
}

void CutExtension::Add(const peer::LogRound& round) {
  if (round.reader() != reader_) return;
  // A round that is dated after the last one ran while most clocks were ahead.
  if (cut_.stamp() == 0 && round.time_us() >= cut_.time_us() && round.time_us() <= last_time_us_)
    cut_.set_stamp(std::max(base_stamp_, round.ahead_us() != 0 ? round.clock() : cut_.time_us()));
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

bool CutExtension::is_whole() const {
  return cut_.stamp() != 0 && std::ranges::all_of(closed_, [this](uint64_t closed) { return closed >= cut_.stamp(); });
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
