// Keeps the records of an index equal to what its documents say.
//
// Thread safety: none. Lifetime: an indexer serves one command. The store and the index must
// outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "search/catalog.h"
#include "search/cells/cell_writer.h"
#include "search/index_state.h"
#include "search/source.h"
#include "search/store.h"
#include "search/write/description.h"

namespace beachdb::search {

// Returns whether a key is short enough to be part of the key of an entry list.
bool FitsEntryList(const IndexKeys& keys, std::string_view key);

class Indexer {
 public:
  // Returns whether a step may handle another document. Each step handles at least one.
  using HasTime = std::function<bool()>;
  using KeyRemover = std::function<Status(std::string_view key)>;

  // Says what Reindex does with a document that exceeds the limits of an index.
  enum class IfTooLarge : std::uint8_t { kOmit, kFail };

  Indexer(Store& store, const Index& index);

  // Reads the key's present value, compares it with the entry list, and writes the difference. It
  // is therefore idempotent. A document that cannot be indexed leaves the index, and counts in its
  // Failures. REQUIRES: the schema covers the key, and Index::previous is up to date.
  Status Reindex(std::string_view key, IfTooLarge if_too_large = IfTooLarge::kOmit);
  // Reindexes the indexed keys in [from, to). An empty `to` means that there is no upper bound.
  Status ReindexRange(std::string_view from, std::string_view to);

  // Runs one step of the backfill, if one is running.
  Status ContinueBackfill(const HasTime& has_time);
  // Removes documents that have expired. It passes each key to `remove` first, which must delete
  // the expired record, so that a clock that goes back cannot revive a key outside the index.
  Status SweepExpired(const KeyRemover& remove, const HasTime& has_time);
  // Removes the documents with IDs up to `last`, after `remove` has deleted their keys. Returns
  // whether none of them is left.
  Result<bool> RemoveDocuments(DocumentId last, const KeyRemover& remove, const HasTime& has_time);

 private:
  // Returns an empty description if the key does not belong in the index.
  Result<Description> Describe(std::string_view key, const EntryList& former,
                               IfTooLarge if_too_large);
  Result<DocumentId> AssignId(std::string_view key, Counters& counters);
  Status NoteFailure(std::string_view key, std::string reason);
  Status WritePostings(const EntryList& former, const Description& description);
  Status WriteCells(const EntryList& former, const Description& description);
  Status WriteDueRecords(const EntryList& former, const EntryList& entries, Counters& counters);
  Status RemoveDocument(DocumentId document, const KeyRemover& remove);
  Status UpdateCounters(const std::function<void(Counters&)>& change);

  Store& store_;
  types::Records& records_;
  const Index& index_;
  const IndexKeys& keys_;
  Source source_;
  Describer describer_;
  std::string former_bytes_;
  std::map<FieldNumber, CellWriter> cell_writers_;
};

}  // namespace beachdb::search
