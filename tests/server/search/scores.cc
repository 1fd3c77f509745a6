#include "tests/server/search/scores.h"

#include <algorithm>
#include <cmath>

namespace beachdb::search_model {

Corpus::Corpus(const Index& index, const std::vector<Document>& documents)
    : index_(index), documents_(documents) {
  for (const Document& document : documents_) total_length_ += LengthOf(document);
}

Corpus Corpus::With(const std::string& scorer) const {
  Corpus corpus = *this;
  corpus.scorer_ = scorer;
  return corpus;
}

double Corpus::ScoreOf(const Document& document, const Frequency& frequency) const {
  constexpr double kK1 = 1.2, kB = 0.75;
  const auto all = static_cast<double>(documents_.size());
  const auto with_term = static_cast<double>(
      std::ranges::count_if(documents_, [&](const Document& one) { return frequency(one) > 0; }));
  const double rarity = std::log(1 + (all - with_term + 0.5) / (with_term + 0.5));
  const double length = LengthOf(document) / (total_length_ / all);
  const double count = frequency(document);
  if (scorer_ == "DISMAX") return count;
  if (scorer_.starts_with("TFIDF"))
    return count / LengthOf(document) * std::log2(1 + all / with_term);
  return rarity * count * (kK1 + 1) / (count + kK1 * (1 - kB + kB * length));
}

// With INDEXEMPTY, an empty text counts as one word.
double Corpus::LengthOf(const Document& document) const {
  double length = 0;
  for (const Field& field : index_.fields) {
    if (field.type != Type::kText || !field.is_indexed) continue;
    const Value& value = document[field.name];
    for (const Words& sentence : value.sentences) length += static_cast<double>(sentence.size());
    if (field.indexes_empty) length += static_cast<double>(std::ranges::count(value.strings, ""));
  }
  return length;
}

Score SumOf(const std::vector<Score>& scores) {
  return [scores](const Document& document, const Corpus& corpus) {
    double sum = 0;
    for (const Score& score : scores) sum += score(document, corpus);
    return sum;
  };
}

Score ScoreOfUnion(const Score& a, const Score& b) {
  return [a, b](const Document& document, const Corpus& corpus) {
    const double first = a(document, corpus), second = b(document, corpus);
    return corpus.scorer() == "DISMAX" ? std::max(first, second) : first + second;
  };
}

Score ScoreOfTerm(const Corpus::Frequency& frequency) {
  return [frequency](const Document& document, const Corpus& corpus) {
    return corpus.ScoreOf(document, frequency);
  };
}

bool IsFormOf(const Field& field, const std::string& stored, const std::string& word,
              Stemming stemming) {
  return field.has_stems && stemming == Stemming::kOn ? StemOf(stored) == StemOf(word)
                                                      : stored == word;
}

Score ScoreOfWord(const std::vector<const Field*>& fields, const std::string& word,
                  Stemming stemming) {
  const bool is_inflected = stemming == Stemming::kOn && StemOf(word) != word;
  return ScoreOfTerm([=](const Document& document) {
    double frequency = 0;
    for (const Field* field : fields) {
      for (const Words& sentence : document[field->name].sentences) {
        for (const std::string& stored : sentence) {
          if (IsFormOf(*field, stored, word, stemming)) frequency += field->weight;
          // An exact inflected form counts twice.
          if (is_inflected && field->has_stems && stored == word) frequency += field->weight;
        }
      }
    }
    return frequency;
  });
}

}  // namespace beachdb::search_model
