// A matcher evaluates one clause for ascending document IDs. Each call does a bounded number of
// seeks, so that the driver (matches.cc) can yield between any two calls.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "search/query/context.h"
#include "search/query/matches.h"
#include "search/query/query.h"

namespace beachdb::search {

// The place of a word: its field in the upper 32 bits, and its position in the lower ones.
using Place = std::uint64_t;

class Matcher {
 public:
  virtual ~Matcher() = default;

  // Does the work that must precede the first Advance. It is resumable.
  virtual Result<bool> Prepare() { return true; }
  // Returns `target` if that document matches. Otherwise it returns a greater ID before which
  // nothing matches, and which may not match either. REQUIRES: the targets strictly ascend.
  virtual Result<DocumentId> Advance(DocumentId target) = 0;
  // Returns an ID of at least `from` before which nothing matches. Another clause has ruled out the
  // IDs before `from`, which may not be a document. REQUIRES: `from` is greater than the latest
  // target and less than kNoDocument, and no later call has a smaller ID.
  virtual Result<DocumentId> SkipTo(DocumentId from) { return from; }

  // The next two functions describe the document that the latest Advance has matched.
  // Adds the clause's score and distances to the match.
  virtual Status AddTo(Match& /*match*/) { return OkStatus(); }
  // Appends the places of the clause's words, in any order. REQUIRES: Demand::needs_places.
  virtual Status AppendPlaces(std::vector<Place>& /*out*/) { return OkStatus(); }
};
using MatcherPtr = std::unique_ptr<Matcher>;

// Describes the results that the enclosing clauses need from a clause, and the targets they give.
struct Demand {
  double weight = 1;  // It is 0 if the query does not use the score.
  bool needs_places = false;
  // If true, each target is a document of the index, because another clause has proposed it. The
  // matcher may then test rows instead of reading postings.
  bool is_narrowed = false;
  Scorer scorer = Scorer::kBm25;
};

// Returns the matcher of a whole filter (plan.cc).
Result<MatcherPtr> PlanFilter(QueryContext& context, const Clause& filter, Demand demand);

// These functions return the matchers of the operators (operators.cc).
// An intersection advances its children in their order. `placed` are those that `proximity` limits.
MatcherPtr MatchAll(QueryContext& context, std::vector<MatcherPtr> children,
                    std::vector<Matcher*> placed, Proximity proximity);
MatcherPtr MatchAny(QueryContext& context, std::vector<MatcherPtr> children, Scorer scorer);
// The next two matchers require narrowed targets.
MatcherPtr MatchNot(MatcherPtr child);
MatcherPtr MatchOptionally(MatcherPtr child);

// These functions return the matchers that read lists of postings (lists.cc).
MatcherPtr MatchRows(QueryContext& context);
Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Word& word, Demand demand);
Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Tag& tag, Demand demand);
Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Missing& missing,
                               Demand demand);
// These functions return the matchers that collect their IDs (patterns.cc and sets.cc).
Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Pattern& pattern,
                               Demand demand);
Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Range& range, Demand demand);
Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Keys& keys, Demand demand);
// Returns the matcher of a radius (places.cc).
Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Radius& radius, Demand demand);
// These functions replace MatchClause in an index with IndexFormat::kFoldedCase (folded_case.cc).
Result<MatcherPtr> MatchInFoldedIndex(QueryContext& context, const clause::Word& word,
                                      Demand demand);
Result<MatcherPtr> MatchInFoldedIndex(QueryContext& context, const clause::Tag& tag, Demand demand);
Result<MatcherPtr> MatchInFoldedIndex(QueryContext& context, const clause::Pattern& pattern,
                                      Demand demand);
// Returns the matcher of VECTOR_RANGE (nearest.cc).
Result<MatcherPtr> MatchClause(QueryContext& context, const clause::VectorRange& range,
                               Demand demand);

// Opens the account of a clause on these fields.
Account& OpenAccount(QueryContext& context, std::string type, std::span<const FieldNumber> fields,
                     std::string_view subject, std::string_view method);

}  // namespace beachdb::search
