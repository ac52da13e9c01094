#include "tools/dynamoctl/output_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ostream>

#include "common/base/text.h"
#include "tools/dynamoctl/redis_keys.h"

namespace dynamo::ctl {
namespace {

std::string Escaped(char c) {
  switch (c) {
    case '\\': return "\\\\";
    case '\n': return "\\n";
    case '\r': return "\\r";
    case '\t': return "\\t";
    default: return fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  }
}

void AppendText(std::string_view text, std::string* out) {
  for (const char c : text) {
    const bool control = static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
    *out += control || c == '\\' ? Escaped(c) : std::string(1, c);
  }
}

// Characters, not bytes.
size_t WidthOf(std::string_view text) {
  return static_cast<size_t>(std::ranges::count_if(text, [](char c) { return (c & 0xC0) != 0x80; }));
}

}  // namespace

std::string LineText(std::string_view name) {
  std::string out;
  while (!name.empty()) {
    const size_t valid = std::min(FindInvalidUtf8(name), name.size());
    AppendText(name.substr(0, valid), &out);
    if (valid < name.size()) out += Escaped(name[valid]);
    name.remove_prefix(std::min(valid + 1, name.size()));
  }
  return out;
}

std::string LineText(const ObjectName& name) {
  const ObjectName given = GivenName(name);
  return fmt::format("{}/{}/{}", LineText(given.type), LineText(given.bucket), LineText(given.key));
}

std::string BytesText(uint64_t bytes) {
  constexpr std::array<const char*, 5> kUnits{"KiB", "MiB", "GiB", "TiB", "PiB"};
  if (bytes < 1024) return fmt::format("{} B", bytes);
  double amount = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  // 1023.95 would be rounded to 1024.0, which is 1.0 of the next unit.
  for (; amount >= 1023.95 && unit + 1 < kUnits.size(); ++unit) amount /= 1024;
  return fmt::format("{:.1f} {}", amount, kUnits[unit]);
}

std::string SecondsText(int64_t seconds) {
  if (seconds < 60) return fmt::format("{}s", seconds);
  if (seconds < 3600) return fmt::format("{}m{:02}s", seconds / 60, seconds % 60);
  return fmt::format("{}h{:02}m", seconds / 3600, seconds / 60 % 60);
}

std::string CopyText(const admin::Operation& operation) {
  if (operation.bytes_done < 0) return "";
  std::string text = ", " + BytesText(static_cast<uint64_t>(operation.bytes_done));
  if (operation.bytes_in_all >= 0) text += " of about " + BytesText(static_cast<uint64_t>(operation.bytes_in_all));
  text += " copied";
  if (operation.bytes_per_second > 0) {
    text += fmt::format(" at {}/s", BytesText(static_cast<uint64_t>(operation.bytes_per_second)));
  }
  if (operation.seconds_left > 0) text += fmt::format(", about {} left", SecondsText(operation.seconds_left));
  if (!operation.unanswered.empty()) {
    text += fmt::format(" (no report from {})", fmt::join(operation.unanswered, ", "));
  }
  return text;
}

void PrintTable(std::ostream& out, const Row& heads, const std::vector<Row>& rows) {
  std::vector<size_t> widths;
  for (const std::string& head : heads) widths.push_back(WidthOf(head));
  for (const Row& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], WidthOf(row[i]));
  }
  const auto print = [&](const Row& row) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      line += row[i];
      if (i + 1 < row.size()) line.append(widths[i] - WidthOf(row[i]) + 2, ' ');
    }
    out << line << '\n';
  };
  print(heads);
  for (const Row& row : rows) print(row);
}

}  // namespace dynamo::ctl
