// PointReader finds the newest version of a key that is visible in a snapshot. It searches these
// places in order, and stops at the first version that it finds:
//
//   memtables, newest first   needs no I/O and no lock; the filter rules out most memtables
//   level 0, newest first     reads one filter cache line and at most one block per table
//   deeper levels             finds one table per level by key range, then reads filter and block
//   a value table             only if the version is a reference; reads the block of its value
//
// The filter cache lines of all candidate tables are prefetched before the memtables are searched,
// so that their cache misses overlap with each other and with that search.
//
// A range tombstone hides the older versions of a key in its own memtable or table, and in all
// older ones. The lookup therefore checks each memtable and table for a range tombstone that covers
// the key, and does not search older ones if it finds one. Where there are no range tombstones,
// this check costs one memory load.
//
// When many keys are looked up together, the uncached blocks are read in one batch (see
// sstable/block_batch.h).
//
// A reader is created under an EpochGuard, which keeps the memtables and tables from being freed.
// The reader pauses the guard before anything that may block: opening a table, reading a block, or
// calling a user-supplied clock. Before the first pause, it takes a counted reference to the
// ReadState, which keeps the memtables and tables alive for as long as the reader exists.
//
// Thread safety: this class is not thread-safe. Each API call creates its own reader.
//
// Memory: GetMany needs memory for its results and for a few blocks, regardless of the number of
// keys.
//
// Errors: if a table cannot be read, the lookup returns that table's kCorruption or kIoError. It
// never falls back to an older version.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/epoch.h"
#include "beachdb/result.h"
#include "read/read_notes.h"
#include "sstable/table_probe.h"
#include "tree/engine_context.h"
#include "tree/read_state.h"

namespace beachdb {

// The result of one lookup.
struct PointHit {
  bool found = false;        // true if the key has a live value
  bool in_memtable = false;  // true if `value` points into a memtable, false for a table block
  std::string_view value;
  Moment expires_at;  // 0 if the value has no TTL
  // Details of the entry or range tombstone that the lookup found. table.trailer holds its seqno
  // and kind even if it came from a memtable, and is 0 if nothing was found. The other fields of
  // `table` are set only for an entry from a table block.
  TableHit table;
};

// Returns true if the lookup has found a value that a marked put wrote.
inline bool IsMarked(const PointHit& hit) {
  return TrailerKind(hit.table.trailer) == Kind::kPutMarked && hit.found;
}

// Pins the value of `hit`, so that it stays valid after the reader is destroyed.
inline PinnedValue Pin(PointHit& hit, ReadState& state, PinnedValues& values) {
  if (hit.in_memtable) return values.Pin(hit.value, state);
  return values.Pin(hit.value,
                    hit.table.pin ? std::move(hit.table.pin) : BlockRef(hit.table.block));
}

class PointReader {
 public:
  // REQUIRES: `state` was obtained while the EpochGuard `guard` was held.
  PointReader(EngineContext& context, EpochGuard& guard, const ReadState& state, Seqno snapshot,
              bool fill_cache)
      : context_(context),
        guard_(guard),
        state_(state),
        snapshot_(snapshot),
        fill_cache_(fill_cache) {}

  // Looks up `key` and stores the result in `*hit`. The result is valid while both this reader and
  // its EpochGuard exist.
  Status Get(std::string_view key, PointHit* hit) { return Get(key, hit, NoReadNotes()); }
  // Looks up `key`, and reports each step to `notes`, which is a NoReadNotes or a ReadNotes& (see
  // read/read_notes.h).
  template <typename Notes>
  Status Get(std::string_view key, PointHit* hit, Notes&& notes);
  // Looks up all `keys`, and copies the value of keys[i] into values[i]. It interleaves the lookups
  // of several keys, so that their CPU cache misses overlap. Returns the index of one key whose
  // value is marked, if there is any.
  // REQUIRES: both spans have the same size, and all values are empty.
  Result<std::optional<std::size_t>> GetMany(std::span<const std::string_view> keys,
                                             std::span<std::optional<std::string>> values);
  // Looks up many keys like GetMany, but pins the values instead of copying them, and stores a
  // separate status for each key. Elements of `lookups` whose status is already an error are
  // skipped. `state` must be the ReadState that was passed to the constructor.
  void LookupMany(std::span<KeyLookup> lookups, ReadState& state);
  // Makes later lookups return kBusy instead of waiting for the disk.
  void StayInMemory() { memory_only_ = true; }
  // Makes a lookup return kBusy if loading its block would exceed `limit`. The limit must outlive
  // the reader.
  void LimitLoads(LoadLimit& limit) { limit_ = &limit; }
  // Makes Get and LookupMany leave values in value tables unread. PointHit::value is then
  // meaningless for such a value.
  void SkipValues() { skips_values_ = true; }
  // Makes lookups compare expiry times with `now` instead of the database's clock.
  void SetTime(Moment now) { now_ = now; }
  // Makes LookupMany set the expiry time of a key whose newest version has expired.
  void ReportExpired() { reports_expired_ = true; }

 private:
  static constexpr std::size_t kCandidatesMax = 24;
  // The number of keys that GetMany processes together. This is roughly the number of CPU cache
  // misses that one core can have in flight at a time.
  static constexpr std::size_t kStride = 16;

  // The tables that may hold one key, newest first.
  struct Candidates {
    void SetKey(std::string_view wanted);

    std::string_view key;
    std::uint64_t hash = 0;
    std::size_t count = 0;
    // True if there are more candidate tables than the array `slots` can hold. SearchTables then
    // checks every table.
    bool more = false;
    TableSlot* slots[kCandidatesMax];
  };

  // The state of one key during a multi-key lookup.
  struct Lookup {
    Candidates candidates;
    TableProbe probe;
    std::size_t next = 0;  // index of the next table in `candidates` to search
    bool decided = false;
    bool aimed = false;  // true while `probe` is searching a table
    PointHit hit;
    std::optional<Reference> reference;  // set if the value must still be read from a value table
  };

  // Runs `work`, which may block, with the epoch guard paused. Returns the result of `work`.
  template <typename Work>
  auto Unguarded(Work work) {
    if (held_ == nullptr) held_ = state_.Take();
    const EpochPause pause(guard_);
    return work();
  }

  void FindCandidates(Candidates& candidates) const;
  template <typename Notes>
  bool SearchMemTables(const Candidates& candidates, PointHit* hit, Notes& notes);
  // Searches the candidate tables in order, starting at index `first`.
  template <typename Notes>
  Status SearchTables(const Candidates& candidates, std::size_t first, PointHit* hit, Notes& notes);
  // Searches every table whose key range contains the key. This is needed only when level 0 has
  // grown far beyond its limit, and the candidates do not fit in the array.
  template <typename Notes>
  Status SearchAllTables(const Candidates& candidates, PointHit* hit, Notes& notes);
  // Searches one table for the key. Returns true if the table holds a visible value or deletion for
  // the key, so that older tables need not be searched.
  template <typename Notes>
  Result<bool> SearchTable(TableSlot& slot, const Candidates& candidates, PointHit* hit,
                           Notes& notes);
  // Handles a table that has no visible version of the key, but may have a range tombstone that
  // covers the key. `covering` is the seqno of that range tombstone, or 0 if there is none. If
  // there is such a tombstone, the function marks `*hit` as deleted and returns true. Otherwise it
  // returns false, and the lookup continues with older tables.
  template <typename Notes>
  static bool IsRangeDeleted(Finding why, Seqno covering, PointHit* hit, Notes& notes);
  // GetAll looks up `count` keys by calling GetSome for each group of up to kStride keys. `answers`
  // (a CopiedAnswers or a PinnedAnswers) supplies the keys and receives the results. Within a
  // group, lookups[i] holds the state for key number base + i.
  template <typename Answers>
  Status GetAll(std::size_t count, Answers& answers);
  template <typename Answers>
  Status GetSome(std::span<Lookup> lookups, std::size_t base, Answers& answers);
  void PrefetchFromMemTable(std::span<const Lookup> lookups) const;
  bool AimAtTable(Lookup& lookup, std::uint64_t& filter_negatives) const;
  template <typename Answers>
  Status ReadMissing(std::span<Lookup> lookups, std::size_t base, Answers& answers);
  Status TakeBlock(Lookup& lookup, BlockBatch& batch) const;
  void FinishProbe(Lookup& lookup);
  // Fills in `*hit` from the newest visible version of the key. The key counts as found only if
  // that version is a put that has not expired.
  void Decide(std::uint64_t trailer, std::string_view stored, PointHit* hit) {
    hit->table.trailer = trailer;
    hit->value = stored;
    hit->found = TrailerKind(trailer) == Kind::kPut;
    if (TrailerKind(trailer) > Kind::kPut) [[unlikely]]
      DecideRareKind(stored, hit);
  }
  // For a reference, this function leaves the encoded reference in hit->value.
  void DecideRareKind(std::string_view stored, PointHit* hit);
  bool NeedsValue(const PointHit& hit) const {
    return IsReference(TrailerKind(hit.table.trailer)) && hit.found && !skips_values_;
  }
  // Replaces the reference in `*hit` with its value. hit->table.trailer stays unchanged.
  template <typename Notes>
  Status FollowReference(std::string_view key, const Reference& reference, PointHit* hit,
                         Notes& notes);
  // Searches the table in `slot` for the newest version of `key` up to `seqno`, without consulting
  // its filter. `table` is the open table. `held` is a reference to it, or nullptr if only the
  // EpochGuard keeps it alive. Returns true if it has such a version.
  template <typename Notes>
  [[gnu::always_inline]] inline Result<bool> SearchBlock(TableSlot& slot, Table& table,
                                                         std::shared_ptr<Table>& held,
                                                         std::string_view key, Seqno seqno,
                                                         TableHit* hit, Notes& notes);
  // Follows the references that `lookups` have found, and passes the values to `answers`.
  template <typename Answers>
  Status FollowReferences(std::span<Lookup> lookups, std::size_t base, Answers& answers);
  static void DecideByRange(Seqno seqno, PointHit* hit);
  // Updates the filter statistics after a table did not have the key although MayContain was true.
  // Returns the outcome for Db::Explain.
  Finding CountAbsent(TableHit& hit);
  void Count(std::uint64_t gets, std::uint64_t found);

  EngineContext& context_;
  EpochGuard& guard_;
  const ReadState& state_;
  // A reference that keeps state_ alive while the EpochGuard is temporarily released for blocking
  // work. The reference is taken just before the first such release.
  ReadStateRef held_;
  std::optional<Moment> now_;  // the time for TTL checks; read from the clock on first use
  const Seqno snapshot_;
  const bool fill_cache_;
  bool memory_only_ = false;
  bool skips_values_ = false;
  bool reports_expired_ = false;
  LoadLimit* limit_ = nullptr;
  std::uint64_t table_gets_ = 0;  // the gets since the latest Count that no memtable has answered
};

}  // namespace beachdb
