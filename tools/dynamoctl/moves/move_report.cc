#include "tools/dynamoctl/moves/move_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ostream>

#include "common/base/text.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

int64_t WholeSecondsOf(Duration lag) { return std::chrono::duration_cast<std::chrono::seconds>(lag).count(); }

std::string MoveProgressText(const MoveProgress& progress) {
  const std::string indexes = progress.unfinished_indexes.empty()
                                  ? ""
                                  : fmt::format("; still building {}", fmt::join(progress.unfinished_indexes, ", "));
  const std::string estimate =
      progress.estimate > progress.copied ? fmt::format(" of about {}", progress.estimate) : "";
  switch (progress.phase) {
    case MoveState::Phase::kImportingExports: return "importing the exports";
    case MoveState::Phase::kCopying:
      return fmt::format("copying, {}{} so far", CountText(progress.copied, "item"), estimate);
    case MoveState::Phase::kSweeping: return "deleting the items that the source lacks";
    case MoveState::Phase::kFollowing:
      return fmt::format("following with a lag of {}, {} applied{}", SecondsText(WholeSecondsOf(progress.lag)),
                         CountText(progress.replayed, "change"), indexes);
    case MoveState::Phase::kEnded: break;
  }
  return "ended; it has got all changes up to the end of the source's stream";
}

boost::json::object MoveProgressJson(const std::string& table, const MoveProgress& progress) {
  boost::json::object line{{"table", table},
                           {"phase", NameOfPhase(progress.phase)},
                           {"copied", progress.copied},
                           {"applied", progress.replayed}};
  if (progress.phase == MoveState::Phase::kFollowing) line["lagSeconds"] = WholeSecondsOf(progress.lag);
  line["building"] = boost::json::array(progress.unfinished_indexes.begin(), progress.unfinished_indexes.end());
  return line;
}

}  // namespace

void MoveReport::Print(const std::string& table, const MoveProgress& progress) {
  const std::lock_guard lock(mutex_);
  if (settings_->json()) {
    *settings_->out << MoveProgressJson(table, progress);
  } else {
    *settings_->out << table << ": " << MoveProgressText(progress);
  }
  *settings_->out << '\n' << std::flush;
}

void MoveReport::Note(const std::string& table, const std::string& sentence) {
  const std::lock_guard lock(mutex_);
  PrintMessage(*settings_->err, fmt::format("table {} {}", table, sentence));
}

Logger MoveReport::LogOf(const std::string& table) {
  return {LogLevel::kWarn,
          [this, table](LogLevel, std::string_view line) { Note(table, fmt::format("waits: {}", line)); }};
}

}  // namespace dynamo::ctl
