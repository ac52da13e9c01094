#include "common/yaml/load.h"

#include <fmt/format.h>
#include <yaml-cpp/eventhandler.h>

#include <algorithm>
#include <array>
#include <map>
#include <sstream>
#include <utility>
#include <vector>

#include "common/base/small_file.h"

namespace dynamo {
namespace {

// Nesting depth of collections.
constexpr int kDepthMax = 32;
// Readers copy what an alias stands for. A long text or tag counts as several values.
constexpr size_t kAliasedValuesMax = 250'000, kBytesOfAValue = 64;

// The parser takes about 500 bytes for a value, and a value may take only two bytes of the file.
constexpr size_t kYamlValuesMax = 300'000;

// Whether a comment or a collection may begin after `c`.
bool IsBetweenWords(char c) { return std::string_view(" \t\n,:").find(c) != std::string_view::npos; }

// Rejects the usual input that is cheap to write but expensive to scan. Brackets in comments and inside words do not
// count as collections. DocumentOutline finds the exact depth.
Status CheckBounds(std::string_view text, const std::string& file) {
  if (text.size() > kSmallFileBytesMax) {
    return Fail(Errc::kInvalidArgument, fmt::format("{}: larger than {} bytes", file, kSmallFileBytesMax));
  }
  int line = 1, in_brackets = 0, in_dashes = 0;
  bool comment = false, indent = true, began = false;
  char before = '\n';
  for (const char c : text) {
    if (c == '\n') {
      ++line, in_dashes = 0;
      comment = false, indent = true;
    }
    comment = comment || (c == '#' && IsBetweenWords(before));
    if (!comment) {
      began = (c == '[' || c == '{') && (began || IsBetweenWords(before));
      if (began) ++in_brackets;
      if ((c == ']' || c == '}') && in_brackets > 0) --in_brackets;
      // "- - - -" and "? ? ?" nest as well.
      if (indent && c == ' ' && (before == '-' || before == '?')) ++in_dashes;
      indent = indent && std::string_view("\n -?").find(c) != std::string_view::npos;
    }
    if (std::max(in_brackets, in_dashes) > kDepthMax) {
      return Fail(Errc::kInvalidArgument, fmt::format("{}:{}: nested too deeply", file, line));
    }
    before = c;
  }
  return {};
}

// Text copied from a web page is often indented with no-break spaces, or has them after field names.
// YAML treats them as letters.
std::string WithPlainBlanks(std::string_view text) {
  constexpr std::string_view kNoBreakSpace = "\u00a0";
  std::string out;
  out.reserve(text.size());
  bool indent = true, named = false, after_name = false;
  for (size_t at = 0; at < text.size(); ++at) {
    if ((indent || after_name) && text.substr(at).starts_with(kNoBreakSpace)) {
      out += ' ';
      at += kNoBreakSpace.size() - 1;
      continue;
    }
    const char c = text[at];
    out += c;
    after_name = (c == ':' && !named) || (after_name && c == ' ');
    named = c != '\n' && (named || c == ':');
    indent = c == '\n' || (indent && (c == ' ' || c == '-'));
  }
  return out;
}

// Explains errors such as "illegal map value". Empty if no line is indented with a tab.
std::string HintAtTabs(std::string_view text) {
  int line = 1;
  for (size_t at = 0; at < text.size(); ++line) {
    const size_t word = std::min(text.find_first_not_of(" \t", at), text.size());
    if (text.substr(at, word - at).find('\t') != std::string_view::npos) {
      return fmt::format("; line {} is indented with a tab, but YAML requires spaces", line);
    }
    at = std::min(text.find('\n', word), text.size() - 1) + 1;
  }
  return "";
}

bool IsAboutAlias(std::string_view error) {
  namespace text = YAML::ErrorMsg;
  return std::ranges::any_of(std::array{text::ALIAS_NOT_FOUND, text::ANCHOR_NOT_FOUND, text::CHAR_IN_ALIAS,
                                        text::CHAR_IN_ANCHOR, text::UNKNOWN_ANCHOR},
                             [error](const char* known) { return error.starts_with(known); });
}

// Records where the latest document began. Throws YAML::ParserException as soon as a limit is exceeded.
class DocumentOutline : public YAML::EventHandler {
 public:
  YAML::Mark start;

  void OnDocumentStart(const YAML::Mark& at) override { start = at; }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& at, YAML::anchor_t anchor) override { sizes_[anchor] = Count(at, 0); }
  void OnScalar(const YAML::Mark& at, const std::string& tag, YAML::anchor_t anchor, const std::string& text) override {
    sizes_[anchor] = Count(at, tag.size() + text.size());
  }
  void OnAlias(const YAML::Mark& at, YAML::anchor_t anchor) override {
    values_ += sizes_[anchor];
    aliased_ += sizes_[anchor];
    if (aliased_ > kAliasedValuesMax)
      throw YAML::ParserException(at, fmt::format("the aliases stand for more than {} values", kAliasedValuesMax));
  }
  void OnSequenceStart(const YAML::Mark& at, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    open_.emplace_back(anchor, values_);
    if (std::ssize(open_) > kDepthMax) throw YAML::ParserException(at, "nested too deeply");
    Count(at, tag.size());
  }
  void OnMapStart(const YAML::Mark& at, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value style) override {
    OnSequenceStart(at, tag, anchor, style);
  }
  void OnSequenceEnd() override {
    sizes_[open_.back().first] = values_ - open_.back().second;
    open_.pop_back();
  }
  void OnMapEnd() override { OnSequenceEnd(); }

 private:
  // Returns as how many values a node with so many bytes counts.
  size_t Count(const YAML::Mark& at, size_t bytes) {
    const size_t values = 1 + bytes / kBytesOfAValue;
    values_ += values;
    if (values_ - aliased_ > kYamlValuesMax)
      throw YAML::ParserException(at, fmt::format("the file has more than {} values", kYamlValuesMax));
    return values;
  }

  std::map<YAML::anchor_t, size_t> sizes_;
  std::vector<std::pair<YAML::anchor_t, size_t>> open_;  // Collections, with the number of values before each.
  size_t values_ = 0, aliased_ = 0;
};

// Does not use YAML::LoadAll: on input where the parser makes no progress, such as a leading comma, it
// creates empty documents until memory runs out.
Status CheckOneDocument(const std::string& text, const std::string& file) {
  std::istringstream stream(text);
  YAML::Parser parser(stream);
  DocumentOutline outline;
  if (!parser.HandleNextDocument(outline) || !parser) return {};
  parser.HandleNextDocument(outline);
  return Fail(YamlErrorAt(file, outline.start, "a second document"));
}

}  // namespace

Error YamlErrorAt(const std::string& file, const YAML::Mark& mark, const std::string& what) {
  return {Errc::kInvalidArgument, fmt::format("{}:{}: {}", file, std::max(mark.line, 0) + 1, what)};
}

Status CheckIsNoMergeKey(const YAML::Node& key, const std::string& file) {
  if (!key.IsScalar() || key.Scalar() != "<<") return {};
  return Fail(YamlErrorAt(file, key.Mark(),
                          "the merge key << is not supported; repeat the fields, whose values may be aliases"));
}

Result<YAML::Node> LoadYaml(std::string_view bytes, const std::string& file) {
  auto text = DecodeText(bytes, file);
  if (!text) return Fail(text.error());
  *text = WithPlainBlanks(*text);
  if (Status bounds = CheckBounds(*text, file); !bounds) return Fail(std::move(bounds.error()));
  try {
    // With blanks at the end, the parser accepts a quote that is not closed, and takes all that follows for its text.
    const std::string trimmed = text->substr(0, text->find_last_not_of(" \t\r\n") + 1);
    if (Status one = CheckOneDocument(trimmed, file); !one) return Fail(std::move(one.error()));
    return YAML::Load(*text);
  } catch (const YAML::Exception& error) {
    if (error.msg == YAML::ErrorMsg::EOF_IN_SCALAR) {
      return Fail(YamlErrorAt(file, error.mark, "the file ends within quotes; a closing quote is missing"));
    }
    if (error.msg == YAML::ErrorMsg::UNKNOWN_TOKEN) {
      return Fail(YamlErrorAt(file, error.mark,
                              "a name or value begins with a character that YAML reserves, such as ` or @; remove it, "
                              "or put the text in quotes" +
                                  HintAtTabs(*text)));
    }
    if (IsAboutAlias(error.msg)) {
      return Fail(YamlErrorAt(file, error.mark,
                              "a value begins with * or &, but is no alias of an earlier anchor and no anchor; put the "
                              "text in quotes, as in \"*\""));
    }
    // After a colon the parser quotes the file, which may be a part of a password.
    return Fail(YamlErrorAt(file, error.mark, error.msg.substr(0, error.msg.find(": ")) + HintAtTabs(*text)));
  }
}

}  // namespace dynamo
