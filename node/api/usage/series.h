// The metrics by table, by bucket type and by user. Only the busiest names of each kind have series of their own.
#pragma once

#include <map>
#include <string>

#include "node/api/usage/tally.h"

namespace dynamo::usage {

class Series {
 public:
  static constexpr ByKind<size_t> kNamesMax = {64, 16, 48};

  // A name gets series while there is room. The others are summed.
  void Add(Kind kind, const Tallies& tallies);
  // Call it at regular intervals, with all that was added in the last one. A name takes the series of one that has less
  // than half its time, so that names with a similar load do not take turns.
  void Reassign(Kind kind, const Tallies& interval);
  // In Prometheus' text format.
  std::string Text() const;

 private:
  struct Holder {
    Tally total;
    double time_us = 0;  // Of an interval; a moving average.
  };
  struct OfKind {
    std::map<std::string, Holder, std::less<>> holders;
    Tally others;
  };

  ByKind<OfKind> kinds_;
};

}  // namespace dynamo::usage
