// Builds the text of INFO, which has one line for each field.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include <fmt/format.h>

namespace beachdb::service {

// Formats a size like the fields whose names end in _human.
inline std::string HumanSize(double bytes) {
  constexpr std::string_view kUnits = "BKMGTP";
  std::size_t unit = 0;
  for (; bytes >= 1024 && unit + 1 < kUnits.size(); ++unit) bytes /= 1024;
  return fmt::format("{:.{}f}{}", bytes, unit == 0 ? 0 : 2, kUnits[unit]);
}

struct InfoLines {
  void Add(std::string_view name, std::string_view value) {
    text.append(name).append(1, ':').append(value).append("\r\n");
  }
  void Add(std::string_view name, std::integral auto number) {
    const fmt::format_int digits(number);
    Add(name, {digits.data(), digits.size()});
  }
  void AddSize(std::string_view name, std::uint64_t bytes) {
    Add(name, bytes);
    text += name;
    Add("_human", HumanSize(static_cast<double>(bytes)));
  }
  // Adds fields that count what this server never does, such as forking or feeding a replica.
  void AddZeros(std::initializer_list<std::string_view> names) {
    for (const std::string_view name : names) text.append(name).append(":0\r\n");
  }

  std::string text;
};

}  // namespace beachdb::service
