// Computes scores from the documents, as docs/internals/search.md defines them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/server/search/index_model.h"

namespace beachdb::search_model {

// All documents of an index. Lifetime: the index and the documents must outlive the corpus.
class Corpus {
 public:
  using Frequency = std::function<double(const Document&)>;

  Corpus(const Index& index, const std::vector<Document>& documents);

  // Returns the same documents for another argument of SCORER.
  Corpus With(const std::string& scorer) const;
  const std::string& scorer() const { return scorer_; }

  // Returns the score of one term, which occurs with this frequency in each document.
  double ScoreOf(const Document& document, const Frequency& frequency) const;

 private:
  double LengthOf(const Document& document) const;

  const Index& index_;
  const std::vector<Document>& documents_;
  double total_length_ = 0;
  std::string scorer_ = "BM25STD";
};

// A function that returns the score of a matching document.
using Score = std::function<double(const Document&, const Corpus&)>;

enum class Stemming : std::uint8_t { kOff, kOn };

inline double NoScore(const Document& /*document*/, const Corpus& /*corpus*/) { return 0; }
Score SumOf(const std::vector<Score>& scores);
Score ScoreOfUnion(const Score& a, const Score& b);
Score ScoreOfTerm(const Corpus::Frequency& frequency);
// Returns whether a word of a field matches the word of a query. Both are in folded case.
bool IsFormOf(const Field& field, const std::string& stored, const std::string& word,
              Stemming stemming);
// Lifetime: the fields must outlive the result.
Score ScoreOfWord(const std::vector<const Field*>& fields, const std::string& word,
                  Stemming stemming);

}  // namespace beachdb::search_model
