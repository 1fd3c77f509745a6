#include "protocol/double_text.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>

namespace beachdb::protocol {
namespace {

// Writes a finite number, and returns the end of the text.
char* WriteShortest(char* out, char* limit, double number) {
  char* const end = std::to_chars(out, limit, number, std::chars_format::scientific).ptr;
  char* const first_digit = out + (number < 0 ? 1 : 0);
  char* const letter_e = std::find(first_digit, end, 'e');
  int exponent = 0;
  std::from_chars(letter_e + (letter_e[1] == '+' ? 2 : 1), end, exponent);
  std::array<char, 17> digits = {};
  const auto count =
      static_cast<int>(std::remove_copy(first_digit, letter_e, digits.data(), '.') - digits.data());
  const int decimals = count - 1 - exponent;
  if (decimals <= 0 ? decimals < -7 : decimals > 6 && std::abs(exponent) > 3)
    return std::to_chars(letter_e + 2, limit, std::abs(exponent)).ptr;  // without a leading zero
  out = first_digit;
  if (decimals <= 0) return std::fill_n(std::copy_n(digits.data(), count, out), -decimals, '0');
  const int whole_digits = std::max(exponent + 1, 0);
  out = whole_digits > 0 ? std::copy_n(digits.data(), whole_digits, out) : std::fill_n(out, 1, '0');
  *out++ = '.';
  out = std::fill_n(out, std::max(-exponent - 1, 0), '0');
  return std::copy_n(digits.data() + whole_digits, count - whole_digits, out);
}

}  // namespace

DoubleText::DoubleText(double number) {
  constexpr double kLargestPlainInteger = 0x1p62;
  char* const out = text_.data();
  char* const limit = out + text_.size();
  const char* end = nullptr;
  if (!std::isfinite(number) || (number == 0 && std::signbit(number))) {
    end = std::to_chars(out, limit, number).ptr;
  } else if (std::abs(number) <= kLargestPlainInteger && number == std::trunc(number)) {
    end = std::to_chars(out, limit, static_cast<std::int64_t>(number)).ptr;
  } else {
    end = WriteShortest(out, limit, number);
  }
  size_ = static_cast<std::size_t>(end - out);
}

}  // namespace beachdb::protocol
