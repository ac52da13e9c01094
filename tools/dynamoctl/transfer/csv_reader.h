// Reads tables of text, as spreadsheets, databases and people write them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "tools/dynamoctl/transfer/line_reader.h"

namespace dynamo::ctl {

// What the user knows about a table; otherwise its first part shows it.
struct CsvOptions {
  std::optional<bool> quotes;   // Fields can be within quotes; false: a quote is a character like any other.
  std::optional<bool> escapes;  // A backslash begins an escape, such as \" or \n; false: quotes are doubled.
};

// CSV (RFC 4180) with commas, semicolons, tabs or bars between the fields, and its dialects with \" or without quoted
// fields. The dialect is the one in which the first part of the table has the fewest wrong rows. Empty rows, and all
// that is above the header, are skipped. If each comma of the header has a blank after it, blanks around fields are
// removed.
class CsvReader {
 public:
  // `lines` outlives this.
  explicit CsvReader(LineReader* lines, CsvOptions options = {}) : lines_(lines), options_(options) {}

  // Finds the dialect and the header: the first row that has the column `key`. kInvalidArgument: there is none (the
  // message has the columns that there are), two columns have the same name, or backslashes are ambiguous.
  Status FindHeader(std::string_view key);
  const std::vector<std::string>& columns() const { return columns_; }
  // The position of a column, in any letter case unless several differ in it only. kInvalidArgument: there is none.
  Result<size_t> Find(std::string_view name) const;

  // Reads the next row, with a field for each column; false: there is none. Unless failed(), an error means that the
  // row is wrong, and the next call goes on with the line after its first one.
  Result<bool> Next(std::vector<std::string>* fields);
  // Whether a line could not be read, which ends the table.
  bool failed() const { return failure_.has_value(); }
  uint64_t line() const { return line_; }  // The first of the last row.

  // Rows with fewer fields than columns, since some spreadsheets omit empty ones at the end.
  uint64_t short_rows() const { return short_rows_; }
  uint64_t first_short_line() const { return first_short_line_; }

 private:
  struct Dialect {
    char delimiter = ',';
    bool quotes = true, escapes = false;
    bool padded = false;  // Blanks around fields are layout.
  };
  // How well a dialect fits the first part of the table.
  struct Fit {
    Dialect dialect;
    size_t columns = 0;  // 0: there is no such header.
    uint64_t wrong_rows = 0, escape_line = 0;
  };

  Fit Try(const Dialect& dialect, std::string_view key, std::vector<std::string>* widest) const;
  Status ReadHeader(std::string_view key, std::vector<std::string>* widest);
  // Appends the next line to the text. False: there is none.
  bool Fill();
  // Reads the row at `*at`, which is behind it then.
  Status ReadRow(size_t* at, std::vector<std::string>* fields);
  // Read a field up to the delimiter or line end at `*at`.
  Result<std::string> ReadPlain(size_t* at);
  // Whether a program would hardly write a field so in this dialect. `last`: the text ends after it.
  bool IsDoubtful(std::string_view raw, bool bare_quote, bool last) const;
  Result<std::string> ReadQuoted(size_t* at);
  Status ReadEscape(size_t* at, std::string* field);
  // Whether the text up to `end` has several lines, each of which looks like a row of its own.
  bool HasRowsWithin(size_t end) const;
  uint64_t LinesUpTo(size_t end) const;  // From at_.
  void Pass(size_t end);
  tl::unexpected<Error> Wrong(std::string_view what) const;

  LineReader* lines_;
  CsvOptions options_;
  Dialect dialect_;
  std::vector<std::string> columns_;
  size_t key_ = 0;
  std::string text_;  // Lines, each with a \n.
  size_t at_ = 0;     // Of the first line that is not read yet.
  uint64_t next_line_ = 1, line_ = 0;
  uint64_t suspect_until_ = 0;    // Up to this line, a field of a wrong row could go on.
  std::optional<Error> failure_;  // Why there are no more lines.
  uint64_t short_rows_ = 0, first_short_line_ = 0;
  uint64_t doubts_ = 0;       // Doubtful fields.
  uint64_t escape_line_ = 0;  // Of the first escape.
};

}  // namespace dynamo::ctl
