// Draws random query trees. Each comes as the text for the server, as a predicate that decides for
// one document whether it matches, and as a function that computes the score of a match.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/server/search/index_model.h"
#include "tests/server/search/scores.h"

namespace beachdb::search_model {

struct Clause {
  std::string text;
  std::function<bool(const Document&)> matches;
  Score score = NoScore;
};

// Returns the distance of a vector field's metric, as Redis defines it.
double DistanceOf(const Field& field, const Numbers& a, const Numbers& b);

using MarkTest = std::function<bool(const Field&, const std::string&)>;

// Draws the clauses of one query. Lifetime: the index must outlive the clauses.
class ClauseGenerator {
 public:
  // REQUIRES: the dialect is 1 or 2.
  ClauseGenerator(Random& random, const Index& index, int dialect);

  // Returns a tree whose operands are all in parentheses, or "*".
  Clause Draw();
  // These functions may add options that restrict the matches, and return the resulting clause.
  Clause MaybeRestrictKeys(const Clause& clause);
  Clause MaybeAddFilters(Clause clause);  // Only FT.SEARCH has these options.
  // Returns the name, with its "$", of a new parameter. REQUIRES: the dialect is 2.
  std::string AddParameter(const std::string& value);
  // Returns the options of the command that the clauses need.
  Words Options() const;
  // Returns a test of whether HIGHLIGHT marks a word, in folded case, for the clauses so far.
  MarkTest Marks() const;
  // Returns the kinds of the clauses so far, such as "phrase".
  const Words& kinds() const { return kinds_; }

 private:
  using WordTest = std::function<bool(const std::string&)>;
  struct Pattern {
    std::string text;
    WordTest matches;
  };
  // A condition on a number, a place or a vector, with the words that stand between its brackets.
  struct Condition {
    Words words;
    std::function<bool(const Numbers&)> matches;
  };
  // The TEXT fields in which a clause searches, and the start of the clause that names them.
  struct Scope {
    std::string text;
    std::vector<const Field*> fields;
  };
  enum class Case : std::uint8_t { kMatters, kIsIgnored };
  enum class Spelling : std::uint8_t { kAttributes, kOptions };

  // ---- clauses.cc ----
  static Clause ForAnyPoint(const Field& field, const Condition& condition);
  Clause DrawTree(int depth);
  Clause DrawUnweightedTree(int depth);
  Clause DrawLeaf();
  Clause DrawNumeric(const Field& field);
  Clause DrawComparison(const Field& field);
  Condition DrawRange();
  Condition DrawRadius();
  Clause DrawVectorRange(const Field& field);

  // ---- word_clauses.cc ----
  Clause DrawTags(const Field& field);
  Clause DrawTerm(const Field& field);
  Scope DrawScope(const Field& field);
  void Mark(const Scope& scope, const MarkTest& test);
  void MarkWord(const Scope& scope, const std::string& word, Stemming stemming);
  Clause DrawPhrase(const Scope& scope);
  Clause DrawNearWords(const Scope& scope, Spelling spelling);
  Pattern DrawPattern(const std::string& word, Case letter_case);
  Pattern DrawFuzzy(const std::string& word);
  std::string DrawCase(const std::string& word, Case letter_case);
  std::string DrawLiteral(const std::string& word, Case letter_case);

  Random& random_;
  const Index& index_;
  const int dialect_;
  const Stemming stemming_;
  const Field* only_field_ = nullptr;  // the argument of INFIELDS
  Words options_;
  Words parameters_;  // names and values in turn
  Words kinds_;
  std::vector<MarkTest> marks_;
};

}  // namespace beachdb::search_model
