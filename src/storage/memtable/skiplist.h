// A skip list of entries in internal key order, with one node per version (W. Pugh, "Skip lists: a
// probabilistic alternative to balanced trees", 1990). It is the baseline that the radix tree is
// tested and measured against.
//
// Thread safety: one writer and any number of concurrent readers, without locks. A node is fully
// initialised before release stores link it in, lowest level first. Nodes are never moved or
// unlinked.
// Lifetime: the list lives as long as its arena, and iterators must not outlive it.
// Limits: the expected cost is logarithmic up to 4^kMaxHeight entries, and degrades slowly beyond
// that.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "base/arena.h"
#include "base/random.h"
#include "kv/internal_key.h"
#include "memtable/entry.h"

namespace beachdb {

class SkipList {
 public:
  static constexpr int kMaxHeight = 12;
  // on average, one in kBranching nodes of a level is also in the level above
  static constexpr std::uint64_t kBranching = 4;

  // Creates an empty list. `seed` seeds the random node heights, which affect only performance.
  SkipList(Arena& arena, std::uint64_t seed);
  SkipList(const SkipList&) = delete;
  SkipList& operator=(const SkipList&) = delete;

  // Adds one version of `key`. REQUIRES: the list has no entry with this key and seqno.
  void Add(std::string_view key, std::uint64_t trailer, std::string_view value);

  // Returns the newest version of `key` whose trailer (packed seqno and kind) is at most `trailer`,
  // or nullptr if there is none.
  const Entry* Find(std::string_view key, std::uint64_t trailer) const;

  class Iterator;

 private:
  friend class RangeSampler;
  using Link = std::atomic<Entry*>;

  // Returns the pointer from `entry` to the next entry on `level`. These pointers are stored in
  // memory just before the entry, with the pointer for level 0 closest to it.
  static Link& NextOf(Entry* entry, int level) {
    return reinterpret_cast<Link*>(entry)[-1 - level];
  }
  static const Link& NextOf(const Entry* entry, int level) {
    return reinterpret_cast<const Link*>(entry)[-1 - level];
  }
  static const Entry* Next(const Entry* entry, int level = 0) {
    return NextOf(entry, level).load(std::memory_order_acquire);
  }
  static bool IsBefore(const Entry* entry, std::string_view key, std::uint64_t trailer) {
    return CompareInternal(entry->key(), entry->trailer, key, trailer) < 0;
  }

  Entry* NewNode(int height, std::string_view key, std::uint64_t trailer, std::string_view value);
  int RandomHeight();

  // The two adjacent entries on either side of an internal key, as found by Locate. Locate returns
  // both entries, because the caller cannot reliably get the second from the first. The writer may
  // have inserted a new entry between them in the meantime.
  struct Place {
    const Entry* before;  // the last entry before the key, or the sentinel head_ if there is none
    const Entry* at_or_after;  // the first entry at or after the key, or nullptr
  };
  Place Locate(std::string_view key, std::uint64_t trailer) const;
  // Returns the last entry, or the sentinel node head_ if the list is empty.
  const Entry* Last() const;

  Arena& arena_;
  Random random_;      // used only by the writer
  Entry* const head_;  // sentinel node with no key and kMaxHeight links
  // The number of levels in use. A reader may see an outdated value, which only makes its search
  // start at a lower level.
  std::atomic<int> height_;
};

// Iterates in order over all entries that existed when the iterator was created, and possibly over
// later ones. Concurrent writes are safe, because entries are never removed. Nodes have no backward
// links, so Prev searches from the head of the list, which takes O(log n) steps.
class SkipList::Iterator {
 public:
  explicit Iterator(const SkipList& list) : list_(&list) {}

  const Entry* entry() const { return entry_; }  // nullptr if the iterator is not valid
  void SeekToFirst() { entry_ = SkipList::Next(list_->head_); }
  void SeekToLast() { Set(list_->Last()); }
  void Seek(std::string_view key, std::uint64_t trailer) {
    entry_ = list_->Locate(key, trailer).at_or_after;
  }
  void SeekForPrev(std::string_view key, std::uint64_t trailer);
  // REQUIRES: entry() is not nullptr.
  void Next() { entry_ = SkipList::Next(entry_); }
  void Prev() { Set(list_->Locate(entry_->key(), entry_->trailer).before); }

 private:
  void Set(const Entry* entry) { entry_ = entry == list_->head_ ? nullptr : entry; }

  const SkipList* list_;
  const Entry* entry_ = nullptr;
};

}  // namespace beachdb
