#include "node/core/fairness/debt.h"

#include <algorithm>
#include <chrono>
#include <cmath>

namespace dynamo {
namespace {

using FractionalSeconds = std::chrono::duration<double>;

// Of a mean debt of 1. Higher levels mean that the stop is near.
constexpr double kLevelOfFullDebt = 16;

// From 2 without a debt to a quarter at kLevelOfFullDebt.
double RateFactorOf(DebtLevel level) { return std::exp2(1 - 3 * level / kLevelOfFullDebt); }

}  // namespace

void DebtMeter::Observe(TimePoint now, double debt) {
  constexpr FractionalSeconds kMeanOver{15};
  constexpr double kUrgentFrom = 0.6;
  mean_ += (debt - mean_) * std::min((now - observed_.value_or(now)) / kMeanOver, 1.0);
  observed_ = now;
  const double urgent = (debt - kUrgentFrom) / (1 - kUrgentFrom) * kDebtLevelMax;
  level_ = static_cast<DebtLevel>(std::lround(std::max(mean_ * kLevelOfFullDebt, urgent)));
}

void DebtPace::Measure(TimePoint now) {
  constexpr Duration kWindow = std::chrono::seconds(1), kMeanOver = std::chrono::minutes(2);
  if (!began_ || now - measured_ > kMeanOver) {
    *this = {};
    began_ = measured_ = now;
  }
  const FractionalSeconds window = now - measured_;
  if (window < kWindow) return;
  const double weight = window / std::min(now - *began_, kMeanOver);
  usual_bytes_per_second_ = std::lerp(usual_bytes_per_second_.value_or(0), unmeasured_bytes_ / window.count(), weight);
  measured_ = now;
  unmeasured_bytes_ = 0;
}

std::optional<TimePoint> DebtPace::Admit(TimePoint now, Tenant tenant, size_t bytes, DebtLevel level,
                                         TimePoint latest) {
  // Writes that begin together share a batch and a sync.
  constexpr Duration kTick = std::chrono::milliseconds(5);
  Measure(now);
  std::erase_if(next_turns_, [now](const auto& turn) { return turn.second <= now; });
  TimePoint& next_turn = next_turns_.try_emplace(tenant, now).first->second;
  const TimePoint turn = std::max(now, next_turn - next_turn.time_since_epoch() % kTick);
  if (turn > std::max(now, latest)) return std::nullopt;
  unmeasured_bytes_ += static_cast<double>(bytes);
  if (!usual_bytes_per_second_) return now;
  const double rate = std::max(*usual_bytes_per_second_ * RateFactorOf(level), kBytesPerSecondMin);
  next_turn += std::chrono::ceil<Duration>(FractionalSeconds(static_cast<double>(bytes * next_turns_.size()) / rate));
  return turn;
}

}  // namespace dynamo
