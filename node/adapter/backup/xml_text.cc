#include "node/adapter/backup/xml_text.h"

#include <algorithm>
#include <array>
#include <boost/locale/utf.hpp>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>

namespace dynamo {
namespace {

namespace utf = boost::locale::utf;

constexpr std::array<std::pair<std::string_view, char>, 5> kNamed{
    {{"lt", '<'}, {"gt", '>'}, {"quot", '"'}, {"apos", '\''}, {"amp", '&'}}};

// Of "lt", "#39" or "#x27". nullopt: unknown.
std::optional<std::string> CharacterOf(std::string_view entity) {
  const auto named = std::ranges::find(kNamed, entity, &std::pair<std::string_view, char>::first);
  if (named != kNamed.end()) return std::string(1, named->second);
  if (!entity.starts_with('#')) return std::nullopt;
  entity.remove_prefix(1);
  const bool hexadecimal = entity.starts_with('x');
  if (hexadecimal) entity.remove_prefix(1);
  uint32_t number = 0;
  const auto [end, error] =
      std::from_chars(entity.data(), entity.data() + entity.size(), number, hexadecimal ? 16 : 10);
  if (error != std::errc() || end != entity.data() + entity.size() || !utf::is_valid_codepoint(number)) {
    return std::nullopt;
  }
  std::string character;
  utf::utf_traits<char>::encode(number, std::back_inserter(character));
  return character;
}

std::string DecodeEntities(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const size_t end = text.front() == '&' ? text.find(';') : std::string_view::npos;
    const auto character = end == std::string_view::npos ? std::nullopt : CharacterOf(text.substr(1, end - 1));
    out += character.value_or(std::string(1, text.front()));
    text.remove_prefix(character ? end + 1 : 1);
  }
  return out;
}

}  // namespace

std::vector<std::string> XmlTexts(std::string_view xml, std::string_view name) {
  const std::string begin = "<" + std::string(name) + ">", end = "</" + std::string(name) + ">";
  std::vector<std::string> texts;
  for (size_t at = xml.find(begin); at != std::string_view::npos; at = xml.find(begin, at)) {
    at += begin.size();
    const size_t to = xml.find(end, at);
    if (to == std::string_view::npos) break;
    texts.push_back(DecodeEntities(xml.substr(at, to - at)));
  }
  return texts;
}

std::string XmlText(std::string_view xml, std::string_view name) {
  std::vector<std::string> texts = XmlTexts(xml, name);
  return texts.empty() ? "" : std::move(texts.front());
}

}  // namespace dynamo
