// Iterates over a sorted run of tables as if they were one table. The run is a whole level, or a
// single table of level 0. The class satisfies the EntryIterator concept (kv/iterator.h) without
// virtual calls.
//
// A table is opened when the iterator enters it, and released when the iterator leaves it. Other
// tables are never touched. The iterator has no key bounds of its own. To restrict it to a key
// range, pass only the tables that overlap that range.
//
// Thread safety: not thread-safe. The iterator can be moved but not copied.
// Lifetime: the iterator keeps its current table open. Anything that the run refers to must outlive
// the iterator.
// Errors: a failure to open or read a table makes the iterator invalid until the next seek.
#pragma once

#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "kv/iterator.h"
#include "sstable/table_iterator.h"

namespace beachdb {

// A sequence of tables in key order whose user key ranges do not overlap (invariant 2 in
// manifest/version.h).
template <typename R>
concept TableRun = std::movable<R> && requires(R run, std::size_t i, std::string_view key) {
  { run.size() } -> std::same_as<std::size_t>;
  { run.smallest(i) } -> std::convertible_to<std::string_view>;
  // Returns the first table whose largest key is at or after `key`, or size() if there is none.
  { run.FirstReaching(key) } -> std::same_as<std::size_t>;
  { run.Open(i) } -> std::same_as<Result<std::shared_ptr<Table>>>;
};

template <TableRun Run>
class LevelIterator {
 public:
  LevelIterator(Run run, ScanKind kind) : run_(std::move(run)), kind_(kind) {}

  bool Valid() const { return table_iterator_.has_value() && table_iterator_->Valid(); }
  // REQUIRES: Valid() is true for the five functions below.
  std::string_view user_key() const { return table_iterator_->user_key(); }
  std::uint64_t trailer() const { return table_iterator_->trailer(); }
  std::string_view value() const { return table_iterator_->value(); }
  bool PrevKeepsValue() const { return table_iterator_->PrevKeepsValue(); }
  // Returns whether the current entry's block came from the block cache.
  bool from_cache() const { return table_iterator_->from_cache(); }
  const Run& run() const { return run_; }
  // Returns the number of tables, blocks and bytes that the scan has accessed so far.
  ScanCost cost() const {
    ScanCost cost = left_;
    if (table_iterator_.has_value()) cost += table_iterator_->cost();
    return cost;
  }
  Status status() const {
    if (!status_.ok() || !table_iterator_.has_value()) return status_;
    return table_iterator_->status();
  }

  void SeekToFirst() {
    if (Enter(0)) table_iterator_->SeekToFirst();
  }
  void SeekToLast() {
    if (Enter(run_.size() - 1)) table_iterator_->SeekToLast();
  }
  // Locate, LocateForPrev, Approach, Aim and AimForPrev are optional calls that find and prefetch
  // the target block before a seek (see sstable/table_iterator.h).
  void Locate(std::string_view key, std::uint64_t trailer) {
    if (Enter(run_.FirstReaching(key))) table_iterator_->Locate(key, trailer);
    located_ = true;
  }
  void LocateForPrev(std::string_view key, std::uint64_t trailer) {
    if (Enter(LastBeginningBy(key))) table_iterator_->Locate(key, trailer);
    located_ = true;
  }
  void Approach() {
    if (table_iterator_.has_value()) table_iterator_->Approach();
  }
  void Aim(std::string_view key) {
    if (table_iterator_.has_value()) table_iterator_->Aim(key);
  }
  void AimForPrev(std::string_view key) {
    if (table_iterator_.has_value()) table_iterator_->AimForPrev(key);
  }
  void Seek(std::string_view key, std::uint64_t trailer) {
    if (!std::exchange(located_, false)) Enter(run_.FirstReaching(key));
    if (!table_iterator_.has_value()) return;
    table_iterator_->Seek(key, trailer);
    // Continue in the next table if the seek found nothing in this one. That happens when `key` is
    // this table's largest key, and all of its versions here are newer than the seek target.
    if (!table_iterator_->Valid()) EnterNext();
  }
  void SeekForPrev(std::string_view key, std::uint64_t trailer) {
    if (!std::exchange(located_, false)) Enter(LastBeginningBy(key));
    if (!table_iterator_.has_value()) return;
    table_iterator_->SeekForPrev(key, trailer);
    if (!table_iterator_->Valid()) EnterPrevious();
  }

  // Returns whether every entry of the current table is older than `seqno`.
  bool TableIsOlderThan(Seqno seqno) const { return run_.largest_seqno(current_) < seqno; }
  // Skips forward over entries that a range tombstone deletes, without opening the tables in
  // between. `end` is the tombstone's exclusive end key (empty if unbounded), and `seqno` is the
  // tombstone's seqno. The iterator normally stops at the first entry at or after `end`. If it
  // reaches a table with entries that are not older than the tombstone, it stops at the start of
  // that table instead.
  // REQUIRES: TableIsOlderThan(seqno).
  void SkipTo(std::string_view end, Seqno seqno) {
    std::size_t i = current_;
    const auto lies_before = [&] { return end.empty() || run_.largest(i) < end; };
    while (i < run_.size() && run_.largest_seqno(i) < seqno && lies_before()) ++i;
    if (!Enter(i)) return;
    if (run_.largest_seqno(i) >= seqno) return table_iterator_->SeekToFirst();
    table_iterator_->Seek(end, ~std::uint64_t{0});
    if (!table_iterator_->Valid()) EnterNext();
  }
  // Works like SkipTo in reverse, and stops at the last entry before `begin`.
  void SkipBackTo(std::string_view begin, Seqno seqno) {
    std::size_t i = current_;
    while (i < run_.size() && run_.largest_seqno(i) < seqno && run_.smallest(i) >= begin) --i;
    if (!Enter(i)) return;
    if (run_.largest_seqno(i) >= seqno) return table_iterator_->SeekToLast();
    table_iterator_->SeekForPrev(begin, ~std::uint64_t{0});
    if (!table_iterator_->Valid()) EnterPrevious();
  }

  void Next() {
    table_iterator_->Next();
    if (!table_iterator_->Valid()) [[unlikely]]
      EnterNext();
  }
  void Prev() {
    table_iterator_->Prev();
    if (!table_iterator_->Valid()) [[unlikely]]
      EnterPrevious();
  }

  // Returns the iterator of the current table. The caller may reposition the returned iterator, but
  // only within that table.
  // REQUIRES: Valid().
  TableIterator& table_iterator() { return *table_iterator_; }

 private:
  static constexpr std::size_t kNoTable = SIZE_MAX;

  // Returns the last table whose smallest key is at or before `key`, or an out-of-range index if
  // there is none.
  std::size_t LastBeginningBy(std::string_view key) const {
    const std::size_t i = run_.FirstReaching(key);
    return i < run_.size() && run_.smallest(i) <= key ? i : i - 1;
  }
  // Makes table i the current table. If it does not exist or cannot be opened, this returns false
  // and the iterator becomes invalid.
  bool Enter(std::size_t i) {
    status_ = OkStatus();
    if (i >= run_.size()) {
      Leave();
      return false;
    }
    if (i == current_) return true;
    Leave();
    Result<std::shared_ptr<Table>> table = run_.Open(i);
    if (!table.ok()) {
      status_ = table.error();
      return false;
    }
    table_ = *std::move(table);
    table_iterator_.emplace(*table_, kind_);
    ++left_.tables;
    current_ = i;
    return true;
  }
  void Leave() {
    if (table_iterator_.has_value()) left_ += table_iterator_->cost();
    table_iterator_.reset();
    table_.reset();
    current_ = kNoTable;
  }
  // Moves to the next table, unless the current table ended with an error.
  void EnterNext() {
    if (!table_iterator_->status().ok()) return;
    if (Enter(current_ + 1)) table_iterator_->SeekToFirst();
  }
  void EnterPrevious() {
    if (!table_iterator_->status().ok()) return;
    if (Enter(current_ - 1)) table_iterator_->SeekToLast();
  }

  Run run_;
  ScanKind kind_;
  std::size_t current_ = kNoTable;
  // The I/O statistics of the tables that this iterator has already left. The table count in these
  // statistics also includes the current table.
  ScanCost left_;
  bool located_ = false;  // true if Locate has already opened the table that the next seek needs
  std::shared_ptr<Table> table_;
  // This iterator points into table_, so it is declared after table_ to be destroyed first.
  std::optional<TableIterator> table_iterator_;
  Status status_;
};

}  // namespace beachdb
