#include "search/query/collector.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace beachdb::search {

Result<bool> CollectingMatcher::Prepare() {
  while (!is_narrowed_ && !is_collected()) {
    if (context_.ShouldYield()) return false;
    RETURN_IF_ERROR(Collect(UINT64_MAX));
  }
  return true;
}

Result<DocumentId> CollectingMatcher::Advance(DocumentId target) {
  constexpr std::uint64_t kPostingsPerTest = 8;
  Earn(kPostingsPerTest);
  RETURN_IF_ERROR(CollectEarned());
  if (is_collected()) return ids_.From(target);
  ASSIGN_OR_RETURN(const bool matches, Test(target));
  return matches ? target : target + 1;
}

Result<DocumentId> CollectingMatcher::SkipTo(DocumentId from) {
  constexpr std::uint64_t kPostingsPerSkip = 2;
  Earn(kPostingsPerSkip);
  RETURN_IF_ERROR(CollectEarned());
  return is_collected() ? ids_.From(from) : from;
}

Status CollectingMatcher::Add(DocumentId id, FieldNumber field) {
  return context_.HasExpired(id, field) ? OkStatus() : context_.Insert(ids_, id);
}

Status CollectingMatcher::CollectEarned() {
  constexpr std::uint64_t kRoundMax = 128;
  if (is_collected() || earned_ < round_) return OkStatus();
  round_ = std::min(2 * earned_, kRoundMax);
  return Collect(std::exchange(earned_, 0));
}

}  // namespace beachdb::search
