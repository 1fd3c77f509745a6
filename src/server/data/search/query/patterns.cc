#include "search/query/patterns.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "base/try.h"
#include "base/utf8.h"
#include "protocol/words.h"
#include "search/query/collector.h"
#include "search/query/fuzzy.h"
#include "search/query/scores.h"

namespace beachdb::search {
namespace {

constexpr std::uint64_t kGlobStepsMax = 1u << 24;

std::string_view AfterFirstCharacter(std::string_view text) {
  return text.substr(std::max<std::size_t>(Utf8Length(text), 1));
}

// Works like GlobMatcher::Advance, except that `?` stands for a whole UTF-8 character.
std::optional<bool> FitsByCharacters(std::string_view glob, std::string_view word,
                                     std::uint64_t& steps) {
  std::string_view after_star, left_by_star;  // where to continue after a mismatch
  while (!word.empty()) {
    if (steps++ >= kGlobStepsMax) return std::nullopt;
    const std::size_t size = glob.starts_with('\\') ? 2 : 1;
    if (glob.starts_with('*')) {
      after_star = glob = glob.substr(1);
      left_by_star = word;
      if (glob.empty()) return true;
    } else if (glob.starts_with('?')) {
      glob.remove_prefix(1);
      word = AfterFirstCharacter(word);
    } else if (glob.size() >= size && glob[size - 1] == word.front()) {
      glob.remove_prefix(size);
      word.remove_prefix(1);
    } else if (!after_star.empty()) {
      glob = after_star;
      word = left_by_star = AfterFirstCharacter(left_by_star);
    } else {
      return false;
    }
  }
  steps += glob.size();
  return glob.find_first_not_of('*') == std::string_view::npos;
}

// In Redis, `?` is a byte of a tag, but a character of a word. Release 0.5.0 promised a byte for
// both, so a word fits if either reading does.
Result<WordVerdict> JudgeByGlob(QueryContext& context, const clause::Pattern& pattern,
                                std::string_view word) {
  constexpr std::uint64_t kStepWork = 4;
  const std::string_view glob = std::get<clause::Glob>(pattern.form).text;
  std::uint64_t steps = 0;
  std::optional<bool> fits = protocol::GlobMatcher(glob, word).Advance(steps, kGlobStepsMax);
  if (fits == false && pattern.IsOnText(context.schema())) {
    const auto is_ascii = [](char byte) { return static_cast<unsigned char>(byte) < 0x80; };
    if (!std::ranges::all_of(word, is_ascii) && glob.find('?') != std::string_view::npos)
      fits = FitsByCharacters(glob, word, steps);
  }
  RETURN_IF_ERROR(context.Spend(kStepWork * steps));
  if (fits) return WordVerdict{*fits};
  return InvalidQuery(
      fmt::format("a pattern needs over {} comparisons for one word: shorten it", kGlobStepsMax));
}

Result<WordVerdict> JudgeBy(QueryContext& context, const clause::Fuzzy& fuzzy,
                            std::string_view word) {
  constexpr std::uint64_t kStepWork = 8;
  std::uint64_t steps = 8 + fuzzy.word.size();
  WordVerdict verdict = JudgeFuzzily(fuzzy, word, steps);
  RETURN_IF_ERROR(context.Spend(kStepWork * steps));
  return verdict;
}

Result<WordVerdict> JudgeBy(QueryContext& context, const clause::TagList& list,
                            std::string_view word) {
  RETURN_IF_ERROR(context.Spend((16 + word.size() / 8) * std::bit_width(list.tags.size())));
  const auto next = std::lower_bound(list.tags.begin(), list.tags.end(), word);
  if (next == list.tags.end()) return WordVerdict{.is_last = true};
  return *next == word ? WordVerdict{true} : WordVerdict{false, next->substr(0, kWordBytesMax)};
}

// Returns the bytes with which all fitting words start.
std::string PrefixOfWords(const clause::Pattern& pattern) {
  const auto* const glob = std::get_if<clause::Glob>(&pattern.form);
  return glob != nullptr ? protocol::GlobPrefix(glob->text) : std::string();
}

// Matches the words or tags that fit a pattern. For a score, they form one term that occurs once.
class PatternMatcher final : public CollectingMatcher, private WordScan::Reader {
 public:
  PatternMatcher(QueryContext& context, Account& account, const clause::Pattern& pattern,
                 Demand demand)
      : CollectingMatcher(context, account, demand),
        pattern_(pattern),
        prefix_(PrefixOfWords(pattern)),
        demand_(demand) {}

  // A score needs the number of matches. If narrowed targets let the matcher leave many postings
  // unread, it estimates that number from documents at even distances.
  Result<bool> Prepare() override {
    ASSIGN_OR_RETURN(const bool is_prepared, CollectingMatcher::Prepare());
    if (!is_prepared || demand_.weight == 0) return is_prepared;
    while (!is_collected() && postings_read_ < kCountedExactly) {
      if (context().ShouldYield()) return false;
      RETURN_IF_ERROR(Collect(kCountedExactly - postings_read_));
    }
    for (; !is_collected() && samples_ < kSamples; ++samples_) {
      if (context().ShouldYield()) return false;
      RETURN_IF_ERROR(Sample());
    }
    documents_ = std::max(ids().size(), context().counters().documents * hits_ / kSamples);
    return true;
  }

  Status AddTo(Match& match) override {
    return AddScoreOfTerm(context(), account(), demand_, {1, static_cast<double>(documents_)},
                          match);
  }

 private:
  static constexpr std::uint64_t kSamples = 32;

  FieldNumber field() const { return pattern_.fields[field_index_]; }
  bool is_collected() const override { return field_index_ == pattern_.fields.size(); }

  Status Collect(std::uint64_t postings) override {
    if (!scan_) scan_.emplace(context(), account(), field(), prefix_);
    ASSIGN_OR_RETURN(const std::uint64_t read, scan_->Continue(*this, postings));
    postings_read_ += read;
    if (!scan_->is_done()) return OkStatus();
    scan_.reset();
    ++field_index_;
    return OkStatus();
  }
  Result<WordVerdict> Judge(std::string_view word) override {
    return JudgeWord(context(), pattern_, word);
  }
  Result<bool> Take(DocumentId id) override {
    RETURN_IF_ERROR(Add(id, field()));
    return true;
  }

  // The sample is the first document from the middle of one part of the IDs.
  Status Sample() {
    const Counters& counters = context().counters();
    if (samples_ == 0) {
      ASSIGN_OR_RETURN(first_id_, FirstDocument(counters.first_document));
    }
    if (first_id_ > counters.last_document) return OkStatus();
    const DocumentId offset =
        (counters.last_document - first_id_) * (2 * samples_ + 1) / (2 * kSamples);
    ASSIGN_OR_RETURN(const DocumentId id, FirstDocument(first_id_ + offset));
    if (id == kNoDocument) return OkStatus();
    ASSIGN_OR_RETURN(const bool matches, HasFittingWord(id));
    hits_ += matches ? 1 : 0;
    return OkStatus();
  }

  // Returns the first ID of a document from `from` on, or kNoDocument.
  Result<DocumentId> FirstDocument(DocumentId from) const {
    const IndexKeys& keys = context().index().keys;
    DocumentId id = kNoDocument;
    const auto take = [&](const types::Record& row) -> Result<bool> {
      ++account().records;
      ASSIGN_OR_RETURN(id, keys.DocumentOf(row.key));
      return false;
    };
    ++account().seeks;
    RETURN_IF_ERROR(context().records().ScanKeys(keys.Row(from), keys.Row(kNoDocument),
                                                 ScanOrder::kForward, std::cref(take)));
    return id;
  }

  Result<bool> Test(DocumentId id) override {
    constexpr std::uint64_t kTermsPerPosting = 4;
    ASSIGN_OR_RETURN(const EntryList* const entries, context().Read(id, account()).entries());
    Earn(entries->postings() / kTermsPerPosting);
    return HasFittingWord(id);
  }

  Result<bool> HasFittingWord(DocumentId id) {
    ASSIGN_OR_RETURN(const EntryList* const entries, context().Read(id, account()).entries());
    const std::string start = WordTermPrefix(TermKind::kWord, prefix_);
    for (const FieldNumber number : pattern_.fields) {
      RETURN_IF_ERROR(context().Spend(64));
      const FieldEntry* const entry = entries->Find(number);
      if (entry == nullptr || context().HasExpired(id, number)) continue;
      auto term = std::ranges::lower_bound(entry->terms, std::string_view(start));
      for (; term != entry->terms.end() && term->starts_with(start); ++term) {
        ASSIGN_OR_RETURN(const bool fits, TermFits(id, number, *term));
        if (fits) return true;
      }
    }
    return false;
  }

  Result<bool> TermFits(DocumentId id, FieldNumber number, std::string_view term) {
    RETURN_IF_ERROR(context().Spend(32 + term.size()));
    std::string value;  // Only the posting has the whole of a shortened word.
    if (term.size() > kWordBytesMax) {
      ++account().records;
      const std::string key = context().index().keys.Posting(number, term, id);
      ASSIGN_OR_RETURN(const bool exists, context().records().Get(key, value));
      if (!exists) return DamagedIndex("an entry list");
    }
    const std::optional<WordPosting> posting = WordPosting::Decode(term, value);
    if (!posting) return DamagedIndex("a posting");
    ASSIGN_OR_RETURN(const WordVerdict verdict, Judge(posting->word));
    return verdict.fits;
  }

  const clause::Pattern& pattern_;
  const std::string prefix_;
  const Demand demand_;
  std::size_t field_index_ = 0;
  std::optional<WordScan> scan_;
  std::uint64_t postings_read_ = 0;
  DocumentId first_id_ = 0;
  std::uint64_t samples_ = 0;
  std::uint64_t hits_ = 0;
  std::uint64_t documents_ = 0;
};

// Opens the account of a pattern.
Account& AccountOf(QueryContext& context, const clause::Pattern& pattern, Demand demand) {
  std::string_view type = "TAG", subject, method = "collects the postings of its tags";
  if (const auto* const glob = std::get_if<clause::Glob>(&pattern.form)) {
    type = "PATTERN";
    subject = glob->text;
    method = PrefixOfWords(pattern).empty()
                 ? "visits every distinct term, and collects those that fit"
                 : "collects the postings of the terms with its prefix";
  } else if (const auto* const fuzzy = std::get_if<clause::Fuzzy>(&pattern.form)) {
    type = "FUZZY";
    subject = fuzzy->word;
    method = "visits the terms with a similar start, and collects those that fit";
  }
  if (demand.is_narrowed)
    method = "tests documents, until it has collected its terms at equal cost";
  return OpenAccount(context, std::string(type), pattern.fields, subject, method);
}

}  // namespace

Result<WordVerdict> JudgeWord(QueryContext& context, const clause::Pattern& pattern,
                              std::string_view word) {
  if (const auto* const fuzzy = std::get_if<clause::Fuzzy>(&pattern.form))
    return JudgeBy(context, *fuzzy, word);
  if (const auto* const list = std::get_if<clause::TagList>(&pattern.form))
    return JudgeBy(context, *list, word);
  return JudgeByGlob(context, pattern, word);
}

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Pattern& pattern,
                               Demand demand) {
  if (demand.needs_places)
    return InvalidQuery("SLOP and INORDER are not supported for patterns such as word* and %word%");
  if (!pattern.IsOnText(context.schema())) demand.weight = 0;
  if (const auto* const list = std::get_if<clause::TagList>(&pattern.form)) {
    std::size_t bytes = list->tags.capacity() * sizeof(std::string);
    for (const std::string& tag : list->tags) bytes += tag.size();
    RETURN_IF_ERROR(context.Hold(bytes));
  }
  return MatcherPtr(std::make_unique<PatternMatcher>(context, AccountOf(context, pattern, demand),
                                                     pattern, demand));
}

}  // namespace beachdb::search
