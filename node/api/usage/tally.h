// Sums of requests, by table, by bucket type and by user.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/admin/usage.h"
#include "common/base/result.h"
#include "common/base/time.h"

namespace dynamo::usage {

// A request that the client has got wrong, or whose condition does not hold, is answered.
enum class Outcome : uint8_t { kAnswered, kRefused, kFailed };
Outcome OutcomeOf(Errc code);

// What one request has cost.
struct Cost {
  bool writes = false;
  Outcome outcome = Outcome::kAnswered;
  uint64_t bytes = 0;
  double units = 0;  // Of DynamoDB's capacity: write units if it writes, otherwise read units.
  Duration latency = {};
};
// For the protocols that have no units of their own.
double UnitsOf(bool writes, uint64_t bytes);

struct Tally {
  // Two buckets for each power of two, from 64 us to about a minute.
  static constexpr size_t kBuckets = 41;
  // The latencies of a bucket are below this. The last one has no limit.
  static uint64_t EdgeUs(size_t bucket);

  void Add(const Cost& cost);
  void Add(const Tally& other);
  // Interpolates within a bucket. 0: there are no requests.
  uint64_t QuantileUs(double quantile) const;
  // Adds this, divided by `seconds`.
  void AddRates(double seconds, admin::Rates* rates) const;

  uint64_t reads = 0, writes = 0, refused = 0, failed = 0, bytes = 0, time_us = 0;
  double read_units = 0, write_units = 0;
  std::vector<uint64_t> latencies;  // Up to the last bucket that has any.

  void Visit(auto& v) {
    v("reads", reads), v("writes", writes), v("refused", refused), v("failed", failed), v("bytes", bytes);
    v("timeUs", time_us), v("readUnits", read_units), v("writeUnits", write_units), v("latencies", latencies);
  }
};

// Stands for all that have no entry of their own.
inline constexpr std::string_view kOthers = "(others)";

// Clients choose some of the names, so their number and length are limited, and all are UTF-8.
class Tallies {
 public:
  static constexpr size_t kNamesMax = 3000, kNameBytesMax = 255;
  using ByName = std::map<std::string, Tally, std::less<>>;

  Tally& Of(std::string_view name);
  void Add(const Tallies& other);
  const ByName& all() const { return by_name_; }
  // Those with the most time first.
  std::vector<const ByName::value_type*> Sorted() const;

 private:
  ByName by_name_;
};

enum Kind : uint8_t { kTable, kType, kUser };
inline constexpr std::array kKinds = {kTable, kType, kUser};
template <class T>
using ByKind = std::array<T, kKinds.size()>;

}  // namespace dynamo::usage
