#include "tools/dynamoctl/transfer/csv_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/base/text.h"

namespace dynamo::ctl {
namespace {

constexpr std::string_view kDelimiters = ",;\t|";
// Titles and remarks above the header.
constexpr int kRowsAboveMax = 50;
// The part of a table that shows its dialect.
constexpr size_t kSampleBytes = size_t{4} << 20;
// An object has at most 50 MB.
constexpr size_t kRowBytesMax = size_t{64} << 20;
constexpr size_t kReadBytesMax = size_t{1} << 20;

bool IsEmpty(const std::vector<std::string>& fields) {
  return std::ranges::all_of(fields, [](const std::string& field) { return Trimmed(field).empty(); });
}

// npos: there is none.
size_t PositionOf(std::string_view name, const std::vector<std::string>& columns) {
  const auto exact = std::ranges::find(columns, name);
  if (exact != columns.end()) return static_cast<size_t>(exact - columns.begin());
  const auto same = [name](const std::string& column) { return SameWord(column, name); };
  if (std::ranges::count_if(columns, same) != 1) return std::string::npos;
  return static_cast<size_t>(std::ranges::find_if(columns, same) - columns.begin());
}

tl::unexpected<Error> NoColumn(std::string_view name, const std::vector<std::string>& columns) {
  return Fail(Errc::kInvalidArgument,
              fmt::format("there is no column \"{}\"; the columns are: {}", name, fmt::join(columns, ", ")));
}

Status CheckNames(const std::vector<std::string>& columns) {
  for (const std::string& name : columns) {
    if (name.empty() || std::ranges::count(columns, name) == 1) continue;
    return Fail(Errc::kInvalidArgument, fmt::format("several columns have the name \"{}\"", name));
  }
  return {};
}

// Whether a blank follows each delimiter, as people type tables and programs align them.
bool IsPadded(std::string_view header, char delimiter) {
  size_t delimiters = 0, padded = 0;
  for (size_t at = 0; (at = header.find(delimiter, at)) != std::string_view::npos; ++delimiters) {
    if (header.substr(++at).starts_with(' ')) ++padded;
  }
  return delimiters > 0 && padded == delimiters;
}

// The kinds of characters in a key: digits, small letters, capitals, others.
int KindsIn(std::string_view key) {
  int kinds = 0;
  for (const char c : key) {
    kinds |= c >= '0' && c <= '9' ? 1 : c >= 'a' && c <= 'z' ? 2 : c >= 'A' && c <= 'Z' ? 4 : 8;
  }
  return kinds;
}

}  // namespace

Status CsvReader::FindHeader(std::string_view key) {
  key = Trimmed(key);
  while (text_.size() < kSampleBytes && Fill()) continue;
  if (failure_) return Fail(*failure_);
  std::vector<std::string> widest;
  std::vector<Fit> fits;
  for (const bool quotes : {true, false}) {
    for (const bool escapes : {false, true}) {
      if (options_.quotes.value_or(quotes) != quotes || options_.escapes.value_or(escapes) != escapes) continue;
      for (const char delimiter : kDelimiters) fits.push_back(Try({delimiter, quotes, escapes}, key, &widest));
    }
  }
  std::erase_if(fits, [](const Fit& fit) { return fit.columns == 0; });
  if (fits.empty() && widest.empty())
    return Fail(Errc::kInvalidArgument, "the file is empty; it needs a line of column names, and then the rows");
  if (fits.empty()) return NoColumn(key, widest);
  // Of equally good ones, the first.
  const auto wrong = [](const Fit& fit) { return std::tuple(fit.wrong_rows, -static_cast<int64_t>(fit.columns)); };
  const Fit best = *std::ranges::min_element(fits, {}, wrong);
  for (const Fit& fit : fits) {
    // Databases and jq write tables with tabs and escapes; spreadsheets write tabs, too, and C:\new as it is.
    const bool as_good = fit.dialect.delimiter == '\t' && fit.escape_line > 0 && fit.wrong_rows <= best.wrong_rows;
    if (best.dialect.escapes || !as_good) continue;
    return Fail(Errc::kInvalidArgument, fmt::format("line {}: the backslash could be a literal character or begin an "
                                                    "escape sequence such as \\n: add --escapes no or --escapes yes",
                                                    fit.escape_line));
  }
  dialect_ = best.dialect;
  if (Status found = ReadHeader(key, &widest); !found) return found;
  return CheckNames(columns_);
}

CsvReader::Fit CsvReader::Try(const Dialect& dialect, std::string_view key, std::vector<std::string>* widest) const {
  CsvReader trial(nullptr, options_);
  trial.text_ = text_;
  trial.dialect_ = dialect;
  Fit fit{dialect};
  if (!trial.ReadHeader(key, widest)) return fit;
  fit.columns = trial.columns_.size();
  trial.doubts_ = 0;
  std::vector<std::string> fields;
  for (;;) {
    const auto more = trial.Next(&fields);
    if (more && !*more) break;
    if (!more) ++fit.wrong_rows;
  }
  fit.wrong_rows += trial.short_rows_ + trial.doubts_;
  fit.escape_line = trial.escape_line_;
  return fit;
}

Status CsvReader::ReadHeader(std::string_view key, std::vector<std::string>* widest) {
  std::vector<std::string> fields;
  for (int i = 0; i < kRowsAboveMax && at_ < text_.size(); ++i) {
    const size_t begin = at_;
    size_t end = at_;
    // A title can have quotes of any kind.
    const bool good = ReadRow(&end, &fields).has_value();
    Pass(good ? end : text_.find('\n', begin) + 1);
    if (!good) continue;
    for (std::string& name : fields) name = Trimmed(name);
    if (fields.size() > widest->size()) *widest = fields;
    key_ = PositionOf(key, fields);
    if (key_ == std::string::npos) continue;
    columns_ = std::move(fields);
    dialect_.padded = IsPadded(std::string_view(text_).substr(begin, end - begin), dialect_.delimiter);
    return {};
  }
  return NoColumn(key, *widest);
}

Result<size_t> CsvReader::Find(std::string_view name) const {
  const size_t at = PositionOf(Trimmed(name), columns_);
  if (at == std::string::npos) return NoColumn(name, columns_);
  return at;
}

Result<bool> CsvReader::Next(std::vector<std::string>* fields) {
  do {
    if (at_ > kReadBytesMax) text_.erase(0, std::exchange(at_, 0));
    if (at_ == text_.size() && !Fill()) {
      if (failure_) return Fail(*failure_);
      return false;
    }
    line_ = next_line_;
    size_t end = at_;
    const Status read = ReadRow(&end, fields);
    if (failure_) return Fail(*failure_);
    if (!read && end < text_.size()) suspect_until_ = line_ + LinesUpTo(end);
    Pass(read ? end : text_.find('\n', at_) + 1);
    if (!read) return Fail(read.error());
  } while (IsEmpty(*fields));
  // Spreadsheets omit empty fields at the end of a row, or add some.
  while (fields->size() > columns_.size() && fields->back().empty()) fields->pop_back();
  if (fields->size() > columns_.size()) {
    return Wrong(fmt::format("the row has {}, but the header has {}", CountText(fields->size(), "field"),
                             CountText(columns_.size(), "column")));
  }
  if (fields->size() < columns_.size() && short_rows_++ == 0) first_short_line_ = line_;
  fields->resize(columns_.size());
  return true;
}

bool CsvReader::Fill() {
  if (lines_ == nullptr || failure_) return false;
  std::string line;
  const auto more = lines_->Next(&line);
  if (!more) {
    failure_ = more.error();
    return false;
  }
  if (!*more) return false;
  text_.append(line).append("\n");
  return true;
}

Status CsvReader::ReadRow(size_t* at, std::vector<std::string>* fields) {
  fields->clear();
  for (;; ++*at) {
    const size_t begin = dialect_.quotes ? text_.find_first_not_of(' ', *at) : *at;
    const bool quoted = dialect_.quotes && text_[begin] == '"';
    if (quoted) *at = begin;
    auto field = quoted ? ReadQuoted(at) : ReadPlain(at);
    if (!field) return Fail(field.error());
    fields->push_back(std::move(*field));
    if (text_[*at] == '\n') break;
  }
  if (!options_.quotes && HasRowsWithin(*at)) {
    return Wrong(
        fmt::format("a quoted field ends on line {}, but each line up to there looks like a row; if these lines are "
                    "one field, add --quotes yes",
                    line_ + LinesUpTo(*at)));
  }
  ++*at;
  return {};
}

Result<std::string> CsvReader::ReadPlain(size_t* at) {
  const char stops[] = {dialect_.delimiter, '\n', dialect_.escapes ? '\\' : '\n'};
  const size_t begin = *at;
  std::string field;
  bool bare_quote = false;
  for (;;) {
    const size_t stop = text_.find_first_of(std::string_view(stops, sizeof stops), *at);
    const std::string_view part = std::string_view(text_).substr(*at, stop - *at);
    bare_quote |= part.find('"') != std::string_view::npos;
    field.append(part);
    *at = stop;
    if (text_[stop] != '\\') break;
    if (Status read = ReadEscape(at, &field); !read) return Fail(read.error());
  }
  const std::string_view raw = std::string_view(text_).substr(begin, *at - begin);
  if (bare_quote && dialect_.quotes && line_ <= suspect_until_) {
    return Wrong("there is a quote within a field, which may belong to the preceding malformed row");
  }
  if (IsDoubtful(raw, bare_quote, *at + 1 == text_.size())) ++doubts_;
  if (dialect_.padded) field = Trimmed(field);
  return field;
}

bool CsvReader::IsDoubtful(std::string_view raw, bool bare_quote, bool last) const {
  // \N is NULL in databases.
  if (!dialect_.escapes && raw == "\\N") return true;
  // A quote needs an escape only where others can be around a field.
  if (dialect_.quotes != dialect_.escapes && raw.find("\\\"") != std::string_view::npos) return true;
  if (dialect_.quotes) return dialect_.escapes && bare_quote;
  // At the end of a table that was cut off, a quote is not closed.
  return raw.size() > 1 && raw.starts_with('"') && (raw.ends_with('"') || last);
}

Result<std::string> CsvReader::ReadQuoted(size_t* at) {
  const std::string_view stops = dialect_.escapes ? "\"\\" : "\"";
  std::string field;
  for (++*at;;) {
    const size_t stop = std::min(text_.find_first_of(stops, *at), text_.size());
    field.append(text_, *at, stop - *at);
    *at = stop;
    if (stop == text_.size()) {
      if (field.size() > kRowBytesMax || !Fill()) return Wrong("a quote is not closed");
    } else if (text_[stop] == '\\') {
      if (Status read = ReadEscape(at, &field); !read) return Fail(read.error());
    } else if (!dialect_.escapes && text_[stop + 1] == '"') {
      field += '"';
      *at += 2;
    } else {
      break;
    }
  }
  *at = text_.find_first_not_of(' ', *at + 1);
  if (text_[*at] == dialect_.delimiter || text_[*at] == '\n') return field;
  return Wrong("unexpected text after the closing quote of a field; if quotes are literal characters, add --quotes no");
}

Status CsvReader::ReadEscape(size_t* at, std::string* field) {
  static constexpr std::string_view kNames = "ntr0bfvZ", kCharacters{"\n\t\r\0\b\f\v\x1a", 8};
  if (escape_line_ == 0) escape_line_ = line_;
  const char name = text_[*at + 1];
  *at += 2;
  if (const size_t known = kNames.find(name); known != std::string_view::npos) {
    *field += kCharacters[known];
  } else if (name == '\n' && *at == text_.size() && !Fill()) {
    return Wrong("the file ends with a backslash");
  } else if (name == '\n' || name == '\\' || name == '"' || name == '\'' || name == dialect_.delimiter) {
    *field += name;
  } else if (name != 'N') {
    return Wrong(fmt::format(
        "\\{} is not a valid escape sequence; if backslashes are literal characters, add --escapes no", name));
  }
  return {};
}

bool CsvReader::HasRowsWithin(size_t end) const {
  std::string_view lines = std::string_view(text_).substr(at_, end - at_);
  if (columns_.size() < 2 || lines.find('\n') == std::string_view::npos) return false;
  std::optional<int> kinds;
  for (size_t next = 0; next != std::string_view::npos; lines.remove_prefix(std::min(next + 1, lines.size()))) {
    next = lines.find('\n');
    std::string_view line = lines.substr(0, next);
    if (static_cast<size_t>(std::ranges::count(line, dialect_.delimiter)) + 1 != columns_.size()) return false;
    for (size_t i = 0; i < key_; ++i) line.remove_prefix(line.find(dialect_.delimiter) + 1);
    const int kinds_here = KindsIn(line.substr(0, line.find(dialect_.delimiter)));
    if (kinds.value_or(kinds_here) != kinds_here) return false;
    kinds = kinds_here;
  }
  return true;
}

uint64_t CsvReader::LinesUpTo(size_t end) const {
  return static_cast<uint64_t>(std::ranges::count(std::string_view(text_).substr(at_, end - at_), '\n'));
}

void CsvReader::Pass(size_t end) {
  next_line_ += LinesUpTo(end);
  at_ = end;
}

tl::unexpected<Error> CsvReader::Wrong(std::string_view what) const {
  return Fail(Errc::kInvalidArgument, fmt::format("line {}: {}", line_, what));
}

}  // namespace dynamo::ctl
