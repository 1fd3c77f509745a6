// Converts the time arguments of commands into absolute expiry times in milliseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "commands/option_parser.h"
#include "service/call.h"

namespace beachdb::service {

// Describes how a time argument is written: in seconds or milliseconds, and relative to now or to
// the Unix epoch.
struct TimeForm {
  std::int64_t unit_ms;
  bool from_now;
};
inline constexpr TimeForm kEx{1000, true}, kPx{1, true}, kExAt{1000, false}, kPxAt{1, false};

// An EX, PX, EXAT or PXAT option whose value has not been checked yet.
struct ExpiryOption {
  TimeForm form;
  std::size_t index;  // the argument that holds the time
};
// Consumes and returns the next option if it is EX, PX, EXAT or PXAT. These options are added to
// `group`, which makes them mutually exclusive with each other and with the group's other options.
std::optional<ExpiryOption> TakeExpiryOption(OptionParser& options, OptionParser::Group& group);
// Parses argument i, and returns the expiry time in milliseconds on the server's clock. Returns an
// error if the argument is not a positive integer, or if the time overflows.
Result<std::uint64_t> ParseExpiry(const Call& call, std::size_t i, TimeForm form);
// Rewrites the key in argument 1 with `value` and a new expiry time, where 0 means that the key
// never expires. A time in the past deletes the key and counts it as expired.
Status ChangeExpiry(Call& call, const Value& value, std::uint64_t expires_at_ms);

}  // namespace beachdb::service
