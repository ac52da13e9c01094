#include "tools/dynamoctl/transfer/row_import.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "tools/dynamoctl/redis_keys.h"
#include "tools/dynamoctl/transfer/export_format.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// A request can add as many elements to a set.
constexpr size_t kElementsMax = 10'000;

// Finds rows with the key of an earlier row, of which only one is kept.
class RepeatedKeys {
 public:
  void Add(const std::string& key, const std::string& value, uint64_t line) {
    if (rows_.size() == kRowsMax) return;
    const std::hash<std::string> hash;
    const auto [earlier, is_new] = rows_.try_emplace(hash(key), Entry{line, hash(value)});
    if (is_new || earlier->second.value_hash == hash(value)) return;
    if (count_++ == 0) first_ = fmt::format("line {} repeats the key of line {}", line, earlier->second.line);
  }
  void ReportTo(Importer& importer, bool may_have_siblings) const {
    if (count_ == 0) return;
    importer.Report(
        fmt::format("{} the same key as an earlier row; for example, {}. Only one row per key is kept: choose another "
                    "column with --key{}.",
                    CountText(count_, "row has", "rows have"), first_,
                    may_have_siblings ? ", or keep all as siblings with --existing add" : ""));
  }

 private:
  static constexpr size_t kRowsMax = size_t{1} << 20;  // Those of the largest sheets.
  struct Entry {
    uint64_t line = 0;
    size_t value_hash = 0;
  };

  std::unordered_map<size_t, Entry> rows_;  // tidy: lookup only
  uint64_t count_ = 0;
  std::string first_;
};

// Finds keys that the author of a table has hardly meant as they are. Their rows are imported all the same.
class DoubtfulKeys {
 public:
  void Add(const std::string& key, uint64_t line) {
    const std::string_view word = Trimmed(key);
    if (word.size() != key.size() && padded_++ == 0) first_padded_line_ = line;
    const bool is_total = SameWord(word, "total") || SameWord(word, "grand total") || SameWord(word, "sum");
    total_line_ = is_total ? line : 0;
  }
  void ReportTo(Importer& importer) const {
    if (padded_ > 0) {
      importer.Report(fmt::format("{} white space around the key (first on line {}), which became part of the key.",
                                  CountText(padded_, "row has", "rows have"), first_padded_line_));
    }
    if (total_line_ > 0) {
      importer.Report(fmt::format(
          "Line {} looks like a row of totals, but was imported like the others; if it is one, delete its key.",
          total_line_));
    }
  }

 private:
  uint64_t padded_ = 0, first_padded_line_ = 0;
  uint64_t total_line_ = 0;  // Of the last row; 0: it is an ordinary one.
};

// Removes an element of 'milk', 'it''s', 12} from the front. nullopt: malformed.
std::optional<std::string> TakeElement(std::string_view* rest) {
  std::string element;
  const bool quoted = rest->starts_with('\'');
  do {
    if (quoted) rest->remove_prefix(1);
    const size_t end = quoted ? rest->find('\'') : rest->find_first_not_of("0123456789abcdefABCDEF.:-");
    if (end == std::string_view::npos || (!quoted && end == 0)) return std::nullopt;
    element += rest->substr(0, end);
    rest->remove_prefix(end + (quoted ? 1 : 0));
    if (quoted && rest->starts_with('\'')) element += '\'';
  } while (quoted && rest->starts_with('\''));
  return element;
}

// The text itself, or those of {'milk', 'eggs'}, as Cassandra writes sets.
json::array ElementsOf(const std::string& text) {
  json::array elements;
  std::string_view rest = text;
  if (!rest.starts_with('{')) return {json::string(text)};
  do {
    rest.remove_prefix(elements.empty() ? 1 : 2);
    auto element = TakeElement(&rest);
    if (!element) return {json::string(text)};
    elements.emplace_back(std::move(*element));
  } while (rest.starts_with(", "));
  return rest == "}" ? elements : json::array{json::string(text)};
}

// Makes objects, counters and sets of rows.
class RowImport {
 public:
  RowImport(const TableArguments& arguments, const CsvReader& table, size_t key, std::optional<size_t> value,
            Importer& importer)
      : arguments_(arguments), table_(table), key_(key), value_(value), importer_(importer) {}

  // The error is the one that has ended the import.
  Status Add(const std::vector<std::string>& fields) {
    const std::string where = fmt::format("line {}", table_.line());
    const auto empty = [&](size_t column) {
      return importer_.AddFailure(
          where, fmt::format("the column \"{}\" is empty; fill it in, or remove the line", table_.columns()[column]));
    };
    if (fields[key_].empty()) return empty(key_);
    const std::string& text = value_ ? fields[*value_] : fields[key_];
    if (!arguments_.datatype.empty() && text.empty()) return empty(*value_);
    doubtful_.Add(fields[key_], table_.line());
    if (arguments_.datatype.ends_with("set")) return AddElements(where, fields[key_], text);
    StoredObject object;
    object.name.key = fields[key_];
    object.datatype = arguments_.datatype;
    std::string data = text;
    if (arguments_.datatype.empty()) {
      object.siblings.push_back(ValueOf(fields));
      data = object.siblings.front().data;
    } else {
      const std::string_view digits = Trimmed(text);
      int64_t number = 0;
      const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
      if (error != std::errc() || end != digits.data() + digits.size()) {
        return importer_.AddFailure(
            where,
            fmt::format("\"{}\" is not a whole number, which a counter requires; write it like 1234 or -7", text));
      }
      object.data = number;
    }
    if (!arguments_.siblings) repeated_.Add(object.name.key, data, table_.line());
    return importer_.Add(where, data.size(), std::move(object));
  }

  Status Finish() {
    Status state = AddSet();
    repeated_.ReportTo(importer_, arguments_.datatype.empty() && !arguments_.of_redis && !arguments_.consistent);
    doubtful_.ReportTo(importer_);
    if (has_unnamed_) importer_.Report("Values in unnamed columns were ignored.");
    if (table_.short_rows() > 0) {
      importer_.Report(
          fmt::format("{} fewer fields than the header (first on line {}); the missing fields were treated as empty.",
                      CountText(table_.short_rows(), "row has", "rows have"), table_.first_short_line()));
    }
    return state;
  }

 private:
  // The value of a column, or a JSON document of all columns but that of the key.
  Value ValueOf(const std::vector<std::string>& fields) {
    Value out;
    out.content_type = value_ ? arguments_.content_type : "application/json";
    // Commands of Redis do not write a value that has another content type.
    if (arguments_.of_redis && !arguments_.has_content_type) out.content_type = kTypeOfRedisValues;
    if (value_) {
      out.data = fields[*value_];
      return out;
    }
    json::object document;
    for (size_t i = 0; i < fields.size(); ++i) {
      const std::string& name = table_.columns()[i];
      if (i != key_ && !name.empty()) document[name] = fields[i];
      has_unnamed_ |= name.empty() && !fields[i].empty();
    }
    out.data = json::serialize(document);
    return out;
  }

  // Rows with the same key often follow each other; together they are one write.
  Status AddElements(const std::string& where, const std::string& key, const std::string& text) {
    Status state;
    if (set_.name.key != key || set_.data.as_array().size() >= kElementsMax) {
      state = AddSet();
      set_.name.key = key;
      set_.datatype = arguments_.datatype;
      set_.data = json::array();
      set_where_ = where;
      set_bytes_ = 0;
    }
    set_bytes_ += text.size();
    for (json::value& element : ElementsOf(text)) set_.data.as_array().push_back(std::move(element));
    return state;
  }

  Status AddSet() {
    if (set_.name.key.empty()) return {};
    return importer_.Add(set_where_, set_bytes_, std::exchange(set_, {}));
  }

  const TableArguments& arguments_;
  const CsvReader& table_;
  const size_t key_;
  const std::optional<size_t> value_;
  Importer& importer_;
  RepeatedKeys repeated_;
  DoubtfulKeys doubtful_;
  bool has_unnamed_ = false;
  StoredObject set_;  // Of the last rows; without a key: there is none.
  std::string set_where_;
  size_t set_bytes_ = 0;
};

}  // namespace

Status ImportRows(const TableArguments& arguments, LineReader& lines, const std::function<double()>& share,
                  Importer& importer) {
  CsvReader table(&lines, arguments.csv);
  if (Status found = table.FindHeader(arguments.key); !found) return found;
  const auto key = table.Find(arguments.key);
  if (!key) return Fail(key.error());
  std::optional<size_t> value;
  if (!arguments.value.empty()) {
    const auto column = table.Find(arguments.value);
    if (!column) return Fail(column.error());
    value = *column;
  }
  RowImport rows(arguments, table, *key, value, importer);
  std::vector<std::string> fields;
  for (;;) {
    const auto more = table.Next(&fields);
    if (more && !*more) return rows.Finish();
    if (!more && table.failed()) return Fail(more.error());
    importer.progress().Step(share());
    if (Status added = more ? rows.Add(fields) : importer.AddFailure("", more.error().message); !added) return added;
  }
}

}  // namespace dynamo::ctl
