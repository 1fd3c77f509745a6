// Everything that a read looks at, at one moment: the memtables and the tables of one version.
//
// Immutable. LsmTree publishes the newest one in an atomic pointer; point reads use it under an
// EpochGuard, iterators and pinned values count themselves (Ref), and whoever goes last frees it.
//
// A reader loads the read state, then the visible seqno, and begins again if the state has been
// replaced meanwhile. So its state holds every write up to its seqno, and nothing that this seqno
// sees has been dropped from it.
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
#include "tree/table_cache.h"

namespace beachdb {

using MemTableRef = std::shared_ptr<MemTable>;

// The tables of one level, laid out for point lookups.
class LevelView {
 public:
  LevelView() = default;
  explicit LevelView(std::vector<TableRef> tables);

  bool empty() const { return tables_.empty(); }
  const std::vector<TableRef>& tables() const { return tables_; }

  // The first of the tables [begin, end) whose largest key is at or behind `key`; `end`: there is
  // none. REQUIRES: these are in key order and disjoint.
  std::size_t FirstReaching(std::string_view key, std::size_t begin, std::size_t end) const;
  // Of a level below 0: the one table whose key range holds `key`; nullptr: none.
  TableSlot* Find(std::string_view key) const;
  // Of level 0: visits all tables whose key ranges hold `key`, newest first.
  template <typename Visit>
  void VisitHolders(std::string_view key, Visit visit) const {
    if (!EqualBytes(key.substr(0, prefix_.size()), prefix_)) return;
    const std::uint64_t head = KeyHead64(key.substr(prefix_.size()));
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      if (Begins(i, key, head) && Reaches(i, key, head)) visit(*tables_[i]);
    }
  }

 private:
  std::size_t FirstReaching(std::string_view key, std::uint64_t head, std::size_t begin,
                            std::size_t end) const;
  // Whether the smallest key of table i is at or before `key`, its largest at or behind it. `head`
  // is that of `key`. The keys themselves are looked at only where heads are equal.
  bool Begins(std::size_t i, std::string_view key, std::uint64_t head) const {
    return smallest_[i] < head || (smallest_[i] == head && tables_[i]->file().smallest <= key);
  }
  bool Reaches(std::size_t i, std::string_view key, std::uint64_t head) const {
    return head < largest_[i] || (head == largest_[i] && key <= tables_[i]->file().largest);
  }

  std::vector<TableRef> tables_;
  // What a search looks at: the smallest and the largest key of every table, as numbers made of the
  // 8 bytes behind what all of these keys begin with.
  std::string prefix_;
  std::vector<std::uint64_t> smallest_;
  std::vector<std::uint64_t> largest_;
};

struct ReadState {
  MemTableRef active;
  std::vector<MemTableRef> waiting;  // full, not yet in tables; newest first
  VersionRef version;
  std::array<LevelView, kLevels> levels;
  // Those tables that have range tombstones, in the same order.
  std::array<std::vector<TableRef>, kLevels> with_ranges;
  bool has_ranges = false;  // there is one

  ReadState(MemTableRef active_table, std::vector<MemTableRef> waiting_tables,
            VersionRef live_version, TableCache& tables);
  ReadState(const ReadState&) = delete;
  ReadState& operator=(const ReadState&) = delete;

  // For whoever goes on after its EpochGuard: a scan, a check, a backup.
  std::shared_ptr<ReadState> Take() const { return references_->Take(); }
  // The same for a pinned value, which has room for a pointer only. `keeper`: who counts those.
  void Ref(void* keeper) {
    keeper_.store(keeper, std::memory_order_relaxed);
    pins_.fetch_add(1, std::memory_order_relaxed);
  }
  void* keeper() const { return keeper_.load(std::memory_order_relaxed); }
  void Unref() {
    if (pins_.fetch_sub(1, std::memory_order_acq_rel) == 1) delete this;
  }
  // LsmTree has no more use for it. REQUIRES: no reader can find it any more.
  void ReleaseTreeRef() {
    const auto last = std::exchange(references_, nullptr);
  }  // `this` may go with it

 private:
  ~ReadState() = default;
  // All references together count as one. So does the constructor: where memory runs out in it, the
  // references go, but what it leaves is not theirs to delete.
  std::atomic<std::uint32_t> pins_{2};
  std::atomic<void*> keeper_{nullptr};
  std::unique_ptr<SpreadPointer<ReadState>> references_ =
      std::make_unique<SpreadPointer<ReadState>>(
          std::shared_ptr<ReadState>(this, [](ReadState* state) { state->Unref(); }));
};

using ReadStateRef = std::shared_ptr<ReadState>;

}  // namespace beachdb
