#include "json/select.h"

#include <algorithm>
#include <optional>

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
  struct Sink {
    std::vector<Match>* matches = nullptr;
    std::size_t count = 0;
    std::string_view last = {};
  };

  Selection(std::string_view document, Meter& meter) : document_(document), meter_(meter) {}

  Status Follow(Steps steps, const Match& at, Sink& sink) {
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

 private:
  using By = Selector::By;
  using Op = Expression::Op;

  Status Emit(const Match& at, Sink& sink) {
    sink.last = FirstValue(at.value);
    ++sink.count;
    RETURN_IF_ERROR(meter_.Spend(kValueWork + sink.last.size()));
    if (sink.matches == nullptr) return OkStatus();
    RETURN_IF_ERROR(MakeRoom(*sink.matches, 1, meter_));
    sink.matches->push_back({sink.last, at.depth});
    return OkStatus();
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

  Status TakeStep(Steps steps, const Match& at, Sink& sink) {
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

  Status Apply(const Selector& selector, Steps rest, const Match& at, Sink& sink) {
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
    const auto visit = [&](std::string_view /*name*/, const Match& item) -> Result<bool> {
      ASSIGN_OR_RETURN(const bool passes,
                       selector.by == By::kFilter ? Test(selector.filter, item) : true);
      if (passes) RETURN_IF_ERROR(Follow(rest, item, sink));
      return true;
    };
    if (selector.by == By::kWildcard || IsContainer(at.value)) return ForEachItem(at, visit);
    // As in Redis, a filter tests a scalar itself.
    const Result<bool> visited = visit({}, at);
    return visited.ok() ? OkStatus() : visited.error();
  }

  Status ApplyPositions(const Selector& selector, Steps rest, const Match& array, Sink& sink) {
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

  Result<Sink> Evaluate(const Expression& operand, const Match& current) {
    if (operand.op == Op::kLiteral) return Sink{.count = 1, .last = operand.literal};
    Sink sink;
    RETURN_IF_ERROR(
        Follow(operand.steps, operand.op == Op::kFromRoot ? Match{document_} : current, sink));
    return sink;
  }

  Result<bool> Test(const Expression& test, const Match& current) {
    RETURN_IF_ERROR(meter_.Spend(kValueWork));
    if (test.op == Op::kFromCurrent || test.op == Op::kFromRoot) {
      ASSIGN_OR_RETURN(const Sink found, Evaluate(test, current));
      return found.count != 0;
    }
    if (test.op != Op::kNot && test.op != Op::kAnd && test.op != Op::kOr)
      return Compare(test, current);
    for (const Expression& operand : test.operands) {
      ASSIGN_OR_RETURN(const bool passes, Test(operand, current));
      if (test.op == Op::kNot) return !passes;
      if (passes == (test.op == Op::kOr)) return passes;
    }
    return test.op == Op::kAnd;
  }

  // An operand that does not have exactly one value differs from everything.
  Result<bool> Compare(const Expression& test, const Match& current) {
    ASSIGN_OR_RETURN(const Sink left, Evaluate(test.operands[0], current));
    ASSIGN_OR_RETURN(const Sink right, Evaluate(test.operands[1], current));
    if (left.count != 1 || right.count != 1) return test.op == Op::kNotEqual;
    if (test.op != Op::kLess && test.op != Op::kGreater) {
      ASSIGN_OR_RETURN(const bool equal,
                       AreEqual(left.last, right.last, Numbers::kByValue, meter_));
      if (equal || test.op == Op::kEqual || test.op == Op::kNotEqual)
        return equal != (test.op == Op::kNotEqual);
    }
    ASSIGN_OR_RETURN(const std::partial_ordering order, Order(left.last, right.last, meter_));
    return test.op == Op::kLess || test.op == Op::kLessOrEqual ? std::is_lt(order)
                                                               : std::is_gt(order);
  }

  const std::string_view document_;
  Meter& meter_;
  std::size_t recursion_ = 0;
};

}  // namespace

Result<std::vector<Match>> Select(std::span<const Step> steps, std::string_view document,
                                  Meter& meter) {
  if (steps.empty()) return std::vector<Match>{{document}};
  std::vector<Match> matches;
  Selection::Sink sink{.matches = &matches};
  RETURN_IF_ERROR(Selection(document, meter).Follow(steps, {document}, sink));
  return matches;
}

}  // namespace beachdb::json
