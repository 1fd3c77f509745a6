#include "commands/set_algebra.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <span>
#include <utility>

#include "base/try.h"
#include "service/limits/write_limit.h"
#include "types/member_records.h"
#include "types/set/set.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service::algebra {
namespace {

double ZeroIfNaN(double score) { return std::isnan(score) ? 0 : score; }

// REQUIRES: `total` is not NaN.
double Combine(Aggregate aggregate, double total, double score) {
  if (aggregate == Aggregate::kSum || aggregate == Aggregate::kCount)
    return ZeroIfNaN(total + score);
  return aggregate == Aggregate::kMin ? std::min(total, score) : std::max(total, score);
}

// Reads an operand of either type, and multiplies its scores by its weight.
class OperandReader {
 public:
  OperandReader(Operand& operand, Aggregate aggregate)
      : weight_(operand.weight),
        ignores_scores_(aggregate == Aggregate::kCount),
        sorted_(operand.collection) {
    if (operand.collection.metadata.type == types::Type::kSet) set_.emplace(operand.collection);
  }

  Status Visit(const types::ScoreVisitor& visit) {
    if (set_) return set_->Visit([&](std::string_view member) { return visit(member, weight_); });
    return sorted_.Visit(
        [&](std::string_view member, double score) { return visit(member, Weighted(score)); });
  }

  Result<std::optional<double>> Score(std::string_view member) const {
    if (set_) {
      ASSIGN_OR_RETURN(const bool contains, set_->Contains(member));
      return contains ? std::optional(weight_) : std::nullopt;
    }
    ASSIGN_OR_RETURN(const std::optional<double> score, sorted_.Score(member));
    return score ? std::optional(Weighted(*score)) : std::nullopt;
  }

 private:
  double Weighted(double score) const { return ignores_scores_ ? weight_ : score * weight_; }

  const double weight_;
  const bool ignores_scores_;
  types::SortedSet sorted_;  // unused if the operand is a set
  std::optional<types::Set> set_;
};

// Finds the members of the first operand that all other operands have, or for a difference, that no
// other operand has. This is a hash join in batches: it reads a batch of the first operand into
// memory, and then either scans each other operand or looks the candidates up in it.
class FirstOperandFilter {
 public:
  FirstOperandFilter(Call& call, Expression& expression)
      : call_(call), expression_(expression), batch_(call.records()) {}

  // Visits the result. The first batch has at most `batch_size` members, and later batches grow, so
  // that a visitor that stops early does not pay for a large batch.
  Status Run(std::uint64_t batch_size, const types::ScoreVisitor& visit) {
    constexpr std::uint64_t kGrowth = 4;
    const std::uint64_t bytes_max = call_.service.settings.client_memory / 16;
    bool wants_more = true;
    OperandReader first(expression_.operands.front(), expression_.aggregate);
    RETURN_IF_ERROR(first.Visit([&](std::string_view member, double score) -> Result<bool> {
      RETURN_IF_ERROR(batch_.Append(member, ZeroIfNaN(score)));
      if (batch_.size() < batch_size && batch_.bytes() < bytes_max) return true;
      batch_size = kGrowth * batch_.size();
      ASSIGN_OR_RETURN(wants_more, FinishBatch(visit));
      return wants_more;
    }));
    if (wants_more) RETURN_IF_ERROR(FinishBatch(visit));
    return OkStatus();
  }

 private:
  bool is_difference() const { return expression_.operation == Operation::kDifference; }
  bool IsCandidate(std::size_t position) const { return matches_[position] == wanted_matches_; }

  // Visits the members of the batch that belong to the result, and returns whether to continue.
  Result<bool> FinishBatch(const types::ScoreVisitor& visit) {
    if (batch_.size() > matches_.size())
      RETURN_IF_ERROR(call_.records().Hold((batch_.size() - matches_.size()) * sizeof matches_[0]));
    matches_.assign(batch_.size(), 0);
    wanted_matches_ = 0;
    candidates_ = batch_.size();
    for (Operand& other : std::span(expression_.operands).subspan(1))
      if (candidates_ > 0) RETURN_IF_ERROR(Match(other));
    bool wants_more = true;
    for (std::size_t i = 0; i < batch_.size() && wants_more; ++i) {
      if (!IsCandidate(i)) continue;
      ASSIGN_OR_RETURN(wants_more, visit(batch_.members()[i].name, batch_.score(i)));
    }
    batch_.Clear();
    return wants_more;
  }

  Status Match(Operand& other) {
    // A lookup costs about as much as this many steps of a scan.
    constexpr std::uint64_t kStepsPerLookup = 8;
    OperandReader reader(other, expression_.aggregate);
    found_ = 0;
    const bool scans =
        !other.collection.has_body() || other.size() <= kStepsPerLookup * candidates_;
    RETURN_IF_ERROR(scans ? MatchByScan(reader) : MatchByLookups(other.collection, reader));
    candidates_ = is_difference() ? candidates_ - found_ : found_;
    if (!is_difference()) ++wanted_matches_;
    return OkStatus();
  }

  Status MatchByScan(OperandReader& other) {
    return other.Visit([&](std::string_view member, double score) -> Result<bool> {
      ASSIGN_OR_RETURN(const std::optional<std::size_t> position, batch_.Find(member));
      if (position && IsCandidate(*position)) NoteMatch(*position, score);
      return found_ < candidates_;
    });
  }

  Status MatchByLookups(const types::Collection& collection, const OperandReader& other) {
    RETURN_IF_ERROR(call_.Spend(batch_.size()));
    std::array<std::size_t, types::Records::kPrefetchMax> positions = {};
    std::array<std::string_view, types::Records::kPrefetchMax> names;
    auto member = batch_.members().begin();
    for (std::size_t next = 0; next < batch_.size();) {
      std::size_t count = 0;
      for (; next < batch_.size() && count < names.size(); ++next, ++member) {
        if (!IsCandidate(next)) continue;
        positions[count] = next;
        names[count++] = member->name;
      }
      if (count > 1) types::PrefetchMembers(collection, {names.data(), count});
      for (std::size_t i = 0; i < count; ++i) {
        RETURN_IF_ERROR(call_.Spend(MemberPool::kMemberWork + names[i].size()));
        ASSIGN_OR_RETURN(const std::optional<double> score, other.Score(names[i]));
        if (score) NoteMatch(positions[i], *score);
      }
    }
    return OkStatus();
  }

  void NoteMatch(std::size_t position, double score) {
    ++matches_[position];
    ++found_;
    batch_.score(position) = Combine(expression_.aggregate, batch_.score(position), score);
  }

  Call& call_;
  Expression& expression_;
  MemberPool batch_;
  // The number of other operands in which each member of the batch was found. A member is still a
  // candidate for the result if that number is wanted_matches_.
  std::vector<std::uint32_t> matches_;
  std::uint32_t wanted_matches_ = 0;
  std::size_t candidates_ = 0;
  std::size_t found_ = 0;  // the number of candidates that the current operand has
};

Status CollectUnion(Expression& expression, MemberPool& result) {
  for (Operand& operand : expression.operands) {
    const bool is_first = result.size() == 0;
    const auto add = [&](std::string_view member, double weighted) -> Result<bool> {
      const double score = ZeroIfNaN(weighted);
      std::optional<std::size_t> position;
      if (!is_first) {
        ASSIGN_OR_RETURN(position, result.Find(member));
      }
      if (position) {
        result.score(*position) = Combine(expression.aggregate, result.score(*position), score);
      } else {
        RETURN_IF_ERROR(result.Append(member, score));
      }
      return true;
    };
    RETURN_IF_ERROR(OperandReader(operand, expression.aggregate).Visit(add));
  }
  return OkStatus();
}

// Refuses an expression whose operands are too large to be read.
Status CheckCostOfReading(Call& call, const Expression& expression) {
  const std::vector<Operand>& operands = expression.operands;
  // The first operand is always read, and its members are then matched with the second one.
  const std::size_t read_operands = expression.operation == Operation::kUnion
                                        ? operands.size()
                                        : std::min<std::size_t>(operands.size(), 2);
  MinimumCost cost;
  for (const Operand& operand : std::span(operands).first(read_operands)) {
    const std::uint64_t members = expression.operation == Operation::kUnion
                                      ? operand.size()
                                      : std::min(operand.size(), operands.front().size());
    if (operand.collection.has_body()) cost.reads += members;
    cost.other_work += members * MemberPool::kMemberWork;
  }
  return CheckCost(call, cost);
}

}  // namespace

Status AddOperand(Expression& expression, types::Collection collection) {
  // A vector that grows or is sorted needs additional space for a while.
  RETURN_IF_ERROR(
      collection.records().Hold(3 * sizeof(Operand) + collection.metadata.payload.size()));
  expression.operands.push_back({std::move(collection)});
  return OkStatus();
}

void SortOperands(Expression& expression) {
  std::stable_sort(expression.operands.begin(), expression.operands.end(),
                   [](const Operand& a, const Operand& b) { return a.size() < b.size(); });
}

std::uint64_t MinimumSize(const Expression& expression) {
  std::uint64_t size = expression.operands.front().size();
  for (const Operand& other : std::span(expression.operands).subspan(1)) {
    if (expression.operation == Operation::kIntersection) return 0;
    size = expression.operation == Operation::kUnion ? std::max(size, other.size())
                                                     : size - std::min(size, other.size());
  }
  return size;
}

Status Evaluate(Call& call, Expression& expression, MemberPool& result) {
  RETURN_IF_ERROR(CheckCostOfReading(call, expression));
  if (expression.operation == Operation::kUnion) return CollectUnion(expression, result);
  return FirstOperandFilter(call, expression)
      .Run(UINT64_MAX, [&](std::string_view member, double score) -> Result<bool> {
        RETURN_IF_ERROR(result.Append(member, score));
        return true;
      });
}

Result<std::uint64_t> CountIntersection(Call& call, Expression& expression, std::uint64_t limit) {
  if (limit == 0) {
    RETURN_IF_ERROR(CheckCostOfReading(call, expression));
    limit = UINT64_MAX;
  }
  std::uint64_t count = 0;
  RETURN_IF_ERROR(FirstOperandFilter(call, expression).Run(limit, [&](std::string_view, double) {
    return ++count < limit;
  }));
  return count;
}

}  // namespace beachdb::service::algebra
