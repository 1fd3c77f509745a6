// Decides whether a command goes on although it foresees a loss or a wrong result. Without the
// flag that gives the user's consent, the command is refused.
//
// This class is not thread-safe.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::tools {

class Consent {
 public:
  // `flag` must outlive this object.
  explicit Consent(bool is_given, std::string_view flag = "--force")
      : is_given_(is_given), flag_(flag) {}

  // Prints `harm` as a warning if the user has consented. Otherwise, returns an error with `code`
  // that names the harm, the remedy and the flag.
  Status Ask(std::string_view harm, std::string_view remedy, Code code = Code::kInvalidArgument);
  // Returns how often Ask has succeeded.
  std::uint64_t accepted() const { return accepted_; }

 private:
  bool is_given_;
  std::string_view flag_;
  std::uint64_t accepted_ = 0;
};

}  // namespace beachdb::tools
