// Times in arguments, as the millisecond at which a value ends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "commands/option_parser.h"
#include "service/call.h"

namespace beachdb::service {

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
// Consumes and returns the next option if it is EX, PX, EXAT or PXAT. The four belong to `group`.
std::optional<ExpiryOption> TakeExpiryOption(OptionParser& options, OptionParser::Group& group);
// Argument i, which must be above 0.
Result<std::uint64_t> ParseExpiry(const Call& call, std::size_t i, TimeForm form);
// Stores the value of argument 1 with another expiry time, where 0 means never. A time in the past
// deletes the key and counts it as expired.
Status ChangeExpiry(Call& call, const Value& value, std::uint64_t expires_at_ms);

}  // namespace beachdb::service
