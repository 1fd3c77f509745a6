#include "json/select.h"

#include <algorithm>
#include <functional>
#include <map>

#include "base/try.h"
#include "json/compare.h"
#include "json/value.h"

namespace beachdb::json {
namespace {

// While a path is followed, the `value` of a Match runs to the end of the document. The end of a
// value is found only if the value is skipped or selected.
class Selection {
 public:
  using Steps = std::span<const Step>;

  // Receives the matches of the whole path, or those of an operand in a filter.
  using Sink = std::function<Status(const Match&)>;

  Selection(std::string_view document, Meter& meter) : document_(document), meter_(meter) {}

  Result<std::vector<Match>> Collect(Steps steps) {
    std::vector<Match> matches;
    RETURN_IF_ERROR(Follow(steps, {document_}, [&](const Match& match) -> Status {
      RETURN_IF_ERROR(MakeRoom(matches, 1, meter_));
      matches.push_back(match);
      return OkStatus();
    }));
    return matches;
  }

 private:
  using By = Selector::By;
  using Op = Expression::Op;

  Status Follow(Steps steps, const Match& at, const Sink& sink) {
    // Each filter with a path from the root can descend through the whole document again.
    constexpr std::size_t kRecursionMax = 3 * kDepthMax;
    if (steps.empty()) return Emit(at, sink);
    if (recursion_ == kRecursionMax)
      return Error(Code::kInvalidArgument, "the filters of the JSON path descend too deeply");
    ++recursion_;
    Status followed = TakeStep(steps, at, sink);
    --recursion_;
    return followed;
  }

  Status Emit(const Match& at, const Sink& sink) {
    const std::string_view value = FirstValue(at.value);
    RETURN_IF_ERROR(meter_.Spend(kValueWork + value.size()));
    return sink({value, at.depth});
  }

  // Calls `visit` with the name and the start of each item, until it returns false.
  template <typename Visit>
  Status ForEachItem(const Match& container, Visit visit) {
    const bool has_names = container.value.starts_with('{');
    std::string_view rest = container.value;
    if (!IsContainer(rest) || rest.starts_with("[]") || rest.starts_with("{}")) return OkStatus();
    do {
      rest.remove_prefix(1);
      const std::string_view name = has_names ? FirstValue(rest) : std::string_view();
      if (has_names) rest.remove_prefix(std::min(name.size() + 1, rest.size()));
      ASSIGN_OR_RETURN(const bool wants_more, visit(name, Match{rest, container.depth + 1}));
      const std::size_t skipped = wants_more ? FirstValue(rest).size() : 0;
      RETURN_IF_ERROR(meter_.Spend(kValueWork + name.size() + skipped));
      if (!wants_more) break;
      rest.remove_prefix(skipped);
    } while (rest.starts_with(','));
    return OkStatus();
  }

  Status TakeStep(Steps steps, const Match& at, const Sink& sink) {
    const Step& step = steps.front();
    RETURN_IF_ERROR(meter_.Spend(kValueWork * step.selectors.size()));
    for (const Selector& selector : step.selectors)
      RETURN_IF_ERROR(Apply(selector, steps.subspan(1), at, sink));
    if (!step.is_recursive) return OkStatus();
    return ForEachItem(at, [&](std::string_view /*name*/, const Match& item) -> Result<bool> {
      if (IsContainer(item.value)) RETURN_IF_ERROR(Follow(steps, item, sink));
      return true;
    });
  }

  Status Apply(const Selector& selector, Steps rest, const Match& at, const Sink& sink) {
    if (selector.by == By::kIndex || selector.by == By::kSlice)
      return at.value.starts_with('[') ? ApplyPositions(selector, rest, at, sink) : OkStatus();
    if (selector.by == By::kName) {
      if (!at.value.starts_with('{')) return OkStatus();
      return ForEachItem(at, [&](std::string_view name, const Match& item) -> Result<bool> {
        if (name != selector.name) return true;
        RETURN_IF_ERROR(Follow(rest, item, sink));
        return false;
      });
    }
    return ForEachItem(at, [&](std::string_view /*name*/, const Match& item) -> Result<bool> {
      ASSIGN_OR_RETURN(const bool passes,
                       selector.by == By::kFilter ? Test(selector.filter, item) : true);
      if (passes) RETURN_IF_ERROR(Follow(rest, item, sink));
      return true;
    });
  }

  Status ApplyPositions(const Selector& selector, Steps rest, const Match& array,
                        const Sink& sink) {
    std::int64_t size = 0;
    if (selector.index < 0 || selector.end < 0) {
      RETURN_IF_ERROR(ForEachItem(array, [&](std::string_view, const Match&) -> Result<bool> {
        ++size;
        return true;
      }));
    }
    std::int64_t first = selector.index < 0 ? selector.index + size : selector.index;
    std::int64_t last = first;
    if (selector.by == By::kSlice) {
      first = std::max<std::int64_t>(first, 0);
      last = std::max<std::int64_t>(selector.end < 0 ? selector.end + size : selector.end, 0) - 1;
    }
    if (first < 0 || last < first) return OkStatus();
    std::int64_t position = 0;
    return ForEachItem(array, [&](std::string_view /*name*/, const Match& item) -> Result<bool> {
      if (position >= first && (position - first) % selector.stride == 0)
        RETURN_IF_ERROR(Follow(rest, item, sink));
      return position++ < last;
    });
  }

  // Returns whether `passes` holds for any value of the operand.
  template <typename Predicate>
  Result<bool> AnyValue(const Expression& operand, const Match& current, const Predicate& passes) {
    if (operand.op == Op::kLiteral) return passes(operand.literal);
    bool found = false;
    if (operand.op == Op::kFromCurrent) {
      RETURN_IF_ERROR(
          Follow(operand.steps, current, [&found, &passes](const Match& match) -> Status {
            if (found) return OkStatus();
            ASSIGN_OR_RETURN(found, passes(match.value));
            return OkStatus();
          }));
      return found;
    }
    if (!from_root_.contains(&operand)) {
      ASSIGN_OR_RETURN(from_root_[&operand], Collect(operand.steps));
    }
    for (const Match& match : from_root_[&operand]) {
      RETURN_IF_ERROR(meter_.Spend(kValueWork));
      ASSIGN_OR_RETURN(found, passes(match.value));
      if (found) break;
    }
    return found;
  }

  Result<bool> Test(const Expression& test, const Match& current) {
    RETURN_IF_ERROR(meter_.Spend(kValueWork));
    if (test.op == Op::kFromCurrent || test.op == Op::kFromRoot)
      return AnyValue(test, current, [](std::string_view) -> Result<bool> { return true; });
    if (test.op != Op::kNot && test.op != Op::kAnd && test.op != Op::kOr)
      return Compare(test, current);
    for (const Expression& operand : test.operands) {
      ASSIGN_OR_RETURN(const bool passes, Test(operand, current));
      if (test.op == Op::kNot) return !passes;
      if (passes == (test.op == Op::kOr)) return passes;
    }
    return test.op == Op::kAnd;
  }

  // As in Redis, a comparison holds if any two values of its operands fit, and != negates ==.
  Result<bool> Compare(const Expression& test, const Match& current) {
    const Op op = test.op == Op::kNotEqual ? Op::kEqual : test.op;
    ASSIGN_OR_RETURN(
        const bool holds, AnyValue(test.operands[0], current, [&](std::string_view left) {
          return AnyValue(test.operands[1], current,
                          [&](std::string_view right) { return Holds(left, op, right); });
        }));
    return holds != (test.op == Op::kNotEqual);
  }

  Result<bool> Holds(std::string_view left, Op op, std::string_view right) {
    if (op != Op::kLess && op != Op::kGreater) {
      ASSIGN_OR_RETURN(const bool equal, AreEqual(left, right, Numbers::kByValue, meter_));
      if (equal || op == Op::kEqual) return equal;
    }
    ASSIGN_OR_RETURN(const std::partial_ordering order, Order(left, right, meter_));
    return op == Op::kLess || op == Op::kLessOrEqual ? std::is_lt(order) : std::is_gt(order);
  }

  const std::string_view document_;
  Meter& meter_;
  std::size_t recursion_ = 0;
  // An operand that starts at the root has the same values for every item.
  std::map<const Expression*, std::vector<Match>> from_root_;
};

}  // namespace

Result<std::vector<Match>> Select(std::span<const Step> steps, std::string_view document,
                                  Meter& meter) {
  if (steps.empty()) return std::vector<Match>{{document}};
  return Selection(document, meter).Collect(steps);
}

}  // namespace beachdb::json
