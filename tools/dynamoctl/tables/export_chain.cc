#include "tools/dynamoctl/tables/export_chain.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <tuple>

namespace dynamo::ctl {
namespace {

bool IsOtherSource(const std::string& one, const std::string& other) {
  return !one.empty() && !other.empty() && one != other;
}

std::string GapText(WallMicros reached, const ExportManifest& next) {
  return fmt::format("there is a gap before {}: no export has the changes from {} to {}", ExportText(next),
                     ExportTimeText(reached), ExportTimeText(next.window->from));
}

std::string OtherSourceText(const ImportPosition& position, const ExportManifest& next) {
  return fmt::format(
      "the table has the state of {} of the source table with the id {}, but {} is of another source table, with the "
      "id {}",
      ExportTimeText(position.time), position.table_id, ExportText(next), next.table_id);
}

std::string StepBackText(const ImportPosition& position, const ExportManifest& next) {
  return fmt::format("the table has the state of {}, so {} goes back in time", ExportTimeText(position.time),
                     ExportText(next));
}

bool LeavesGap(WallMicros reached, const ExportManifest& next) {
  return next.incremental && next.window->from > reached;
}

Status CheckOneSource(const std::vector<ExportManifest>& exports) {
  const auto refuse = [](const std::string& why) {
    return Fail(Errc::kConflict, fmt::format("there are several exports, but {}; name the folder of one export, or a "
                                             "folder with only one chain",
                                             why));
  };
  for (const ExportManifest& one : exports) {
    if (!one.window) return refuse(ExportText(one) + " does not name its time");
    for (const ExportManifest* other = exports.data(); other != &one; ++other) {
      const bool differ = IsOtherSource(one.table_id, other->table_id) || IsOtherSource(one.table, other->table);
      if (!differ && (one.incremental || other->incremental)) continue;
      return refuse(fmt::format("{} and {} are {}", ExportText(*other), ExportText(one),
                                differ ? "of different source tables" : "both full exports"));
    }
  }
  return {};
}

}  // namespace

std::string PositionText(const ImportPosition& position) {
  return fmt::format("v1 {} {} {}", ExportTimeText(position.time), position.has_base ? "whole" : "partial",
                     position.table_id);
}

std::optional<ImportPosition> ParsePosition(const std::string& text) {
  std::istringstream words(text);
  std::string version, time, state, table_id;
  std::getline(words >> version >> time >> state >> std::ws, table_id);
  const std::optional<WallMicros> parsed = ParseExportTime(time);
  if (version != "v1" || !parsed) return std::nullopt;
  return ImportPosition{table_id, *parsed, state == "whole"};
}

std::string ExportText(const ExportManifest& manifest) {
  std::string name = "the export " + manifest.folder.string();
  if (!manifest.window) return name;
  return fmt::format("{} ({} {})", name,
                     manifest.incremental ? ExportTimeText(manifest.window->from) + " to" : "full, of",
                     ExportTimeText(manifest.window->to));
}

Result<std::vector<ExportManifest>> ChainOf(std::vector<ExportManifest> exports, bool ignores_order,
                                            std::vector<std::string>* warnings) {
  if (exports.size() == 1) return exports;
  if (Status one = CheckOneSource(exports); !one) return Fail(std::move(one.error()));
  // The name of a folder has the time at which its export was requested, which says nothing about its content.
  std::ranges::sort(exports, {}, [](const ExportManifest& each) {
    return std::tie(each.incremental, each.window->from, each.window->to, each.folder);
  });
  std::vector<ExportManifest> chain;
  for (ExportManifest& next : exports) {
    const WallMicros reached = chain.empty() ? next.window->from : chain.back().window->to;
    if (next.window->to < reached) {
      const std::string why = fmt::format("{} goes back in time behind {}", ExportText(next), ExportText(chain.back()));
      if (!ignores_order) return Fail(Errc::kConflict, why + "; move it away, or leave it out with --ignore-order");
      warnings->push_back(why + ", and is left out");
      continue;
    }
    if (LeavesGap(reached, next) && !ignores_order)
      return Fail(Errc::kConflict, GapText(reached, next) + "; export them, or do without them with --ignore-order");
    chain.push_back(std::move(next));
  }
  return chain;
}

Status CheckContinues(const ImportPosition& position, const std::vector<ExportManifest>& chain) {
  const ExportManifest &first = chain.front(), &last = chain.back();
  if (!first.window || !first.incremental) return {};
  if (IsOtherSource(position.table_id, first.table_id)) return Fail(Errc::kConflict, OtherSourceText(position, first));
  if (!position.has_base && last.window->to < position.time) return Fail(Errc::kConflict, StepBackText(position, last));
  if (LeavesGap(position.time, first)) return Fail(Errc::kConflict, GapText(position.time, first));
  return {};
}

size_t CountImported(const ImportPosition& position, const std::vector<ExportManifest>& chain) {
  if (IsOtherSource(position.table_id, chain.front().table_id)) return 0;
  if (!position.has_base && !chain.front().incremental) return 0;
  // This repetition overwrites nothing, and brings deleted items back, as users of test data expect.
  if (!chain.back().incremental && chain.back().window->to == position.time) return 0;
  size_t count = 0;
  while (count < chain.size() && chain[count].window->to <= position.time) ++count;
  return count;
}

std::string DoubtOfStep(const std::optional<ImportPosition>& position, const ExportManifest& next) {
  if (!next.unread_time.empty()) {
    return fmt::format(
        "the order cannot be checked, because the exportTime {} of {} lacks the form 2027-01-14T10:00:00Z",
        next.unread_time, ExportText(next));
  }
  if (!position || !next.window) {
    if (!next.incremental) return "";
    return fmt::format("the order cannot be checked, because {}",
                       next.window ? "the table has no note of an import before " + ExportText(next)
                                   : ExportText(next) + " does not name its times");
  }
  if (IsOtherSource(position->table_id, next.table_id)) return OtherSourceText(*position, next);
  if (next.window->to < position->time) return StepBackText(*position, next);
  if (next.window->to == position->time) return "";
  if (LeavesGap(position->time, next)) return GapText(position->time, next);
  const std::string state = ExportTimeText(position->time);
  if (!next.incremental)
    return fmt::format(
        "the table has the state of {}; {} deletes no items, and changes them only with --existing replace", state,
        ExportText(next));
  if (next.window->from == position->time) return "";
  // An export has only the net change of each item.
  return fmt::format(
      "{} begins before {}, which the table has reached; an item that was created in the overlap and "
      "deleted before the export's end may remain",
      ExportText(next), state);
}

ImportPosition PositionAfter(const std::optional<ImportPosition>& position, const ExportManifest& next) {
  const bool keeps_base = position && position->has_base && !IsOtherSource(position->table_id, next.table_id);
  return {next.table_id, next.window->to, !next.incremental || keeps_base};
}

}  // namespace dynamo::ctl
