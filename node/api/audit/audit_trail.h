// The audit trail of a node: who has changed what, and who was refused.
//
// A call returns once the sink has taken the lines, so requests wait while the log blocks. Texts of clients are quoted
// and escaped, and can neither end a line nor add a field to it.
#pragma once

#include <atomic>
#include <boost/json/value.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "common/base/metrics.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "node/api/audit/audit_options.h"

namespace dynamo {

// Who has sent a request. A text is empty if it is unknown.
struct Requester {
  std::string_view api;
  std::string_view client = {};  // Its address.
  std::string_view user = {};
  std::string key = {};     // The fingerprint of the access key's id, which itself is private.
  uint64_t request_id = 0;  // 0: the protocol has none, and the trail gives one.
};

inline constexpr std::string_view kAuditOk = "ok", kAuditDenied = "denied";
// The request has failed, but may have taken effect.
inline constexpr std::string_view kAuditUnknown = "unknown";

// kAuditOk, kAuditUnknown, or the code of the error.
std::string_view AuditOutcomeOf(const Status& status);

// " name=value", or nothing for an empty value.
std::string AuditField(std::string_view name, std::string_view value);
void AppendAuditField(std::string_view name, std::string_view value, std::string* out);
// The same for a text of a client that has no grant for it, and must not fill the log.
std::string ShortAuditField(std::string_view name, std::string_view value);
// " parameters.NAME=VALUE".
std::string AuditParameter(std::string_view name, const boost::json::value& value);
// The first eight hexadecimal digits of the SHA-256.
std::string FingerprintOf(std::string_view text);

// Thread-safe.
class AuditTrail {
 public:
  // Writes whole lines without others between them. False: some of the bytes are lost.
  using Sink = std::function<bool(std::string_view lines)>;
  using WallClock = std::function<WallMicros()>;
  static constexpr uint64_t kFailedLoginLinesAMinute = 60, kRepeatedLinesAMinute = 1000;

  // The level is not kOff. `metrics` outlives this.
  AuditTrail(AuditOptions options, Sink sink, WallClock clock, Metrics* metrics);

  // `level`: kWrites or kAll.
  bool RecordsItemsOf(std::string_view table, AuditLevel level) const {
    return level <= options_.level && IsListed(table);
  }
  uint64_t NewRequestId() { return next_request_id_++; }

  // `fields`: what AuditField has returned.
  void Record(const Requester& requester, std::string_view operation, std::string_view fields,
              std::string_view outcome);
  // The same in two steps, for the many lines of one request. False: they are not in the log.
  void Append(const Requester& requester, std::string_view operation, std::string_view fields, std::string_view outcome,
              std::string* lines);
  bool Write(std::string_view lines);

  // False while the log refuses lines. Once it takes them again, the first one says how many are lost.
  bool TakesLines();

  // A client needs no grant to cause these three, and could push all other lines out of a rotated log. So each user has
  // a limit for a minute at each API, beyond which they are only counted. `requester.user` is empty, or a known user.
  void RecordFailedLogin(const Requester& requester, std::string_view fields = {});
  void RecordLogin(const Requester& requester, std::string_view operation, std::string_view fields);
  void RecordDenial(const Requester& requester, std::string_view operation, std::string_view fields);
  // Writes a line for each count. Call it every few seconds.
  void RecordCounted();

 private:
  // The lines that share a limit. `operation` and `outcome` are literals.
  struct Kind {
    std::string api, user;
    std::string_view operation, outcome;

    friend auto operator<=>(const Kind&, const Kind&) = default;
  };
  struct Tally {
    uint64_t minute = 0, lines = 0, counted = 0;
  };

  bool IsListed(std::string_view table) const;
  // False: the line is counted instead.
  bool IsWithinLimit(Kind kind, uint64_t lines_a_minute);

  const AuditOptions options_;
  const Sink sink_;
  const WallClock clock_;
  Counter& lost_total_;
  std::atomic<uint64_t> next_request_id_;
  std::atomic<uint64_t> unreported_losses_ = 0;

  std::mutex mutex_;
  std::map<Kind, Tally> tallies_;  // Guarded by the mutex.
};

// A change that has a line before it begins, so that no crash hides it, and another one with its outcome.
class AuditedChange {
 public:
  // `trail`: nullptr if the audit is off. It and the texts of `requester` outlive this.
  AuditedChange(AuditTrail* trail, Requester requester, std::string operation, std::string fields);

  void End(std::string_view outcome) const;

 private:
  AuditTrail* trail_;
  Requester requester_;
  std::string operation_, fields_;
};

}  // namespace dynamo
