#include "node/api/audit/audit_trail.h"

#include <fmt/compile.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <iterator>
#include <utility>

#include "common/aws/aws_signature.h"
#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/text.h"
#include "common/users/users.h"

namespace dynamo {
namespace {

bool NeedsNoQuotes(char c) { return c > ' ' && c <= '~' && c != '"' && c != '\\' && c != '='; }

// Some readers of logs end a line at these, too.
constexpr std::pair<std::string_view, std::string_view> kUnicodeLineEnds[] = {
    {"\xc2\x85", "\\u0085"}, {"\xe2\x80\xa8", "\\u2028"}, {"\xe2\x80\xa9", "\\u2029"}};

// Appends the first byte, or the first line end, with the escapes of JSON. Returns how many bytes of `text` that was.
size_t AppendEscapedStart(std::string_view text, std::string* out) {
  const auto byte = static_cast<unsigned char>(text.front());
  if (byte < 0x20 || byte == 0x7f) {
    fmt::format_to(std::back_inserter(*out), "\\u{:04x}", byte);
    return 1;
  }
  for (const auto& [line_end, escape] : kUnicodeLineEnds) {
    if (text.front() != line_end.front() || !text.starts_with(line_end)) continue;
    *out += escape;
    return line_end.size();
  }
  if (byte == '"' || byte == '\\') *out += '\\';
  *out += text.front();
  return 1;
}

}  // namespace

std::string_view AuditOutcomeOf(const Status& status) {
  if (status) return kAuditOk;
  const Error& error = status.error();
  return error.code == Errc::kTimeout || error.effect == Effect::kPossible ? kAuditUnknown : ErrcName(error.code);
}

void AppendAuditField(std::string_view name, std::string_view value, std::string* out) {
  if (value.empty()) return;
  ((*out += ' ') += name) += '=';
  if (std::ranges::all_of(value, NeedsNoQuotes)) {
    *out += value;
    return;
  }
  std::string escaped;
  escaped.reserve(2 * value.size());
  while (!value.empty()) value.remove_prefix(AppendEscapedStart(value, &escaped));
  ((*out += '"') += ReplaceInvalidUtf8(std::move(escaped))) += '"';
}

std::string AuditField(std::string_view name, std::string_view value) {
  std::string field;
  AppendAuditField(name, value, &field);
  return field;
}

std::string ShortAuditField(std::string_view name, std::string_view value) {
  constexpr size_t kBytesMax = 255;
  return value.size() <= kBytesMax ? AuditField(name, value)
                                   : AuditField(name, std::string(value.substr(0, kBytesMax)) + "...");
}

std::string AuditParameter(std::string_view name, const boost::json::value& value) {
  const bool is_text = value.is_string() && !value.get_string().empty();
  return AuditField(fmt::format("parameters.{}", name), is_text ? std::string(value.get_string()) : serialize(value));
}

std::string FingerprintOf(std::string_view text) { return ToHex(Sha256Of(text).substr(0, 4)); }

AuditTrail::AuditTrail(AuditOptions options, Sink sink, WallClock clock, Metrics* metrics)
    : options_(std::move(options)),
      sink_(std::move(sink)),
      clock_(std::move(clock)),
      lost_total_(metrics->counter("dynamo_audit_lines_lost_total",
                                   "Number of lines of the audit trail that the log has refused.")),
      next_request_id_(HashOf(DrawSecret()).low) {}

bool AuditTrail::IsListed(std::string_view table) const {
  const auto matches = [table](std::string_view listed) {
    return listed.ends_with('*') ? table.starts_with(listed.substr(0, listed.size() - 1)) : table == listed;
  };
  return options_.tables.empty() || std::ranges::any_of(options_.tables, matches);
}

void AuditTrail::Append(const Requester& requester, std::string_view operation, std::string_view fields,
                        std::string_view outcome, std::string* lines) {
  constexpr size_t kUsualBytesBesideFields = 256;
  if (lines->empty()) lines->reserve(fields.size() + kUsualBytesBesideFields);
  const std::chrono::sys_time<std::chrono::milliseconds> now(std::chrono::milliseconds(clock_() / 1000));
  const auto midnight = std::chrono::floor<std::chrono::days>(now);
  const std::chrono::year_month_day day(midnight);
  const std::chrono::hh_mm_ss time(now - midnight);
  std::array<char, 96> start{};
  char* const end = fmt::format_to(
      start.data(), FMT_COMPILE("time={}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z level=info event=audit request={:016X}"),
      static_cast<int>(day.year()), static_cast<unsigned>(day.month()), static_cast<unsigned>(day.day()),
      time.hours().count(), time.minutes().count(), time.seconds().count(), time.subseconds().count(),
      requester.request_id != 0 ? requester.request_id : NewRequestId());
  lines->append(start.data(), end);
  AppendAuditField("api", requester.api, lines);
  AppendAuditField("operation", operation, lines);
  *lines += fields;
  AppendAuditField("user", requester.user, lines);
  AppendAuditField("key", requester.key, lines);
  AppendAuditField("client", requester.client, lines);
  AppendAuditField("outcome", outcome, lines);
  *lines += '\n';
}

bool AuditTrail::TakesLines() {
  if (unreported_losses_ == 0) return true;
  const std::lock_guard lock(mutex_);
  const uint64_t losses = unreported_losses_;
  if (losses == 0) return true;
  std::string line = "\n";  // The log may end within a line.
  Append({}, "ResumeAudit", AuditField("lost", std::to_string(losses)), kAuditOk, &line);
  if (!sink_(line)) return false;
  unreported_losses_ -= losses;
  return true;
}

bool AuditTrail::Write(std::string_view lines) {
  if (TakesLines() && sink_(lines)) return true;
  const auto count = static_cast<uint64_t>(std::ranges::count(lines, '\n'));
  unreported_losses_ += count;
  lost_total_.Add(count);
  return false;
}

void AuditTrail::Record(const Requester& requester, std::string_view operation, std::string_view fields,
                        std::string_view outcome) {
  std::string line;
  Append(requester, operation, fields, outcome, &line);
  Write(line);
}

bool AuditTrail::IsWithinLimit(Kind kind, uint64_t lines_a_minute) {
  const uint64_t minute = clock_() / 60'000'000;
  const std::lock_guard lock(mutex_);
  Tally& tally = tallies_[std::move(kind)];
  if (std::exchange(tally.minute, minute) != minute) tally.lines = 0;
  const bool is_within = tally.lines < lines_a_minute;
  ++(is_within ? tally.lines : tally.counted);
  return is_within;
}

void AuditTrail::RecordFailedLogin(const Requester& requester, std::string_view fields) {
  if (IsWithinLimit({std::string(requester.api), std::string(requester.user), "Login", kAuditDenied},
                    kFailedLoginLinesAMinute))
    Record(requester, "Login", fields, kAuditDenied);
}

void AuditTrail::RecordLogin(const Requester& requester, std::string_view operation, std::string_view fields) {
  if (IsWithinLimit({std::string(requester.api), std::string(requester.user), "Login", kAuditOk},
                    kRepeatedLinesAMinute))
    Record(requester, operation, fields, kAuditOk);
}

void AuditTrail::RecordDenial(const Requester& requester, std::string_view operation, std::string_view fields) {
  if (IsWithinLimit({std::string(requester.api), std::string(requester.user), "Request", kAuditDenied},
                    kRepeatedLinesAMinute))
    Record(requester, operation, fields, kAuditDenied);
}

void AuditTrail::RecordCounted() {
  std::string lines;
  std::unique_lock lock(mutex_);
  for (auto& [kind, tally] : tallies_) {
    if (tally.counted == 0) continue;
    const std::string count = AuditField("count", std::to_string(std::exchange(tally.counted, 0)));
    Append({.api = kind.api, .user = kind.user}, kind.operation, count, kind.outcome, &lines);
  }
  std::erase_if(tallies_, [minute = clock_() / 60'000'000](const auto& each) { return each.second.minute != minute; });
  lock.unlock();
  if (!lines.empty()) Write(lines);
}

AuditedChange::AuditedChange(AuditTrail* trail, Requester requester, std::string operation, std::string fields)
    : trail_(trail), requester_(std::move(requester)), operation_(std::move(operation)), fields_(std::move(fields)) {
  if (trail_ == nullptr) return;
  if (requester_.request_id == 0) requester_.request_id = trail_->NewRequestId();
  trail_->Record(requester_, operation_, fields_, "begun");
}

void AuditedChange::End(std::string_view outcome) const {
  if (trail_ != nullptr) trail_->Record(requester_, operation_, fields_, outcome);
}

}  // namespace dynamo
