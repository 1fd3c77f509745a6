#include "search/query/scores.h"

#include <algorithm>
#include <cmath>
#include <numbers>

#include "base/try.h"

namespace beachdb::search {
namespace {

// Returns TF-IDF or BM25 of a term in a document that has this many words.
double WeighTerm(Scorer scorer, const Counters& counters, TermStatistics term,
                 std::uint64_t words) {
  constexpr double kSaturation = 1.2, kLengthEffect = 0.75;  // k1 and b of BM25
  const auto all = static_cast<double>(std::max<std::uint64_t>(counters.documents, 1));
  const double with_term = std::clamp(term.documents, 1.0, all);
  const auto own = static_cast<double>(std::max<std::uint64_t>(words, 1));
  if (scorer == Scorer::kTfIdf) return term.frequency / own * std::log2(1 + all / with_term);
  const double rarity = std::log(1 + (all - with_term + 0.5) / (with_term + 0.5));
  const double length = own * all / static_cast<double>(counters.words);
  return rarity * (kSaturation + 1) /
         (1 + kSaturation * (1 - kLengthEffect + kLengthEffect * length) / term.frequency);
}

}  // namespace

DocumentId DocumentCount::Add(DocumentId id) {
  constexpr std::uint64_t kFoundPerPoint = 32;
  const bool is_found = id < end_;
  if (part_begin_ == 0) {
    if (!is_found) return kNoDocument;
    return ++documents_ < kCountedExactly ? id + 1 : BeginPart(id + 1);
  }
  if (found_ == 0) first_found_ = id;
  if (is_found && ++found_ < kFoundPerPoint) return id + 1;
  documents_ += static_cast<double>(found_) * static_cast<double>(part_end_ - part_begin_) /
                static_cast<double>((is_found ? id + 1 : end_) - point_);
  // No part is spent on a long gap, such as that of deleted documents.
  return BeginPart(std::max(part_end_, first_found_));
}

// The points follow the golden ratio, so that no period in the data agrees with them.
DocumentId DocumentCount::BeginPart(DocumentId from) {
  constexpr DocumentId kPartMin = 256;
  if (from >= end_) return kNoDocument;
  const DocumentId size = std::min(std::max((end_ - from) / parts_left_, kPartMin), end_ - from);
  const double fraction = std::fmod(static_cast<double>(parts_left_--) * std::numbers::phi, 1.0);
  part_begin_ = from;
  part_end_ = from + size;
  found_ = 0;
  return point_ = from + static_cast<DocumentId>(fraction * static_cast<double>(size));
}

Status AddScoreOfTerm(QueryContext& context, Account& account, const Demand& demand,
                      TermStatistics term, Match& match) {
  if (demand.weight == 0 || term.frequency <= 0 || context.counters().words == 0) return OkStatus();
  double score = term.frequency;
  if (demand.scorer != Scorer::kDisMax) {
    ASSIGN_OR_RETURN(const Row row, context.Read(match.id, account).row());
    score = WeighTerm(demand.scorer, context.counters(), term, row.words());
  }
  // A field's weight may be huge, and a sum of infinite scores could not be normalized.
  constexpr double kScoreMax = 1e100;
  match.score += demand.weight * std::min(score, kScoreMax);
  return OkStatus();
}

}  // namespace beachdb::search
