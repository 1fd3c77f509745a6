// DbIterator implements the public Iterator. It merges all sorted runs of one read state, and
// returns the newest version of each key that is visible in the snapshot. It skips deleted and
// expired keys, and keys outside the bounds.
//
// The position of the merging iterator (merge_) depends on the direction:
//   forward   FindForward leaves merge_ on the current entry. key_ and value_ point into it.
//   reverse   FindReverse leaves merge_ before all versions of the current key. The key is kept
//             in done_key_, and the value in value_.
//
// Often the next several entries all come from one block of one run, usually the deepest level. The
// iterator then steps through that block directly and bypasses the merge (see lead_).
//
// Range tombstones are looked up once per interval of keys, not once per key (see
// read/deleted_ranges.h). In the common case there are none, and they cost a single branch. If a
// table is entirely older than a range tombstone, the iterator skips the covered part of the table
// after it has seen a few consecutive deleted entries.
//
// A seek that passes a long sequence of tombstones records that key range as empty, and later
// forward scans jump over it (see tree/empty_ranges.h).
//
// Changing direction performs a seek. Concurrent writers may have inserted entries at positions
// that the merged runs have already passed, which would confuse a simple step back but cannot
// affect a seek.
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
#include "read/run_iterator.h"
#include "tree/engine_context.h"
#include "tree/read_state.h"

namespace beachdb {

class DbIterator {
 public:
  DbIterator(EngineContext& context, ReadStateRef state, Seqno snapshot,
             const IteratorOptions& options);
  ~DbIterator();
  DbIterator(const DbIterator&) = delete;
  DbIterator& operator=(const DbIterator&) = delete;

  void SeekToFirst();
  void SeekToLast();
  void Seek(std::string_view target);
  void SeekForPrev(std::string_view target);
  void Next();
  void Prev();

  // Returns false in a forked child process, where the iterator must not be moved or destroyed. The
  // caller then calls Refuse, which invalidates the iterator and sets its error.
  bool IsHere() const { return context_.home.IsHere(); }
  void Refuse() {
    valid_ = false;
    status_ = context_.home.Refusal("the iterator");
  }

  bool Valid() const { return valid_; }
  std::string_view key() const { return key_; }
  std::string_view value() const { return value_; }
  Moment expires_at() const;
  Status status() const { return status_; }

  // Returns the work that the iterator has done so far. The caller fills in `records` and `nanos`.
  ScanExplanation Explain() const;

 private:
  enum class Direction : std::uint8_t { kForward, kReverse };

  // Counts the invisible entries that were skipped one at a time, and the seeks (`jumps`) that
  // skipped the rest of a long sequence of them.
  struct Dead {
    std::uint64_t tombstones = 0;
    std::uint64_t older = 0;
    std::uint64_t newer = 0;
    std::uint64_t range_deleted = 0;
    std::uint64_t expired = 0;
    std::uint64_t jumps = 0;

    // Returns the number of skipped entries that a compaction could remove.
    std::uint64_t Droppable() const { return tombstones + older + range_deleted + expired; }
  };

  // The reason why the newest visible version of a key is not a live value.
  enum class Fate : std::uint8_t { kDeleted, kRangeDeleted, kExpired };

  std::vector<RunIterator> OpenRuns(ScanKind kind);
  // Resets the iterator before a seek. Returns false if the bounds contain no keys.
  bool BeginSeek();
  // Checks a visible entry that is not a plain put. Returns true and sets `*value` if it is a put
  // with a TTL that has not expired.
  bool Shows(std::uint64_t trailer, std::string_view stored, std::string_view* value);
  bool IsRangeDeleted(std::string_view key, std::uint64_t trailer) {
    return deleted_ != nullptr && deleted_->At(key) > TrailerSeqno(trailer);
  }
  // Returns true and sets status_ if the range tombstones could not be read. Without them the
  // iterator must not return any entry, because the entry might be deleted.
  bool IsBlind();
  // Advances past an entry that a range tombstone hides. `in_a_row` is the number of consecutive
  // hidden entries, including this one.
  void PassRangeDeleted(int in_a_row);
  // Reports the extra work that level 0 tables and deleted entries have caused since the last call,
  // so that reads can trigger compactions. `seeks` is 1 if a seek is about to start.
  void PayDebts(std::uint64_t seeks);
  // REQUIRES: `target` is not below the lower bound, and stays valid during the call.
  void SeekForward(std::string_view target);
  void FindForward(bool skip_key);
  // If done_key_ is in a range that is known to be empty, moves merge_ past that range and returns
  // true.
  bool LeftEmptyRange();
  // Sets lead_ to the number of steps that the current run can take before it reaches the next key
  // of any other run.
  void FindLead();
  // Returns a view of `target` that stays valid while merge_ moves. It makes a copy if the caller
  // passed part of key() or value().
  std::string_view Held(std::string_view target);
  void FindReverse();
  [[gnu::always_inline]] inline bool NoteVersion();  // runs on every reverse step
  [[gnu::cold]] bool NoteRareVersion(std::uint64_t trailer);
  [[gnu::cold]] bool SkippedBack();
  [[gnu::cold]] bool JumpedBack(bool shown);
  // Updates dead_ after a reverse scan has passed all versions of one key. `seen` versions were
  // visible in the snapshot, and `hidden` versions were newer. If `shown` is false, the key has no
  // live value, and fate_ holds the reason.
  void CountDead(int seen, int hidden, bool shown);
  void CopyValue(std::string_view value);
  bool BeyondUpper(std::string_view key) const { return !upper_.empty() && key >= upper_; }
  bool BelowLower(std::string_view key) const { return !lower_.empty() && key < lower_; }
  // Invalidates the iterator when merge_ is exhausted, and takes over merge_'s error, if any.
  void EndOfMerge();

  EngineContext& context_;
  ReadStateRef state_;
  const Seqno snapshot_;
  std::string lower_;     // inclusive; empty if there is no lower bound
  std::string upper_;     // exclusive; empty if there is no upper bound
  bool nothing_ = false;  // true if no key can satisfy the bounds

  std::unique_ptr<DeletedRanges> deleted_;  // nullptr if there are no range tombstones
  std::optional<Moment> now_;               // the time for TTL checks; read once per iterator
  Fate fate_ = Fate::kDeleted;              // reverse only: state of the newest version so far
  int range_deleted_in_a_row_ = 0;          // reverse only: consecutive range-deleted entries
  Dead dead_;
  std::uint64_t level0_runs_ = 0;  // the number of level 0 tables that are merged
  std::uint64_t steps_ = 0;        // steps that PayDebts has not reported yet
  std::uint64_t dead_paid_ = 0;    // the part of dead_.Droppable() that PayDebts has reported
  MergingIterator<RunIterator> merge_;
  Direction direction_ = Direction::kForward;
  bool valid_ = false;
  std::uint32_t lead_ = 0;           // forward steps that can bypass the merge
  TableIterator* leader_ = nullptr;  // the iterator that takes those steps
  std::string_view key_;
  // In a forward scan, this is the key whose older versions are being skipped. In a reverse scan,
  // it holds the bytes of key_.
  KeyBuffer done_key_;
  std::string target_;  // holds a seek target that had to be copied or replaced
  std::string_view value_;
  std::string value_copy_;  // reverse only: a copy of the value if moving merge_ invalidates it
  Moment ends_;             // reverse only: the value's expiry time, or 0 if it has no TTL
  Status status_;
};

}  // namespace beachdb
