#include "search/write/document_size.h"

#include <string>

#include "base/try.h"
#include "search/catalog.h"
#include "search/index_state.h"
#include "search/write/entry_list.h"
#include "search/write/indexer.h"
#include "types/body_keys.h"

namespace beachdb::search {

Result<std::uint64_t> EstimateIndexedSize(types::Records& records, const IndexKeys& keys,
                                          std::string_view key) {
  if (!FitsEntryList(keys, key)) return std::uint64_t{0};
  std::string list;
  ASSIGN_OR_RETURN(const bool is_indexed, records.Get(keys.EntryList(key), list));
  if (!is_indexed) return std::uint64_t{0};
  ASSIGN_OR_RETURN(const EntryList entries, EntryList::Decode(list));
  // The position of a word takes about one byte.
  std::uint64_t bytes = key.size() + list.size() + entries.words() +
                        sizeof(DocumentId) * (1 + entries.postings() + entries.DueRecords().size());
  const auto add_value = [&](const std::string& engine_key) -> Status {
    std::string value;
    ASSIGN_OR_RETURN(const bool exists, records.Get(engine_key, value));
    if (exists) bytes += value.size();
    return OkStatus();
  };
  RETURN_IF_ERROR(add_value(keys.Row(entries.document)));
  const std::string vector_term = PlainTerm(TermKind::kVector);
  for (const FieldEntry& field : entries.fields) {
    for (const std::string_view term : field.terms) {
      // These postings have large values: the codes of vectors, or all of a shortened word.
      if (term == vector_term || term.size() > kWordBytesMax)
        RETURN_IF_ERROR(add_value(keys.Posting(field.number, term, entries.document)));
    }
  }
  return bytes;
}

std::uint64_t IndexedSizeOfPut(std::string_view engine_key, std::string_view value) {
  // Such a record serves many documents, and is written again for each of them.
  if (IsRewrittenByDeletions(engine_key)) return 0;
  return engine_key.starts_with(types::kLastIndexKey) ? sizeof(DocumentId) + value.size() : 0;
}

bool ResizesDocuments(std::string_view engine_key, bool is_put) {
  if (!engine_key.starts_with(types::kLastIndexKey)) return false;
  return engine_key.starts_with(kDefinitionPrefix) ||
         (!is_put && engine_key.back() == static_cast<char>(IndexKeys::Kind::kBackfill) &&
          engine_key.size() == IndexKeys(0, 0).Of(IndexKeys::Kind::kBackfill).size());
}

}  // namespace beachdb::search
