// Draws random query trees. Each comes as the text for the server, and as a predicate that decides
// for one document whether it matches.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tests/server/search/index_model.h"

namespace beachdb::search_model {

struct Clause {
  std::string text;
  std::function<bool(const Document&)> matches;
};

// Returns the distance of a vector field's metric, as Redis defines it.
double DistanceOf(const Field& field, const Numbers& a, const Numbers& b);

// Draws the clauses of one query. Lifetime: the index must outlive the clauses.
class ClauseGenerator {
 public:
  // REQUIRES: the dialect is 1 or 2.
  ClauseGenerator(Random& random, const Index& index, int dialect)
      : random_(random), index_(index), dialect_(dialect), is_verbatim_(random.OneIn(6)) {}

  // Returns a tree whose operands are all in parentheses, or "*".
  Clause Draw();
  // Returns the name, with its "$", of a new parameter. REQUIRES: the dialect is 2.
  std::string AddParameter(const std::string& value);
  // Returns the options of the command that the clauses need.
  Words Options() const;
  // Returns the kinds of the clauses so far, such as "phrase".
  const Words& kinds() const { return kinds_; }

 private:
  using WordTest = std::function<bool(const std::string&)>;
  struct Pattern {
    std::string text;
    WordTest matches;
  };

  Clause DrawTree(int depth);
  Clause DrawLeaf();
  Clause DrawTags(const Field& field);
  Clause DrawRange(const Field& field);
  Clause DrawTerm(const Field& field);
  Clause DrawPhrase(const std::string& scope, const std::vector<const Field*>& fields);
  Clause DrawRadius(const Field& field);
  Clause DrawVectorRange(const Field& field);
  Pattern DrawPattern(const std::string& word);

  Random& random_;
  const Index& index_;
  const int dialect_;
  const bool is_verbatim_;
  Words parameters_;  // names and values in turn
  Words kinds_;
};

}  // namespace beachdb::search_model
