#include "search/query/word_scan.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "base/try.h"

namespace beachdb::search {

WordScan::WordScan(QueryContext& context, Account& account, FieldNumber field,
                   std::string_view prefix)
    : context_(context),
      account_(account),
      field_(field),
      continue_at_(context.index().keys.Postings(field, WordTermPrefix(TermKind::kWord, prefix))),
      end_(EndOfPrefix(continue_at_)) {}

Result<std::uint64_t> WordScan::Continue(Reader& reader, std::uint64_t postings) {
  std::uint64_t read = 0;
  const auto visit = [&](const types::Record& posting) -> Result<bool> {
    ++read;
    ASSIGN_OR_RETURN(const bool reads_on, Visit(reader, posting));
    if (reads_on && read < postings && !context_.ShouldYield()) return true;
    continue_at_ = reads_on ? std::string(posting.key) + '\0' : wanted_from_;
    return false;
  };
  ++account_.seeks;
  const std::string from = std::exchange(continue_at_, end_);
  RETURN_IF_ERROR(context_.records().Scan(from, end_, ScanOrder::kForward, std::cref(visit)));
  account_.records += read;
  return read;
}

Result<bool> WordScan::Visit(Reader& reader, const types::Record& posting) {
  constexpr std::size_t kPassedBeforeSeek = 16;
  if (posting.key < wanted_from_) return ++passed_ < kPassedBeforeSeek;
  const IndexKeys& keys = context_.index().keys;
  ASSIGN_OR_RETURN(const std::string_view term, keys.TermOf(posting.key));
  if (term != term_) RETURN_IF_ERROR(BeginWord(reader, term, posting.value));
  if (wants_term_) {
    ASSIGN_OR_RETURN(const DocumentId id, keys.DocumentOf(posting.key));
    ASSIGN_OR_RETURN(wants_term_, reader.Take(id));
  }
  if (!wants_term_) wanted_from_ = std::max(wanted_from_, EndOfPrefix(keys.Postings(field_, term)));
  passed_ = 0;
  return wanted_from_ < end_;
}

Status WordScan::BeginWord(Reader& reader, std::string_view term, std::string_view value) {
  term_ = term;
  const std::optional<WordPosting> posting = WordPosting::Decode(term, value);
  if (!posting) return DamagedIndex("a posting");
  ASSIGN_OR_RETURN(const WordVerdict verdict, reader.Judge(posting->word));
  wants_term_ = verdict.fits;
  // Shortened words with the same start are in the order of their digests.
  if (verdict.fits || posting->word.size() > kWordBytesMax) return OkStatus();
  if (verdict.is_last) {
    wanted_from_ = end_;
  } else if (!verdict.next.empty()) {
    wanted_from_ =
        context_.index().keys.Postings(field_, WordTermPrefix(TermKind::kWord, verdict.next));
  }
  return OkStatus();
}

}  // namespace beachdb::search
