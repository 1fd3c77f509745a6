// The union, intersection and difference of sets and sorted sets. A set counts as a sorted set
// whose scores are all 1.
#pragma once

#include <cstdint>
#include <vector>

#include "commands/member_pool.h"
#include "service/call.h"
#include "types/collection.h"

namespace beachdb::service::algebra {

enum class Operation : std::uint8_t { kUnion, kIntersection, kDifference };
// kCount ignores the scores, and adds up the weights of the operands that have the member.
enum class Aggregate : std::uint8_t { kSum, kMin, kMax, kCount };

struct Operand {
  std::uint64_t size() const { return collection.metadata.count; }

  types::Collection collection;  // a set or a sorted set
  double weight = 1;
};

struct Expression {
  Operation operation = Operation::kUnion;
  std::vector<Operand> operands = {};  // at least one
  Aggregate aggregate = Aggregate::kSum;
};

// Adds the collection to the operands, and counts its memory.
Status AddOperand(Expression& expression, types::Collection collection);
// Orders the operands of a union or intersection by their sizes. An intersection walks the smallest
// operand. Redis adds the scores of a union in this order too, and the order affects their
// rounding.
void SortOperands(Expression& expression);

// Returns a lower bound of the size of the result, from the sizes of the operands.
std::uint64_t MinimumSize(const Expression& expression);
// Adds the members of the result to an empty pool, in the order in which the operands have them.
Status Evaluate(Call& call, Expression& expression, MemberPool& result);
// Returns the size of an intersection, but at most `limit` unless that is 0.
Result<std::uint64_t> CountIntersection(Call& call, Expression& expression, std::uint64_t limit);

}  // namespace beachdb::service::algebra
