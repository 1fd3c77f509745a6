#include "archive/restore/time_text.h"

#include <time.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

constexpr std::int64_t kSecondsUntilYear10000 = 253'402'300'800;

struct ParsedTime {
  std::int64_t ms = 0;
  bool has_zone = true;  // If it is false, `ms` assumes UTC.
};

// Removes a fraction of a second from `text`, if it starts with one, and returns its milliseconds.
int TakeFraction(std::string_view& text) {
  if (!text.starts_with('.') && !text.starts_with(',')) return 0;
  const std::size_t end = std::min(text.find_first_not_of("0123456789", 1), text.size());
  if (end == 1) return 0;
  std::string digits(text.substr(1, end - 1));
  digits.resize(3, '0');
  text.remove_prefix(end);
  return ParseNumber<int>(digits).value_or(0);
}

std::optional<ParsedTime> ParseUnixTime(std::string_view text) {
  const std::optional<std::uint64_t> seconds = TakeLeadingNumber<std::uint64_t>(text);
  const int ms = TakeFraction(text);
  if (!seconds || *seconds > static_cast<std::uint64_t>(kSecondsUntilYear10000) || !text.empty())
    return std::nullopt;
  return ParsedTime{static_cast<std::int64_t>(*seconds) * 1000 + ms};
}

// Removes a date and a time of day from `text`, and returns their seconds since 1970 in UTC.
// strptime tolerates missing digits and days such as February 30, so the result must format to the
// same text.
std::optional<std::int64_t> TakeDateAndTime(std::string_view& text, const char* format) {
  tm fields = {};
  if (strptime(std::string(text).c_str(), format, &fields) == nullptr) return std::nullopt;
  const std::int64_t seconds = timegm(&fields);  // This call also normalizes the fields.
  std::array<char, 32> buffer = {};
  const std::string_view again(buffer.data(),
                               strftime(buffer.data(), buffer.size(), format, &fields));
  if (!text.starts_with(again)) return std::nullopt;
  text.remove_prefix(again.size());
  return seconds;
}

// Returns the seconds by which a zone such as "Z", " UTC", "+01" or " -03:30" is ahead of UTC.
std::optional<std::int64_t> ParseZone(const std::string& zone) {
  constexpr std::int64_t kSecondsPerDay = 86'400;
  if (zone == " UTC") return 0;
  tm fields = {};
  // strptime also tolerates an offset that is cut short after its colon, or exceeds a day.
  if (strptime(zone.c_str(), "%z", &fields) != zone.c_str() + zone.size() || zone.ends_with(':') ||
      std::abs(fields.tm_gmtoff) >= kSecondsPerDay)
    return std::nullopt;
  return fields.tm_gmtoff;
}

std::optional<ParsedTime> ParseCalendarTime(std::string_view text) {
  for (const std::string format : {"%FT%T", "%F %T", "%FT%R", "%F %R"}) {
    const std::optional<std::int64_t> seconds = TakeDateAndTime(text, format.c_str());
    if (!seconds) continue;
    const std::int64_t ms = *seconds * 1000 + (format.ends_with("%T") ? TakeFraction(text) : 0);
    if (text.empty()) return ParsedTime{.ms = ms, .has_zone = false};
    const std::optional<std::int64_t> offset = ParseZone(std::string(text));
    return offset ? std::optional(ParsedTime{ms - *offset * 1000}) : std::nullopt;
  }
  return std::nullopt;
}

// Returns the seconds by which this machine's zone is ahead of UTC when its clocks show the time
// that `ms` is in UTC.
std::int64_t LocalOffsetSeconds(std::int64_t ms) {
  const auto seconds = static_cast<time_t>(ms / 1000);
  tm shown = {};
  gmtime_r(&seconds, &shown);
  shown.tm_isdst = -1;
  return seconds - mktime(&shown);
}

// A time without a zone may come from this machine's clock, or from a log in UTC.
Status CheckLocalTimeIsUtc(std::string_view text, std::int64_t ms) {
  const std::int64_t minutes = LocalOffsetSeconds(ms) / 60;
  if (minutes == 0) return OkStatus();
  const std::string in_utc = TimeText(static_cast<std::uint64_t>(ms));
  return Error(
      Code::kInvalidArgument,
      fmt::format("\"{}\" has no zone, and this machine is not in UTC: write "
                  "{}{}{:02}:{:02} for its local time, or {} for UTC",
                  EscapeBytes(text), in_utc.substr(0, in_utc.size() - 1), minutes < 0 ? '-' : '+',
                  std::abs(minutes) / 60, std::abs(minutes) % 60, in_utc));
}

}  // namespace

Result<std::uint64_t> ParseTimeText(std::string_view text) {
  const std::optional<ParsedTime> time =
      text.starts_with('@') ? ParseUnixTime(text.substr(1)) : ParseCalendarTime(text);
  if (time && time->ms >= 0 && time->ms < kSecondsUntilYear10000 * 1000) {
    if (!time->has_zone) RETURN_IF_ERROR(CheckLocalTimeIsUtc(text, time->ms));
    return static_cast<std::uint64_t>(time->ms);
  }
  if (const std::optional<ParsedTime> meant = ParseUnixTime(text)) {
    return Error(Code::kInvalidArgument,
                 fmt::format("\"{0}\" is only a number: write @{0} if it is the Unix time of {1}, "
                             "or else write 2026-01-31T09:30:00Z",
                             text, TimeText(static_cast<std::uint64_t>(meant->ms))));
  }
  return Error(Code::kInvalidArgument,
               fmt::format("\"{}\" is not a time in an accepted form, between 1970 and 9999: write "
                           "2026-01-31T09:30:00Z, "
                           "2026-01-31T10:30:00.250+01:00, \"2026-01-31 09:30:00 UTC\" or "
                           "@1769851800 (in seconds), and give a zone other than UTC as an offset",
                           EscapeBytes(text)));
}

}  // namespace beachdb::archive
