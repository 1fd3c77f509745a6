// Tables of which deletions of ranges have left nothing, or less than half.
//
// A DeleteRange is one record, and the tables in its range know nothing of it until compactions
// have brought it down to them, level by level. So whoever deletes a range counts here what that
// takes away from each table, by their key ranges and indexes: microseconds. Once the deletion is
// in a table itself, the background looks at those that lost half (FindWorn): of which nothing can
// be seen any more go without being read, the others are rewritten where they are.
//
// What no reader can see, now or later, stays so: snapshots go, and new ones are newer than the
// deletion. So what is found here holds good for as long as the table lives, however the tree
// changes meanwhile.
//
// Whoever looks at a table counts anew what is deleted of it, but deletions that are in memory
// alone he does not see. So tables under one of those are looked at again once it is in a table.
//
// Thread safety: all of it.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "compaction/compaction_picker.h"
#include "kv/internal_key.h"
#include "tree/read_state.h"

namespace beachdb {

// About how many bytes of tables hold nothing but what deleting [begin, end) deletes. Each byte is
// counted once in the life of its table, however often it is deleted. REQUIRES: an EpochGuard.
std::uint64_t CountDeleted(const ReadState& state, std::string_view begin, std::string_view end);

struct RangeDeletedTable {
  int level = 0;
  FileRef file;
  std::vector<DeletedRange> deleted;  // of a table that keeps a part
};

struct RangeDeletedTables {
  std::vector<RangeDeletedTable> gone;           // nobody sees anything of them
  std::vector<RangeDeletedTable> range_deleted;  // nobody sees at least half of them
  // There would be more, were it not for snapshots: before one up to this has gone there will not
  // be. 0: there would not.
  Seqno held_by = 0;
};
// Deletions count once they are in tables. `snapshots`: the live ones, ascending, taken after the
// state.
RangeDeletedTables FindRangeDeleted(const ReadState& state, const std::vector<Seqno>& snapshots);

// To be called after FindWorn, with the state of `now`: the tables that may have lost more than it
// has seen will be looked at again.
void LookAgainLater(const ReadState& seen, const ReadState& now);

}  // namespace beachdb
