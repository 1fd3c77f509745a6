#include "json/path.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "base/utf8.h"
#include "json/parser.h"
#include "json/value.h"

namespace beachdb::json {
namespace {

class PathParser {
 public:
  PathParser(std::string_view text, Meter& meter) : text_(text), rest_(text), meter_(meter) {}

  Result<std::vector<Step>> Run() {
    if (!IsUtf8(text_)) return Malformed("it is not valid UTF-8");
    std::vector<Step> steps;
    if (!IsLegacyPath(text_)) {
      Take("$");
    } else if (!rest_.starts_with('.') && !rest_.starts_with('[')) {
      ASSIGN_OR_RETURN(steps.emplace_back().selectors.emplace_back(), ReadBareSelector());
    }
    RETURN_IF_ERROR(ReadSteps(steps));
    if (!rest_.empty()) return Malformed("expected '.' or '['; write unusual names as ['name']");
    return steps;
  }

 private:
  using By = Selector::By;
  using Op = Expression::Op;

  Error Malformed(std::string_view why) const {
    return {Code::kInvalidArgument, fmt::format("invalid JSON path at position {}: {}",
                                                text_.size() - rest_.size() + 1, why)};
  }

  bool Take(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }
  void SkipSpace() { TakeUntil(rest_.find_first_not_of(" \t\r\n")); }
  bool TakeToken(std::string_view token) {
    SkipSpace();
    return Take(token);
  }
  std::string_view TakeUntil(std::size_t end) {
    const std::string_view taken = rest_.substr(0, end);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  Status CountPart() {
    if (++parts_ > kPathPartsMax)
      return Malformed(fmt::format("a path may have {} selectors and operands", kPathPartsMax));
    RETURN_IF_ERROR(meter_.Spend(8 * kValueWork));
    return meter_.Hold(2 * sizeof(Selector));
  }

  Status ReadSteps(std::vector<Step>& steps) {
    while (rest_.starts_with('.') || rest_.starts_with('[')) {
      Step& step = steps.emplace_back();
      step.is_recursive = Take("..");
      if (!step.is_recursive) Take(".");
      if (!Take("[")) {
        ASSIGN_OR_RETURN(step.selectors.emplace_back(), ReadBareSelector());
        continue;
      }
      do {
        ASSIGN_OR_RETURN(step.selectors.emplace_back(), ReadBracketedSelector());
      } while (TakeToken(","));
      if (!Take("]")) return Unexpected("',' or ']'");
    }
    return OkStatus();
  }

  Result<Selector> ReadBareSelector() {
    RETURN_IF_ERROR(CountPart());
    Selector selector;
    if (Take("*")) return selector;
    const std::string_view name = TakeUntil(
        rest_.find_first_of(depth_ == 0 ? ".[]()*'\" \t\r\n" : ".[]()*'\" \t\r\n,=!<>&|"));
    if (name.empty()) return Malformed("expected a name, '*' or '['");
    if (rest_.starts_with('(')) return Malformed("functions are not supported");
    selector.by = By::kName;
    selector.name = Quote(name);
    return selector;
  }

  Result<Selector> ReadBracketedSelector() {
    RETURN_IF_ERROR(CountPart());
    Selector selector;
    if (TakeToken("*")) return selector;
    if (Take("?")) {
      selector.by = By::kFilter;
      ASSIGN_OR_RETURN(selector.filter, ReadNested(&PathParser::ReadOr));
    } else if (IsAtString()) {
      selector.by = By::kName;
      ASSIGN_OR_RETURN(selector.name, ReadString());
    } else {
      const std::optional<std::int64_t> index = TakeInteger();
      selector.index = index.value_or(0);
      selector.by = TakeToken(":") ? By::kSlice : By::kIndex;
      if (selector.by == By::kIndex) {
        if (!index) return Malformed("expected a quoted name, an index, a slice, '*' or a filter");
        return selector;
      }
      selector.end = TakeInteger().value_or(INT64_MAX);
      if (TakeToken(":")) selector.stride = TakeInteger().value_or(1);
      if (selector.stride < 1) return Malformed("the step of a slice must be positive");
    }
    return selector;
  }

  // An integer beyond 64 bits is out of the range of any array, like the nearest one that fits.
  std::optional<std::int64_t> TakeInteger() {
    SkipSpace();
    std::int64_t number = rest_.starts_with('-') ? INT64_MIN : INT64_MAX;
    const char* const stop = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number).ptr;
    if (TakeUntil(static_cast<std::size_t>(stop - rest_.data())).empty()) return std::nullopt;
    return number;
  }

  bool IsAtString() const { return rest_.starts_with('"') || rest_.starts_with('\''); }

  // Reads a string in either kind of quotes, and returns it as a value.
  Result<std::string> ReadString() {
    const std::string_view quote = TakeUntil(1);
    std::string string = "\"";
    while (!Take(quote)) {
      if (rest_.empty()) return Malformed("a string has no closing quote");
      if (Take("\\'")) {
        string += '\'';
      } else if (rest_.starts_with('\\')) {
        string += TakeUntil(2);
      } else {
        AppendEscaped(string, TakeUntil(1).front());
      }
    }
    string += '"';
    return Compact(string, "a string has an invalid escape");
  }

  // Parse needs a fixed multiple of the literal's size, which Path::Parse has already counted.
  Result<std::string> Compact(std::string_view literal, std::string_view complaint) const {
    Unmetered counted;
    Result<std::string> value = Parse(literal, counted);
    if (!value.ok()) return Malformed(complaint);
    return value;
  }

  Result<Expression> ReadNested(Result<Expression> (PathParser::*read)()) {
    if (++depth_ > kFilterDepthMax)
      return Malformed(fmt::format("filters may nest {} levels deep", kFilterDepthMax));
    Result<Expression> expression = (this->*read)();
    --depth_;
    return expression;
  }

  Result<Expression> ReadList(Op op, std::string_view separator,
                              Result<Expression> (PathParser::*read)()) {
    Expression list;
    list.op = op;
    do {
      ASSIGN_OR_RETURN(list.operands.emplace_back(), (this->*read)());
    } while (TakeToken(separator));
    if (list.operands.size() == 1) return std::move(list.operands.front());
    return list;
  }
  Result<Expression> ReadOr() { return ReadList(Op::kOr, "||", &PathParser::ReadAnd); }
  Result<Expression> ReadAnd() { return ReadList(Op::kAnd, "&&", &PathParser::ReadTest); }

  Result<Expression> ReadTest() {
    static constexpr std::pair<std::string_view, Op> kComparisons[] = {
        {"==", Op::kEqual},          {"!=", Op::kNotEqual}, {"<=", Op::kLessOrEqual},
        {">=", Op::kGreaterOrEqual}, {"<", Op::kLess},      {">", Op::kGreater}};
    Expression test;
    if (TakeToken("!")) {
      RETURN_IF_ERROR(CountPart());
      test.op = Op::kNot;
      ASSIGN_OR_RETURN(test.operands.emplace_back(), ReadNested(&PathParser::ReadTest));
      return test;
    }
    if (Take("(")) {
      ASSIGN_OR_RETURN(test, ReadNested(&PathParser::ReadOr));
      if (!TakeToken(")")) return Unexpected("a comparison, '&&', '||' or ')'");
      return test;
    }
    ASSIGN_OR_RETURN(Expression left, ReadOperand());
    for (const auto& [token, op] : kComparisons) {
      if (!TakeToken(token)) continue;
      test.op = op;
      test.operands.push_back(std::move(left));
      ASSIGN_OR_RETURN(test.operands.emplace_back(), ReadOperand());
      return test;
    }
    if (left.op == Op::kLiteral) return Unexpected("a comparison");
    return left;
  }

  Result<Expression> ReadOperand() {
    RETURN_IF_ERROR(CountPart());
    SkipSpace();
    Expression operand;
    if (rest_.starts_with('@') || rest_.starts_with('$')) {
      operand.op = TakeUntil(1) == "@" ? Op::kFromCurrent : Op::kFromRoot;
      RETURN_IF_ERROR(ReadSteps(operand.steps));
    } else if (IsAtString()) {
      ASSIGN_OR_RETURN(operand.literal, ReadString());
    } else {
      const std::string_view word = rest_.substr(0, rest_.find_first_of("()[]{}, \t\r\n=!<>&|"));
      if (!word.empty() && rest_.substr(word.size()).starts_with('('))
        return Malformed("functions are not supported");
      ASSIGN_OR_RETURN(operand.literal,
                       Compact(word, "expected '@', '$', a string, a number, true, false or null"));
      Take(word);
    }
    return operand;
  }

  Error Unexpected(std::string_view wanted) const {
    if (rest_.starts_with("=~")) return Malformed("regular expressions (=~) are not supported");
    return Malformed(fmt::format("expected {}", wanted));
  }

  const std::string_view text_;
  std::string_view rest_;
  Meter& meter_;
  std::size_t parts_ = 0;
  std::size_t depth_ = 0;
};

}  // namespace

bool IsLegacyPath(std::string_view text) {
  return text != "$" && !text.starts_with("$.") && !text.starts_with("$[");
}

std::string AsJsonPath(std::string_view text) {
  if (!IsLegacyPath(text)) return std::string(text);
  if (text == ".") return "$";
  return (text.starts_with('.') ? "$" : "$.") + std::string(text);
}

Result<Path> Path::Parse(std::string_view text, Meter& meter) {
  Path path;
  path.is_legacy = IsLegacyPath(text);
  if (text == "$" || text == ".") return path;
  // An escape has up to six bytes, and a string exists twice while it is parsed.
  constexpr std::size_t kBytesPerByte = 12;
  RETURN_IF_ERROR(meter.Spend(kValueWork * text.size()));
  RETURN_IF_ERROR(meter.Hold(kBytesPerByte * text.size()));
  ASSIGN_OR_RETURN(path.steps, PathParser(text, meter).Run());
  return path;
}

bool Path::is_static() const {
  return std::all_of(steps.begin(), steps.end(), [](const Step& step) {
    const Selector::By by = step.selectors.front().by;
    return !step.is_recursive && step.selectors.size() == 1 &&
           (by == Selector::By::kName || by == Selector::By::kIndex);
  });
}

}  // namespace beachdb::json
