// Searches the memtables and tables for a write that is newer than a transaction's snapshot and
// touches something that the transaction has read.
//
// The search relies on the snapshot, which must still exist. A compaction keeps the seqno of every
// entry, and keeps each tombstone that hides a value which the snapshot can see. It may drop a put
// together with the tombstone that deleted it again, but that key is then as absent as it was in
// the snapshot.
//
// Within a scanned range, the search skips what a scan skips: the older versions of each key, and
// the ranges that have been empty since the snapshot (tree/empty_ranges.h). Such a range can hide
// only deletes of missing keys, which change nothing.
#pragma once

#include <string_view>

#include "beachdb/result.h"
#include "kv/internal_key.h"
#include "tree/empty_ranges.h"
#include "tree/read_state.h"
#include "write/read_set.h"

namespace beachdb {

// Returns kConflict if `state` holds a write with a seqno above `since` that touches `reads`.
// Memtables and tables that hold nothing newer than `since` are not read. Returns the error of a
// table that cannot be read.
Status FindChange(const ReadState& state, const EmptyRanges& empty, const ReadSet& reads,
                  Seqno since);

// These functions return the kConflict errors of a transaction. `what` says what has changed.
Error ReadConflict(std::string_view what);
Error KeyConflict(std::string_view key);
Error RangeConflict(std::string_view begin, std::string_view end);

}  // namespace beachdb
