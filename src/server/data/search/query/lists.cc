// The matchers that read lists of postings as they advance: words, tags, missing fields, and rows.
#include <algorithm>
#include <utility>

#include "base/try.h"
#include "search/query/cursor.h"
#include "search/query/matcher.h"
#include "search/query/scores.h"

namespace beachdb::search {
namespace {

constexpr std::string_view kReadsOneList = "reads one list of postings, and skips ahead in it";

// Matches the documents of one list, and those of the set `also`.
class ListMatcher final : public Matcher {
 public:
  explicit ListMatcher(ListCursor cursor, const IdSet* also = nullptr)
      : cursor_(std::move(cursor)), also_(also) {}

  Result<DocumentId> Advance(DocumentId target) override {
    ASSIGN_OR_RETURN(const DocumentId next, cursor_.Advance(target));
    return also_ != nullptr ? std::min(next, also_->From(target)) : next;
  }
  Result<DocumentId> SkipTo(DocumentId from) override { return Advance(from); }

 private:
  ListCursor cursor_;
  const IdSet* const also_;
};

// Matches a word or its stem in several fields. For a score, all its lists form one term.
class WordMatcher final : public Matcher {
 public:
  WordMatcher(QueryContext& context, Account& account, std::vector<ListCursor> cursors,
              Demand demand)
      : context_(context), account_(account), cursors_(std::move(cursors)), demand_(demand) {}

  // Counts the documents that have the term.
  Result<bool> Prepare() override {
    if (demand_.weight == 0) return true;
    while (count_from_ != kNoDocument) {
      if (context_.ShouldYield()) return false;
      ASSIGN_OR_RETURN(const DocumentId next, Advance(count_from_));
      const bool is_answer = next == count_from_ || next == kNoDocument;
      count_from_ = is_answer ? count_.Add(next) : next;
      // After a rewind, one seek reads enough postings to measure a density.
      if (is_answer && count_from_ != next + 1) Rewind();
    }
    Rewind();
    return true;
  }

  Result<DocumentId> Advance(DocumentId target) override {
    constexpr std::uint64_t kCursorWork = 8;
    RETURN_IF_ERROR(context_.Spend(kCursorWork * cursors_.size()));
    target_ = target;
    DocumentId first = kNoDocument;
    for (ListCursor& cursor : cursors_) {
      ASSIGN_OR_RETURN(const DocumentId next, cursor.Advance(target));
      first = std::min(first, next);
    }
    return first;
  }
  Result<DocumentId> SkipTo(DocumentId from) override { return Advance(from); }

  Status AddTo(Match& match) override {
    if (demand_.weight == 0) return OkStatus();
    double frequency = 0;
    for (const ListCursor& cursor : cursors_) {
      if (!cursor.IsAt(target_)) continue;
      ASSIGN_OR_RETURN(const std::vector<std::uint32_t> positions, PositionsAt(cursor));
      frequency +=
          context_.schema().fields[cursor.field()].weight * static_cast<double>(positions.size());
    }
    return AddScoreOfTerm(context_, account_, demand_, {frequency, count_.documents()}, match);
  }

  Status AppendPlaces(std::vector<Place>& out) override {
    for (const ListCursor& cursor : cursors_) {
      if (!cursor.IsAt(target_)) continue;
      ASSIGN_OR_RETURN(const std::vector<std::uint32_t> positions, PositionsAt(cursor));
      for (const std::uint32_t position : positions)
        out.push_back(Place{cursor.field()} << 32 | position);
    }
    return OkStatus();
  }

 private:
  void Rewind() {
    for (ListCursor& cursor : cursors_) cursor.Rewind();
  }

  Result<std::vector<std::uint32_t>> PositionsAt(const ListCursor& cursor) const {
    RETURN_IF_ERROR(context_.Spend(64 + cursor.term().size() + 4 * cursor.value().size()));
    std::vector<std::uint32_t> positions;
    const std::optional<WordPosting> posting = WordPosting::Decode(cursor.term(), cursor.value());
    if (!posting || !posting->AppendPositions(positions)) return DamagedIndex("a posting");
    return positions;
  }

  QueryContext& context_;
  Account& account_;
  std::vector<ListCursor> cursors_;
  const Demand demand_;
  DocumentId count_from_ = 1;
  DocumentCount count_{context_.counters()};
  DocumentId target_ = 0;
};

}  // namespace

MatcherPtr MatchRows(QueryContext& context) {
  Account& account = OpenAccount(context, "WILDCARD", {}, {}, "visits all documents of the index");
  return std::make_unique<ListMatcher>(ListCursor::OfRows(context, account));
}

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Word& word, Demand demand) {
  Account& account = OpenAccount(
      context, "TEXT", word.fields, word.word,
      demand.weight != 0 ? "samples its postings for the score, and reads the row of each match"
                         : "reads its lists of postings, and skips ahead in them");
  const ListCursor::Values values = demand.weight != 0 || demand.needs_places
                                        ? ListCursor::Values::kPositions
                                        : ListCursor::Values::kNone;
  std::vector<std::string> terms = {WordTerm(TermKind::kWord, word.word)};
  if (word.stem) terms.push_back(WordTerm(TermKind::kStem, *word.stem));
  if (word.stem && word.stem != word.word) terms.push_back(WordTerm(TermKind::kWord, *word.stem));
  std::vector<ListCursor> cursors;
  for (const FieldNumber field : word.fields) {
    const std::size_t count = context.schema().fields[field].has_stems ? terms.size() : 1;
    for (const std::string& term : std::span(terms).first(count)) {
      ASSIGN_OR_RETURN(ListCursor cursor,
                       ListCursor::OfTerm(context, account, field, term, values));
      cursors.push_back(std::move(cursor));
    }
  }
  return MatcherPtr(std::make_unique<WordMatcher>(context, account, std::move(cursors), demand));
}

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Tag& tag, Demand /*demand*/) {
  Account& account = OpenAccount(context, "TAG", {&tag.field, 1}, tag.tag, kReadsOneList);
  ASSIGN_OR_RETURN(ListCursor cursor, ListCursor::OfTerm(context, account, tag.field,
                                                         WordTerm(TermKind::kWord, tag.tag),
                                                         ListCursor::Values::kNone));
  return MatcherPtr(std::make_unique<ListMatcher>(std::move(cursor)));
}

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Missing& missing,
                               Demand /*demand*/) {
  Account& account = OpenAccount(context, "MISSING", {&missing.field, 1}, {}, kReadsOneList);
  ASSIGN_OR_RETURN(ListCursor cursor,
                   ListCursor::OfTerm(context, account, missing.field,
                                      PlainTerm(TermKind::kMissing), ListCursor::Values::kNone));
  return MatcherPtr(
      std::make_unique<ListMatcher>(std::move(cursor), &context.expired(missing.field)));
}

}  // namespace beachdb::search
