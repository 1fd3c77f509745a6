#include "archive/restore/time_text.h"

#include <time.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>

#include <fmt/format.h>

#include "archive/text_object.h"
#include "base/strings.h"

namespace beachdb::archive {
namespace {

constexpr std::int64_t kSecondsUntilYear10000 = 253'402'300'800;
constexpr std::string_view kDecimalDigits = "0123456789";

// Returns whether `text` matches `form`, in which "9" is any digit and "?" is any character.
bool HasForm(std::string_view text, std::string_view form) {
  return std::equal(text.begin(), text.end(), form.begin(), form.end(), [](char c, char wanted) {
    return wanted == '9' ? c >= '0' && c <= '9' : wanted == '?' || c == wanted;
  });
}

int DigitsAt(std::string_view text, std::size_t offset, std::size_t count) {
  int number = 0;
  for (const char c : text.substr(offset, count)) number = number * 10 + (c - '0');
  return number;
}

// Removes and returns the digits at the start of `text`.
std::string_view TakeDigits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of(kDecimalDigits));
  text.remove_prefix(digits.size());
  return digits;
}

// Removes a fraction of a second from `text`, if it starts with one, and returns its milliseconds.
int TakeFraction(std::string_view& text) {
  if (!HasForm(text.substr(0, 2), ".9")) return 0;
  text.remove_prefix(1);
  return DigitsAt(std::string(TakeDigits(text)) + "00", 0, 3);
}

// Returns the seconds by which a zone is ahead of UTC.
std::optional<int> ParseZone(std::string_view zone) {
  if (zone.empty() || zone == "Z" || zone == "z") return 0;
  if (!HasForm(zone, "+99:99") && !HasForm(zone, "-99:99")) return std::nullopt;
  const int hours = DigitsAt(zone, 1, 2);
  const int minutes = DigitsAt(zone, 4, 2);
  if (hours > 23 || minutes > 59) return std::nullopt;
  return (zone.front() == '+' ? 60 : -60) * (hours * 60 + minutes);
}

std::optional<std::int64_t> ParseUnixTime(std::string_view text) {
  const std::optional<std::uint64_t> seconds = ParsePlainNumber(TakeDigits(text));
  const int ms = TakeFraction(text);
  if (!seconds || *seconds > static_cast<std::uint64_t>(kSecondsUntilYear10000) || !text.empty())
    return std::nullopt;
  return static_cast<std::int64_t>(*seconds) * 1000 + ms;
}

std::optional<std::int64_t> ParseCalendarTime(std::string_view text) {
  constexpr std::string_view kForm = "9999-99-99?99:99:99";
  if (!HasForm(text.substr(0, kForm.size()), kForm)) return std::nullopt;
  if (text[10] != 'T' && text[10] != 't' && text[10] != ' ') return std::nullopt;
  const std::chrono::year_month_day date(
      std::chrono::year(DigitsAt(text, 0, 4)),
      std::chrono::month(static_cast<unsigned>(DigitsAt(text, 5, 2))),
      std::chrono::day(static_cast<unsigned>(DigitsAt(text, 8, 2))));
  const std::int64_t hour = DigitsAt(text, 11, 2);
  const std::int64_t minute = DigitsAt(text, 14, 2);
  const std::int64_t second = DigitsAt(text, 17, 2);
  text.remove_prefix(kForm.size());
  const int ms = TakeFraction(text);
  const std::optional<int> zone = ParseZone(text);
  if (!date.ok() || hour > 23 || minute > 59 || second > 59 || !zone) return std::nullopt;
  const std::chrono::sys_days midnight = date;
  const std::int64_t days = midnight.time_since_epoch().count();
  return (((days * 24 + hour) * 60 + minute) * 60 + second - *zone) * 1000 + ms;
}

}  // namespace

std::string TimeText(std::uint64_t ms) {
  const auto seconds = static_cast<time_t>(ms / 1000);
  tm utc = {};
  gmtime_r(&seconds, &utc);  // It cannot fail, because the year fits into an int.
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", utc.tm_year + 1900,
                     utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec, ms % 1000);
}

Result<std::uint64_t> ParseTimeText(std::string_view text) {
  const std::optional<std::int64_t> ms =
      text.starts_with('@') ? ParseUnixTime(text.substr(1)) : ParseCalendarTime(text);
  if (ms && *ms >= 0 && *ms < kSecondsUntilYear10000 * 1000) return static_cast<std::uint64_t>(*ms);
  return Error(
      Code::kInvalidArgument,
      fmt::format("\"{}\" is not a time between 1970 and 9999: write 2026-01-31T09:30:00Z, "
                  "2026-01-31T10:30:00.250+01:00, \"2026-01-31 09:30:00\" (in UTC) or "
                  "@1769851800 (in seconds)",
                  EscapeBytes(text)));
}

}  // namespace beachdb::archive
