// What clients have done to one Redis key, and what it may hold in the end.
//
// An item is a value of a string, a field or a member. Each is added once, so that it is known which command wrote it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "tests/oracle/check.h"

namespace dynamo::sim {

// A command that has ended for its client. Times are true times.
struct RedisCall {
  oracle::Outcome outcome = oracle::Outcome::kUnknown;
  TimePoint begun = {}, ended = {};
  Duration slack{0};  // How far the stamps of two nodes can have differed until then.

  bool acknowledged() const { return outcome == oracle::Outcome::kOk; }
  bool failed() const { return outcome == oracle::Outcome::kFailed; }
};

class RedisHistory {
 public:
  // Before the command is sent.
  void BeginAdd(const std::string& item) { items_[item]; }
  // `lives`: it was added with this expiry, and no command gives it another.
  void OnAdded(const std::string& item, const RedisCall& call, std::optional<Duration> lives = std::nullopt);
  // A command such as SREM may have removed the item. `seen`: its reply says so.
  void OnTaken(const std::string& item, bool seen);
  // DEL or SET, which also remove what they have not seen, if that is earlier. `certain`: it has changed the key.
  // `except`: what the same command has added.
  void OnCleared(const RedisCall& call, bool certain, const std::string& except = "");
  void OnExpirySet(const RedisCall& call, Duration lives);

  bool Knows(const std::string& item) const { return items_.contains(item); }
  bool may_expire() const { return !expiries_.empty(); }
  // Acknowledged items that no command has named for removal.
  std::vector<std::string> Untaken() const;

  // `found`: by a read of all owners after all faults.
  std::vector<oracle::Violation> Check(const std::string& key, const std::set<std::string>& found,
                                       const RedisCall& read) const;

 private:
  struct Item {
    RedisCall added;
    std::optional<Duration> lives;
    bool taken = false, seen_taken = false;
  };
  struct Clearing {
    RedisCall call;
    bool certain = false;
    std::string except;
  };
  struct Expiry {
    RedisCall call;
    Duration lives;
  };

  bool MayBeGone(const std::string& name, const Item& item, const RedisCall& read) const;
  // Why it must be gone; nullptr: it need not.
  const char* WhyGone(const Item& item, const RedisCall& read) const;

  std::map<std::string, Item> items_;
  std::vector<Clearing> clearings_;
  std::vector<Expiry> expiries_;
};

}  // namespace dynamo::sim
