// Reads the tokens of a query's text, substitutes its parameters, and enforces its limits. What a
// byte means depends on the clause around it, so the parser asks for the token that it expects.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "search/query/options.h"
#include "search/schema.h"

namespace beachdb::search {

class QueryText {
 public:
  QueryText(std::string_view text, const Schema& schema, const QueryOptions& options)
      : text_(text), rest_(text), schema_(schema), options_(options), bytes_(text.size()) {}

  const Schema& schema() const { return schema_; }
  const QueryOptions& options() const { return options_; }
  // Returns the text that has not been read. The caller may remove bytes from its front.
  std::string_view& rest() { return rest_; }

  // Skips spaces, and punctuation that has no meaning. Returns the next byte, or 0 at the end.
  char Peek();
  // These two functions skip spaces and then the token.
  bool Take(std::string_view token);
  Status Expect(std::string_view token);
  // Returns whether the next byte belongs to a word.
  bool AtWord() const;
  // Takes the word that starts at the next byte, if any, and returns it without its escapes.
  std::string TakeWord();
  // Returns whether a number such as -5 or 3.14 starts at the next byte. In text, it is one word.
  bool AtNumber() const { return NumberSize() != 0; }
  // Takes such a number, or else works like TakeWord.
  std::string TakeWordOrNumber();
  // Takes a string in the quotes that start at the next byte, and returns it with its escapes.
  Result<std::string_view> TakeQuoted();
  // Takes `$name`, and returns the value of the parameter.
  Result<std::string_view> TakeParameter();
  // Works like TakeParameter for a word or a tag, and removes its escapes.
  Result<std::string> TakeLiteralParameter();
  // Works like TakeParameter for a value that is not copied, and so does not count as text.
  Result<std::string_view> TakeBlob();
  // Takes a number, a keyword or a parameter within brackets or attributes.
  Result<std::string> TakeArgument();
  Result<double> TakeNumber();
  // Takes the name of a field, whose '@' has been taken.
  Result<FieldNumber> TakeField();

  // Counts a clause and its lists of postings against the limits.
  Status CountClause(std::size_t posting_lists);
  Status CountTag();
  // These functions return errors that name the present position.
  Error SyntaxError(std::string_view why) const;
  Status RequireDialect2(std::string_view feature) const;

 private:
  void SkipSpaces();
  bool AtSingleQuote() const;
  std::size_t NumberSize() const;

  const std::string_view text_;
  std::string_view rest_;
  const Schema& schema_;
  const QueryOptions& options_;
  std::size_t bytes_;
  std::size_t clauses_ = 0;
  std::size_t tags_ = 0;
  std::size_t posting_lists_ = 0;
};

bool IsQuerySpace(char byte);
// In a tag or a parameter, a backslash escapes only punctuation and spaces. These two functions
// return whether the text starts with such an escape, and the text without its escapes.
bool StartsWithEscape(std::string_view text);
std::string WithoutEscapes(std::string_view text);

}  // namespace beachdb::search
