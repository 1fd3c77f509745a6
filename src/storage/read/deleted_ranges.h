// The range tombstones of a read state as one snapshot sees them: for every key, the newest that
// covers it.
//
// Nothing is added up. Each run that has some is asked where a walk leaves the stretch of keys for
// which its last answer held good, so a step costs a comparison or two, and making one of these
// costs what the number of runs does, not that of the tombstones. Tables are opened when the walk
// comes to them.
//
// Thread safety: none. Lifetime: the read state must outlive it.
// Errors: a table that cannot be opened. Nothing of what it may hide is shown then (see At).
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

  // nullptr: there are none, which is nearly always so.
  static std::unique_ptr<DeletedRanges> Open(const ReadState& state, Seqno snapshot, Of what);

  // The seqno of the newest one that covers `key`; 0: none does. After an error, which status()
  // then is, it is higher than that of any entry; the next call tries again.
  Seqno At(std::string_view key) {
    if (!here_.Holds(key)) [[unlikely]]
      Find(key);
    return here_.seqno;
  }
  // The keys for which the last answer holds good. The next question may take the views away.
  const RangeStretch& here() const { return here_; }
  const Status& status() const { return status_; }

 private:
  // Holds no key: the next question is a new one.
  static constexpr RangeStretch kNowhere{.begin = {}, .end = {"\0", 1}, .seqno = 0};

  struct Memory {
    RangeSet ranges;
    RangeStretch here = kNowhere;
  };
  // A run of level 0, or all of a deeper level.
  struct Run {
    std::span<const TableRef> tables;  // that have some, in key order
    RangeStretch here = kNowhere;
    std::shared_ptr<Table> table;  // the last one asked
    std::string gap_begin;         // where `here` begins, if that is behind a table
  };

  explicit DeletedRanges(Seqno snapshot) : snapshot_(snapshot) {}
  void Find(std::string_view key);
  Status Ask(Run& run, std::string_view key) const;

  const Seqno snapshot_;
  std::vector<Memory> memory_;
  std::vector<Run> runs_;
  RangeStretch here_ = kNowhere;
  Status status_;
};

}  // namespace beachdb
