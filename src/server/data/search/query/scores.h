// Computes the scores of terms, as docs/internals/search.md defines them.
#pragma once

#include <cstdint>

#include "search/query/matcher.h"

namespace beachdb::search {

// A term's documents are counted exactly up to this number. A score depends only on the logarithm
// of the count, so an estimate suffices for a larger one.
inline constexpr std::uint64_t kCountedExactly = 900;

// Counts the documents of a term with a bounded number of reads. After the exact part, it divides
// the remaining IDs into parts, and measures the term's density at one point of each. The result
// depends only on the IDs, so all replicas compute the same scores.
class DocumentCount {
 public:
  explicit DocumentCount(const Counters& counters) : end_(counters.last_document + 1) {}

  // Receives the first document of the term from the ID that the previous call has returned, or
  // from 1. It receives kNoDocument if there is none, and returns kNoDocument when it has finished.
  DocumentId Add(DocumentId id);
  double documents() const { return documents_; }

 private:
  DocumentId BeginPart(DocumentId from);

  const DocumentId end_;
  double documents_ = 0;
  std::uint64_t parts_left_ = 32;
  DocumentId part_begin_ = 0;  // It is 0 during the exact count.
  DocumentId part_end_ = 0;
  DocumentId point_ = 0;
  DocumentId first_found_ = 0;  // from the point on
  std::uint64_t found_ = 0;
};

struct TermStatistics {
  // The term's occurrences in the matching document. Each counts with the weight of its field.
  double frequency = 0;
  double documents = 0;  // that have the term
};

// Adds the score of a term to the match, if the demand has a weight.
Status AddScoreOfTerm(QueryContext& context, Account& account, const Demand& demand,
                      TermStatistics term, Match& match);

}  // namespace beachdb::search
