// The pages of one body, in key order. Pages never overlap, and there may be gaps between them. The
// list splits and joins its pages as writes change them, and copies a page that a reader still
// uses.
//
// Thread safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/explain.h"
#include "kv/batch_format.h"
#include "resident/page.h"
#include "resident/prefetched_pages.h"

namespace beachdb {

// The place in a part at which a read continues. A forward read needs the page that covers `key`,
// and a reverse read needs the page that covers the keys just below it.
struct PagePosition {
  PagePosition() = default;
  // `in_part` starts with the part's prefix. `at` does too, or is the first key after the part.
  PagePosition(std::string_view in_part, std::string_view at, ScanOrder direction);
  explicit PagePosition(std::string_view at) : PagePosition(at, at, ScanOrder::kForward) {}

  std::uint8_t part() const { return static_cast<std::uint8_t>(part_prefix.back()); }
  // Returns whether the position is after the start, or before the end, of a range with this bound.
  bool IsAfter(std::string_view from) const { return is_forward ? key >= from : key > from; }
  bool IsBefore(std::string_view to) const { return is_forward ? key < to : key <= to; }

  std::string_view part_prefix;
  std::string_view key;
  std::uint64_t head = 0;  // the first bytes after the prefix, which decide most comparisons
  bool is_forward = true;
};

// The keys in [from, to), which no page covers.
struct PageGap {
  std::string from;
  std::string to;
};

class PageList {
 public:
  explicit PageList(PageMemory& memory) : memory_(memory) {}

  bool empty() const { return entries_.empty(); }
  // Returns whether Add must evict a page. The limit bounds the time that an insertion takes.
  bool is_full() const { return entries_.size() >= kPagesMax; }

  // Returns the page at the position and counts it as read, or returns null if there is none.
  Page* Read(const PagePosition& position);
  // Returns the gap that holds the position, within its part. REQUIRES: Read has returned null.
  static PageGap GapAt(const PageList* list, const PagePosition& position);
  // Adds the page, unless it overlaps another one.
  void Add(PageRef page);

  // Starts to load the records of up to kPrefetchMax keys, so that their cache misses overlap.
  // Unless `for_reads` is null, their pages count as read, and are added to it.
  static constexpr std::size_t kPrefetchMax = 16;
  void Prefetch(std::span<const std::string_view> keys, PrefetchedPages* for_reads);

  // Applies a committed write to one key.
  void Apply(const BatchOp& op, std::uint64_t seqno);
  // Drops the pages that overlap [from, to).
  void Drop(std::string_view from, std::string_view to);
  // Drops the next page from index `hand` on that was not read since the previous visit, and
  // advances `hand` (the CLOCK algorithm). Returns false if it reaches the end instead.
  bool Evict(std::size_t& hand);

 private:
  static constexpr std::size_t kPagesMax = 16384;

  struct Entry {
    explicit Entry(PageRef listed);

    // REQUIRES for both functions: the position is in the entry's part.
    bool BeginsBefore(const PagePosition& position) const {
      return from_head != position.head ? from_head < position.head
                                        : position.IsAfter(page->from());
    }
    bool EndsAfter(const PagePosition& position) const {
      return to_head != position.head ? to_head > position.head : position.IsBefore(page->to());
    }

    void NoteRead() {
      was_read = true;
      unread_writes = 0;
    }

    PageRef page;
    std::uint64_t from_head;
    std::uint64_t to_head;
    std::uint8_t part;
    bool was_read = true;
    std::uint16_t unread_writes = 0;
  };

  // Returns the number of pages that begin before the position.
  std::size_t CountBefore(const PagePosition& position) const;
  // Works like CountBefore, if `lower_starts` of starts_ are less than that of the position.
  std::size_t CountBefore(const PagePosition& position, std::size_t lower_starts) const;
  // Returns the entry at the position, or null. The next two functions are its steps.
  Entry* Find(const PagePosition& position);
  Entry* FindByHint(const PagePosition& position);
  Entry* FindByCount(const PagePosition& position, std::size_t pages_before);
  void Insert(std::size_t i, Entry entry);
  void Erase(std::size_t i, std::size_t count = 1);
  void Split(std::size_t i);
  // Joins page i with each neighbor that it touches, if the result is not too large.
  void JoinWithNeighbors(std::size_t i);
  void JoinWithNext(std::size_t i);

  PageMemory& memory_;
  std::vector<Entry> entries_;
  // For each entry, its part and the first bytes of from_head. A search of this dense copy has few
  // cache misses.
  std::vector<std::uint64_t> starts_;
  // Each slot has the index of the entry that the latest search for a similar key has found. It
  // saves the search after a prefetch, and at the ends of a queue. A wrong index does no harm.
  std::array<std::uint16_t, 64> hints_ = {};
  std::size_t own_hand_ = 0;  // for the evictions of a full list
};

}  // namespace beachdb
