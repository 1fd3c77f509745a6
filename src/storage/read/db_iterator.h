// DbIterator implements the public Iterator. It merges the memtables and tables of one ReadState,
// and returns the newest version of each key that is visible in the snapshot. It skips deleted and
// expired keys, and keys outside the bounds.
//
// The position of the merging iterator (merge_) depends on the direction:
//   forward   FindForward leaves merge_ on the current entry. key_ and value_ point into it.
//   reverse   FindReverse leaves merge_ before all versions of the current key. The key is kept
//             in done_key_, and the value in value_.
//
// Often the next several entries all come from the same block of one table, usually in the deepest
// level. The iterator then steps through that block directly, without comparing keys with the other
// inputs (see lead_). It steps through a memtable in the same way (see memory_leader_).
//
// Range tombstones are looked up once per interval of keys, not once per key (see
// read/deleted_ranges.h). In the common case there are none, and they cost a single branch. If a
// table is entirely older than a range tombstone, the iterator skips the covered part of the table
// after it has seen a few consecutive deleted entries.
//
// A seek that passes a long sequence of deleted keys records that key range as empty, and later
// scans in either direction jump over it (see tree/empty_ranges.h).
//
// Changing direction performs a seek. Simply stepping each input the other way would be wrong,
// because concurrent writers may have inserted entries into the memtable at positions that the scan
// has already passed.
//
// Thread safety: this class is not thread-safe.
//
// Lifetime: the iterator holds a reference to the read state, which keeps its data alive.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/explain.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "kv/key_buffer.h"
#include "kv/merging_iterator.h"
#include "read/deleted_ranges.h"
#include "read/iterator_source.h"
#include "read/run_iterator.h"
#include "read/value_cursor.h"
#include "tree/engine_context.h"
#include "tree/read_state.h"

namespace beachdb {

class DbIterator {
 public:
  // If `memory_only` is true, the iterator fails with kBusy instead of waiting for the device.
  DbIterator(EngineContext& context, ReadStateRef state, Seqno snapshot,
             const IteratorOptions& options, bool memory_only);
  // Creates an iterator that only forwards its calls to `source`.
  DbIterator(EngineContext& context, std::unique_ptr<IteratorSource> source);
  ~DbIterator();
  DbIterator(const DbIterator&) = delete;
  DbIterator& operator=(const DbIterator&) = delete;

  void SeekToFirst();
  void SeekToLast();
  void Seek(std::string_view target);
  void SeekForPrev(std::string_view target);
  void Next();
  void Prev();

  // Makes the public Iterator omit `prefix` from its keys and seek targets, for a keyspace. It
  // calls the next two methods to convert them. The result of WithPrefix is valid until its next
  // call. REQUIRES: all keys within the bounds start with `prefix`.
  void HidePrefix(std::string_view prefix) {
    prefixed_target_ = prefix;
    hidden_bytes_ = prefix.size();
  }
  std::string_view KeyWithoutPrefix() const {
    return {key_.data() + hidden_bytes_, key_.size() - hidden_bytes_};
  }
  std::string_view WithPrefix(std::string_view target) {
    if (hidden_bytes_ == 0) return target;
    prefixed_target_.resize(hidden_bytes_);
    return prefixed_target_.append(target);
  }

  // Returns true in the process that opened the database, and false in a forked child. A child
  // process must not reposition or destroy the iterator. The child calls Refuse instead, which
  // makes the iterator invalid and sets an error status.
  bool IsHere() const { return context_.home.IsHere(); }
  void Refuse() {
    valid_ = false;
    status_ = context_.home.Refusal("the iterator");
  }

  // Makes value() empty for values in value tables, which are then not read.
  void SkipValues() {
    skips_values_ = true;
    if (source_ != nullptr) source_->SkipValues();
  }

  // Makes the scan end early, as if at its bound, once it has passed about this many deleted
  // entries. REQUIRES: the iterator has both bounds.
  void GiveUpAfter(std::uint64_t deleted_entries) { deleted_max_ = deleted_entries; }
  bool has_given_up() const { return has_given_up_; }
  // Returns whether the current entry has no TTL and no mark, and is stored with its value.
  bool is_plain_put() const {
    return (direction_ == Direction::kReverse ? kind_ : TrailerKind(merge_.trailer())) ==
           Kind::kPut;
  }

  bool Valid() const { return valid_; }
  std::string_view key() const { return key_; }
  std::string_view value() const { return value_; }
  Moment expires_at() const;
  bool marked() const;
  Status status() const { return status_; }
  std::uint64_t skipped_entries() const {
    return source_ != nullptr ? source_->skipped_entries() : dead_.Droppable();
  }

  // These methods describe the bounds that the options have set. An empty bound is no bound.
  std::string_view lower() const { return lower_; }
  std::string_view upper() const { return upper_; }
  bool BeyondUpper(std::string_view key) const { return !upper_.empty() && key >= upper_; }
  bool BelowLower(std::string_view key) const { return !lower_.empty() && key < lower_; }
  // Returns the time that decides, for the whole scan, which values have expired.
  Moment Now() {
    if (!now_) now_ = context_.expiry.Now();
    context_.expiry.Use();
    return *now_;
  }
  // Replaces that time. REQUIRES: the iterator has not moved yet.
  void SetTime(Moment now) { now_ = now; }

  // Returns statistics on the work that the iterator has done so far. The caller must fill in the
  // `records` and `nanos` fields of the result.
  ScanExplanation Explain() const;

 private:
  enum class Direction : std::uint8_t { kForward, kReverse };

  // Counts, by reason, the entries that the scan stepped over without returning them. `older` and
  // `newer` count overwritten versions and versions newer than the snapshot. `jumps` counts the
  // seeks that skipped many such entries at once.
  struct Dead {
    std::uint64_t tombstones = 0;
    std::uint64_t older = 0;
    std::uint64_t newer = 0;
    std::uint64_t range_deleted = 0;
    std::uint64_t expired = 0;
    std::uint64_t jumps = 0;

    std::uint64_t Deleted() const { return tombstones + range_deleted; }
    // Returns the number of skipped entries that a compaction could remove.
    std::uint64_t Droppable() const { return tombstones + older + range_deleted + expired; }
  };

  // The reason why the newest visible version of a key is not a live value.
  enum class Fate : std::uint8_t { kDeleted, kRangeDeleted, kExpired };

  std::vector<RunIterator> OpenRuns(ScanKind kind);
  // Resets the iterator before a seek. Returns false if the bounds contain no keys.
  bool BeginSeek();
  // Returns true if the entry with this trailer (seqno and kind) is a put or a reference that has
  // not expired. In that case, `*value` is set to the user's value, which is `stored` with the
  // expiry time removed. For a reference, reference_ is set instead, and the caller must call
  // FollowReference if it stays on the entry. Do not call this function for a plain put
  // (Kind::kPut).
  bool Shows(std::uint64_t trailer, std::string_view stored, std::string_view* value);
  // Sets value_ to the value of reference_, which belongs to key_. After an error, the iterator is
  // invalid.
  [[gnu::cold]] void FollowReference();
  bool IsRangeDeleted(std::string_view key, std::uint64_t trailer) {
    return deleted_ != nullptr && deleted_->At(key) > TrailerSeqno(trailer);
  }
  // Returns true and sets status_ if the range tombstones could not be read. Without them the
  // iterator must not return any entry, because the entry might be deleted.
  bool IsBlind();
  // Advances past an entry that a range tombstone hides. `in_a_row` is the number of consecutive
  // hidden entries, including this one.
  void PassRangeDeleted(int in_a_row);
  // Reports the extra work that level 0 tables and deleted entries have caused this scan since the
  // last call. Enough such work triggers a compaction or a flush (tree/read_debt.h). `seeks` is 1
  // if a seek is about to start, and 0 otherwise.
  void PayDebts(std::uint64_t seeks);
  // Moves to the first live key at or after `target`.
  // REQUIRES: `target` is not below the lower bound, and stays valid during the call.
  void SeekForward(std::string_view target);
  void FindForward(bool skip_key);
  // Returns true if done_key_ is in a key range that is known to hold only deleted keys
  // (tree/empty_ranges.h). In that case, merge_ is moved past the range in the scan's direction. A
  // scan that gives up treats the rest of its bounds as such a range.
  bool LeftEmptyRange();
  // Counts a jump over an empty range, and makes the scan look for the next range soon.
  void NoteJump();
  // Sets up the fast path of Next, which reads directly from one table block without merging. The
  // function counts how many of the block's next entries sort before the next key of every other
  // input. It stores that count in lead_. For a memtable, it sets memory_leader_ instead.
  void FindLead();
  // Advances memory_leader_. Returns true and makes its entry the current one if that entry is a
  // visible plain put of a new key before lead_end_. Otherwise merge_ must catch up.
  [[gnu::always_inline]] inline bool StepInMemTable();
  // Returns a view of the seek target that stays valid while merge_ moves. If `target` points into
  // the current key() or value(), the target is copied, because moving merge_ would invalidate that
  // memory.
  std::string_view Held(std::string_view target);
  // Moves to the last live key at or before the position of merge_, which a seek has just set.
  void FinishReverseSeek();
  void FindReverse();
  [[gnu::always_inline]] inline bool NoteVersion();  // inlined, as every reverse step calls it
  [[gnu::cold]] bool NoteRareVersion(std::uint64_t trailer);
  [[gnu::cold]] bool SkippedBack();
  [[gnu::cold]] bool JumpedBack(bool shown);
  // Adds the skipped versions of one key to the statistics in dead_, after a reverse scan has
  // passed that key. `seen` is the number of versions that were visible in the snapshot, and
  // `hidden` is the number that were too new. `shown` is true if the key has a live value.
  // Otherwise, fate_ says why it has none.
  void CountDead(int seen, int hidden, bool shown);
  void CopyValue(std::string_view value);
  // Moves source_, and takes over its position.
  void MoveSource(IteratorSource::Step step, std::string_view target = {});
  // Marks the iterator as invalid once merge_ has no more entries, and copies the status of merge_.
  void EndOfMerge();

  EngineContext& context_;
  ReadStateRef state_;
  const Seqno snapshot_;
  std::string lower_;     // inclusive; empty if there is no lower bound
  std::string upper_;     // exclusive; empty if there is no upper bound
  bool nothing_ = false;  // true if no key can satisfy the bounds

  std::unique_ptr<DeletedRanges> deleted_;  // nullptr if there are no range tombstones
  std::optional<Moment> now_;               // the time for TTL checks; read once per iterator
  // In a reverse scan, says whether the current key is deleted, range-deleted or expired. The field
  // is meaningful only if the newest version seen so far is not a live value.
  Fate fate_ = Fate::kDeleted;
  // In a reverse scan, the number of range-deleted entries passed since the last live key.
  int range_deleted_in_a_row_ = 0;
  Dead dead_;
  std::uint64_t empty_jumps_ = 0;  // the number of jumps over empty ranges
  // The scan looks for an empty range once dead_.Deleted() reaches ask_at_, which is ask_after_
  // entries after the previous attempt.
  std::uint64_t ask_after_ = 8;
  std::uint64_t ask_at_ = 8;
  std::uint64_t deleted_max_ = UINT64_MAX;  // see GiveUpAfter
  bool has_given_up_ = false;
  std::uint64_t level0_runs_ = 0;  // the number of level 0 tables that this iterator reads
  std::uint64_t steps_ = 0;        // calls of Next and Prev since the last call of PayDebts
  std::uint64_t dead_paid_ = 0;    // the value of dead_.Droppable() at the last call of PayDebts
  MergingIterator<RunIterator> merge_;
  Direction direction_ = Direction::kForward;
  bool valid_ = false;
  // The number of upcoming entries that Next can read directly from one table, bypassing the
  // merging iterator. These entries sort before the next key of every other input.
  std::uint32_t lead_ = 0;
  // The iterator of the table that Next reads directly while lead_ is greater than 0.
  TableIterator* leader_ = nullptr;
  // If this is not null, Next reads this memtable directly while its keys are before lead_end_,
  // which is empty if there is no such limit.
  MemTable::Iterator* memory_leader_ = nullptr;
  std::string_view lead_end_;
  std::string_view key_;
  std::size_t hidden_bytes_ = 0;  // the size of the prefix that was passed to HidePrefix
  // A copy of a user key. In a forward scan, it is the key whose older versions are being skipped.
  // In a reverse scan, it is the current key, and key_ points to this copy.
  KeyBuffer done_key_;
  // Holds a copy of the seek target. A copy is needed if the caller's target points into the
  // current entry, or if the seek replaces its target to skip a range of deleted keys. A reverse
  // seek keeps the first key that it has found here.
  std::string target_;
  std::string_view value_;
  // In a reverse scan, holds a copy of the current value. The value is copied only if moving merge_
  // would invalidate the original.
  std::string value_copy_;
  Moment ends_;  // In a reverse scan, the expiry time of the current value, or 0 if it has no TTL.
  Kind kind_ = Kind::kPut;  // In a reverse scan, the kind of the current entry.
  const ScanKind scan_kind_;
  bool skips_values_ = false;
  std::string prefixed_target_;  // the hidden prefix, followed by the last target of WithPrefix
  // The reference that Shows accepted last, and its seqno.
  Reference reference_;
  Seqno reference_seqno_ = 0;
  std::unique_ptr<ValueCursor> values_;  // created when the first reference is followed
  Status status_;
  const std::unique_ptr<IteratorSource> source_;  // nullptr unless the calls are forwarded
};

}  // namespace beachdb
