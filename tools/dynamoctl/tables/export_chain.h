// Decides in which order the exports of a table are imported, and whether they continue what the table has.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/dynamoctl/tables/export_folder.h"

namespace dynamo::ctl {

// How far the imports have brought a table.
struct ImportPosition {
  std::string table_id;  // Of the source; empty: unknown.
  WallMicros time = 0;
  bool has_base = false;  // A full export was imported. Gaps that the user has accepted since do not count.
};

// As the value of a tag. Other texts give nullopt.
std::string PositionText(const ImportPosition& position);
std::optional<ImportPosition> ParsePosition(const std::string& text);

// "the export FOLDER (TIME to TIME)"
std::string ExportText(const ExportManifest& manifest);

// Sorts exports by their times. kConflict: they are no chain, because they have several source tables or full exports,
// no times, a gap, or a step back in time. `ignores_order` accepts gaps, and leaves out the exports that go back.
Result<std::vector<ExportManifest>> ChainOf(std::vector<ExportManifest> exports, bool ignores_order,
                                            std::vector<std::string>* warnings);

// kConflict: the chain has no full export, and is of another source table, begins after a gap, or ends before a
// position without a base.
Status CheckContinues(const ImportPosition& position, const std::vector<ExportManifest>& chain);
// How many exports at the start of a chain that continues the position need no import.
size_t CountImported(const ImportPosition& position, const std::vector<ExportManifest>& chain);

// What the table may lack after the import of this export. Empty: nothing.
std::string DoubtOfStep(const std::optional<ImportPosition>& position, const ExportManifest& next);
// `next` has a window.
ImportPosition PositionAfter(const std::optional<ImportPosition>& position, const ExportManifest& next);

}  // namespace dynamo::ctl
