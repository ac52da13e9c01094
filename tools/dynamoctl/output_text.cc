#include "tools/dynamoctl/output_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ostream>
#include <utility>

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

// The bytes of the character at the start of valid UTF-8 if a terminal would obey it, or else 0.
size_t ControlBytesAt(std::string_view text) {
  // C0, DEL and C1; the marks of direction; separators, embeddings and overrides; isolates.
  constexpr std::pair<std::string_view, std::string_view> kControls[] = {
      {{"\0", 1}, "\x1f"},
      {"\x7f", "\x7f"},
      {"\xc2\x80", "\xc2\x9f"},
      {"\xd8\x9c", "\xd8\x9c"},
      {"\xe2\x80\x8e", "\xe2\x80\x8f"},
      {"\xe2\x80\xa8", "\xe2\x80\xae"},   // NOLINT(misc-misleading-bidirectional)
      {"\xe2\x81\xa6", "\xe2\x81\xa9"}};  // NOLINT(misc-misleading-bidirectional)
  if (text.front() >= ' ' && text.front() <= '~') return 0;
  for (const auto& [first, last] : kControls) {
    if (const std::string_view head = text.substr(0, first.size()); first <= head && head <= last) return head.size();
  }
  return 0;
}

enum class TextKind : uint8_t { kName, kMessage };

void AppendText(std::string_view text, TextKind kind, std::string* out) {
  while (!text.empty()) {
    size_t escaped = ControlBytesAt(text);
    if (kind == TextKind::kName && text.starts_with('\\')) escaped = 1;
    if (kind == TextKind::kMessage && text.starts_with("\n  ")) escaped = 0;
    if (escaped == 0) *out += text.front();
    for (const char c : text.substr(0, escaped)) *out += Escaped(c);
    text.remove_prefix(std::max<size_t>(escaped, 1));
  }
}

std::string EscapedText(std::string_view text, TextKind kind) {
  std::string out;
  while (!text.empty()) {
    const size_t valid = std::min(FindInvalidUtf8(text), text.size());
    AppendText(text.substr(0, valid), kind, &out);
    if (valid < text.size()) out += Escaped(text[valid]);
    text.remove_prefix(std::min(valid + 1, text.size()));
  }
  return out;
}

// Characters, not bytes.
size_t WidthOf(std::string_view text) {
  return static_cast<size_t>(std::ranges::count_if(text, [](char c) { return (c & 0xC0) != 0x80; }));
}

}  // namespace

std::string LineText(std::string_view name) { return EscapedText(name, TextKind::kName); }

std::string LineText(const ObjectName& name) {
  const ObjectName given = GivenName(name);
  return fmt::format("{}/{}/{}", LineText(given.type), LineText(given.bucket), LineText(given.key));
}

std::string MessageText(std::string_view message) { return EscapedText(message, TextKind::kMessage); }

void PrintMessage(std::ostream& err, std::string_view message) { err << "dynamoctl: " << MessageText(message) << '\n'; }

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
