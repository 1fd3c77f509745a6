// Sorts the writes of a transaction, so that its reads can find them. The index keeps every version
// of a key. An iterator can therefore ignore the writes that came after it.
//
// The operations are numbered from 1, in the order of the transaction's batch. Each search takes
// the number of the last operation that it may see as `visible`.
//
// Thread safety: the const methods may run concurrently, but not during CatchUp.
// Lifetime: the index copies the operations. Results stay valid for as long as it exists.
#pragma once

#include <cstddef>
#include <forward_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/batch_format.h"
#include "kv/range_tombstones.h"
#include "memtable/range_set.h"

namespace beachdb {

class WriteIndex {
 public:
  // Adds the operations that were appended to `batch` since the last call.
  void CatchUp(std::string_view batch);
  Seqno count() const { return count_; }

  // These methods return the newest visible write to one key. If a later range delete covers the
  // key, the write is returned as a kDelete. At searches for `key` itself, FirstFrom for the first
  // written key at or after `key`, and FirstAfter for the first one after it.
  std::optional<BatchOp> At(std::string_view key, Seqno visible) const;
  std::optional<BatchOp> FirstFrom(std::string_view key, Seqno visible) const;
  std::optional<BatchOp> FirstAfter(std::string_view key, Seqno visible) const;
  // Works like FirstAfter, but backward. An empty `key` stands for the end of all keys.
  std::optional<BatchOp> LastBefore(std::string_view key, Seqno visible) const;

  // Returns the keys around `key` that the same range delete covers. The result's seqno is 0 if no
  // visible range delete covers `key`.
  RangeStretch DeletedAround(std::string_view key, Seqno visible) const {
    return ranges_.has_value() ? ranges_->Around(key, visible) : RangeStretch();
  }

 private:
  // Versions are sorted by key, and then newest first.
  struct Place {
    std::string_view key;
    Seqno number = 0;

    bool operator<(const Place& other) const {
      return CompareInternal(key, number, other.key, other.number) < 0;
    }
  };
  using Versions = std::map<Place, BatchOp>;

  std::optional<BatchOp> FirstVisible(Versions::const_iterator from, Seqno visible) const;
  BatchOp Effective(Versions::const_iterator version, Seqno visible) const;

  std::forward_list<std::string> copies_;  // the parts of the batch that all views point into
  std::size_t bytes_ = kBatchHeaderSize;   // how much of the batch has been added
  Seqno count_ = 0;
  Versions versions_;
  std::vector<RangeTombstone> all_ranges_;
  std::optional<RangeSet> ranges_;
};

}  // namespace beachdb
