#include "common/base/headroom.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>
#include <numeric>

namespace dynamo {
namespace {

// In percent of the budget.
struct Ceilings {
  uint64_t large, small;
};
// The gap between the two kinds has room for a message with the largest value.
constexpr Ceilings kOfNewWork{65, 76}, kOfBegunWork{82, Headroom::kHighestCeiling};
// An idle node has shrunk its caches. A reservation that its ceiling leaves no room for may go up to kCeilingOfALoner.
constexpr uint64_t kUseOfAnIdleNode = 35, kEverFitsMax = 60, kCeilingOfALoner = 90, kExhaustedAbove = 92;
constexpr uint64_t kSmallReservationsInBudget = 256;
// A measurement takes some microseconds.
constexpr uint64_t kPromisedBytesPerMeasurement = 1u << 20;
constexpr size_t kRanks = static_cast<size_t>(Headroom::Rank::kMessages) + 1;

}  // namespace

struct Headroom::State {
  State(uint64_t budget, Hooks given) : budget_bytes(budget), hooks(std::move(given)) {}

  uint64_t Percent(uint64_t percent) const { return budget_bytes / 100 * percent; }
  bool IsLarge(uint64_t bytes) const { return bytes > budget_bytes / kSmallReservationsInBudget; }
  void Count(size_t rank, uint64_t bytes, int64_t sign) {
    promised.at(rank) += static_cast<uint64_t>(sign) * bytes;
    if (IsLarge(bytes)) large_promises.at(rank) += sign;
  }
  // The use up to which `own` can become a reservation of `bytes`; nullopt: other reservations leave none.
  std::optional<uint64_t> UseMax(size_t rank, uint64_t own, uint64_t bytes, uint64_t ceiling) const {
    const bool is_first = IsLarge(bytes) && large_promises.at(rank) == (IsLarge(own) ? 1 : 0);
    const uint64_t all = std::accumulate(promised.begin() + (is_first ? rank : 0), promised.end(), bytes) - own;
    return all <= ceiling ? std::optional(ceiling - all) : std::nullopt;
  }

  const uint64_t budget_bytes;
  const Hooks hooks;
  std::atomic<uint64_t> used_bytes = 0;
  std::mutex mutex;  // Guards the members below.
  std::array<uint64_t, kRanks> promised{};
  std::array<int64_t, kRanks> large_promises{};
  uint64_t asked_since_measurement = 0;
};

void Headroom::Reservation::End() {
  const std::lock_guard lock(state_->mutex);
  state_->Count(static_cast<size_t>(rank_), bytes_, -1);
}

Headroom::Headroom(uint64_t budget_bytes, Hooks hooks)
    : state_(std::make_shared<State>(budget_bytes, std::move(hooks))) {
  Measure();
}

bool Headroom::Grow(Reservation* reservation, Rank rank, uint64_t bytes) const {
  if (state_ == nullptr) return true;
  State& state = *state_;
  const Ceilings ceilings = rank >= Rank::kMerges ? kOfBegunWork : kOfNewWork;
  bytes = std::min(bytes, state.Percent(kCeilingOfALoner - kUseOfAnIdleNode));
  const uint64_t ceiling = std::clamp(bytes + state.Percent(kUseOfAnIdleNode),
                                      state.Percent(state.IsLarge(bytes) ? ceilings.large : ceilings.small),
                                      state.Percent(kCeilingOfALoner));
  const uint64_t own = reservation->state_ == nullptr ? 0 : reservation->bytes_;
  if (bytes <= own) return true;
  const auto index = static_cast<size_t>(rank);
  for (bool has_freed = false;; has_freed = true) {
    std::unique_lock lock(state.mutex);
    const std::optional<uint64_t> use_max = state.UseMax(index, own, bytes, ceiling);
    if (!use_max) return false;
    state.asked_since_measurement += bytes;
    if (state.asked_since_measurement >= kPromisedBytesPerMeasurement || has_freed) {
      state.asked_since_measurement = 0;
      Measure();
    }
    // What the holder has allocated so far is part of the use and of its reservation.
    const uint64_t used = state.used_bytes, allocated = std::min(own, used - std::min(used, reservation->use_before_));
    if (used - allocated <= *use_max) {
      if (own == 0) reservation->use_before_ = used;
      state.Count(static_cast<size_t>(reservation->rank_), own, -1);
      state.Count(index, bytes, 1);
      reservation->state_ = state_;
      reservation->bytes_ = bytes;
      reservation->rank_ = rank;
      return true;
    }
    lock.unlock();
    if (has_freed) return false;
    state.hooks.free_memory(*use_max);
  }
}

std::optional<Headroom::Reservation> Headroom::TryReserve(Rank rank, uint64_t bytes) const {
  Reservation reservation;
  return Grow(&reservation, rank, bytes) ? std::optional(std::move(reservation)) : std::nullopt;
}

Status Headroom::CheckEverFits(uint64_t bytes) const {
  if (state_ == nullptr || bytes <= state_->Percent(kEverFitsMax)) return {};
  return Fail(Errc::kTooLarge,
              fmt::format("a value needs a memory budget of at least {} MiB, and this node has {} MiB: raise "
                          "memory-budget-bytes",
                          (bytes / kEverFitsMax * 100 >> 20) + 1, state_->budget_bytes >> 20));
}

uint64_t Headroom::Measure() const { return state_ == nullptr ? 0 : state_->used_bytes = state_->hooks.used_bytes(); }

bool Headroom::is_short() const { return state_ != nullptr && state_->used_bytes > state_->Percent(kOfNewWork.large); }

bool Headroom::is_exhausted() const {
  return state_ != nullptr && state_->used_bytes > state_->Percent(kExhaustedAbove);
}

uint64_t Headroom::promised_bytes() const {
  if (state_ == nullptr) return 0;
  const std::lock_guard lock(state_->mutex);
  return std::accumulate(state_->promised.begin(), state_->promised.end(), uint64_t{0});
}

}  // namespace dynamo
