// Holds the writes of a transaction in key order, so that its reads can find them. The index keeps
// the newest write of each key, and an older write only while an iterator can still see it.
//
// The operations are numbered from 1, in the order in which they were added. A search takes the
// number of the last operation that it may see as `visible`.
//
// Thread safety: the const methods may run concurrently with each other. Any thread may release a
// pin at any time.
// Lifetime: the index copies the operations. A cursor and its key stay valid for as long as the
// index exists. A value stays valid until the next change, or for as long as `visible` is pinned.
#pragma once

#include <cstddef>
#include <forward_list>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/write_batch.h"
#include "kv/batch_format.h"
#include "kv/range_tombstones.h"
#include "memtable/range_set.h"

namespace beachdb {

class WriteIndex {
  struct Version {
    Seqno number = 0;
    Kind kind = Kind::kPut;
    std::string value;
  };
  // The versions of each key are ordered newest first.
  using Keys = std::map<std::string, std::forward_list<Version>, std::less<>>;

 public:
  // Points to a written key, which is `cursor->first`, or equals none(). An increment moves it to
  // the next key.
  using Cursor = Keys::const_iterator;

  // Adds a valid operation that is not a guard.
  void Add(const BatchOp& op);
  // Makes the range deletes that were added visible to searches.
  void SortRanges();
  // Appends `suffix` to the newest value of `key` without copying that value. Returns false and
  // changes nothing if the key has no visible put here, if an iterator sees that put, or if the
  // result would exceed a size limit.
  bool Extend(std::string_view key, std::string_view suffix);
  // Returns count(), and keeps the writes that are visible now for as long as the result exists.
  std::shared_ptr<const Seqno> Pin();

  Seqno count() const { return count_; }
  // Returns the size of the operations in ToBatch(), in bytes.
  std::size_t bytes() const { return bytes_; }
  // Returns the range deletes and the newest write of each key, in the order of their numbers.
  WriteBatch ToBatch() const;

  // These methods return the newest visible write to one key. If a later range delete covers the
  // key, the write is returned as a kDelete. Only Newest also does so for a key without a write.
  std::optional<BatchOp> Newest(std::string_view key) const;
  std::optional<BatchOp> At(Cursor cursor, Seqno visible) const;

  Cursor none() const { return keys_.end(); }
  Cursor FirstFrom(std::string_view key) const { return keys_.lower_bound(key); }
  // Returns the last written key before `key`. An empty `key` stands for the end of all keys.
  Cursor LastBefore(std::string_view key) const {
    return Previous(key.empty() ? keys_.end() : keys_.lower_bound(key));
  }
  Cursor Previous(Cursor cursor) const { return cursor == keys_.begin() ? none() : --cursor; }

  // Returns the keys around `key` that the same range delete covers. The result's seqno is 0 if no
  // visible range delete covers `key`.
  RangeStretch DeletedAround(std::string_view key, Seqno visible) const {
    return sorted_ranges_.has_value() ? sorted_ranges_->Around(key, visible) : RangeStretch();
  }

 private:
  // Returns the number of the newest visible range delete that covers `key`, or 0.
  Seqno Covering(std::string_view key, Seqno visible) const {
    return sorted_ranges_.has_value() ? sorted_ranges_->Covering(key, visible) : 0;
  }
  // Returns true if a number in [first, end) is pinned. Forgets the released pins that it passes.
  bool IsPinned(Seqno first, Seqno end);

  Seqno count_ = 0;
  std::size_t bytes_ = 0;
  Keys keys_;
  std::map<Seqno, std::weak_ptr<const Seqno>> pins_;
  std::forward_list<std::string> bounds_;  // the keys that the range deletes point into
  std::vector<RangeTombstone> ranges_;
  std::optional<RangeSet> sorted_ranges_;
  std::size_t sorted_count_ = 0;  // the number of range deletes in sorted_ranges_
};

}  // namespace beachdb
