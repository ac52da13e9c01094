// Generates the operations of a benchmark.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/rng.h"

namespace dynamo::bench {

enum class WriteKind : uint8_t {
  kPlain,
  kConditional,  // Creates a new key, on the condition that the key has no value.
  kIncrement,
};

struct WorkloadConfig {
  uint64_t keys = 100'000;
  uint64_t value_bytes = 1024;
  double read_fraction = 0.5;
  bool zipfian = false;  // YCSB's scrambled Zipfian distribution with the constant 0.99.
  uint64_t seed = 1;
  WriteKind writes = WriteKind::kPlain;
  uint64_t run = 0;  // Part of the names of new keys: runs on one store must differ in it.
};

// Draws ranks from 0 to n-1; rank 0 is the most frequent (Gray et al. 1994, as in YCSB).
class Zipfian {
 public:
  explicit Zipfian(uint64_t n, double theta = 0.99);
  uint64_t Next(Rng& rng) const;

 private:
  uint64_t n_;
  double theta_, zeta_n_, alpha_, eta_;
};

std::string KeyName(uint64_t key);
// Of a name that KeyName or NewKeyName has made.
uint64_t NumberOfKey(std::string_view name);

class Workload {
 public:
  explicit Workload(const WorkloadConfig& config);

  struct Operation {
    bool read = false;
    uint64_t key = 0;
  };
  Operation Next();

  // New random bytes, so that no layer can compress or deduplicate the values. Valid until the next call.
  std::string_view NextValue();
  // What a key holds after the load phase: NextValue, or 0 if writes are increments.
  std::string_view FirstValue();
  // A name that no other call returns. It follows that of `key`, so new keys spread over a store that sorts its keys.
  std::string NewKeyName(uint64_t key);
  const WorkloadConfig& config() const { return config_; }

 private:
  WorkloadConfig config_;
  Rng rng_;
  Zipfian zipfian_;
  std::vector<uint64_t> words_;  // Of the last value.
  uint64_t new_keys_ = 0;
};

}  // namespace dynamo::bench
