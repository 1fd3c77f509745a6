#include "tools/cli/consent.h"

#include <fmt/format.h>

#include "tools/cli/exit_code.h"

namespace beachdb::tools {

Status Consent::Ask(std::string_view harm, std::string_view remedy, Code code) {
  if (!is_given_)
    return Error(code, fmt::format("{}; {}, or add {} to accept that", harm, remedy, flag_));
  ++accepted_;
  Say("beach", fmt::format("warning: {}", harm));
  return OkStatus();
}

}  // namespace beachdb::tools
