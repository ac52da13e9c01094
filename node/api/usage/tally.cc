#include "node/api/usage/tally.h"

#include <algorithm>
#include <bit>
#include <numeric>

#include "common/base/text.h"

namespace dynamo::usage {
namespace {

constexpr int kFirstEdgeBits = 6;

size_t BucketOfLatency(uint64_t us) {
  const int bits = std::bit_width(us);
  if (bits <= kFirstEdgeBits) return 0;
  const size_t half = (us >> (bits - 2)) & 1;
  return std::min(2 * static_cast<size_t>(bits - kFirstEdgeBits) - 1 + half, Tally::kBuckets - 1);
}

}  // namespace

Outcome OutcomeOf(Errc code) {
  switch (code) {
    case Errc::kInvalidArgument:
    case Errc::kNotFound:
    case Errc::kAlreadyExists:
    case Errc::kConflict:
    case Errc::kBadContext:
    case Errc::kTooManySiblings:
    case Errc::kTooLarge:
    case Errc::kUnsupported: return Outcome::kAnswered;
    case Errc::kOverloaded: return Outcome::kRefused;
    default: return Outcome::kFailed;
  }
}

double UnitsOf(bool writes, uint64_t bytes) {
  const uint64_t unit = writes ? 1024 : 4096, units = std::max<uint64_t>(1, (bytes + unit - 1) / unit);
  return static_cast<double>(units);
}

uint64_t Tally::EdgeUs(size_t bucket) { return uint64_t{2 + bucket % 2} << (kFirstEdgeBits - 1 + bucket / 2); }

void Tally::Add(const Cost& cost) {
  ++(cost.writes ? writes : reads);
  refused += cost.outcome == Outcome::kRefused ? 1 : 0;
  failed += cost.outcome == Outcome::kFailed ? 1 : 0;
  bytes += cost.bytes;
  (cost.writes ? write_units : read_units) += cost.units;
  const auto us = static_cast<uint64_t>(std::max(cost.latency, Duration(0)).count());
  time_us += us;
  const size_t bucket = BucketOfLatency(us);
  if (latencies.size() <= bucket) latencies.resize(bucket + 1);
  ++latencies[bucket];
}

void Tally::Add(const Tally& other) {
  for (const auto count :
       {&Tally::reads, &Tally::writes, &Tally::refused, &Tally::failed, &Tally::bytes, &Tally::time_us})
    this->*count += other.*count;
  read_units += other.read_units;
  write_units += other.write_units;
  const size_t buckets = std::min(other.latencies.size(), kBuckets);
  if (latencies.size() < buckets) latencies.resize(buckets);
  for (size_t i = 0; i < buckets; ++i) latencies[i] += other.latencies[i];
}

uint64_t Tally::QuantileUs(double quantile) const {
  double rank = quantile * static_cast<double>(std::accumulate(latencies.begin(), latencies.end(), uint64_t{0}));
  for (size_t i = 0; i < latencies.size(); ++i) {
    const auto count = static_cast<double>(latencies[i]);
    if (count > 0 && rank <= count) {
      const uint64_t lower = i == 0 ? 0 : EdgeUs(i - 1);
      return lower + static_cast<uint64_t>(static_cast<double>(EdgeUs(i) - lower) * rank / count);
    }
    rank -= count;
  }
  return 0;
}

void Tally::AddRates(double seconds, admin::Rates* rates) const {
  const auto add = [seconds](auto sum, double* rate) { *rate += static_cast<double>(sum) / seconds; };
  add(reads, &rates->reads);
  add(writes, &rates->writes);
  add(refused, &rates->refused);
  add(failed, &rates->failed);
  add(bytes, &rates->bytes);
  add(read_units, &rates->read_units);
  add(write_units, &rates->write_units);
}

Tally& Tallies::Of(std::string_view name) {
  if (const auto found = by_name_.find(name); found != by_name_.end()) return found->second;
  const bool fits = by_name_.size() < kNamesMax && !name.empty() && name.size() <= kNameBytesMax &&
                    FindInvalidUtf8(name) == std::string_view::npos;
  return by_name_[std::string(fits ? name : kOthers)];
}

void Tallies::Add(const Tallies& other) {
  for (const auto& [name, tally] : other.by_name_) Of(name).Add(tally);
}

std::vector<const Tallies::ByName::value_type*> Tallies::Sorted() const {
  std::vector<const ByName::value_type*> sorted;
  sorted.reserve(by_name_.size());
  for (const auto& entry : by_name_) sorted.push_back(&entry);
  std::ranges::sort(sorted, std::greater(), [](const auto* entry) { return entry->second.time_us; });
  return sorted;
}

}  // namespace dynamo::usage
