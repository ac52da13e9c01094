#include "node/core/table/item/json_writer.h"

#include <algorithm>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/text.h"
#include "node/core/table/item/number.h"

namespace dynamo::table {
namespace {

bool NeedsEscape(char c) { return static_cast<uint8_t>(c) < 0x20 || c == '"' || c == '\\'; }

// Without a branch, so that the compiler uses vector instructions.
bool IsPlain(std::string_view text) {
  uint8_t found = 0;
  for (const char c : text) found |= static_cast<uint8_t>((static_cast<uint8_t>(c) < 0x20) + (c == '"') + (c == '\\'));
  return found == 0;
}

size_t PlainPrefixOf(std::string_view text) {
  constexpr size_t kBlock = 32;
  size_t plain = 0;
  while (plain + kBlock <= text.size() && IsPlain({text.data() + plain, kBlock})) plain += kBlock;
  while (plain < text.size() && !NeedsEscape(text[plain])) ++plain;
  return plain;
}

// Appends to a string. An item has hundreds of short pieces, for which the string's own functions take most of the
// time.
class JsonWriter {
 public:
  // `out` outlives it, and is valid again afterwards. `bytes`: about those that will be written.
  JsonWriter(std::string* out, size_t bytes) : out_(out), size_(out->size()) { out->resize(size_ + bytes); }
  ~JsonWriter() { out_->resize(size_); }
  JsonWriter(const JsonWriter&) = delete;
  JsonWriter& operator=(const JsonWriter&) = delete;

  void String(std::string_view text) {
    if (!IsPlain(text)) return StringWithEscapes(text);
    char* const at = Extend(text.size() + 2);
    at[0] = at[text.size() + 1] = '"';
    text.copy(at + 1, text.size());
  }

  void Payload(Value value) {
    if (value.type == Type::kString) return String(value.payload);
    if (value.type == Type::kNumber) return String(NumberText(value.payload));
    if (value.type == Type::kBinary) return String(Base64Encode(value.payload));
    if (value.type >= Type::kBool) return Raw(value.type == Type::kBool && value.payload.empty() ? "false" : "true");
    Raw(value.type == Type::kMap ? '{' : '[');
    const size_t first = size_;
    for (const auto& [name, element] : Elements(value)) {
      if (size_ != first) Raw(',');
      if (value.type == Type::kMap) {
        String(name);
        Raw(':');
      }
      IsDocument(value.type) ? Typed(element) : Payload(element);
    }
    Raw(value.type == Type::kMap ? '}' : ']');
  }

 private:
  void Typed(Value value) {
    Raw("{\"");
    for (const char letter : TypeName(value.type)) Raw(letter);
    Raw("\":");
    Payload(value);
    Raw('}');
  }

  void StringWithEscapes(std::string_view text) {
    Raw('"');
    for (size_t plain = 0; (plain = PlainPrefixOf(text)) < text.size(); text.remove_prefix(plain + 1)) {
      const char c = text[plain];
      Raw(text.substr(0, plain));
      Raw('\\');
      Raw(c == '\n' ? "n" : c == '"' || c == '\\' ? std::string(1, c) : "u00" + ToHex(text.substr(plain, 1)));
    }
    Raw(text);
    Raw('"');
  }

  void Raw(char c) { *Extend(1) = c; }
  void Raw(std::string_view text) { text.copy(Extend(text.size()), text.size()); }

  char* Extend(size_t bytes) {
    constexpr size_t kSpareBytes = 256;
    if (out_->size() - size_ < bytes) out_->resize(size_ + bytes + kSpareBytes);
    return out_->data() + std::exchange(size_, size_ + bytes);
  }

  std::string* out_;
  size_t size_;  // Of what is written.
};

}  // namespace

size_t MeasureJson(Value value) {
  constexpr size_t kAroundAnElement = 12, kOfAnEscape = 5;
  if (value.type == Type::kNumber) return NumberTextBytesMax(value.payload);
  if (value.type == Type::kString)
    return value.payload.size() + kOfAnEscape * static_cast<size_t>(std::ranges::count_if(
                                                    value.payload.substr(PlainPrefixOf(value.payload)), NeedsEscape));
  size_t bytes = value.type == Type::kBinary ? value.payload.size() * 4 / 3 : 0;
  for (const auto& [name, element] : Elements(value))
    bytes += kAroundAnElement + MeasureJson({Type::kString, name}) + MeasureJson(element);
  return bytes;
}

void WriteString(std::string_view text, std::string* out) { JsonWriter(out, text.size() + 2).String(text); }

void WriteItemJson(std::string_view item, std::string* out) { JsonWriter(out, item.size()).Payload(AsMap(item)); }

std::string* Next(std::string* out) {
  if (out->back() != '{' && out->back() != '[') *out += ',';
  return out;
}

std::string* Member(std::string_view name, std::string* out) {
  WriteString(name, Next(out));
  *out += ':';
  return out;
}

}  // namespace dynamo::table
