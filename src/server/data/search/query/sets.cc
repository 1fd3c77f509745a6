// The matchers of clauses whose postings are not in the order of their documents. They collect the
// IDs in a set before the search, or test the rows of the documents that other clauses propose.
#include <algorithm>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "protocol/words.h"
#include "search/geo_point.h"
#include "search/query/matcher.h"
#include "search/write/entry_list.h"

namespace beachdb::search {
namespace {

// Returns the values of a field in a document's row, unless they are absent or have expired.
Result<std::optional<RowValue>> NumbersInRow(QueryContext& context, Account& account, DocumentId id,
                                             FieldNumber field) {
  if (context.HasExpired(id, field)) return std::optional<RowValue>();
  ASSIGN_OR_RETURN(const Row row, context.Read(id, account).row());
  const std::optional<RowValue> value = row.Find(field);
  RETURN_IF_ERROR(context.Spend(value ? 64 * (1 + value->number_count()) : 64));
  return value;
}

// Matches the words or tags that fit a glob. For BM25, all of them form one term that occurs once.
class PatternMatcher final : public Matcher {
 public:
  PatternMatcher(QueryContext& context, Account& account, const clause::Pattern& pattern,
                 double weight)
      : context_(context),
        account_(account),
        pattern_(pattern),
        term_prefix_(WordTermPrefix(TermKind::kWord, protocol::GlobPrefix(pattern.glob))),
        weight_(weight) {}

  Result<bool> Prepare() override {
    while (field_index_ < pattern_.fields.size()) {
      if (context_.ShouldYield()) return false;
      const std::string prefix = context_.index().keys.Postings(field(), term_prefix_);
      const std::string from = std::exchange(continue_at_, {});
      ++account_.seeks;
      RETURN_IF_ERROR(context_.records().Scan(
          from.empty() ? prefix : from, EndOfPrefix(prefix), ScanOrder::kForward,
          [this](const types::Record& posting) { return Collect(posting); }));
      if (continue_at_.empty()) ++field_index_;
    }
    return true;
  }
  Result<DocumentId> Advance(DocumentId target) override { return ids_.From(target); }
  Status AddTo(Match& match) override {
    if (weight_ == 0) return OkStatus();
    ASSIGN_OR_RETURN(const double score, ScoreTerm(context_, account_, match.id, 1, ids_.size()));
    match.score += weight_ * score;
    return OkStatus();
  }

 private:
  FieldNumber field() const { return pattern_.fields[field_index_]; }

  Result<bool> Collect(const types::Record& posting) {
    constexpr std::size_t kPassedBeforeSeek = 16;
    const IndexKeys& keys = context_.index().keys;
    ++account_.records;
    ASSIGN_OR_RETURN(const std::string_view term, keys.TermOf(posting.key));
    if (term != term_) {
      term_ = term;
      passed_ = 0;
      ASSIGN_OR_RETURN(term_fits_, Fits(term, posting.value));
    }
    if (term_fits_) {
      ASSIGN_OR_RETURN(const DocumentId id, keys.DocumentOf(posting.key));
      if (!context_.HasExpired(id, field())) RETURN_IF_ERROR(context_.Insert(ids_, id));
    } else if (++passed_ > kPassedBeforeSeek) {
      continue_at_ = EndOfPrefix(keys.Postings(field(), term));
      return false;
    }
    if (context_.ShouldYield()) continue_at_ = std::string(posting.key) + '\0';
    return continue_at_.empty();
  }

  Result<bool> Fits(std::string_view term, std::string_view value) const {
    constexpr std::uint64_t kStepsMax = 1u << 24, kStepWork = 4;
    const std::optional<WordPosting> posting = WordPosting::Decode(term, value);
    if (!posting) return DamagedIndex("a posting");
    std::uint64_t steps = 0;
    const std::optional<bool> fits =
        protocol::GlobMatcher(pattern_.glob, posting->word).Advance(steps, kStepsMax);
    RETURN_IF_ERROR(context_.Spend(kStepWork * steps));
    if (fits) return *fits;
    return InvalidQuery(
        fmt::format("a pattern needs over {} comparisons for one word: shorten it", kStepsMax));
  }

  QueryContext& context_;
  Account& account_;
  const clause::Pattern& pattern_;
  const std::string term_prefix_;
  const double weight_;
  IdSet ids_;
  std::size_t field_index_ = 0;
  std::string continue_at_;
  std::string term_;
  bool term_fits_ = false;
  std::size_t passed_ = 0;  // the postings of `term_` that were read in vain
};

// If another clause proposes the documents, the planner cannot tell whether that clause or the
// range has fewer. So the matcher tests rows, and collects postings at about the same cost, until
// it has the whole range. That costs at most about twice as much as the better of the two ways.
class RangeMatcher final : public Matcher {
 public:
  RangeMatcher(QueryContext& context, Account& account, const clause::Range& range, Demand demand)
      : context_(context),
        account_(account),
        range_(range),
        is_narrowed_(demand.is_narrowed),
        continue_at_(context.index().keys.Postings(range.field, NumberTerm(range.min))),
        end_(EndOfPrefix(context.index().keys.Postings(range.field, NumberTerm(range.max)))) {}

  Result<bool> Prepare() override {
    while (!is_narrowed_ && !is_collected()) {
      if (context_.ShouldYield()) return false;
      RETURN_IF_ERROR(Collect(UINT64_MAX));
    }
    return true;
  }

  Result<DocumentId> Advance(DocumentId target) override {
    constexpr std::uint64_t kTestsPerRound = 16, kPostingsPerRound = 128;
    if (!is_collected() && ++tests_ % kTestsPerRound == 0)
      RETURN_IF_ERROR(Collect(kPostingsPerRound));
    if (is_collected()) return ids_.From(target);
    ASSIGN_OR_RETURN(const auto value, NumbersInRow(context_, account_, target, range_.field));
    for (std::size_t i = 0; value && i < value->number_count(); ++i) {
      if (value->number(i) >= range_.min && value->number(i) <= range_.max) return target;
    }
    return target + 1;
  }

 private:
  bool is_collected() const { return continue_at_ >= end_; }

  Status Collect(std::uint64_t postings) {
    const auto collect = [&](const types::Record& posting) -> Result<bool> {
      ++account_.records;
      ASSIGN_OR_RETURN(const DocumentId id, context_.index().keys.DocumentOf(posting.key));
      if (!context_.HasExpired(id, range_.field)) RETURN_IF_ERROR(context_.Insert(ids_, id));
      if (--postings != 0 && !context_.ShouldYield()) return true;
      continue_at_ = std::string(posting.key) + '\0';
      return false;
    };
    ++account_.seeks;
    const std::string from = std::exchange(continue_at_, end_);
    return context_.records().Scan(from, end_, ScanOrder::kForward, std::cref(collect));
  }

  QueryContext& context_;
  Account& account_;
  const clause::Range range_;
  const bool is_narrowed_;
  std::string continue_at_;
  const std::string end_;
  IdSet ids_;
  std::uint64_t tests_ = 0;
};

class RadiusMatcher final : public Matcher {
 public:
  RadiusMatcher(QueryContext& context, Account& account, const clause::Radius& radius)
      : context_(context), account_(account), radius_(radius) {}

  Result<DocumentId> Advance(DocumentId target) override {
    ASSIGN_OR_RETURN(const auto value, NumbersInRow(context_, account_, target, radius_.field));
    const GeoPoint center{radius_.longitude, radius_.latitude};
    for (std::size_t i = 0; value && i + 1 < value->number_count(); i += 2) {
      if (center.MetersTo({value->number(i), value->number(i + 1)}) <= radius_.meters)
        return target;
    }
    return target + 1;
  }

 private:
  QueryContext& context_;
  Account& account_;
  const clause::Radius radius_;
};

class KeysMatcher final : public Matcher {
 public:
  KeysMatcher(QueryContext& context, Account& account, Words keys)
      : context_(context), account_(account), keys_(keys) {}

  Result<bool> Prepare() override {
    for (std::string bytes; !keys_.empty(); keys_ = keys_.subspan(1)) {
      if (context_.ShouldYield()) return false;
      ++account_.records;
      RETURN_IF_ERROR(context_.Spend(keys_[0].size()));
      ASSIGN_OR_RETURN(const bool exists,
                       context_.records().Get(context_.index().keys.EntryList(keys_[0]), bytes));
      if (!exists) continue;
      ASSIGN_OR_RETURN(const EntryList list, EntryList::Decode(bytes));
      RETURN_IF_ERROR(context_.Insert(ids_, list.document));
    }
    return true;
  }
  Result<DocumentId> Advance(DocumentId target) override { return ids_.From(target); }

 private:
  QueryContext& context_;
  Account& account_;
  Words keys_;  // those that have not been looked up
  IdSet ids_;
};

}  // namespace

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Pattern& pattern,
                               Demand demand) {
  if (demand.needs_places)
    return InvalidQuery("SLOP and INORDER are not supported for patterns such as word*");
  const bool is_text = !pattern.fields.empty() &&
                       context.schema().fields[pattern.fields[0]].type == FieldType::kText;
  Account& account = OpenAccount(context, "PATTERN", pattern.fields, pattern.glob,
                                 protocol::GlobPrefix(pattern.glob).empty()
                                     ? "visits every distinct term, and collects those that fit"
                                     : "collects the postings of the terms with its prefix");
  return MatcherPtr(
      std::make_unique<PatternMatcher>(context, account, pattern, is_text ? demand.weight : 0));
}

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Range& range, Demand demand) {
  Account& account =
      OpenAccount(context, "NUMERIC", {&range.field, 1}, {},
                  demand.is_narrowed ? "tests rows, until it has collected the range at equal cost"
                                     : "collects the postings of the range");
  return MatcherPtr(std::make_unique<RangeMatcher>(context, account, range, demand));
}

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Radius& radius,
                               Demand /*demand*/) {
  Account& account = OpenAccount(context, "GEO", {&radius.field, 1}, {},
                                 "tests the row of each document that the other clauses leave");
  return MatcherPtr(std::make_unique<RadiusMatcher>(context, account, radius));
}

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Keys& keys, Demand /*demand*/) {
  Account& account = OpenAccount(context, "ID-LIST", {}, {}, "looks up each key of INKEYS");
  return MatcherPtr(std::make_unique<KeysMatcher>(context, account, keys.keys));
}

}  // namespace beachdb::search
