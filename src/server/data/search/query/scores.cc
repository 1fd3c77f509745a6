#include "search/query/scores.h"

#include <algorithm>
#include <cmath>

#include "base/try.h"

namespace beachdb::search {
namespace {

// Returns TF-IDF or BM25 of a term in a document that has this many words.
double WeighTerm(Scorer scorer, const Counters& counters, TermStatistics term,
                 std::uint64_t words) {
  constexpr double kSaturation = 1.2, kLengthEffect = 0.75;  // k1 and b of BM25
  const auto all = static_cast<double>(std::max<std::uint64_t>(counters.documents, 1));
  const double with_term = std::clamp(static_cast<double>(term.documents), 1.0, all);
  const auto own = static_cast<double>(std::max<std::uint64_t>(words, 1));
  if (scorer == Scorer::kTfIdf) return term.frequency / own * std::log2(1 + all / with_term);
  const double rarity = std::log(1 + (all - with_term + 0.5) / (with_term + 0.5));
  const double length = own * all / static_cast<double>(counters.words);
  return rarity * (kSaturation + 1) /
         (1 + kSaturation * (1 - kLengthEffect + kLengthEffect * length) / term.frequency);
}

}  // namespace

// A skip adds at most half of the count so far, so a dense cluster cannot inflate it by much. It
// also covers at most one part of all IDs, so that it cannot hide a large cluster.
DocumentId DocumentCount::Add(DocumentId id, const Counters& counters) {
  constexpr std::uint64_t kRun = 32, kParts = 16;
  if (++documents_ <= kCountedExactly) return run_from_ = id + 1;
  if (++run_ < kRun) return id + 1;
  const DocumentId run_ids = id + 1 - run_from_;
  const DocumentId last = std::max(id, counters.last_document);
  const DocumentId skipped = std::min({documents_ / 2 * run_ids / kRun, last / kParts, last - id});
  documents_ += skipped * kRun / run_ids;
  run_ = 0;
  return run_from_ = id + 1 + skipped;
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
