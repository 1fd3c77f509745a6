// The matchers of clauses whose postings are not in the order of their documents. They collect the
// IDs in a set before the search, or test the rows of the documents that other clauses propose.
#include <algorithm>
#include <functional>
#include <utility>

#include "base/try.h"
#include "search/query/collector.h"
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

class RangeMatcher final : public CollectingMatcher {
 public:
  RangeMatcher(QueryContext& context, Account& account, const clause::Range& range, Demand demand)
      : CollectingMatcher(context, account, demand),
        range_(range),
        continue_at_(context.index().keys.Postings(range.field, NumberTerm(range.min))),
        end_(EndOfPrefix(context.index().keys.Postings(range.field, NumberTerm(range.max)))) {}

 private:
  bool is_collected() const override { return continue_at_ >= end_; }

  Status Collect(std::uint64_t postings) override {
    const auto collect = [&](const types::Record& posting) -> Result<bool> {
      ++account().records;
      ASSIGN_OR_RETURN(const DocumentId id, context().index().keys.DocumentOf(posting.key));
      RETURN_IF_ERROR(Add(id, range_.field));
      if (--postings != 0 && !context().ShouldYield()) return true;
      continue_at_ = std::string(posting.key) + '\0';
      return false;
    };
    ++account().seeks;
    const std::string from = std::exchange(continue_at_, end_);
    return context().records().Scan(from, end_, ScanOrder::kForward, std::cref(collect));
  }

  Result<bool> Test(DocumentId id) override {
    ASSIGN_OR_RETURN(const auto value, NumbersInRow(context(), account(), id, range_.field));
    for (std::size_t i = 0; value && i < value->number_count(); ++i) {
      if (value->number(i) >= range_.min && value->number(i) <= range_.max) return true;
    }
    return false;
  }

  const clause::Range range_;
  std::string continue_at_;
  const std::string end_;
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
  Result<DocumentId> SkipTo(DocumentId from) override { return ids_.From(from); }

 private:
  QueryContext& context_;
  Account& account_;
  Words keys_;  // those that have not been looked up
  IdSet ids_;
};

}  // namespace

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Range& range, Demand demand) {
  Account& account =
      OpenAccount(context, "NUMERIC", {&range.field, 1}, {},
                  demand.is_narrowed ? "tests rows, until it has collected the range at equal cost"
                                     : "collects the postings of the range");
  return MatcherPtr(std::make_unique<RangeMatcher>(context, account, range, demand));
}

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Keys& keys, Demand /*demand*/) {
  Account& account = OpenAccount(context, "ID-LIST", {}, {}, "looks up each key of INKEYS");
  return MatcherPtr(std::make_unique<KeysMatcher>(context, account, keys.keys));
}

}  // namespace beachdb::search
