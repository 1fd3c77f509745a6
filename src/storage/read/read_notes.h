// Records the steps of a point lookup for Db::Explain (see beachdb/explain.h).
//
// PointReader::Get is a template that is instantiated twice from the same code. With ReadNotes it
// records a trace, and with NoReadNotes the calls compile to nothing. The lookup calls these
// methods in order:
//
//   MemTable    after each memtable is searched, newest first
//   Table       before each table is searched
//   Outcome     after that table is searched
//   ValueTable  before a value table is searched, which ends with Outcome too
//
// Thread safety: these classes are not thread-safe.
#pragma once

#include <cstdint>

#include "beachdb/explain.h"
#include "io/clock.h"
#include "kv/internal_key.h"
#include "memtable/memtable.h"
#include "sstable/block_trace.h"
#include "tree/table_cache.h"

namespace beachdb {

// Returns the outcome that Db::Explain reports for the entry at which a lookup stopped. `found` is
// true if that entry is a live value.
inline Finding FindingOf(std::uint64_t trailer, bool found) {
  if (found) return Finding::kValue;
  if (TrailerKind(trailer) == Kind::kDeleteRange) return Finding::kRangeDeleted;
  return IsExpiring(TrailerKind(trailer)) ? Finding::kExpired : Finding::kTombstone;
}

struct NoReadNotes {
  void MemTable(Finding /*finding*/, Seqno /*seqno*/ = 0) const {}
  void Table(const TableSlot& /*slot*/, const beachdb::Table* /*open*/) const {}
  void ValueTable(const TableSlot& /*slot*/, const beachdb::Table* /*open*/,
                  std::size_t /*count*/) const {}
  static NoBlockNotes Block() { return {}; }
  void Outcome(Finding /*finding*/, Seqno /*seqno*/ = 0) const {}
};

// Records the steps of a lookup in a GetExplanation. The explanation must already list all
// memtables and candidate tables, marked as not searched.
class ReadNotes {
 public:
  ReadNotes(Clock& clock, GetExplanation& explanation)
      : clock_(clock), explanation_(explanation), last_(clock.MonotonicNanos()) {}

  // Records the result of searching one memtable. Call this once per memtable, newest first.
  // `seqno` is the sequence number of the version that was found, if any.
  void MemTable(Finding finding, Seqno seqno = 0);
  void Table(const TableSlot& slot, const beachdb::Table* open);
  // `count` is the number of all value tables.
  void ValueTable(const TableSlot& slot, const beachdb::Table* open, std::size_t count);
  BlockNotes Block() { return BlockNotes(&block_); }
  void Outcome(Finding finding, Seqno seqno = 0);

 private:
  // Returns the nanoseconds since the previous step.
  std::uint64_t Lap();
  void Decide(Finding finding, Seqno seqno);

  Clock& clock_;
  GetExplanation& explanation_;
  std::uint64_t last_;
  std::size_t next_memtable_ = 0;
  ExplainedTable* table_ = nullptr;  // the table that is being searched
  BlockTrace block_;
};

}  // namespace beachdb
