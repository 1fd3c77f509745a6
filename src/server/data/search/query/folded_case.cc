// The matchers of words and tags in an index with IndexFormat::kFoldedCase, which answers queries
// until it has been rebuilt. Its postings do not tell "Weiß" from "Weiss". A matcher therefore
// looks up the folded form of its clause, and then compares each match with the document in lower
// case.
#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "base/try.h"
#include "base/utf8.h"
#include "search/analyzer.h"
#include "search/query/matcher.h"
#include "search/query/patterns.h"

namespace beachdb::search {
namespace {

bool IsAsciiText(std::string_view text) {
  return std::ranges::all_of(text,
                             [](char byte) { return static_cast<unsigned char>(byte) < 0x80; });
}

// The next three functions return a pattern that fits the folded form of each word that their
// argument fits. Folding may lengthen a character, so `?` and a part of a character become `*`.
clause::Pattern::Form FoldedForm(const clause::Glob& glob) {
  clause::Glob folded;
  for (std::string_view rest = glob.text; !rest.empty();) {
    const bool is_escaped = rest.size() > 1 && rest[0] == '\\' && IsAsciiText(rest.substr(1, 1));
    const std::size_t size = is_escaped ? 2 : Utf8Length(rest);
    folded.text += size == 0 || rest[0] == '?' ? "*" : FoldCase(rest.substr(0, size));
    rest.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return folded;
}

// The edit of a character such as ß becomes two edits.
clause::Pattern::Form FoldedForm(const clause::Fuzzy& fuzzy) {
  return clause::Fuzzy{FoldCase(fuzzy.word), 2 * fuzzy.edits};
}

clause::Pattern::Form FoldedForm(clause::TagList list) {
  for (std::string& tag : list.tags) tag = FoldCase(tag);
  std::ranges::sort(list.tags);
  return list;
}

// The question that a clause asks about the words or tags of a document.
struct TermTest {
  std::vector<FieldNumber> fields;
  bool is_ascii = false;  // If true, the postings are exact for a document that is ASCII too.
  std::function<Result<bool>(const Field& field, std::string_view term)> accepts;
};

class ConfirmingMatcher final : public Matcher {
 public:
  ConfirmingMatcher(QueryContext& context, std::shared_ptr<const void> folded_clause,
                    MatcherPtr folded, TermTest test)
      : context_(context),
        account_(OpenAccount(context, "CASE", test.fields, {},
                             "checks each match, because the format of the index is outdated")),
        folded_clause_(std::move(folded_clause)),
        folded_(std::move(folded)),
        test_(std::move(test)) {}

  Result<bool> Prepare() override { return folded_->Prepare(); }
  Result<DocumentId> Advance(DocumentId target) override {
    ASSIGN_OR_RETURN(const DocumentId next, folded_->Advance(target));
    if (next != target) return next;
    ASSIGN_OR_RETURN(const bool is_confirmed, Confirm(target));
    return is_confirmed ? target : target + 1;
  }
  Result<DocumentId> SkipTo(DocumentId from) override { return folded_->SkipTo(from); }
  Status AddTo(Match& match) override { return folded_->AddTo(match); }
  Status AppendPlaces(std::vector<Place>& out) override {
    if (places_.empty()) return folded_->AppendPlaces(out);
    out.insert(out.end(), places_.begin(), places_.end());
    return OkStatus();
  }

 private:
  Result<bool> Confirm(DocumentId id) {
    places_.clear();
    std::vector<std::vector<std::string>> values;
    bool is_ascii = test_.is_ascii;
    for (const FieldNumber field : test_.fields) {
      ASSIGN_OR_RETURN(values.emplace_back(), context_.Read(id, account_).Strings(field));
      for (const std::string& text : values.back()) {
        RETURN_IF_ERROR(context_.Spend(text.size()));
        is_ascii = is_ascii && IsAsciiText(text);
      }
    }
    if (is_ascii) return true;
    for (std::size_t i = 0; i < values.size(); ++i)
      RETURN_IF_ERROR(FindPlaces(test_.fields[i], values[i]));
    return !places_.empty();
  }

  Status FindPlaces(FieldNumber number, const std::vector<std::string>& values) {
    constexpr std::uint64_t kTermWork = 128;
    const Field& field = context_.schema().fields[number];
    const auto test = [&](const std::string& term, std::uint32_t position) -> Status {
      RETURN_IF_ERROR(context_.Spend(kTermWork + term.size()));
      ASSIGN_OR_RETURN(const bool is_accepted, test_.accepts(field, term));
      if (!is_accepted) return OkStatus();
      if (places_.size() == held_places_) {
        RETURN_IF_ERROR(context_.Hold(2 * sizeof(Place)));
        ++held_places_;
      }
      places_.push_back(Place{number} << 32 | position);
      return OkStatus();
    };
    if (field.type == FieldType::kText)
      return Analyzer(context_.schema()).SplitValues(field, values, test);
    for (const std::string& text : values) {
      RETURN_IF_ERROR(
          SplitTags(field, text, [&](std::string_view tag) { return test(LowerCase(tag), 0); }));
    }
    return OkStatus();
  }

  QueryContext& context_;
  Account& account_;
  const std::shared_ptr<const void> folded_clause_;  // The next matcher may point into it.
  const MatcherPtr folded_;
  const TermTest test_;
  std::vector<Place> places_;  // of the accepted terms, if the document had to be split
  std::size_t held_places_ = 0;
};

template <typename Kind>
Result<MatcherPtr> MatchAndConfirm(QueryContext& context, Kind folded, Demand demand,
                                   TermTest test) {
  auto clause = std::make_shared<const Kind>(std::move(folded));
  ASSIGN_OR_RETURN(MatcherPtr matcher, MatchClause(context, *clause, demand));
  return MatcherPtr(std::make_unique<ConfirmingMatcher>(context, std::move(clause),
                                                        std::move(matcher), std::move(test)));
}

bool AreCaseSensitive(const QueryContext& context, std::span<const FieldNumber> fields) {
  return fields.empty() || context.schema().fields[fields.front()].is_case_sensitive;
}

}  // namespace

Result<MatcherPtr> MatchInFoldedIndex(QueryContext& context, const clause::Word& word,
                                      Demand demand) {
  if (!IsAmbiguousWhenFolded(word.word)) return MatchClause(context, word, demand);
  clause::Word folded = word;
  folded.word = FoldCase(word.word);
  if (word.stem) folded.stem = FoldCase(*word.stem);
  const auto analyzer = std::make_shared<Analyzer>(context.schema());
  const auto accepts = [&word, analyzer](const Field& field,
                                         std::string_view term) -> Result<bool> {
    if (term == word.word || !word.stem || !field.has_stems) return term == word.word;
    ASSIGN_OR_RETURN(const std::string stem, analyzer->StemOf(term));
    return term == *word.stem || stem == *word.stem;
  };
  return MatchAndConfirm(context, std::move(folded), demand,
                         {word.fields, IsAsciiText(word.word), accepts});
}

Result<MatcherPtr> MatchInFoldedIndex(QueryContext& context, const clause::Tag& tag,
                                      Demand demand) {
  if (AreCaseSensitive(context, {&tag.field, 1}) || !IsAmbiguousWhenFolded(tag.tag))
    return MatchClause(context, tag, demand);
  const auto accepts = [&tag](const Field& /*field*/, std::string_view term) -> Result<bool> {
    return term == tag.tag;
  };
  return MatchAndConfirm(context, clause::Tag{tag.field, FoldCase(tag.tag)}, demand,
                         {{tag.field}, IsAsciiText(tag.tag), accepts});
}

Result<MatcherPtr> MatchInFoldedIndex(QueryContext& context, const clause::Pattern& pattern,
                                      Demand demand) {
  if (AreCaseSensitive(context, pattern.fields)) return MatchClause(context, pattern, demand);
  clause::Pattern folded{
      pattern.fields, std::visit([](const auto& form) { return FoldedForm(form); }, pattern.form)};
  const auto* const glob = std::get_if<clause::Glob>(&pattern.form);
  const bool is_ascii =
      glob != nullptr && IsAsciiText(glob->text) && glob->text.find('?') == std::string::npos;
  const auto accepts = [&](const Field& /*field*/, std::string_view term) -> Result<bool> {
    ASSIGN_OR_RETURN(const WordVerdict verdict, JudgeWord(context, pattern, term));
    return verdict.fits;
  };
  return MatchAndConfirm(context, std::move(folded), demand, {pattern.fields, is_ascii, accepts});
}

}  // namespace beachdb::search
