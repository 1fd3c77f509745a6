#include "search/query/query_text.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "search/analyzer.h"
#include "search/query/query.h"
#include "search/source.h"

namespace beachdb::search {

bool IsQuerySpace(char byte) { return byte == ' ' || (byte >= '\t' && byte <= '\r'); }

bool StartsWithEscape(std::string_view text) {
  return text.size() > 1 && text[0] == '\\' &&
         (SeparatesWords(text[1]) || text[1] == '\\' || text[1] == '_');
}

std::string WithoutEscapes(std::string_view text) {
  std::string literal;
  for (; !text.empty(); text.remove_prefix(1)) {
    if (StartsWithEscape(text)) text.remove_prefix(1);
    literal += text.front();
  }
  return literal;
}

void QueryText::SkipSpaces() {
  while (!rest_.empty() && IsQuerySpace(rest_.front())) rest_.remove_prefix(1);
}

// An apostrophe in or after a word starts no quotation.
bool QueryText::AtSingleQuote() const {
  const std::size_t at = text_.size() - rest_.size();
  return options_.dialect == 2 && rest_.starts_with('\'') &&
         (at == 0 || SeparatesWords(text_[at - 1])) && rest_.find('\'', 1) != std::string::npos;
}

char QueryText::Peek() {
  constexpr std::string_view kOperators = "()|-~@\"*$%{}[]:";
  for (; !rest_.empty(); rest_.remove_prefix(1)) {
    if (AtWord() || kOperators.find(rest_.front()) != std::string::npos ||
        rest_.starts_with("=>") || AtSingleQuote())
      return rest_.front();
  }
  return '\0';
}

bool QueryText::Take(std::string_view token) {
  SkipSpaces();
  if (!rest_.starts_with(token)) return false;
  rest_.remove_prefix(token.size());
  return true;
}

Status QueryText::Expect(std::string_view token) {
  return Take(token) ? OkStatus() : SyntaxError(fmt::format("expected `{}`", token));
}

bool QueryText::AtWord() const { return !rest_.empty() && !SeparatesWords(rest_.front()); }

std::string QueryText::TakeWord() {
  std::string word;
  for (; AtWord(); rest_.remove_prefix(1)) {
    if (rest_.front() == '\\' && rest_.size() > 1) rest_.remove_prefix(1);
    word += rest_.front();
  }
  return word;
}

std::size_t QueryText::NumberSize() const {
  const auto end_of_digits = [this](std::size_t from) {
    return std::min(rest_.find_first_not_of("0123456789", from), rest_.size());
  };
  const std::size_t begin = rest_.starts_with('-') ? 1 : 0;
  std::size_t end = end_of_digits(begin);
  if (end == begin) return 0;
  if (rest_.substr(end).starts_with('.') && end_of_digits(end + 1) > end + 1)
    end = end_of_digits(end + 1);
  return end == rest_.size() || SeparatesWords(rest_[end]) ? end : 0;
}

std::string QueryText::TakeWordOrNumber() {
  const std::size_t size = NumberSize();
  if (size == 0) return TakeWord();
  return std::string(std::exchange(rest_, rest_.substr(size)).substr(0, size));
}

Result<std::string_view> QueryText::TakeQuoted() {
  for (std::size_t i = 1; i < rest_.size(); i += rest_[i] == '\\' ? 2 : 1) {
    if (rest_[i] == rest_.front())
      return std::exchange(rest_, rest_.substr(i + 1)).substr(1, i - 1);
  }
  return SyntaxError("the closing quote is missing");
}

Result<std::string_view> QueryText::TakeBlob() {
  RETURN_IF_ERROR(Expect("$"));
  const std::string name = TakeWord();
  const auto found = options_.parameters.find(name);
  if (found != options_.parameters.end()) return found->second;
  return InvalidQuery(
      fmt::format("No such parameter `{}`: pass it with PARAMS", EscapeBytes(name)));
}

Result<std::string_view> QueryText::TakeParameter() {
  RETURN_IF_ERROR(RequireDialect2("a parameter"));
  ASSIGN_OR_RETURN(const std::string_view value, TakeBlob());
  bytes_ += value.size();
  if (bytes_ <= kQueryBytesMax) return value;
  return InvalidQuery(fmt::format("the query is too long with its parameters: the limit is {}",
                                  FormatBytes(kQueryBytesMax)));
}

Result<std::string> QueryText::TakeLiteralParameter() {
  ASSIGN_OR_RETURN(const std::string_view value, TakeParameter());
  return WithoutEscapes(value);
}

Result<std::string> QueryText::TakeArgument() {
  Take(",");
  SkipSpaces();
  if (rest_.starts_with('$')) {
    ASSIGN_OR_RETURN(const std::string_view value, TakeParameter());
    return std::string(value);
  }
  std::string argument = TakeWord();
  while (rest_.starts_with('.') || rest_.starts_with('+') || rest_.starts_with('-')) {
    argument += std::exchange(rest_, rest_.substr(1)).front();
    argument += TakeWord();
  }
  if (argument.empty()) return SyntaxError("expected a value");
  return argument;
}

Result<double> QueryText::TakeNumber() {
  ASSIGN_OR_RETURN(std::string text, TakeArgument());
  double sign = 1;
  if ((text == "-" || text == "+") && rest_.starts_with('$')) {
    sign = text == "-" ? -1 : 1;
    ASSIGN_OR_RETURN(text, TakeArgument());
  }
  if (const std::optional<double> number = ParseFieldNumber(text)) return sign * *number;
  return SyntaxError(fmt::format("`{}` is not a number", EscapeBytes(text)));
}

Result<FieldNumber> QueryText::TakeField() {
  const std::size_t at = text_.size() - rest_.size() - 1;
  std::string name;
  if (rest_.starts_with('$')) {
    ASSIGN_OR_RETURN(name, TakeParameter());
  } else {
    name = TakeWord();
  }
  if (name.empty()) return SyntaxError("expected the name of a field");
  if (const std::optional<FieldNumber> field = schema_.FindField(name)) {
    RETURN_IF_ERROR(schema_.fields[*field].RequireBuilt());
    return *field;
  }
  return InvalidQuery(fmt::format("Unknown field at offset {} near {}: FT.INFO lists the fields",
                                  at, EscapeBytes(name)));
}

Status QueryText::CountClause(std::size_t posting_lists) {
  if (++clauses_ > kClausesMax)
    return InvalidQuery(fmt::format("the query has more than {} clauses: split it", kClausesMax));
  posting_lists_ += posting_lists;
  if (posting_lists_ <= kPostingListsMax) return OkStatus();
  return InvalidQuery(
      fmt::format("the query needs more than {} lists of postings: use fewer words or fields",
                  kPostingListsMax));
}

Status QueryText::CountTag() {
  if (++tags_ <= kTagsMax) return OkStatus();
  return InvalidQuery(fmt::format("the query has more than {} tags: split it", kTagsMax));
}

Error QueryText::SyntaxError(std::string_view why) const {
  return InvalidQuery(fmt::format("Syntax error at offset {} near {}: {}",
                                  text_.size() - rest_.size(),
                                  rest_.empty() ? "the end" : EscapeBytes(rest_, 16), why));
}

Status QueryText::RequireDialect2(std::string_view feature) const {
  return options_.dialect == 2 ? OkStatus()
                               : SyntaxError(fmt::format("{} needs DIALECT 2", feature));
}

}  // namespace beachdb::search
