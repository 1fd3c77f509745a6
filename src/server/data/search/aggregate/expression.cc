#include "search/aggregate/expression.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"

namespace beachdb::search::aggregate {
namespace {

struct BinaryOperator {
  std::string_view symbol;
  int precedence;
};
// A symbol precedes its prefixes.
constexpr BinaryOperator kBinaryOperators[] = {
    {"||", 1}, {"&&", 2}, {"==", 3}, {"!=", 3}, {"<=", 4}, {">=", 4}, {"<", 4},
    {">", 4},  {"+", 5},  {"-", 5},  {"*", 6},  {"/", 6},  {"%", 6},  {"^", 7}};

bool IsDigit(char byte) { return byte >= '0' && byte <= '9'; }

bool IsNameByte(char byte) {
  return IsDigit(byte) || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
         byte == '_' || static_cast<unsigned char>(byte) >= 0x80;
}

}  // namespace

class Expression::Parser {
 public:
  Parser(std::string_view text, Scope& scope) : text_(text), rest_(text), scope_(scope) {}

  Result<Expression> ParseAll() {
    RETURN_IF_ERROR(ParseOperators(0, 0));
    if (!rest_.empty()) return Expected("an operator");
    return std::move(expression_);
  }

 private:
  // Parses an operand, and the following operators of at least this precedence.
  Status ParseOperators(int precedence_min, int depth) {
    RETURN_IF_ERROR(ParseOperand(depth));
    for (;;) {
      SkipSpace();
      const auto* const found = std::ranges::find_if(
          kBinaryOperators, [&](const auto& each) { return rest_.starts_with(each.symbol); });
      if (found == std::end(kBinaryOperators) || found->precedence < precedence_min)
        return OkStatus();
      rest_.remove_prefix(found->symbol.size());
      if (found->symbol == "||" || found->symbol == "&&") {
        RETURN_IF_ERROR(ParseLogical(*found, depth));
        continue;
      }
      RETURN_IF_ERROR(found->symbol == "^" ? ParseOperators(found->precedence, depth + 1)
                                           : ParseOperators(found->precedence + 1, depth));
      EmitCall(*FindFunction(found->symbol), 2);
    }
  }

  // Parses the right operand of "||" or "&&", which is skipped if the left one decides.
  Status ParseLogical(const BinaryOperator& logical, int depth) {
    const bool is_or = logical.symbol == "||";
    const Operation decide = is_or ? Operation::kJumpIf : Operation::kJumpUnless;
    const std::size_t after_left = Emit({decide});
    RETURN_IF_ERROR(ParseOperators(logical.precedence + 1, depth));
    const std::size_t after_right = Emit({decide});
    EmitLiteral(Value::Boolean(!is_or));
    const std::size_t to_end = Emit({Operation::kJump});
    Land(after_left);
    Land(after_right);
    EmitLiteral(Value::Boolean(is_or));
    Land(to_end);
    return OkStatus();
  }

  Status ParseOperand(int depth) {
    if (depth > kDepthMax) {
      return Error(Code::kInvalidArgument, "the expression is nested more than " +
                                               std::to_string(kDepthMax) +
                                               " levels deep: divide it among several steps");
    }
    for (const auto& [symbol, function] : {std::pair{"!", "!"}, {"-", "-"}, {"+", "to_number"}}) {
      if (!Take(symbol)) continue;
      RETURN_IF_ERROR(ParseOperand(depth + 1));
      EmitCall(*FindFunction(function), 1);
      return OkStatus();
    }
    if (Take("(")) return ParseUntil(")", depth + 1);
    if (rest_.starts_with('@')) return ParseProperty(Operation::kProperty);
    if (rest_.starts_with('\'') || rest_.starts_with('"')) return ParseString();
    if (!rest_.empty() && (IsDigit(rest_[0]) || rest_[0] == '.')) return ParseDigits();
    if (Take("$")) {
      ASSIGN_OR_RETURN(const std::string name, ParseName("the name of a parameter"));
      Emit({Operation::kParameter, scope_.FindParameter(name)});
      return OkStatus();
    }
    ASSIGN_OR_RETURN(const std::string name, ParseName("an operand"));
    if (Take("(")) return ParseCall(protocol::Lower(name), depth + 1);
    const bool is_null = protocol::Is(name, "null");
    if (!is_null && !protocol::Is(name, "inf")) {
      return Error(Code::kInvalidArgument, "Unknown symbol '" + EscapeBytes(name) +
                                               "': put @ before a property, and quote a string");
    }
    EmitLiteral(is_null ? Value::Null() : Value::Number(std::numeric_limits<double>::infinity()));
    return OkStatus();
  }

  // Parses an expression and the symbol that must follow it.
  Status ParseUntil(std::string_view symbol, int depth) {
    RETURN_IF_ERROR(ParseOperators(0, depth));
    return Require(symbol);
  }

  // Parses the rest of a call after its "(".
  Status ParseCall(const std::string& name, int depth) {
    if (name == "case") return ParseCase(depth);
    if (name == "exists") {
      RETURN_IF_ERROR(ParseProperty(Operation::kExists));
      return Require(")");
    }
    // An escaped name can spell an operator.
    const Function* const function = IsNameByte(name[0]) ? FindFunction(name) : nullptr;
    if (function == nullptr)
      return Error(Code::kInvalidArgument,
                   "the function '" + EscapeBytes(name) + "' is not supported");
    std::uint32_t count = 0;
    for (; !Take(")"); ++count) {
      if (count > 0 && !Take(",")) return Expected("',' or ')'");
      RETURN_IF_ERROR(ParseOperators(0, depth));
    }
    if (count < function->operands_min || count > function->operands_max) {
      std::string wanted = std::to_string(function->operands_min);
      if (function->operands_max > function->operands_min)
        wanted += " to " + std::to_string(function->operands_max);
      return Error(Code::kInvalidArgument, "wrong number of arguments for the function '" + name +
                                               "': it takes " + wanted + ", but has " +
                                               std::to_string(count));
    }
    EmitCall(*function, count);
    return OkStatus();
  }

  Status ParseCase(int depth) {
    RETURN_IF_ERROR(ParseUntil(",", depth));
    const std::size_t to_otherwise = Emit({Operation::kJumpUnless});
    RETURN_IF_ERROR(ParseUntil(",", depth));
    const std::size_t to_end = Emit({Operation::kJump});
    Land(to_otherwise);
    RETURN_IF_ERROR(ParseUntil(")", depth));
    Land(to_end);
    return OkStatus();
  }

  Status ParseProperty(Operation operation) {
    RETURN_IF_ERROR(Require("@"));
    ASSIGN_OR_RETURN(std::string name, ParseName("the name of a property"));
    ASSIGN_OR_RETURN(const Slot slot, scope_.FindProperty(name));
    Emit({operation, slot, Value::Literal(std::move(name))});
    return OkStatus();
  }

  Result<std::string> ParseName(std::string_view expected) {
    std::string name;
    while (!rest_.empty() && (IsNameByte(rest_[0]) || rest_[0] == '\\')) name += TakeByte();
    if (name.empty()) return Expected(expected);
    return name;
  }

  Status ParseString() {
    const char quote = TakeByte();
    std::string text;
    while (!rest_.starts_with(quote)) {
      if (rest_.empty()) return Expected("the closing quote");
      text += TakeByte();
    }
    rest_.remove_prefix(1);
    EmitLiteral(Value::Literal(std::move(text)));
    return OkStatus();
  }

  Status ParseDigits() {
    const std::optional<double> number = TakeLeadingNumber<double>(rest_);
    if (!number) return Expected("a number in the range of a double");
    EmitLiteral(Value::Number(*number));
    return OkStatus();
  }

  // Takes one byte, which a backslash escapes unless it is a letter or a digit.
  // REQUIRES: !rest_.empty().
  char TakeByte() {
    if (rest_[0] == '\\' && rest_.size() > 1 && (!IsNameByte(rest_[1]) || rest_[1] == '_'))
      rest_.remove_prefix(1);
    const char byte = rest_[0];
    rest_.remove_prefix(1);
    return byte;
  }

  void SkipSpace() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n"), rest_.size()));
  }

  bool Take(std::string_view symbol) {
    SkipSpace();
    if (!rest_.starts_with(symbol)) return false;
    rest_.remove_prefix(symbol.size());
    return true;
  }

  Status Require(std::string_view symbol) {
    return Take(symbol) ? OkStatus() : Expected("'" + std::string(symbol) + "'");
  }

  Error Expected(std::string_view what) const {
    return {Code::kInvalidArgument,
            "Syntax error at offset " + std::to_string(text_.size() - rest_.size()) +
                " of the expression '" + EscapeBytes(text_) + "': expected " + std::string(what)};
  }

  // Returns the position of the instruction.
  std::size_t Emit(Instruction instruction) {
    expression_.code_.push_back(std::move(instruction));
    return expression_.code_.size() - 1;
  }
  void EmitLiteral(Value literal) { Emit({Operation::kLiteral, 0, std::move(literal)}); }
  void EmitCall(const Function& function, std::uint32_t operands) {
    Emit({Operation::kCall, operands, {}, &function});
  }
  // Makes an earlier jump continue at the next instruction.
  void Land(std::size_t jump) {
    expression_.code_[jump].number = static_cast<std::uint32_t>(expression_.code_.size());
  }

  const std::string_view text_;
  std::string_view rest_;
  Scope& scope_;
  Expression expression_;
};

Result<Expression> Expression::Parse(std::string_view text, Scope& scope) {
  return Parser(text, scope).ParseAll();
}

Result<Value> Expression::Evaluate(const Values& row, const Values& parameters,
                                   Meter& meter) const {
  RETURN_IF_ERROR(meter.Spend(kValueWork * code_.size()));
  Values stack;
  for (std::size_t next = 0; next < code_.size();) {
    const auto& [operation, number, literal, function] = code_[next++];
    switch (operation) {
      case Operation::kLiteral:
        stack.push_back(literal);
        break;
      case Operation::kProperty:
        if (row[number].kind() == Value::Kind::kMissing) {
          return Error(Code::kInvalidArgument,
                       "Could not find the value for a parameter name, consider using EXISTS if "
                       "applicable for " +
                           EscapeBytes(literal.text()));
        }
        stack.push_back(row[number]);
        break;
      case Operation::kExists:
        stack.push_back(Value::Boolean(!row[number].is_absent()));
        break;
      case Operation::kParameter:
        stack.push_back(parameters[number]);
        break;
      case Operation::kCall: {
        const Operands operands = Operands(stack).last(number);
        for (const Value& operand : operands) RETURN_IF_ERROR(meter.Spend(operand.work()));
        ASSIGN_OR_RETURN(Value result, function->call(operands, meter));
        stack.resize(stack.size() - number);
        stack.push_back(std::move(result));
        break;
      }
      case Operation::kJump:
        next = number;
        break;
      case Operation::kJumpUnless:
      case Operation::kJumpIf:
        if (stack.back().IsTrue() == (operation == Operation::kJumpIf)) next = number;
        stack.pop_back();
        break;
    }
  }
  return std::move(stack.back());
}

}  // namespace beachdb::search::aggregate
