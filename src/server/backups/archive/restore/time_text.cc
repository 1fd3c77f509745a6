#include "archive/restore/time_text.h"

#include <time.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <initializer_list>
#include <optional>

#include <fmt/format.h>

#include "archive/text_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

constexpr std::int64_t kSecondsUntilYear10000 = 253'402'300'800;
constexpr std::string_view kDecimalDigits = "0123456789";

// Returns whether `text` matches `form`, in which "9" is any digit.
bool HasForm(std::string_view text, std::string_view form) {
  return std::equal(text.begin(), text.end(), form.begin(), form.end(), [](char c, char wanted) {
    return wanted == '9' ? c >= '0' && c <= '9' : c == wanted;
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
  if (!HasForm(text.substr(0, 2), ".9") && !HasForm(text.substr(0, 2), ",9")) return 0;
  text.remove_prefix(1);
  return DigitsAt(std::string(TakeDigits(text)) + "00", 0, 3);
}

std::optional<std::int64_t> ParseUnixTime(std::string_view text) {
  const std::optional<std::uint64_t> seconds = ParsePlainNumber(TakeDigits(text));
  const int ms = TakeFraction(text);
  if (!seconds || *seconds > static_cast<std::uint64_t>(kSecondsUntilYear10000) || !text.empty())
    return std::nullopt;
  return static_cast<std::int64_t>(*seconds) * 1000 + ms;
}

// Reads the parts of a calendar time from left to right. The text must be in lower case.
class CalendarParser {
 public:
  explicit CalendarParser(std::string_view text) : text_(text) {}

  std::optional<std::int64_t> Parse() {
    const int weekday = TakeName({"mon", "tue", "wed", "thu", "fri", "sat", "sun"});
    if (weekday != 0 && !Skip(", ") && !Skip(" ")) return std::nullopt;
    if (!TakeDate() || !(Skip("t") || Skip(" ") || Skip(":")) || !TakeTimeOfDay())
      return std::nullopt;
    TakeYear();  // Git prints the year before the zone, and date prints it after the zone.
    const std::optional<int> zone = TakeZone();
    TakeYear();
    const std::chrono::year_month_day date(std::chrono::year{year_},
                                           std::chrono::month(static_cast<unsigned>(month_)),
                                           std::chrono::day(static_cast<unsigned>(day_)));
    if (!text_.empty() || !zone || !date.ok()) return std::nullopt;
    const std::chrono::sys_days midnight = date;
    if (weekday != 0 &&
        std::chrono::weekday(midnight).iso_encoding() != static_cast<unsigned>(weekday))
      return std::nullopt;
    const std::int64_t days = midnight.time_since_epoch().count();
    return (days * 24 * 60 - *zone) * 60'000 + ms_of_day_;
  }
  // Returns whether Parse has found a zone. Without one, it assumes UTC.
  bool has_zone() const { return has_zone_; }

 private:
  // Removes and returns the start of the text if it has the form, and otherwise returns nothing.
  std::string_view Take(std::string_view form) {
    const std::string_view taken = text_.substr(0, form.size());
    if (!HasForm(taken, form)) return {};
    text_.remove_prefix(form.size());
    return taken;
  }
  bool Skip(std::string_view form) { return !Take(form).empty(); }

  // Takes the first form that fits. Each form must end with its digits.
  bool TakeNumber(std::initializer_list<std::string_view> forms, int& number) {
    for (const std::string_view form : forms) {
      const std::string_view taken = Take(form);
      if (taken.empty()) continue;
      number = DigitsAt(taken, form.find('9'), form.size());
      return true;
    }
    return false;
  }

  // Returns the number of the name that follows, counted from 1, or else 0.
  int TakeName(std::initializer_list<std::string_view> names) {
    int number = 1;
    for (const std::string_view name : names) {
      if (Skip(name)) return number;
      ++number;
    }
    return 0;
  }

  bool TakeMonthName() {
    month_ = TakeName(
        {"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"});
    return month_ != 0;
  }

  void TakeYear() {
    if (year_ == 0) TakeNumber({" 9999"}, year_);
  }

  // A date in digits must start with its year, because the order of day and month varies otherwise.
  bool TakeDate() {
    if (TakeNumber({"9999"}, year_))
      return TakeNumber({"-99", "/99", "99"}, month_) && TakeNumber({"-99", "/99", "99"}, day_);
    const bool has_day = TakeMonthName()
                             ? TakeNumber({" 99", " 9", "  9"}, day_)
                             : TakeNumber({"99", "9", " 9"}, day_) &&
                                   (Skip(" ") || Skip("/") || Skip("-")) && TakeMonthName();
    TakeNumber({" 9999", ", 9999", "/9999", "-9999"}, year_);
    return has_day;
  }

  bool TakeTimeOfDay() {
    int hour = 0;
    int minute = 0;
    int second = 0;
    if (!TakeNumber({"99", "9"}, hour) || !TakeNumber({":99", "99"}, minute)) return false;
    const int ms = TakeNumber({":99", "99"}, second) ? TakeFraction(text_) : 0;
    if (const int half = TakeName({" am", " pm"}); half != 0) {
      if (hour < 1 || hour > 12) return false;
      hour = hour % 12 + (half - 1) * 12;
    }
    ms_of_day_ = ((hour * 60 + minute) * 60 + second) * 1000 + ms;
    return hour <= 23 && minute <= 59 && second <= 59;
  }

  // Returns the minutes by which the zone is ahead of UTC.
  std::optional<int> TakeZone() {
    const bool has_name = TakeName({"z", " z", "utc", " utc", "gmt", " gmt"}) != 0;
    const int sign = TakeName({"+", " +"}) != 0 ? 1 : TakeName({"-", " -"}) != 0 ? -1 : 0;
    has_zone_ = has_name || sign != 0;
    if (sign == 0) return 0;
    int hours = 0;
    int minutes = 0;
    if (!TakeNumber({"99"}, hours)) return std::nullopt;
    // In POSIX, "UTC+01" is an hour behind UTC.
    if (!TakeNumber({":99", "99"}, minutes) && has_name) return std::nullopt;
    if (hours > 23 || minutes > 59) return std::nullopt;
    SkipZoneComment();
    return sign * (hours * 60 + minutes);
  }

  // Skips what Java, JavaScript and Go print after an offset, such as " cet m=+0.5".
  void SkipZoneComment() {
    const std::string_view name = text_.substr(0, text_.find(" m="));
    const bool is_abbreviation =
        name.size() >= 4 && name.size() <= 6 && name.front() == ' ' &&
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz", 1) == std::string_view::npos;
    if (is_abbreviation || (text_.starts_with('[') && text_.ends_with(']')) ||
        (text_.starts_with(" (") && text_.ends_with(')')))
      text_ = {};
  }

  std::string_view text_;
  int year_ = 0;
  int month_ = 0;
  int day_ = 0;
  int ms_of_day_ = 0;
  bool has_zone_ = false;
};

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
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  CalendarParser calendar(lower);
  const bool is_unix_time = text.starts_with('@');
  const std::optional<std::int64_t> ms =
      is_unix_time ? ParseUnixTime(text.substr(1)) : calendar.Parse();
  if (ms && *ms >= 0 && *ms < kSecondsUntilYear10000 * 1000) {
    if (!is_unix_time && !calendar.has_zone()) RETURN_IF_ERROR(CheckLocalTimeIsUtc(text, *ms));
    return static_cast<std::uint64_t>(*ms);
  }
  return Error(
      Code::kInvalidArgument,
      fmt::format("\"{}\" is not a time between 1970 and 9999: write 2026-01-31T09:30:00Z, "
                  "2026-01-31T10:30:00.250+01:00, \"2026-01-31 09:30:00 UTC\" or "
                  "@1769851800 (in seconds), and give a zone other than UTC as an offset",
                  EscapeBytes(text)));
}

}  // namespace beachdb::archive
