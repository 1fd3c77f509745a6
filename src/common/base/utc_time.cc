#include "base/utc_time.h"

#include <array>
#include <ctime>

#include <fmt/format.h>

namespace beachdb {

std::string FormatUtc(const char* format, std::uint64_t time_ms) {
  const auto seconds = static_cast<std::time_t>(time_ms / 1000);
  std::tm utc = {};
  ::gmtime_r(&seconds, &utc);  // It cannot fail, because the year fits into an int.
  std::array<char, 64> text = {};
  return {text.data(), std::strftime(text.data(), text.size(), format, &utc)};
}

std::string TimeText(std::uint64_t time_ms) {
  return fmt::format("{}.{:03}Z", FormatUtc("%FT%T", time_ms), time_ms % 1000);
}

}  // namespace beachdb
