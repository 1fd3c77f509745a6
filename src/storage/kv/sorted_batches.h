// Sorts the operations of many batches into internal key order in a single sort. Recovery uses this
// class to build tables from the WAL. A memtable would do more work, because it keeps its entries
// sorted after every insertion.
//
// For speed, the sort moves small items instead of the operations themselves. Each item holds the
// address of an operation and 8 bytes of its key, taken from just after the prefix that all keys
// share. These 8 bytes decide most comparisons. An operation itself is read when it is added, when
// Sort extracts the 8 key bytes, and again (with prefetching) during iteration.
//
// This class is an EntryStream (kv/iterator.h) that never fails. It is not thread-safe. The bytes
// of the batches must outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "kv/batch_format.h"
#include "kv/internal_key.h"
#include "kv/range_tombstones.h"

namespace beachdb {

class SortedBatches {
 public:
  // Adds the operations of `batch`. REQUIRES: `batch` is validated, and batches are added in commit
  // order.
  void Add(std::string_view batch, Seqno first_seqno);
  // Sorts the entries. Call it after the last Add and before iterating.
  void Sort();

  // Returns the range tombstones of all added batches, in commit order. Iterating over this object
  // yields only point entries and no range tombstones.
  const std::vector<RangeTombstone>& ranges() const { return ranges_; }
  std::size_t MemoryUsage() const { return items_.capacity() * sizeof(Item); }

  void SeekToFirst() {
    next_ = 0;
    Next();
  }
  void Next() {
    valid_ = next_ < items_.size();
    if (!valid_) return;
    if (next_ + kAhead < items_.size()) {
      __builtin_prefetch(items_[next_ + kAhead].op);
      __builtin_prefetch(items_[next_ + kAhead].op + 64);
    }
    const Item& item = items_[next_++];
    const char* p = item.op;
    op_ = TakeBatchOp(p);
    seqno_ = item.seqno;
  }
  bool Valid() const { return valid_; }
  // The following accessors require Valid().
  std::string_view user_key() const { return op_.key; }
  std::uint64_t trailer() const { return PackTrailer(seqno_, op_.kind); }
  std::string_view value() const { return op_.value; }
  static Status status() { return OkStatus(); }

 private:
  struct Item {
    std::uint64_t key_prefix;  // the 8 key bytes after the shared prefix, as an integer
    const char* op;
    Seqno seqno;
  };
  // how many items ahead of the current one Next() prefetches
  static constexpr std::size_t kAhead = 8;

  std::vector<Item> items_;
  std::string_view common_;  // the common prefix of all keys
  std::vector<RangeTombstone> ranges_;
  std::size_t next_ = 0;
  bool valid_ = false;
  BatchOp op_{};
  Seqno seqno_ = 0;
};

}  // namespace beachdb
