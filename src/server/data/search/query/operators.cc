// The matchers of intersections, unions, negations and optional clauses.
#include <algorithm>
#include <bit>
#include <functional>
#include <queue>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "search/query/matcher.h"

namespace beachdb::search {
namespace {

constexpr std::uint64_t kChildWork = 16;

// Returns whether one place from each sorted list can be chosen so that all are in one field and
// meet the proximity.
bool ArePlacesNear(const std::vector<std::vector<Place>>& lists, Proximity proximity) {
  const auto fits = [&](Place first, Place last) {
    return first >> 32 == last >> 32 &&
           (!proximity.slop || last - first < std::uint64_t{*proximity.slop} + lists.size());
  };
  if (std::ranges::any_of(lists, &std::vector<Place>::empty)) return false;
  std::vector<std::size_t> at(lists.size());
  if (proximity.is_in_order) {
    for (const Place first : lists.front()) {
      Place last = first;
      for (std::size_t i = 1; i < lists.size() && fits(first, last); ++i) {
        while (at[i] < lists[i].size() && lists[i][at[i]] <= last) ++at[i];
        if (at[i] == lists[i].size()) return false;
        last = lists[i][at[i]];
      }
      if (fits(first, last)) return true;
    }
    return false;
  }
  for (;;) {
    std::size_t lowest = 0;
    Place last = 0;
    for (std::size_t i = 0; i < lists.size(); ++i) {
      if (lists[i][at[i]] < lists[lowest][at[lowest]]) lowest = i;
      last = std::max(last, lists[i][at[i]]);
    }
    if (fits(lists[lowest][at[lowest]], last)) return true;
    if (++at[lowest] == lists[lowest].size()) return false;
  }
}

class ParentMatcher : public Matcher {
 public:
  ParentMatcher(QueryContext& context, std::vector<MatcherPtr> children)
      : context_(context), children_(std::move(children)) {}

  Result<bool> Prepare() override {
    for (; prepared_ < children_.size(); ++prepared_) {
      ASSIGN_OR_RETURN(const bool is_prepared, children_[prepared_]->Prepare());
      if (!is_prepared) return false;
    }
    return true;
  }

 protected:
  QueryContext& context() const { return context_; }
  const std::vector<MatcherPtr>& children() const { return children_; }

 private:
  QueryContext& context_;
  const std::vector<MatcherPtr> children_;
  std::size_t prepared_ = 0;
};

class AllMatcher final : public ParentMatcher {
 public:
  AllMatcher(QueryContext& context, std::vector<MatcherPtr> children, std::vector<Matcher*> placed,
             Proximity proximity)
      : ParentMatcher(context, std::move(children)),
        placed_(std::move(placed)),
        proximity_(proximity) {}

  Result<DocumentId> Advance(DocumentId target) override {
    if (target < bound_) return bound_;
    for (std::size_t i = 0; i < children().size(); ++i) {
      RETURN_IF_ERROR(context().Spend(kChildWork));
      ASSIGN_OR_RETURN(bound_, children()[i]->Advance(target));
      // Two common children may keep refuting each other, while a later one could skip far ahead.
      if (bound_ != target) return SkipChildrenFrom(i + 1);
    }
    if (!proximity_.applies()) return target;
    ASSIGN_OR_RETURN(const bool is_near, CheckPlaces());
    return is_near ? target : target + 1;
  }
  Result<DocumentId> SkipTo(DocumentId from) override {
    bound_ = std::max(bound_, from);
    return SkipChildrenFrom(0);
  }
  Status AddTo(Match& match) override {
    for (const MatcherPtr& child : children()) RETURN_IF_ERROR(child->AddTo(match));
    return OkStatus();
  }
  Status AppendPlaces(std::vector<Place>& out) override {
    for (Matcher* const child : placed_) RETURN_IF_ERROR(child->AppendPlaces(out));
    return OkStatus();
  }

 private:
  Result<DocumentId> SkipChildrenFrom(std::size_t first) {
    for (std::size_t i = first; i < children().size() && bound_ != kNoDocument; ++i) {
      RETURN_IF_ERROR(context().Spend(kChildWork));
      ASSIGN_OR_RETURN(bound_, children()[i]->SkipTo(bound_));
    }
    return bound_;
  }

  // The check of one document cannot pause, so its steps have a limit.
  Result<bool> CheckPlaces() {
    constexpr std::uint64_t kStepsMax = 1u << 24;
    std::vector<std::vector<Place>> lists(placed_.size());
    std::size_t places = 0;
    for (std::size_t i = 0; i < lists.size(); ++i) {
      RETURN_IF_ERROR(placed_[i]->AppendPlaces(lists[i]));
      places += lists[i].size();
      if (places * lists.size() > kStepsMax) {
        return InvalidQuery(fmt::format(
            "a phrase needs over {} comparisons in one document: use fewer or rarer words",
            kStepsMax));
      }
      RETURN_IF_ERROR(context().Hold(2 * sizeof(Place) * lists[i].size()));
      RETURN_IF_ERROR(context().Spend((kChildWork + lists.size()) * (1 + lists[i].size())));
      std::ranges::sort(lists[i]);
    }
    context().Release(2 * sizeof(Place) * places);
    return ArePlacesNear(lists, proximity_);
  }

  const std::vector<Matcher*> placed_;
  const Proximity proximity_;
  DocumentId bound_ = 0;  // No further document before this ID matches.
};

class AnyMatcher final : public ParentMatcher {
 public:
  AnyMatcher(QueryContext& context, std::vector<MatcherPtr> any, Scorer scorer)
      : ParentMatcher(context, std::move(any)), scorer_(scorer) {
    for (std::size_t i = 0; i < children().size(); ++i) waiting_.emplace(0, i);
  }

  Result<DocumentId> Advance(DocumentId target) override {
    ForgetMatched();
    while (first_bound() <= target) {
      ASSIGN_OR_RETURN(const std::size_t i, TakeFirst());
      ASSIGN_OR_RETURN(const DocumentId next, children()[i]->Advance(target));
      if (next == target) {
        matched_.push_back(i);
      } else if (next != kNoDocument) {
        waiting_.emplace(next, i);
      }
    }
    return matched_.empty() ? first_bound() : target;
  }
  Result<DocumentId> SkipTo(DocumentId from) override {
    ForgetMatched();
    while (first_bound() < from) {
      ASSIGN_OR_RETURN(const std::size_t i, TakeFirst());
      ASSIGN_OR_RETURN(const DocumentId next, children()[i]->SkipTo(from));
      if (next != kNoDocument) waiting_.emplace(next, i);
    }
    return first_bound();
  }
  // The scores are added in a fixed order, so that equal documents get equal sums. DISMAX adds only
  // the highest one.
  Status AddTo(Match& match) override {
    std::ranges::sort(matched_);
    const double before = match.score;
    for (const std::size_t i : matched_) {
      const double best = match.score;
      if (scorer_ == Scorer::kDisMax) match.score = before;
      RETURN_IF_ERROR(children()[i]->AddTo(match));
      match.score = std::max(match.score, best);
    }
    return OkStatus();
  }
  Status AppendPlaces(std::vector<Place>& out) override {
    for (const std::size_t i : matched_) RETURN_IF_ERROR(children()[i]->AppendPlaces(out));
    return OkStatus();
  }

 private:
  using Bound = std::pair<DocumentId, std::size_t>;  // The child matches nothing before this ID.

  DocumentId first_bound() const { return waiting_.empty() ? kNoDocument : waiting_.top().first; }
  void ForgetMatched() {
    for (const std::size_t i : matched_) waiting_.emplace(0, i);
    matched_.clear();
  }
  // Removes the waiting child with the lowest bound, and returns its position.
  Result<std::size_t> TakeFirst() {
    RETURN_IF_ERROR(context().Spend(kChildWork * std::bit_width(children().size())));
    const std::size_t i = waiting_.top().second;
    waiting_.pop();
    return i;
  }

  const Scorer scorer_;
  std::priority_queue<Bound, std::vector<Bound>, std::greater<>> waiting_;
  std::vector<std::size_t> matched_;
};

class NotMatcher final : public Matcher {
 public:
  explicit NotMatcher(MatcherPtr child) : child_(std::move(child)) {}

  Result<bool> Prepare() override { return child_->Prepare(); }
  Result<DocumentId> Advance(DocumentId target) override {
    ASSIGN_OR_RETURN(const DocumentId next, child_->Advance(target));
    return next == target ? target + 1 : target;
  }

 private:
  const MatcherPtr child_;
};

class OptionalMatcher final : public Matcher {
 public:
  explicit OptionalMatcher(MatcherPtr child) : child_(std::move(child)) {}

  Result<bool> Prepare() override { return child_->Prepare(); }
  Result<DocumentId> Advance(DocumentId target) override { return target; }
  Status AddTo(Match& match) override {
    ASSIGN_OR_RETURN(const DocumentId next, child_->Advance(match.id));
    return next == match.id ? child_->AddTo(match) : OkStatus();
  }

 private:
  const MatcherPtr child_;
};

}  // namespace

MatcherPtr MatchAll(QueryContext& context, std::vector<MatcherPtr> children,
                    std::vector<Matcher*> placed, Proximity proximity) {
  return std::make_unique<AllMatcher>(context, std::move(children), std::move(placed), proximity);
}

MatcherPtr MatchAny(QueryContext& context, std::vector<MatcherPtr> children, Scorer scorer) {
  return std::make_unique<AnyMatcher>(context, std::move(children), scorer);
}

MatcherPtr MatchNot(MatcherPtr child) { return std::make_unique<NotMatcher>(std::move(child)); }

MatcherPtr MatchOptionally(MatcherPtr child) {
  return std::make_unique<OptionalMatcher>(std::move(child));
}

}  // namespace beachdb::search
