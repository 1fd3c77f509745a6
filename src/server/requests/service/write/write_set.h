// Collects the writes of one round (turn) of the sequencer, before they reach the database. Later
// commands read them as an overlay on the database. At the end of the round they become one batch,
// which the engine applies atomically.
//
// The writes are kept as a list of changes, so a failed command is undone by truncating the list.
// The index for lookups is built on the first read, so commands that only write do not pay for it.
//
// Thread safety: only the sequencer uses a WriteSet. Lifetime: the key and value of a change must
// outlive the WriteSet. If they might not, copy them with Keep.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <functional>
#include <map>
#include <memory_resource>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "beachdb/write_batch.h"
#include "service/write/range_index.h"
#include "service/write/watches.h"
#include "types/body_cache.h"

namespace beachdb::service {

// A hash index that finds the latest of a write set's changes to a key. Additions are undone in
// reverse order. Unlike std::unordered_map, it allocates no memory for each key.
//
// Thread safety: none. Lifetime: the index does not copy the keys, so they must outlive their
// entries.
class KeyIndex {
 public:
  static constexpr std::uint32_t kNone = UINT32_MAX;
  static std::uint32_t HashOf(std::string_view key) {
    return static_cast<std::uint32_t>(Hash64(key));
  }

  // Entries are numbered from 0, in the order in which they were added.
  std::size_t size() const { return entries_.size(); }
  // Returns the earlier entry with the same key as entry i, or kNone.
  std::uint32_t ReplacedBy(std::size_t i) const { return entries_[i].replaced; }
  // Returns the latest entry with this key, or kNone.
  std::uint32_t Find(std::string_view key, std::uint32_t hash) const {
    return slots_.empty() ? kNone : slots_[SlotOf(key, hash)];
  }

  void Reserve(std::size_t entries) {
    if (2 * entries > slots_.size()) Resize(std::bit_ceil(2 * entries));
  }
  // An entry with an empty key only takes a number.
  void Add(std::string_view key) {
    constexpr std::size_t kSlotsMin = 64;
    if (2 * entries_.size() >= slots_.size()) Resize(std::max(kSlotsMin, 4 * slots_.size()));
    entries_.push_back({key, HashOf(key), kNone});
    Link(entries_.size() - 1);
  }
  // Emptying a slot breaks no chain of probes, because all later entries are already gone.
  void RemoveLast() {
    const Entry& last = entries_.back();
    if (!last.key.empty()) slots_[SlotOf(last.key, last.hash)] = last.replaced;
    entries_.pop_back();
  }

 private:
  struct Entry {
    std::string_view key;
    std::uint32_t hash;
    std::uint32_t replaced;
  };

  // Returns the slot of the key, or the empty slot in which it belongs.
  std::size_t SlotOf(std::string_view key, std::uint32_t hash) const {
    const std::size_t mask = slots_.size() - 1;
    std::size_t slot = hash & mask;
    while (slots_[slot] != kNone &&
           (entries_[slots_[slot]].hash != hash || !EqualBytes(entries_[slots_[slot]].key, key)))
      slot = (slot + 1) & mask;
    return slot;
  }
  void Link(std::size_t i) {
    Entry& entry = entries_[i];
    if (entry.key.empty()) return;
    entry.replaced =
        std::exchange(slots_[SlotOf(entry.key, entry.hash)], static_cast<std::uint32_t>(i));
  }
  void Resize(std::size_t slots) {
    slots_.assign(slots, kNone);
    entries_.reserve(slots / 2);
    for (std::uint32_t i = 0; i < entries_.size(); ++i) {
      const Entry& entry = entries_[i];
      if (entry.key.empty()) continue;
      std::size_t slot = entry.hash & (slots - 1);
      while (slots_[slot] != entry.replaced) slot = (slot + 1) & (slots - 1);
      slots_[slot] = i;
    }
  }

  std::vector<Entry> entries_;
  std::vector<std::uint32_t> slots_;  // The size is a power of two.
};

struct Change {
  enum class What : std::uint8_t {
    kPut,
    kDelete,
    kDeleteRange,  // Deletes the keys in [key, value).
    kPublish,      // Publishes `value` on the channel `key` after the commit.
    kSync,         // Makes all earlier writes durable.
  };
  // Decides whether a put is admitted when disk space is short (see Proposal::RunNext).
  enum class Purpose : std::uint8_t { kNewData, kPush, kRemoval, kReceipt, kRefusedJob };
  What what = What::kPut;
  std::string_view key = {};
  std::string_view value = {};
  std::uint64_t expires_at_ms = 0;  // in milliseconds since 1970; 0 if the key has no TTL
  bool is_metadata = false;         // true if a put writes the metadata of a collection
  // If true, no client can see the change, as for deleting an expired key. WATCH ignores it.
  bool is_cleanup = false;
  bool is_sharded = false;              // true if a message is published on a shard channel
  Purpose purpose = Purpose::kNewData;  // Call::Write replaces kNewData by the command's purpose.
  bool is_eviction = false;             // true if a delete evicts the key
  // The connection of this node that made the change, or Pipeline::Origin::writer, or 0.
  std::uint64_t writer = 0;
};

class WriteSet {
 public:
  // A savepoint to which Rewind can return.
  struct Mark {
    std::size_t changes = 0;
    std::size_t watch_steps = 0;
    std::size_t hooks = 0;
  };

  // A command's side effect outside the database. Either function may be empty.
  struct Hook {
    std::function<void()> on_commit = {};
    std::function<void()> on_rollback = {};
  };

  // Smaller keys and values share their allocations.
  static constexpr std::size_t kSmallBytesMax = 1024;

  WriteSet(Watches& watches, Budget& budget) : watches_(watches), charge_(budget) {}

  // Counts `bytes` that the caller is about to allocate against the memory budget, or returns
  // an error if they do not fit. The first kFreeBytes of each WriteSet are not counted, and so are
  // never refused. A command uses Call::Reserve.
  Status Reserve(std::size_t bytes) {
    if (reserved_ + bytes > kFreeBytes) return ReserveInBudget(bytes);
    reserved_ += bytes;
    return OkStatus();
  }
  // Allocates space for about this many changes, so that the list and its index need not grow.
  void Expect(std::size_t changes) { changes_.reserve(changes); }
  static constexpr std::size_t kFreeBytes = 8u << 20;
  std::size_t reserved() const { return reserved_; }
  void AddHook(Hook hook) { hooks_.push_back(std::move(hook)); }
  void RunCommitHooks();
  Status WatchKey(Watch& watch, std::string_view key, Watches::KeyState state) {
    return watches_.Add(watch, key, state, watch_log_);
  }
  // Returns a new empty string that lives as long as the WriteSet.
  std::string& NewBuffer() { return kept_.emplace_front(); }
  bool IsNewestBuffer(std::string_view bytes) const {
    return !kept_.empty() && kept_.front().data() == bytes.data();
  }
  // Appends a change. If clients watch (WATCH) a key that it writes, their transactions will abort.
  void Add(const Change& change);
  // Works like Add, but copies the value so that DropOverwritten can free it.
  void AddWithCopy(Change change);
  // Frees the copied values of the changes since `outer` that the changes since `inner` have
  // overwritten. REQUIRES: no later Rewind returns to a mark between `outer` and the present state.
  void DropOverwritten(Mark outer, Mark inner);
  // Returns a copy of `bytes` that lives as long as the WriteSet.
  std::string_view Keep(std::string_view bytes);
  // Returns the latest put, delete or range delete that affects `key`. It searches this write set
  // and then the earlier uncommitted ones (see `below`). Returns nullptr if there is none, and the
  // caller must then read the database.
  const Change* Find(std::string_view key);

  // The next three functions are for scans (see merged_scan.h). The first returns the keys that
  // this write set has put or deleted, in order. The second may omit those that are not in the same
  // part of a body as `key`, and so saves sorting them.
  using OrderedKeys = std::pmr::set<std::string_view>;
  const OrderedKeys& ChangedKeys();
  const OrderedKeys& ChangedKeysOfPart(std::string_view key);
  bool DeletesRangeIn(std::string_view from, std::string_view to) {
    Index();
    return ranges_.Overlaps(from, to);
  }
  // Returns the state of collections that commands have left for later ones. Add and Rewind drop
  // the state that they invalidate.
  types::BodyCache& body_cache() { return body_cache_; }

  Mark mark() const { return {changes_.size(), watch_log_.size(), hooks_.size()}; }
  // Undoes all changes and watch updates since `mark`, and runs the rollback hooks that were added
  // since then, newest first.
  void Rewind(Mark mark);

  const std::vector<Change>& changes() const { return changes_; }
  const Watches::Log& watch_log() const { return watch_log_; }
  // Returns the total size of all changes that were added, including those undone by Rewind, but
  // without the values that DropOverwritten has freed.
  std::size_t bytes() const { return bytes_; }
  // Returns, for each change, whether the next change of its key is known to write metadata.
  std::vector<bool> FindReplacedByMetadata() const;
  // Appends the puts, deletes and range deletes to `batch`.
  Status WriteTo(WriteBatch& batch) const;

  // On a cluster's leader, the write set of the previous turn until that turn has committed.
  WriteSet* below = nullptr;
  // The sequencer sets these fields before it runs commands. The first is true if the remaining
  // disk space is kept for draining the job queues (see low_space.h).
  bool refuses_jobs = false;
  std::uint64_t receipt_bytes_left = UINT64_MAX;
  std::uint64_t cache_bytes = 0;  // see BoundedCache::Admit

 private:
  void Index() {
    if (latest_.size() < changes_.size()) IndexNewChanges();
  }
  void IndexNewChanges();
  bool IsFirstOfKey(std::size_t change) const;
  std::vector<std::uint32_t>& BucketOf(std::string_view key);
  void SortIntoBuckets();
  void Order(std::vector<std::uint32_t>& bucket);
  Status ReserveInBudget(std::size_t bytes);

  Watches& watches_;
  Watches::Log watch_log_;
  std::vector<Hook> hooks_;
  Charge charge_;
  std::size_t reserved_ = 0;
  std::vector<Change> changes_;
  std::size_t bytes_ = 0;
  std::forward_list<std::string> kept_;
  std::map<std::size_t, std::string> copies_;          // the values of AddWithCopy, by their change
  std::pmr::monotonic_buffer_resource small_objects_;  // short keys and values, and ordered_keys_
  // The indexes for Find are built lazily, and cover only the first latest_.size() changes.
  KeyIndex latest_;
  RangeIndex ranges_;
  // The first change of each key among the first sorted_changes_ ones is either in ordered_keys_,
  // or waits in the bucket of unordered_ for its part until a scan needs it.
  OrderedKeys ordered_keys_{&small_objects_};
  std::vector<std::vector<std::uint32_t>> unordered_;
  std::size_t sorted_changes_ = 0;
  types::BodyCache body_cache_;
};

}  // namespace beachdb::service
