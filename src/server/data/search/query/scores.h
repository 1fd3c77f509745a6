// Computes the scores of terms, as docs/internals/search.md defines them.
#pragma once

#include <cstdint>

#include "search/query/matcher.h"

namespace beachdb::search {

// A term's documents are counted exactly up to this number. A score depends only on the logarithm
// of the count, so an estimate suffices for a larger one.
inline constexpr std::uint64_t kCountedExactly = 900;

// Counts the documents of a term with a bounded number of reads. After the exact part, it measures
// the density of a few documents, skips ahead, and assumes the same density for the skipped IDs.
// The result depends only on the IDs, so all replicas compute the same scores.
class DocumentCount {
 public:
  // Counts the next document of the term, and returns the ID from which the caller must continue.
  DocumentId Add(DocumentId id, const Counters& counters);
  std::uint64_t documents() const { return documents_; }

 private:
  std::uint64_t documents_ = 0;
  DocumentId run_from_ = 0;  // the ID at which the present measurement has begun
  std::uint64_t run_ = 0;    // the documents in that measurement
};

struct TermStatistics {
  // The term's occurrences in the matching document. Each counts with the weight of its field.
  double frequency = 0;
  std::uint64_t documents = 0;  // that have the term
};

// Adds the score of a term to the match, if the demand has a weight.
Status AddScoreOfTerm(QueryContext& context, Account& account, const Demand& demand,
                      TermStatistics term, Match& match);

}  // namespace beachdb::search
