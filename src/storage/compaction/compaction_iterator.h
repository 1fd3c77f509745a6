// Filters the input of a flush or a compaction, and yields only the entries that must be kept.
//
// The live snapshots divide the sequence numbers into intervals, called stripes
// (snapshot_stripes.h). A reader that can see one version in a stripe can see all of them, so it
// only ever reads the newest. That leads to four rules:
//   1. Only the newest version of a key in each stripe is kept. The others are "shadowed".
//   2. A tombstone is kept only if it hides something: an older version of its key that is kept,
//      or one that may exist in a deeper level. Otherwise, readers get the same result without it.
//   3. An entry is dropped if a range tombstone in the same stripe covers it (range_stripes.h).
//   4. A put whose TTL has expired is turned into a tombstone.
// Seqnos are never changed.
//
// The caller must take the list of snapshots after all entries of the source have become visible. A
// snapshot that is created later, and so is missing from the list, then needs only the newest
// version of each key, which rule 1 keeps. If a listed snapshot is released during the job, the
// output is merely larger than necessary. Readers without a snapshot are not affected, because they
// keep the files and memtables that they read alive.
//
// Thread safety: not thread-safe.
// Lifetime: the source and `below` must outlive the iterator.
// Errors: status() returns the source's errors. It returns kCorruption if the source is out of
// order, so that the corruption does not spread to new tables. It returns kNotSupported for an
// entry kind that this build does not know and so could not handle correctly.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rare_branch.h"
#include "base/strings.h"
#include "beachdb/result.h"
#include "compaction/keys_below.h"
#include "compaction/range_stripes.h"
#include "compaction/snapshot_stripes.h"
#include "kv/expiry.h"
#include "kv/internal_key.h"
#include "kv/iterator.h"
#include "kv/reference.h"

namespace beachdb {

struct CompactionCounts {
  std::uint64_t entries_in = 0;
  // Entries dropped because a newer version hides them from all readers.
  std::uint64_t shadowed = 0;
  std::uint64_t tombstones_done = 0;  // tombstones dropped because they have nothing left to hide
  std::uint64_t covered = 0;          // entries dropped because a range tombstone deletes them
  std::uint64_t expired = 0;          // expired puts turned into tombstones; not part of dropped()
  std::uint64_t dropped() const { return shadowed + tombstones_done + covered; }
};

template <EntryStream Source>
class CompactionIterator {
 public:
  // Creates an iterator that filters `source`. `snapshots` lists the live snapshots in ascending
  // order. Puts that expire at or before `now` (in seconds) count as expired.
  //
  // `below` tells which keys may exist in the levels under the output level. A flush passes
  // nullptr, and then every tombstone that might hide something is kept. `ranges` holds the range
  // tombstones of the job's input, and must have been built with the same snapshots. It may be
  // nullptr if there are no range tombstones.
  CompactionIterator(Source& source, std::vector<Seqno> snapshots, KeysBelow* below,
                     RangeStripes* ranges = nullptr, std::uint64_t now = 0)
      : source_(source),
        stripes_(std::move(snapshots)),
        below_(below),
        ranges_(ranges != nullptr && !ranges->empty() ? ranges : nullptr),
        now_(now) {}

  void SeekToFirst() {
    source_.SeekToFirst();
    show_ = Show::kNothing;
    key_.clear();
    tombstone_ = 0;
    FindNext();
  }
  bool Valid() const { return show_ != Show::kNothing; }
  void Next() {
    if (show_ == Show::kTombstone) {
      RARE_BRANCH("tombstone_held_back_and_shown");
      tombstone_ = 0;
      show_ = Show::kSource;  // next, yield the older version that the tombstone hides
      return;
    }
    tombstone_ = 0;
    source_.Next();
    FindNext();
  }

  std::string_view user_key() const { return key_; }
  std::uint64_t trailer() const { return show_ == Show::kSource ? source_.trailer() : tombstone_; }
  std::string_view value() const {
    return show_ == Show::kSource ? source_.value() : std::string_view();
  }
  Status status() const { return status_.ok() ? source_.status() : status_; }
  const CompactionCounts& counts() const { return counts_; }
  // Returns all references that the source has held so far, whether they were kept or not.
  ReferenceCounts references_in() const { return references_in_.counts(); }

 private:
  // Says which entry the iterator currently yields.
  enum class Show : std::uint8_t {
    kNothing,
    kSource,     // the source's current entry
    kTombstone,  // the pending tombstone (tombstone_); the source is already at an older version
    kDeletion,   // the source's current entry (a tombstone or an expired put), as a tombstone
  };

  // Drops the tombstone that FindNext has held back in tombstone_, if there is one. Call this
  // function once the tombstone is known not to hide any older version of its key.
  void DropTombstone() {
    if (tombstone_ == 0) return;
    RARE_BRANCH("tombstone_dropped");
    tombstone_ = 0;
    ++counts_.tombstones_done;
  }

  // Advances the source to the next entry that must be kept, which may be the current entry. If no
  // deeper level can hold a tombstone's key, the tombstone is needed only if an older version of
  // that key is kept. The function therefore holds such a tombstone back in tombstone_ until it has
  // seen the following entries.
  void FindNext() {
    for (; source_.Valid(); source_.Next()) {
      const std::string_view key = source_.user_key();
      const std::uint64_t trailer = source_.trailer();
      const std::size_t stripe = stripes_.Of(TrailerSeqno(trailer));
      ++counts_.entries_in;
      if (IsReference(TrailerKind(trailer))) [[unlikely]]
        references_in_.Add(TrailerKind(trailer), source_.value());
      if (const int order = key.compare(key_); order > 0) [[likely]] {
        DropTombstone();
        key_.assign(key);
      } else if (order < 0 || trailer > last_trailer_) {
        return Fail(Code::kCorruption, "is out of order, after key \"" + EscapeBytes(key_) + '"');
      } else if (stripe == stripe_) {
        ++counts_.shadowed;
        last_trailer_ = trailer;
        continue;
      }
      stripe_ = stripe;
      last_trailer_ = trailer;
      if (ranges_ != nullptr && ranges_->Hides(stripe, key_, TrailerSeqno(trailer))) {
        ++counts_.covered;
        continue;
      }
      Kind kind = TrailerKind(trailer);
      if (IsExpiring(kind) && HasTtl(kind, source_.value()) &&
          EndSecond(trailer, source_.value()) <= now_) {
        ++counts_.expired;
        kind = Kind::kDelete;
      }
      switch (IsReference(kind) ? Kind::kPut : kind) {
        case Kind::kPut:
        case Kind::kPutExpiring:
        case Kind::kPutExpiringMs:
        case Kind::kPutMarked:
          show_ = tombstone_ != 0 ? Show::kTombstone : Show::kSource;
          return;
        case Kind::kDelete:
          // If a newer tombstone for this key is being held back, drop it. The current, older
          // tombstone already hides the same versions.
          DropTombstone();
          tombstone_ = PackTrailer(TrailerSeqno(trailer), Kind::kDelete);
          if (below_ == nullptr || below_->MayHold(key_)) {
            show_ = Show::kDeletion;
            return;
          }
          continue;
        default:
          return Fail(Code::kNotSupported, "is of a kind unknown to this version: use a newer one");
      }
    }
    if (source_.status().ok()) DropTombstone();
    show_ = Show::kNothing;
  }

  void Fail(Code code, const std::string& what) {
    show_ = Show::kNothing;
    const std::uint64_t trailer = source_.trailer();
    status_ = Error(code, "entry \"" + EscapeBytes(source_.user_key()) + "\" with seqno " +
                              std::to_string(TrailerSeqno(trailer)) + " and kind " +
                              std::to_string(trailer & 0xff) + ' ' + what);
  }

  Source& source_;
  const SnapshotStripes stripes_;
  KeysBelow* const below_;
  RangeStripes* const ranges_;
  const std::uint64_t now_;

  Show show_ = Show::kNothing;
  std::string key_;  // user key of the last entry examined
  // The index of the seqno interval that contains the last examined version of key_. Snapshots are
  // the boundaries of these intervals (snapshot_stripes.h). Older versions of key_ in the same
  // interval are dropped, because no reader can see them.
  std::size_t stripe_ = 0;
  std::uint64_t last_trailer_ = 0;  // trailer of the last entry examined
  // The trailer (seqno and kind) of the tombstone for key_, or 0 if there is none. The iterator is
  // either yielding this tombstone, or has not yet decided whether to keep it.
  std::uint64_t tombstone_ = 0;
  CompactionCounts counts_;
  ReferenceTally references_in_;
  Status status_;
};

}  // namespace beachdb
