#include "node/core/table/item/number.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace dynamo::table {
namespace {

constexpr char kNegative = 1, kZero = 2, kPositive = 3;
constexpr size_t kDigitsMax = 38;
constexpr int64_t kExponentMin = -129, kExponentMax = 126;

// 0.digits times ten to the exponent.
struct Decimal {
  bool negative = false;
  std::string digits;
  int64_t exponent = 0;
};

Result<Bytes> EncodeDecimal(Decimal number) {
  std::string& digits = number.digits;
  const size_t zeros = digits.find_first_not_of('0');
  if (zeros == std::string::npos) return Bytes(1, kZero);
  digits.erase(digits.find_last_not_of('0') + 1).erase(0, zeros);
  number.exponent -= static_cast<int64_t>(zeros);
  if (digits.size() > kDigitsMax)
    return Fail(Errc::kInvalidArgument, "Attempting to store more than 38 significant digits in a Number");
  if (number.exponent > kExponentMax)
    return Fail(Errc::kInvalidArgument,
                "Number overflow. Attempting to store a number with magnitude larger than supported range");
  if (number.exponent < kExponentMin)
    return Fail(Errc::kInvalidArgument,
                "Number underflow. Attempting to store a number with magnitude smaller than supported range");
  Bytes encoded(1, number.negative ? kNegative : kPositive);
  const auto append = [&](int64_t byte) { encoded += static_cast<char>(number.negative ? ~byte : byte); };
  append(number.exponent - kExponentMin);
  digits += '0';
  for (size_t i = 0; i + 1 < digits.size(); i += 2) append(1 + 10 * (digits[i] - '0') + (digits[i + 1] - '0'));
  append(0);
  return encoded;
}

// These three are for a number other than zero.
uint8_t MagnitudeByte(std::string_view encoded, size_t place) {
  return static_cast<uint8_t>(encoded[0] == kNegative ? ~encoded[place] : encoded[place]);
}
int64_t ExponentOf(std::string_view encoded) { return MagnitudeByte(encoded, 1) + kExponentMin; }
int DigitPairAt(std::string_view encoded, size_t place) { return (MagnitudeByte(encoded, place) + 99) % 100; }

Decimal DecimalOf(std::string_view encoded) {
  Decimal number;
  if (encoded.size() < 4) return number;
  number.negative = encoded[0] == kNegative;
  number.exponent = ExponentOf(encoded);
  for (size_t i = 2; i + 1 < encoded.size(); ++i) {
    const int pair = DigitPairAt(encoded, i);
    number.digits += static_cast<char>('0' + pair / 10);
    number.digits += static_cast<char>('0' + pair % 10);
  }
  if (number.digits.ends_with('0')) number.digits.pop_back();
  return number;
}

Result<Bytes> SumOf(Decimal a, Decimal b) {
  const int64_t exponent = std::max(a.exponent, b.exponent) + 1;
  for (Decimal* number : {&a, &b}) number->digits.insert(0, static_cast<size_t>(exponent - number->exponent), '0');
  const size_t length = std::max(a.digits.size(), b.digits.size());
  for (Decimal* number : {&a, &b}) number->digits.resize(length, '0');
  if (a.digits < b.digits) std::swap(a, b);
  const int sign = a.negative == b.negative ? 1 : -1;
  int carry = 0;
  for (size_t i = length; i-- > 0;) {
    const int digit = (a.digits[i] - '0') + sign * (b.digits[i] - '0') + carry;
    carry = digit < 0 ? -1 : digit / 10;
    a.digits[i] = static_cast<char>('0' + digit - 10 * carry);
  }
  a.exponent = exponent;
  return EncodeDecimal(std::move(a));
}

// True for a minus.
bool TakeSign(std::string_view* text) {
  const bool minus = text->starts_with('-');
  if (minus || text->starts_with('+')) text->remove_prefix(1);
  return minus;
}

std::string_view TakeDigits(std::string_view* text) {
  const std::string_view digits = text->substr(0, text->find_first_not_of("0123456789"));
  text->remove_prefix(digits.size());
  return digits;
}

}  // namespace

size_t LengthOfFirstNumber(std::string_view bytes) {
  if (bytes.starts_with(kZero)) return 1;
  // The exponent may be any byte.
  const size_t mark = bytes.find(bytes.starts_with(kNegative) ? '\xff' : '\0', 2);
  return mark == std::string_view::npos ? mark : mark + 1;
}

Result<Bytes> ParseNumber(std::string_view text) {
  std::string_view rest = text;
  Decimal number{TakeSign(&rest), std::string(TakeDigits(&rest))};
  number.exponent = std::ssize(number.digits);
  if (rest.starts_with('.')) {
    rest.remove_prefix(1);
    number.digits += TakeDigits(&rest);
  }
  std::optional<int32_t> power = 0;
  if (rest.starts_with('e') || rest.starts_with('E')) {
    rest.remove_prefix(1);
    const int64_t sign = TakeSign(&rest) ? -1 : 1;
    power = IntegerIn<int32_t>(TakeDigits(&rest));
    number.exponent += sign * power.value_or(0);
  }
  if (number.digits.empty() || !power || !rest.empty())
    return Fail(Errc::kInvalidArgument,
                "The parameter cannot be converted to a numeric value: " + fmt::format("{:.200}", text));
  return EncodeDecimal(std::move(number));
}

Result<Bytes> AddNumbers(std::string_view a, std::string_view b) { return SumOf(DecimalOf(a), DecimalOf(b)); }

Result<Bytes> SubtractNumbers(std::string_view a, std::string_view b) {
  Decimal opposite = DecimalOf(b);
  opposite.negative = !opposite.negative;
  return SumOf(DecimalOf(a), std::move(opposite));
}

std::string NumberText(std::string_view number) {
  auto [negative, text, exponent] = DecimalOf(number);
  if (text.empty()) return "0";
  if (exponent <= 0) {
    text.insert(0, static_cast<size_t>(-exponent), '0').insert(0, "0.");
  } else if (exponent < std::ssize(text)) {
    text.insert(static_cast<size_t>(exponent), 1, '.');
  } else {
    text.resize(static_cast<size_t>(exponent), '0');
  }
  return negative ? '-' + text : text;
}

size_t NumberTextBytesMax(std::string_view number) {
  if (number.size() < 4) return 1;
  return 2 * number.size() - 3 + static_cast<size_t>(std::abs(ExponentOf(number)));
}

size_t NumberSize(std::string_view number) {
  if (number.size() < 4) return 1;
  const bool has_half_pair = DigitPairAt(number, number.size() - 2) % 10 == 0;
  const size_t digits = 2 * (number.size() - 3) - (has_half_pair ? 1 : 0);
  return 1 + (digits + 1 + (ExponentOf(number) & 1)) / 2 + (number[0] == kNegative ? 1 : 0);
}

std::optional<uint64_t> RoundedUp(std::string_view number) {
  const std::string text = NumberText(number);
  const size_t point = text.find('.');
  const std::optional<uint64_t> whole = IntegerIn<uint64_t>(text.substr(0, point));
  if (!whole || *whole == UINT64_MAX) return std::nullopt;
  return *whole + (point == std::string::npos ? 0 : 1);
}

}  // namespace dynamo::table
