#include "search/write/checker.h"

#include <optional>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "search/cells/cell_checker.h"
#include "search/index_state.h"
#include "search/row.h"
#include "search/write/description.h"
#include "search/write/indexer.h"

namespace beachdb::search {
namespace {

class IndexCheck {
 public:
  IndexCheck(Store& store, const Index& index, const std::function<void(std::string)>& note)
      : store_(store),
        records_(store.records()),
        index_(index),
        keys_(index.keys),
        note_(note),
        source_(store, index.schema, Source::ExpiredFields::kShow),
        describer_(records_, index.schema, source_.memory()) {}

  Status Run() {
    ASSIGN_OR_RETURN(counters_, Counters::Read(records_, keys_));
    ASSIGN_OR_RETURN(const std::optional<Backfill> backfill, Backfill::Read(records_, keys_));
    const std::string lists = keys_.Of(IndexKeys::Kind::kEntryList);
    RETURN_IF_ERROR(records_.Scan(lists, EndOfPrefix(lists), ScanOrder::kForward,
                                  [&](const types::Record& list) -> Result<bool> {
                                    const std::string_view key = list.key.substr(lists.size());
                                    return NoteDamage(key, CheckDocument(key, list.value));
                                  }));
    const auto check_key = [&](const types::Record& record) -> Result<bool> {
      if (backfill && record.key >= backfill->next_key) return false;
      return !record.is_metadata ? true : NoteDamage(record.key, CheckIsListed(record.key));
    };
    for (const std::string& prefix : index_.schema.DisjointPrefixes())
      RETURN_IF_ERROR(store_.ScanKeys(prefix, EndOfPrefix(prefix), check_key));

    if (std::tie(counters_.documents, counters_.words, counters_.postings) !=
        std::tie(listed_.documents, listed_.words, listed_.postings))
      Note("its counters differ from its entry lists");
    RETURN_IF_ERROR(CheckCount(IndexKeys::Kind::kRow, listed_.documents, "rows"));
    RETURN_IF_ERROR(CheckCount(IndexKeys::Kind::kPosting, listed_.postings, "postings"));
    RETURN_IF_ERROR(CheckCount(IndexKeys::Kind::kDue, listed_due_records_, "due records"));
    for (std::size_t i = 0; i < index_.schema.fields.size(); ++i) {
      const Field& field = index_.schema.fields[i];
      if (HasCells(index_.schema, field))
        RETURN_IF_ERROR(CheckCells(records_, keys_, {keys_, static_cast<FieldNumber>(i), field}));
    }
    return OkStatus();
  }

  void Note(std::string_view problem) const {
    note_(fmt::format("the index '{}' of database {} is wrong: {}; drop it and create it again",
                      EscapeBytes(index_.name), index_.database, problem));
  }

 private:
  static Error Wrong(std::string what) { return {Code::kCorruption, std::move(what)}; }

  // Returns true, unless the check of the key has failed for another reason than damage.
  Result<bool> NoteDamage(std::string_view key, const Status& checked) const {
    if (checked.ok()) return true;
    if (checked.error().code() != Code::kCorruption) return checked.error();
    Note(fmt::format("key '{}': {}", EscapeBytes(key), checked.error().message()));
    return true;
  }

  // Returns nullopt if the open document cannot be indexed.
  Result<std::optional<Description>> DescribeOpen(std::string_view key, DocumentId document) {
    Result<Description> description = describer_.Describe(key, source_, {document});
    if (description.ok()) return std::optional(std::move(*description));
    if (description.error().code() != Code::kInvalidArgument) return description.error();
    return std::optional<Description>();
  }

  Status CheckDocument(std::string_view key, std::string_view list_bytes) {
    ASSIGN_OR_RETURN(const EntryList list, EntryList::Decode(list_bytes));
    ++listed_.documents;
    listed_.words += list.words();
    listed_.postings += list.postings();
    listed_due_records_ += list.DueRecords().size();
    if (list.document > counters_.last_document || list.document < counters_.first_document)
      return Wrong("its ID is outside the counters");
    for (const Due& due : list.DueRecords()) {
      if (keys_.DueKey(due) < keys_.DueKey(counters_.due_from()))
        return Wrong("queries do not see that it expires");
      RETURN_IF_ERROR(CheckRecord(keys_.DueKey(due), "", "due record"));
    }
    if (!index_.schema.Covers(key)) return Wrong("it has none of the prefixes");

    ASSIGN_OR_RETURN(const bool exists, source_.Open(key));
    // The engine hides an expired key. Its records stay until they are swept.
    if (!exists && list.expires_at_ms != 0) return OkStatus();
    if (!exists) return Wrong("it is indexed, but no such document exists");
    ASSIGN_OR_RETURN(const std::optional<Description> expected, DescribeOpen(key, list.document));
    if (!expected || expected->entries.Encode() != list_bytes)
      return Wrong("the index describes another value");
    for (const auto& [field, postings] : expected->changed) {
      for (const auto& [term, value] : postings)
        RETURN_IF_ERROR(CheckRecord(keys_.Posting(field, term, list.document), value, "posting"));
    }
    return CheckRecord(keys_.Row(list.document), expected->row, "row");
  }

  Status CheckRecord(const std::string& key, std::string_view expected, std::string_view what) {
    ASSIGN_OR_RETURN(const bool exists, records_.Get(key, value_));
    if (exists && value_ == expected) return OkStatus();
    return Wrong(fmt::format("a {} {}", what, exists ? "has a wrong value" : "is missing"));
  }

  Status CheckIsListed(std::string_view key) {
    if (!FitsEntryList(keys_, key)) return OkStatus();
    ASSIGN_OR_RETURN(const bool is_listed, records_.Get(keys_.EntryList(key), value_));
    if (is_listed) return OkStatus();
    ASSIGN_OR_RETURN(const bool exists, source_.Open(key));
    if (!exists) return OkStatus();
    ASSIGN_OR_RETURN(const std::optional<Description> expected, DescribeOpen(key, 0));
    return expected ? Status(Wrong("the document is not indexed")) : OkStatus();
  }

  Status CheckCount(IndexKeys::Kind kind, std::uint64_t expected, std::string_view what) {
    std::uint64_t count = 0;
    RETURN_IF_ERROR(records_.ScanKeys(keys_.Of(kind), EndOfPrefix(keys_.Of(kind)),
                                      ScanOrder::kForward,
                                      [&count](const types::Record& /*record*/) -> Result<bool> {
                                        ++count;
                                        return true;
                                      }));
    if (count != expected)
      Note(fmt::format("it has {} {}, but its documents have {}", count, what, expected));
    return OkStatus();
  }

  Store& store_;
  types::Records& records_;
  const Index& index_;
  const IndexKeys& keys_;
  const std::function<void(std::string)>& note_;
  Source source_;
  Describer describer_;
  Counters counters_;
  Counters listed_;  // the sums over the entry lists
  std::uint64_t listed_due_records_ = 0;
  std::string value_;
};

}  // namespace

Status CheckIndex(Store& store, const Index& index, const std::function<void(std::string)>& note) {
  IndexCheck check(store, index, note);
  const Status checked = check.Run();
  if (checked.ok() || checked.error().code() != Code::kCorruption) return checked;
  check.Note(checked.error().message());
  return OkStatus();
}

}  // namespace beachdb::search
