// Counts the outcomes of the corruption cases, and prints the summary line that scripts/soak
// reads.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "tests/engine/damage/judge.h"

namespace beachdb {

class Tally {
 public:
  // Runs one case. The corruption must be detected, unless `why_harmless` or Damage::older is not
  // null and allows the outcome. Any other outcome fails the test, and the first few failures are
  // printed.
  void Try(const Sample& sample, const Damage& damage, const char* why_harmless);

  // Prints "PROOF <name> cases=.. detected=.. harmless=.. older=.. wrong=.. per_second=.. <more>".
  void Print(const std::string& name, const std::string& more = "") const;

  std::uint64_t cases() const { return cases_; }
  std::uint64_t count(Outcome outcome) const {
    return outcomes_[static_cast<std::size_t>(outcome)];
  }

 private:
  std::uint64_t cases_ = 0;
  std::array<std::uint64_t, 4> outcomes_{};
  std::map<std::string, std::uint64_t> reasons_;  // number of harmless cases for each reason
  std::uint64_t shown_ = 0;                       // failures so far; only the first are printed
  std::uint64_t started_nanos_ = SystemNanos();

  static std::uint64_t SystemNanos();
};

}  // namespace beachdb
