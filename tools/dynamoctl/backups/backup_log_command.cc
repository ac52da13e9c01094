#include "tools/dynamoctl/backups/backup_log_command.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <memory>
#include <ostream>
#include <thread>

#include "common/admin/client.h"
#include "common/admin/log_window.h"
#include "common/base/text.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

constexpr uint32_t kLogDaysByDefault = 35, kLogDaysMax = 3650;
constexpr std::chrono::seconds kLogTimeout{120};
constexpr std::chrono::milliseconds kAskLogEvery{250};
// A base may take hours, and the catalog may change its leader meanwhile.
constexpr int kLogAsksFailedMax = 20;

struct LogArguments {
  admin::BackupLogSettings wanted;
  bool stop = false, wait = false;
};

std::string DurationText(uint64_t ms) { return SecondsText(static_cast<int64_t>(ms / 1000)); }

Result<admin::BackupLog> AwaitBase(const Settings& settings, admin::Client& client, admin::BackupLog log) {
  std::string printed;
  int failed = 0;
  while (!log.current || log.window.empty() || !log.error.empty()) {
    if (log.url.empty()) return Fail(Errc::kNotFound, "the cluster has no log to wait for");
    if (log.error != printed && !log.error.empty()) PrintMessage(*settings.err, "waiting: " + log.error);
    printed = log.error;
    std::this_thread::sleep_for(kAskLogEvery);
    auto next = client.GetBackupLog();
    failed = next ? 0 : failed + 1;
    if (failed == kLogAsksFailedMax) return next;
    if (next) log = std::move(*next);
  }
  return log;
}

Status RunLogCommand(const Settings& settings, const LogArguments& arguments) {
  admin::Client client(settings.admin, kLogTimeout);
  const bool changes = arguments.stop || !arguments.wanted.url.empty();
  auto log = changes ? client.SetBackupLog(arguments.wanted) : client.GetBackupLog();
  if (log && arguments.wait) log = AwaitBase(settings, client, std::move(*log));
  if (!log) return Fail(log.error());
  if (settings.json()) return PrintJson(settings, ToJson(*log));
  if (!log->url.empty()) {
    *settings.out << DescribeLog(*log);
  } else if (arguments.stop) {
    *settings.out << "The log is stopped. Its files stay, and can still be restored.\n";
  } else {
    *settings.out << "The cluster has no log of tables; start one with dynamoctl backup log URL\n";
  }
  return {};
}

std::string_view WithoutLastSlashes(std::string_view url) { return url.substr(0, url.find_last_not_of('/') + 1); }

// Whether a log that continues in the folder would delete some of its times.
bool HasTimesOlderThan(uint32_t days, const std::string& url, admin::Client& client) {
  using namespace std::chrono;
  const auto listed = client.GetBackups(url);
  if (!listed || listed->log.empty()) return false;
  const auto oldest_kept = system_clock::now().time_since_epoch() - hours(24) * days;
  return milliseconds(listed->log.front().earliest_ms) < floor<milliseconds>(oldest_kept);
}

}  // namespace

std::string DescribeWindow(const std::vector<admin::LogInterval>& window, bool current) {
  const std::vector<admin::LogHole> holes = admin::HolesOf(window, current);
  std::string text;
  for (size_t i = 0; i < window.size(); ++i) {
    text += fmt::format("Window   from {} to {}\n", admin::MomentText(window[i].earliest_ms),
                        admin::MomentText(window[i].latest_ms));
    // Times that a wrong clock has put after the latest one come first.
    if (i < holes.size() && (holes[i].before_ms == 0 || holes[i].before_ms > holes[i].after_ms))
      text += fmt::format("Hole     {}{}\n", admin::HoleText(holes[i]),
                          holes[i].before_ms == 0 ? ", until the next base" : "");
  }
  return text;
}

std::string DescribeLog(const admin::BackupLog& log) {
  std::string text = fmt::format("Log      {}, keeps {}, ", LineText(log.url), CountText(log.days, "day"));
  text += log.window.empty() ? "no base yet, so nothing can be restored" : "lag " + DurationText(log.lag_ms);
  if (log.backlog_bytes > 0) text += ", backlog " + BytesText(log.backlog_bytes);
  if (log.ahead_ms >= 1000) text += ", stamps ahead by " + DurationText(log.ahead_ms);
  text += '\n' + DescribeWindow(log.window, log.current);
  if (!log.error.empty()) text += fmt::format("Error    of the log: {}\n", MessageText(log.error));
  if (!log.restore_error.empty()) text += fmt::format("Error    of a restore: {}\n", MessageText(log.restore_error));
  return text;
}

std::string AskToChangeLog(const CLI::App& command, const Settings& settings) {
  if (command.get_option("--stop")->as<bool>())
    return "Tables cannot be restored to any time at which the log is stopped. Stop the log?";
  if (command.count("URL") == 0) return "";
  const auto url = command.get_option("URL")->as<std::string>();
  admin::Client client(settings.admin, kLogTimeout);
  const auto running = client.GetBackupLog();
  if (!running)
    return fmt::format("The present log is not known ({}). Change it?", MessageText(running.error().message));
  uint32_t days = running->url.empty() ? kLogDaysByDefault : running->days;
  if (command.count("--days") > 0) days = command.get_option("--days")->as<uint32_t>();
  const bool stays = WithoutLastSlashes(running->url) == WithoutLastSlashes(url);
  std::string losses;
  if (command.get_option("--take-over")->as<bool>())
    losses += fmt::format("Another cluster can no longer write its log to {}. ", LineText(url));
  if (!running->url.empty() && !stays) losses += fmt::format("The log in {} stops. ", LineText(running->url));
  if (stays ? days < running->days : HasTimesOlderThan(days, url, client))
    losses += fmt::format("Times older than {} are deleted from the log. ", CountText(days, "day"));
  return losses.empty() ? "" : losses + "Continue?";
}

void AddBackupLogCommand(CLI::App& backup, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<LogArguments>();
  CLI::App* log =
      backup.add_subcommand("log", "Show, start, change or stop the log that restores tables to a point in time");
  CLI::Option* url = RefuseEmpty(log->add_option(
      "URL", arguments->wanted.url, "Write the log to file:///FOLDER, the same on all nodes, or s3://BUCKET/PREFIX"));
  log->add_option("--days", arguments->wanted.days,
                  fmt::format("Days to keep; default: those of the running log, or else {}", kLogDaysByDefault))
      ->check(CLI::Range(uint32_t{1}, kLogDaysMax))
      ->needs(url);
  log->add_flag("--take-over", arguments->wanted.take_over,
                "Continue the log of another cluster, which then can no longer write there")
      ->needs(url);
  CLI::Option* stop = log->add_flag("--stop", arguments->stop, "Stop the log, and leave its files")->excludes(url);
  log->add_flag("--wait", arguments->wait, "Wait until the log has a base, and so protects the tables")->excludes(stop);
  log->callback([=] { *chosen = [=] { return RunLogCommand(*settings, *arguments); }; });
}

}  // namespace dynamo::ctl
