#include "node/protocol/error_text.h"

#include <fmt/format.h>

#include <charconv>

#include "common/base/error_phrases.h"

namespace dynamo {
namespace {

constexpr std::string_view kConditionTerms[] = {"match_found", "modified", "notfound"};

// Removes the prefix from the text, if the text has it.
bool Take(std::string_view prefix, std::string_view& text) {
  const bool found = text.starts_with(prefix);
  if (found) text.remove_prefix(prefix.size());
  return found;
}

// Removes a number, followed by `then`, from the start of `text`.
std::optional<uint32_t> TakeNumber(std::string_view& text, char then) {
  uint32_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end == text.data() + text.size() || *end != then) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()) + 1);
  return number;
}

std::any DetailIn(Errc code, std::string_view text) {
  using Which = QuorumShortfall::Which;
  for (const Which which : {Which::kR, Which::kPR, Which::kW, Which::kPW, Which::kDW, Which::kNodeConfirms}) {
    if (!Take(fmt::format("{{{}{}", Name(which), phrase::kUnsatisfiedTerm), text)) continue;
    const auto want = TakeNumber(text, ',');
    const auto got = want ? TakeNumber(text, '}') : std::nullopt;
    return got ? QuorumShortfall{which, *want, *got} : std::any();
  }
  if (Take("{n_val_violation,", text)) {
    const auto n = TakeNumber(text, '}');
    return n ? NViolation{*n} : std::any();
  }
  if (Take("No bucket-type named '", text)) return UnknownBucketType{std::string(text.substr(0, text.size() - 1))};
  for (size_t i = 0; code == Errc::kConflict && i < std::size(kConditionTerms); ++i) {
    if (text.starts_with(kConditionTerms[i])) return static_cast<FailedCondition>(i);
  }
  return {};
}

}  // namespace

std::optional<std::string> TermOf(const Error& error) {
  if (const auto* shortfall = error.As<QuorumShortfall>())
    return fmt::format("{{{}{}{},{}}}", Name(shortfall->which), phrase::kUnsatisfiedTerm, shortfall->want,
                       shortfall->got);
  if (const auto* violation = error.As<NViolation>()) return fmt::format("{{n_val_violation,{}}}", violation->n);
  if (const auto* condition = error.As<FailedCondition>())
    return std::string(kConditionTerms[static_cast<size_t>(*condition)]);
  return error.code == Errc::kTimeout ? std::optional("timeout") : std::nullopt;
}

std::string_view TextOf(Effect effect) {
  if (effect == Effect::kUnstated) return "";
  return effect == Effect::kNone ? "; nothing was written" : "; the write may still take effect";
}

std::string FullText(const Error& error) {
  const std::optional<std::string> term = TermOf(error);
  const std::string_view separator = !term ? "" : term->ends_with('}') ? " " : ": ";
  return fmt::format("{}{}{}{}", term.value_or(""), separator, error.message, TextOf(error.effect));
}

Error ErrorOfText(Errc code, std::string_view text) {
  Error error{code, {}};
  for (const Effect effect : {Effect::kNone, Effect::kPossible}) {
    if (!text.ends_with(TextOf(effect))) continue;
    error.effect = effect;
    text.remove_suffix(TextOf(effect).size());
  }
  error.detail = DetailIn(code, text);
  if (const std::optional<std::string> term = TermOf(error); term && Take(*term, text)) {
    Take(":", text);
    Take(" ", text);
  }
  error.message = text;
  return error;
}

}  // namespace dynamo
