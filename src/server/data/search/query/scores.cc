#include "search/query/scores.h"

#include <algorithm>
#include <cmath>

#include "base/try.h"

namespace beachdb::search {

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
  constexpr double kSaturation = 1.2, kLengthEffect = 0.75;  // k1 and b of BM25
  const Counters& counters = context.counters();
  if (demand.weight == 0 || term.frequency <= 0 || counters.words == 0) return OkStatus();
  ASSIGN_OR_RETURN(const Row row, context.Read(match.id, account).row());
  const auto all = static_cast<double>(std::max<std::uint64_t>(counters.documents, 1));
  const double with_term = std::clamp(static_cast<double>(term.documents), 1.0, all);
  const double rarity = std::log(1 + (all - with_term + 0.5) / (with_term + 0.5));
  const double length =
      static_cast<double>(row.words()) * all / static_cast<double>(counters.words);
  match.score +=
      demand.weight *
      (rarity * (kSaturation + 1) /
       (1 + kSaturation * (1 - kLengthEffect + kLengthEffect * length) / term.frequency));
  return OkStatus();
}

}  // namespace beachdb::search
