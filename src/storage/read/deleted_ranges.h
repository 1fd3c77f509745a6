// DeletedRanges finds, for any key, the newest range tombstone that covers it and is visible in a
// snapshot.
//
// The range tombstones of different sources (memtables, level 0 tables and deeper levels) are not
// merged in advance. For each source that has range tombstones, the class caches its last answer
// and the interval of keys for which that answer holds. It queries the source again only when the
// scan leaves that interval. A scan step therefore costs one or two comparisons, and construction
// takes time proportional to the number of sources, not to the number of tombstones. A table is
// opened only when the scan reaches it.
//
// Thread safety: this class is not thread-safe.
//
// Lifetime: the read state must outlive this object.
//
// Errors: if a table cannot be opened, the key is reported as deleted and status() returns the
// error, so that a scan never returns a key that the table might hide (see At).
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "kv/range_tombstones.h"
#include "memtable/range_set.h"
#include "tree/read_state.h"

namespace beachdb {

class DeletedRanges {
 public:
  enum class Of : std::uint8_t { kEverything, kTables };

  // Returns the range tombstones of `state`, or nullptr in the common case that there are none.
  // With Of::kTables, the memtables are ignored.
  static std::unique_ptr<DeletedRanges> Open(const ReadState& state, Seqno snapshot, Of what);

  // Makes At fail with kBusy instead of opening a table.
  void StayInMemory() { memory_only_ = true; }

  // Returns the sequence number of the newest range tombstone that covers `key`, or 0 if there is
  // none. If a table cannot be read, the function sets status() and returns a sequence number that
  // makes every entry look deleted. The next call tries to read the table again.
  Seqno At(std::string_view key) {
    if (!here_.Holds(key)) [[unlikely]]
      Find(key);
    return here_.seqno;
  }
  // Returns the key interval around the key that was last passed to At(). At() gives the same
  // result for every key in this interval. The next call to At() may invalidate the bounds of the
  // interval.
  const RangeStretch& here() const { return here_; }
  const Status& status() const { return status_; }

 private:
  // An interval that contains no key. Storing it as the cached interval forces the next call to At
  // to do a full lookup.
  static constexpr RangeStretch kNowhere{.begin = {}, .end = {"\0", 1}, .seqno = 0};

  struct Memory {
    RangeSet ranges;
    RangeStretch here = kNowhere;
  };
  // One level 0 table, or a whole deeper level.
  struct Run {
    std::span<const TableRef> tables;  // the tables that have range tombstones, in key order
    RangeStretch here = kNowhere;
    std::shared_ptr<Table> table;  // the table that was queried last
    std::string gap_begin;         // storage for here.begin if the interval starts between tables
  };

  explicit DeletedRanges(Seqno snapshot) : snapshot_(snapshot) {}
  void Find(std::string_view key);
  Status Ask(Run& run, std::string_view key) const;

  const Seqno snapshot_;
  bool memory_only_ = false;
  std::vector<Memory> memory_;
  std::vector<Run> runs_;
  RangeStretch here_ = kNowhere;
  Status status_;
};

}  // namespace beachdb
