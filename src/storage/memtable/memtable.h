// A memtable holds the newest writes in memory, in internal key order, until a flush writes them to
// a table.
//
// A memtable keeps every version and every tombstone. Range tombstones are stored separately, in an
// immutable RangeSet that is replaced whenever a range tombstone is added. The other entries are
// stored in one of two interchangeable data structures. The default is an adaptive radix tree (Leis
// et al. 2013). The alternative is a skip list (Pugh 1990), which is several times slower and
// serves as a baseline. Both have the same contract and tests. Keys and values are copied into an
// arena, which is freed all at once.
//
// Thread safety: the caller must ensure that only one thread adds at a time. Any number of threads
// may read and iterate concurrently, without locks. A read sees every entry whose Add returned
// before the read began. An iterator sees at least the entries that existed when it was created.
// Lifetime: iterators and hits point into the memtable and must not outlive it. The result of
// ranges() is valid while the caller holds the EpochGuard under which it was obtained.
// Limits: keys and values must be within kMaxKeySize and kMaxValueSize. Exceeding them is a bug in
// the caller.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include "base/arena.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "kv/batch_format.h"
#include "kv/internal_key.h"
#include "kv/iterator.h"
#include "kv/range_tombstones.h"
#include "memtable/key_filter.h"
#include "memtable/radix_tree.h"
#include "memtable/range_set.h"
#include "memtable/skiplist.h"

namespace beachdb {

struct MemHit {
  std::uint64_t trailer = 0;
  std::string_view value;
};

class MemTable {
 public:
  // Creates an empty memtable. `full_bytes` is the size at which the caller will consider the
  // memtable full, and is used to size the Bloom filter. The memtable's Arena gets its memory from
  // `pool`, if one is given.
  explicit MemTable(MemTableKind kind, std::size_t full_bytes = 0, PagePool* pool = nullptr);
  ~MemTable();
  MemTable(const MemTable&) = delete;
  MemTable& operator=(const MemTable&) = delete;

  // Adds one version of `key`.
  // REQUIRES: all existing versions of the key have a smaller seqno than the new version. This is
  // always true for commits and WAL replay, because they happen in seqno order.
  // REQUIRES: 1 <= key.size() <= kMaxKeySize, and value.size() <= kMaxValueSize.
  void Add(std::string_view key, std::uint64_t trailer, std::string_view value);

  // Applies a batch (kv/batch_format.h). Its operations get consecutive seqnos from `first_seqno`.
  // REQUIRES: the batch is valid, and each operation meets the requirements of Add.
  void Apply(std::string_view batch, Seqno first_seqno);

  // Checks the memtable's Bloom filter for a key whose Hash64 is `hash`. Returns false if the key
  // is certainly absent, and true if it may be present.
  bool MayContain(std::uint64_t hash) const { return filter_.MayContain(hash); }
  void PrefetchFilter(std::uint64_t hash) const { filter_.Prefetch(hash); }
  // Looks up the newest version of `key` with seqno <= snapshot, which may be a tombstone. Returns
  // true and fills `hit` if there is one.
  bool Get(std::string_view key, Seqno snapshot, MemHit* hit) const;
  // Loads the radix tree nodes that lead to `keys` into the CPU cache, before the caller looks up
  // or adds those keys. It does nothing for a skip list.
  void Prefetch(std::span<const std::string_view> keys) const {
    if (const auto* tree = std::get_if<RadixTree>(&structure_)) tree->Prefetch(keys);
  }
  // Returns the range tombstones, or nullptr if there are none.
  // REQUIRES: the caller holds an EpochGuard.
  const RangeSet* ranges() const { return ranges_.load(std::memory_order_acquire); }
  // Appends all range tombstones to `out`, in no particular order. Their keys are valid as long as
  // the memtable exists.
  void AppendRanges(std::vector<RangeTombstone>& out) const;
  // Returns the range tombstones in the order in which they were added, skipping the oldest `first`
  // of them. Only the thread that writes to the memtable may call this function.
  std::span<const RangeTombstone> NewRanges(std::size_t first) const {
    return std::span(all_ranges_).subspan(first);
  }

  // Returns the exact number of bytes that the memtable has allocated from the system.
  std::size_t MemoryUsage() const {
    return arena_.MemoryUsage() + filter_.MemoryUsage() +
           ranges_memory_.load(std::memory_order_relaxed);
  }
  // Returns the number of bytes used by entries and tree nodes, including old nodes that were
  // replaced by larger ones. The caller uses this number to decide when the memtable is full.
  std::size_t BytesUsed() const { return arena_.BytesUsed(); }
  std::uint64_t entries() const { return entries_.load(std::memory_order_relaxed); }
  std::uint64_t tombstones() const { return tombstones_.load(std::memory_order_relaxed); }
  std::uint64_t range_tombstones() const {
    return range_tombstones_.load(std::memory_order_relaxed);
  }
  // The caller should switch to a new memtable once the current one has more than this many range
  // tombstones, because each range tombstone adds work to every iterator.
  static constexpr std::uint64_t kRangeTombstonesMax = 2048;
  bool empty() const { return entries() == 0 && range_tombstones() == 0; }
  // These functions return the first and the last seqno that Apply has assigned, or 0 if none.
  Seqno first_seqno() const { return first_seqno_.load(std::memory_order_relaxed); }
  Seqno last_seqno() const { return last_seqno_.load(std::memory_order_relaxed); }
  // Returns whether any entry is a put with a TTL.
  bool has_expiring() const { return has_expiring_.load(std::memory_order_relaxed); }

  class Iterator;  // satisfies EntryIterator (kv/iterator.h)
  Iterator NewIterator() const;

 private:
  friend class Iterator;
  friend class RangeSampler;
  using Structure = std::variant<RadixTree, SkipList>;
  static Structure Build(MemTableKind kind, Arena& arena);
  void PrefetchNext(BatchReader reader) const;
  void ApplyRare(const BatchOp& op, Seqno seqno);
  void AddRange(std::string_view begin, std::string_view end, Seqno seqno);
  void PublishRanges();

  // The size of the Bloom filter is 1/kFilterShare of the size of a full memtable. That gives about
  // two filter bytes for each 100-byte entry.
  static constexpr std::size_t kFilterShare = 64;

  KeyFilter filter_;
  Arena arena_;
  Structure structure_;
  std::atomic<std::uint64_t> entries_{0};
  std::atomic<std::uint64_t> tombstones_{0};
  std::atomic<Seqno> first_seqno_{0};
  std::atomic<Seqno> last_seqno_{0};

  // All range tombstones, in the order in which they were added. Their keys are stored in the
  // arena. Only the writing thread uses this list, while readers use ranges_.
  std::vector<RangeTombstone> all_ranges_;
  std::atomic<const RangeSet*> ranges_{nullptr};
  std::atomic<std::uint64_t> range_tombstones_{0};
  std::atomic<std::size_t> ranges_memory_{0};
  std::atomic<bool> has_expiring_{false};
};

// Iterates over a memtable and never fails. It can be moved and copied, and a copy advances
// independently.
class MemTable::Iterator {
 public:
  explicit Iterator(const MemTable& table) : structure_(Open(table)) {}

  bool Valid() const { return entry_ != nullptr; }
  std::string_view user_key() const { return entry_->key(); }
  std::uint64_t trailer() const { return entry_->trailer; }
  std::string_view value() const { return entry_->value(); }
  static bool PrevKeepsValue() { return true; }  // values live as long as the memtable
  Status status() const { return OkStatus(); }

  void SeekToFirst() {
    Move([](auto& it) { it.SeekToFirst(); });
  }
  void SeekToLast() {
    Move([](auto& it) { it.SeekToLast(); });
  }
  void Seek(std::string_view key, std::uint64_t trailer) {
    Move([=](auto& it) { it.Seek(key, trailer); });
  }
  void SeekForPrev(std::string_view key, std::uint64_t trailer) {
    Move([=](auto& it) { it.SeekForPrev(key, trailer); });
  }
  void Next() {
    Move([](auto& it) { it.Next(); });
  }
  void Prev() {
    Move([](auto& it) { it.Prev(); });
  }

 private:
  using Structure = std::variant<RadixTree::Iterator, SkipList::Iterator>;
  static Structure Open(const MemTable& table);

  template <typename Step>
  void Move(Step step) {
    if (auto* tree = std::get_if<RadixTree::Iterator>(&structure_)) {
      step(*tree);
      entry_ = tree->entry();
    } else {
      auto& list = *std::get_if<SkipList::Iterator>(&structure_);
      step(list);
      entry_ = list.entry();
    }
  }

  Structure structure_;
  // The entry that structure_ is positioned at. It is cached here, so that the accessors need not
  // check which data structure is in use.
  const Entry* entry_ = nullptr;
};
static_assert(EntryIterator<MemTable::Iterator>);

inline MemTable::Iterator MemTable::NewIterator() const { return Iterator(*this); }

}  // namespace beachdb
