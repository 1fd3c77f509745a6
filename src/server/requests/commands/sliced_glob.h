// A glob matcher that can pause in the middle of a match, so that the thread can serve other
// connections. Matching one name can take (pattern length * name length) steps, which may be too
// long to run without a pause.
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
  // The pattern must outlive the SlicedGlob.
  explicit SlicedGlob(std::string_view pattern) : pattern_(pattern) {}

  // Returns whether `name` matches, or nullopt if the command must yield first. A later call with
  // the same name resumes the match.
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
