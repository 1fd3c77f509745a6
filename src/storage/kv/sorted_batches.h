// The operations of many batches in internal key order, sorted all at once: what recovery makes
// tables of. A memtable would keep them in order after every single one, which nobody asks for
// here.
//
// What is sorted are small items: where an operation lies, and the eight bytes of its key behind
// what all keys have in common. The operations themselves are touched twice: when they are added,
// and in their order, with those that come next asked for ahead.
//
// Thread safety: none. Lifetime: the bytes of the batches must outlive it. An EntryStream
// (kv/iterator.h); its errors: none.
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
  // REQUIRES: in commit order; a validated batch.
  void Add(std::string_view batch, Seqno first_seqno);
  // After the last one, before the first entry.
  void Sort();

  // Beside the entries, in commit order.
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
  // REQUIRES: Valid(), here and below.
  std::string_view user_key() const { return op_.key; }
  std::uint64_t trailer() const { return PackTrailer(seqno_, op_.kind); }
  std::string_view value() const { return op_.value; }
  static Status status() { return OkStatus(); }

 private:
  struct Item {
    std::uint64_t head;  // of the key behind common_
    const char* op;
    Seqno seqno;
  };
  static constexpr std::size_t kAhead = 8;  // items

  std::vector<Item> items_;
  std::string_view common_;  // what all keys begin with
  std::vector<RangeTombstone> ranges_;
  std::size_t next_ = 0;
  bool valid_ = false;
  BatchOp op_{};
  Seqno seqno_ = 0;
};

}  // namespace beachdb
