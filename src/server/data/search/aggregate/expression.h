// An expression of APPLY or FILTER. It is compiled for a stack machine, so only its parser is
// recursive, and a long chain of operators has no depth.
//
//   expression = operand (operator operand)*
//   operator   = from the weakest: "||"; "&&"; "==" "!="; "<" "<=" ">" ">="; "+" "-";
//                "*" "/" "%"; "^", which alone binds from the right
//   operand    = ("!" | "-" | "+") operand | "(" expression ")" | name "(" expressions ")"
//              | number | quoted string | "@" name | "$" name | "NULL" | "inf"
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "search/aggregate/functions.h"
#include "search/aggregate/meter.h"
#include "search/aggregate/value.h"

namespace beachdb::search::aggregate {

// Resolves the names in an expression, without their "@" or "$".
class Scope {
 public:
  virtual Result<Slot> FindProperty(std::string_view name) = 0;
  // Returns the position of a parameter among those that Evaluate gets.
  virtual Slot FindParameter(std::string_view name) = 0;

 protected:
  Scope() = default;
  Scope(const Scope&) = default;
  Scope& operator=(const Scope&) = default;
  ~Scope() = default;
};

class Expression {
 public:
  static constexpr int kDepthMax = 64;

  // Returns kInvalidArgument if the text is malformed, is nested too deeply, or calls an unknown
  // function.
  static Result<Expression> Parse(std::string_view text, Scope& scope);

  // Returns the value for a row, which is never missing. Returns kInvalidArgument if the expression
  // reads a missing value, or if an operand is unsuitable.
  Result<Value> Evaluate(const Values& row, const Values& parameters, Meter& meter) const;

 private:
  class Parser;

  enum class Operation : std::uint8_t {
    kLiteral,     // pushes `literal`
    kProperty,    // pushes the value in slot `number`, whose name is `literal`
    kExists,      // pushes whether slot `number` has a value
    kParameter,   // pushes parameter `number`
    kCall,        // replaces `number` operands with the result of `function`
    kJump,        // continues at instruction `number`
    kJumpUnless,  // pops a value, and jumps unless it is true
    kJumpIf,      // pops a value, and jumps if it is true
  };
  struct Instruction {
    Operation operation;
    std::uint32_t number = 0;
    Value literal = {};
    const Function* function = nullptr;
  };

  std::vector<Instruction> code_;
};

}  // namespace beachdb::search::aggregate
