// Matches names against a pattern within a command's slices. One match can take the product of the
// two lengths in steps, so it can span several slices.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/words.h"
#include "service/call.h"

namespace beachdb::service {

class SlicedGlob {
 public:
  // The pattern must outlive it.
  explicit SlicedGlob(std::string_view pattern) : pattern_(pattern) {}

  // Returns whether `name` matches, or nullopt if the slice is over. A later call with the same
  // name continues the match.
  std::optional<bool> Matches(Call& call, std::string_view name) {
    if (!matcher_ || name != name_) {
      name_ = name;
      matcher_.emplace(pattern_, name_);
    }
    do {
      std::uint64_t steps = 0;
      const std::optional<bool> matches = matcher_->Advance(steps, kSliceWork / kGlobStepWork);
      call.work() += steps * kGlobStepWork;
      if (!matches) continue;
      matcher_.reset();
      return matches;
    } while (!call.ShouldYield() && !call.reply_unwanted());
    return std::nullopt;
  }

 private:
  const std::string_view pattern_;
  std::string name_;
  std::optional<protocol::GlobMatcher> matcher_;
};

}  // namespace beachdb::service
