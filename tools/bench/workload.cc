#include "tools/bench/workload.h"

#include <fmt/format.h>

#include <cmath>
#include <string_view>

#include "common/base/hash.h"
#include "common/base/text.h"

namespace dynamo::bench {
namespace {

double Zeta(uint64_t n, double theta) {
  double sum = 0;
  for (uint64_t i = 1; i <= n; ++i) sum += 1 / std::pow(static_cast<double>(i), theta);
  return sum;
}

}  // namespace

std::string KeyName(uint64_t key) { return fmt::format("user{:012d}", key); }

uint64_t NumberOfKey(std::string_view name) {
  return IntegerIn<uint64_t>(name.substr(4, name.find('-') - 4)).value_or(0);
}

Zipfian::Zipfian(uint64_t n, double theta)
    : n_(n),
      theta_(theta),
      zeta_n_(Zeta(n, theta)),
      alpha_(1 / (1 - theta)),
      eta_((1 - std::pow(2.0 / static_cast<double>(n), 1 - theta)) / (1 - Zeta(2, theta) / zeta_n_)) {}

uint64_t Zipfian::Next(Rng& rng) const {
  const double u = rng.Fraction();
  const double uz = u * zeta_n_;
  if (uz < 1) return 0;
  if (uz < 1 + std::pow(0.5, theta_)) return 1;
  const double rank = static_cast<double>(n_) * std::pow(eta_ * u - eta_ + 1, alpha_);
  return std::min(n_ - 1, static_cast<uint64_t>(rank));
}

Workload::Workload(const WorkloadConfig& config)
    : config_(config),
      rng_(config.seed),
      zipfian_(config.zipfian ? config.keys : 2),
      words_((config.value_bytes + 7) / 8) {}

Workload::Operation Workload::Next() {
  Operation next;
  next.read = rng_.Chance(config_.read_fraction);
  if (config_.zipfian) {
    // Hashing the rank keeps hot keys from being neighbours.
    const uint64_t rank = zipfian_.Next(rng_);
    next.key = HashOf(std::string_view(reinterpret_cast<const char*>(&rank), sizeof rank)).low % config_.keys;
  } else {
    next.key = rng_.Below(config_.keys);
  }
  return next;
}

std::string_view Workload::NextValue() {
  for (uint64_t& word : words_) word = rng_.Next();
  return {reinterpret_cast<const char*>(words_.data()), config_.value_bytes};
}

std::string_view Workload::FirstValue() { return config_.writes == WriteKind::kIncrement ? "0" : NextValue(); }

std::string Workload::NewKeyName(uint64_t key) {
  return fmt::format("{}-{:x}-{:x}", KeyName(key), config_.run, new_keys_++);
}

}  // namespace dynamo::bench
