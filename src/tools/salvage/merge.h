// Merges all readable entries of a corrupt database, and writes the newest version of each key to a
// new database.
//
// The entries of value tables take part in the merge, but they are not versions of their keys. Such
// an entry supplies the value for the reference with the same key and sequence number. It counts as
// a put only if its reference may have been lost (lost_references.h).
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "kv/range_cover.h"
#include "tools/salvage/log_entries.h"
#include "tools/salvage/lost_references.h"
#include "tools/salvage/lost_values.h"
#include "tools/salvage/table_cursor.h"

namespace beachdb::tools {

struct MergeSources {
  const std::vector<LogEntry>& logged;
  // If two entries have the same key and sequence number, the merge prefers the one in `logged`,
  // and then the one from the cursor that comes first.
  std::vector<TableCursor> tables;
  RangeCover deleted;  // the sequence number of the newest range tombstone that covers each key
  std::vector<LostReferences> lost_references;
};

struct MergeCounts {
  std::uint64_t keys = 0;                 // the keys that were written
  std::uint64_t internal_records = 0;     // those of them that a server keeps for itself
  std::uint64_t unreferenced_values = 0;  // those that were written without a reference
};

// Runs the merge, and reports each reference without a readable value to `lost`. The writes to `db`
// are not synced. `progress` receives the number of entries that were processed so far.
Result<MergeCounts> MergeInto(Db& db, MergeSources sources, LostValues& lost,
                              const std::function<void(std::uint64_t done)>& progress);

}  // namespace beachdb::tools
