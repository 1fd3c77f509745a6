// Holds everything that a read needs from one point in time: the memtables, and the tables of one
// version.
//
// A ReadState is immutable. LsmTree publishes the newest one through an atomic pointer. Point reads
// use it under an EpochGuard, while iterators and pinned values hold references. The last reference
// frees it.
//
// To get a consistent view, a reader first loads the ReadState and then the seqno of the latest
// visible write. It starts over if the ReadState was replaced in between. This guarantees that the
// state holds every write up to that seqno, and that no compaction has dropped a version that is
// visible at that seqno.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/coding.h"
#include "base/spread_pointer.h"
#include "manifest/version.h"
#include "memtable/memtable.h"
#include "tree/empty_ranges.h"
#include "tree/table_cache.h"

namespace beachdb {

using MemTableRef = std::shared_ptr<MemTable>;

// Holds the tables of one level, arranged for fast point lookups.
class LevelView {
 public:
  LevelView() = default;
  explicit LevelView(std::vector<TableRef> tables);

  bool empty() const { return tables_.empty(); }
  const std::vector<TableRef>& tables() const { return tables_; }

  // Returns the index of the first table in [begin, end) whose largest key is not less than `key`,
  // or `end` if there is none.
  // REQUIRES: these tables are in key order and do not overlap.
  std::size_t FirstReaching(std::string_view key, std::size_t begin, std::size_t end) const;
  // Returns the table whose key range contains `key`, or nullptr if there is none. Do not use this
  // for level 0, whose tables overlap.
  TableSlot* Find(std::string_view key) const;
  // Calls `visit` for each level 0 table whose key range contains `key`, newest first.
  template <typename Visit>
  void VisitHolders(std::string_view key, Visit visit) const {
    if (!HasPrefix(key)) return;
    const std::uint64_t key_prefix = KeyPrefixOf(key);
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      if (Begins(i, key, key_prefix) && Reaches(i, key, key_prefix)) visit(*tables_[i]);
    }
  }

 private:
  bool HasPrefix(std::string_view key) const {
    return key.size() >= prefix_.size() && EqualBytes({key.data(), prefix_.size()}, prefix_);
  }
  // Returns the 8 bytes of `key` that follow prefix_. REQUIRES: HasPrefix(key).
  std::uint64_t KeyPrefixOf(std::string_view key) const {
    const std::size_t rest = key.size() - prefix_.size();
    if (rest == 0 || rest >= 8 || key.size() < 8)
      return KeyPrefix64({key.data() + prefix_.size(), rest});
    // One load of the key's last 8 bytes is faster than collecting the few bytes one by one.
    return __builtin_bswap64(LoadFixed64(key.data() + key.size() - 8)) << 8 * (8 - rest);
  }
  std::size_t FirstReaching(std::string_view key, std::uint64_t key_prefix, std::size_t begin,
                            std::size_t end) const;
  // Begins returns true if the smallest key of table i is at most `key`. Reaches returns true if
  // the largest key of table i is at least `key`. `key_prefix` holds the 8 bytes of `key` that
  // follow prefix_, as an integer. The full keys are compared only if those 8 bytes are equal.
  bool Begins(std::size_t i, std::string_view key, std::uint64_t key_prefix) const {
    return smallest_[i] < key_prefix ||
           (smallest_[i] == key_prefix && tables_[i]->file().smallest <= key);
  }
  bool Reaches(std::size_t i, std::string_view key, std::uint64_t key_prefix) const {
    return key_prefix < largest_[i] ||
           (key_prefix == largest_[i] && key <= tables_[i]->file().largest);
  }

  std::vector<TableRef> tables_;
  // These three fields let searches compare integers instead of strings. prefix_ is the prefix that
  // the smallest and largest keys of all tables have in common. For each table, smallest_ and
  // largest_ hold the 8 bytes that follow this prefix in its smallest and largest key.
  std::string prefix_;
  std::vector<std::uint64_t> smallest_;
  std::vector<std::uint64_t> largest_;
};

struct ReadState {
  MemTableRef active;
  std::vector<MemTableRef> waiting;  // sealed but not yet flushed; newest first
  VersionRef version;
  std::array<LevelView, kLevels> levels;
  // For each level, the tables that have range tombstones, in the same order as in `levels`.
  std::array<std::vector<TableRef>, kLevels> with_ranges;
  bool has_ranges = false;       // true if any table has range tombstones
  std::vector<TableRef> values;  // the value tables, in the same order as in `version`
  // In a read-only engine, the seqno at which this state is read (engine/follower.h).
  std::atomic<Seqno> followed_seqno{0};
  // In a read-only engine, the empty ranges of this state. Otherwise nullptr.
  std::unique_ptr<EmptyRanges> followed_ranges;

  ReadState(MemTableRef active_table, std::vector<MemTableRef> waiting_tables,
            VersionRef live_version, TableCache& tables);
  ReadState(const ReadState&) = delete;
  ReadState& operator=(const ReadState&) = delete;

  // Returns the value table that serves `origin`, or nullptr if there is none.
  TableSlot* ValueTableOf(std::uint64_t origin) const {
    const std::size_t i = version->FindOrigin(origin);
    return i < values.size() ? values[i].get() : nullptr;
  }

  // Returns a reference that keeps this state alive after the caller's EpochGuard is released.
  // Scans, integrity checks and backups need such a reference.
  std::shared_ptr<ReadState> Take() const { return references_->Take(); }
  // Adds a reference to this state on behalf of a PinnedValue. A PinnedValue can store only a raw
  // pointer, not a shared_ptr. `keeper` is the PinnedValues object that counts the database's
  // pinned values.
  void Ref(void* keeper) {
    keeper_.store(keeper, std::memory_order_relaxed);
    pins_.fetch_add(1, std::memory_order_relaxed);
  }
  void* keeper() const { return keeper_.load(std::memory_order_relaxed); }
  void Unref() {
    if (pins_.fetch_sub(1, std::memory_order_acq_rel) == 1) delete this;
  }
  // Adds a reference like the one that LsmTree holds. Unlike the result of Take, it lets new reads
  // begin on this state after the tree has replaced it. Release it with ReleaseTreeRef.
  // REQUIRES: the caller found this state under the EpochGuard that it still holds.
  void ShareTreeRef() { tree_refs_.fetch_add(1, std::memory_order_relaxed); }
  // Releases the reference that LsmTree holds, or one that ShareTreeRef has added.
  // REQUIRES: new readers can no longer find this state through that reference.
  void ReleaseTreeRef() {
    if (tree_refs_.fetch_sub(1, std::memory_order_acq_rel) > 1) return;
    const auto last = std::exchange(references_, nullptr);
  }  // If `last` held the final reference, its destructor deletes this object.

 private:
  ~ReadState() = default;
  // The reference count of this object. Each pinned value counts as one reference, and all
  // shared_ptrs from Take() together count as one. The count starts with one extra reference, which
  // the constructor removes when it succeeds. If the constructor throws, the extra reference keeps
  // the destructor of references_ from deleting the partly constructed object.
  std::atomic<std::uint32_t> pins_{2};
  std::atomic<std::uint32_t> tree_refs_{1};
  std::atomic<void*> keeper_{nullptr};
  std::unique_ptr<SpreadPointer<ReadState>> references_ =
      std::make_unique<SpreadPointer<ReadState>>(
          std::shared_ptr<ReadState>(this, [](ReadState* state) { state->Unref(); }));
};

using ReadStateRef = std::shared_ptr<ReadState>;

}  // namespace beachdb
