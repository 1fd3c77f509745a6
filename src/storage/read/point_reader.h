// Point lookups: the newest version of a key that a snapshot may see.
//
//   memtables, newest first     no I/O, no lock; most of them are excused by their filter
//   level 0, newest run first   one filter line and at most one block each
//   deeper levels               one table each: found by its range, then filter, then block
//
// The filter lines of all candidate tables are prefetched together before the memtables are
// searched, so that their cache misses overlap each other and the search.
//
// A range tombstone that covers the key hides what is older, in its own run and in all older ones:
// so each run is asked for one, and the lookup ends there. Where there are none that is one load.
//
// Of many keys, the blocks that are not cached are read at once (sstable/block_batch.h).
//
// The guard under which a reader was made is left wherever it would wait: for a table or a block
// that must be read, for a clock of the caller's. From then on the reader holds a reference to the
// read state, and what lies in that is good for as long as the reader lives.
//
// Thread safety: none; a reader belongs to one call. Limits: GetMany takes memory for its answers
// and for a few blocks, however many keys there are. Errors: kCorruption and kIoError of the table
// that failed; no older version is returned instead.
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

// Where a lookup ended.
struct PointHit {
  bool found = false;        // a value, not a tombstone
  bool in_memtable = false;  // value lies in a memtable of the read state, else in a block
  std::string_view value;
  // Its trailer is that of what decided the lookup, wherever that was, range tombstones included
  // (0: nothing did); the rest is of a table's block.
  TableHit table;
};

// Keeps the value of a hit beyond its reader.
inline PinnedValue Pin(PointHit& hit, ReadState& state, PinnedValues& values) {
  if (hit.in_memtable) return values.Pin(hit.value, state);
  return values.Pin(hit.value,
                    hit.table.pin ? std::move(hit.table.pin) : BlockRef(hit.table.block));
}

class PointReader {
 public:
  // `state` was found under the guard.
  PointReader(EngineContext& context, EpochGuard& guard, const ReadState& state, Seqno snapshot,
              bool fill_cache)
      : context_(context),
        guard_(guard),
        state_(state),
        snapshot_(snapshot),
        fill_cache_(fill_cache) {}

  // `hit` is good while the guard and the reader live.
  Status Get(std::string_view key, PointHit* hit) { return Get(key, hit, NoReadNotes()); }
  // The same, noting its way. `notes`: NoReadNotes or ReadNotes& (read/read_notes.h).
  template <typename Notes>
  Status Get(std::string_view key, PointHit* hit, Notes&& notes);
  // As many gets, in stages, so that the misses of different keys overlap. The i-th value belongs
  // to the i-th key. REQUIRES: spans of equal size, the values empty.
  Status GetMany(std::span<const std::string_view> keys,
                 std::span<std::optional<std::string>> values);
  // The same into pins of `state`, which is the reader's; an error stays with its key. Lookups that
  // have one already are left out.
  void LookupMany(std::span<KeyLookup> lookups, ReadState& state);
  // From now on kBusy in place of a wait for the device.
  void StayInMemory() { memory_only_ = true; }
  // Makes a lookup return kBusy if its block exceeds the limit, which must outlive the reader.
  void LimitLoads(LoadLimit& limit) { limit_ = &limit; }
  // Makes lookups judge TTLs by this time instead of the database's clock.
  void SetTime(Moment now) { now_ = now; }

 private:
  static constexpr std::size_t kCandidatesMax = 24;
  // Keys of GetMany in flight: about what one core's miss buffers hold.
  static constexpr std::size_t kStride = 16;

  // The tables that may hold one key, newest first.
  struct Candidates {
    std::string_view key;
    std::uint64_t hash = 0;
    std::size_t count = 0;
    bool more = false;  // level 0 has more runs than fit: SearchTables asks them all
    TableSlot* slots[kCandidatesMax];
  };

  // One of many keys on its way.
  struct Lookup {
    Candidates candidates;
    TableProbe probe;
    std::size_t next = 0;  // the candidate that the probe aims at; those before it are done with
    bool decided = false;
    bool aimed = false;  // the probe goes on
    PointHit hit;
  };

  // Runs what may block, without the guard.
  template <typename Work>
  auto Unguarded(Work work) {
    if (held_ == nullptr) held_ = state_.Take();
    const EpochPause pause(guard_);
    return work();
  }

  void FindCandidates(std::string_view key, Candidates& candidates) const;
  template <typename Notes>
  bool SearchMemTables(const Candidates& candidates, PointHit* hit, Notes& notes);
  // The candidates from `first` on.
  template <typename Notes>
  Status SearchTables(const Candidates& candidates, std::size_t first, PointHit* hit, Notes& notes);
  // Hardly ever: level 0 is far beyond its limit.
  template <typename Notes>
  Status SearchAllTables(const Candidates& candidates, PointHit* hit, Notes& notes);
  // True: decided, found or deleted.
  template <typename Notes>
  Result<bool> SearchTable(TableSlot& slot, const Candidates& candidates, PointHit* hit,
                           Notes& notes);
  // Of a table that has no version of the key to show: whether a range of it decides.
  template <typename Notes>
  static bool IsRangeDeleted(Finding why, Seqno covering, PointHit* hit, Notes& notes);
  // `answers`: CopiedAnswers or PinnedAnswers, of which the lookups are those from `base` on.
  template <typename Answers>
  Status GetAll(std::size_t count, Answers& answers);
  template <typename Answers>
  Status GetSome(std::span<Lookup> lookups, std::size_t base, Answers& answers);
  void PrefetchFromMemTable(std::span<const Lookup> lookups) const;
  bool AimAtTable(Lookup& lookup);
  template <typename Answers>
  Status ReadMissing(std::span<Lookup> lookups, std::size_t base, Answers& answers);
  void FinishProbe(Lookup& lookup);
  // The version that decides the lookup, or the range tombstone that hides it.
  void Decide(std::uint64_t trailer, std::string_view stored, PointHit* hit) {
    hit->table.trailer = trailer;
    hit->value = stored;
    hit->found = TrailerKind(trailer) == Kind::kPut;
    if (IsExpiring(TrailerKind(trailer))) [[unlikely]]
      DecideByClock(stored, hit);
  }
  void DecideByClock(std::string_view stored, PointHit* hit);
  static void DecideByRange(Seqno seqno, PointHit* hit);
  void Count(std::uint64_t gets, std::uint64_t found);

  EngineContext& context_;
  EpochGuard& guard_;
  const ReadState& state_;
  ReadStateRef held_;          // since the guard was left for the first time
  std::optional<Moment> now_;  // for puts with an end: once it was asked for
  const Seqno snapshot_;
  const bool fill_cache_;
  bool memory_only_ = false;
  LoadLimit* limit_ = nullptr;
};

}  // namespace beachdb
