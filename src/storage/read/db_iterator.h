// What a user's Iterator does: the merge of all runs of one read state, reduced to the newest
// version of each key that the snapshot sees, without deleted keys, within the bounds.
//
// Positions, and who leaves them so:
//   forward   the merge stands on the entry that is shown; it holds     FindForward
//             the key, too
//   reverse   the merge stands before all versions of the shown key,    FindReverse
//             which is held in done_key_ and value_
//
// Where one run is ahead of all others for the rest of a block, or for some entries of it, as the
// deepest level mostly is, the walk steps through that block alone, without the merge (lead_).
//
// Range tombstones are asked for stretch by stretch (read/deleted_ranges.h). Where there are
// none, which is nearly always, nothing of it is left but a test. Tables that lie below one, as a
// whole older than it, are left as soon as a few entries in a row were found dead.
//
// Long rows of tombstones are noted by the seek that passes them, and jumped over on the way
// forward from then on (tree/empty_ranges.h).
//
// Turning round is a seek: the sources of the merge may meanwhile have passed entries that were
// inserted behind them, and a seek cannot be misled by those.
//
// Thread safety: none. Lifetime: holds a reference to the read state.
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

  // In another process it may neither move nor be destroyed. Refuse makes it invalid and says so.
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

  // What it has touched so far; records and nanos are the caller's to fill in.
  ScanExplanation Explain() const;

 private:
  enum class Direction : std::uint8_t { kForward, kReverse };

  // Dead entries that were stepped over, and seeks over the rest of a row of them.
  struct Dead {
    std::uint64_t tombstones = 0;
    std::uint64_t older = 0;
    std::uint64_t newer = 0;
    std::uint64_t range_deleted = 0;
    std::uint64_t expired = 0;
    std::uint64_t jumps = 0;

    // Those that a merge could drop.
    std::uint64_t Droppable() const { return tombstones + older + range_deleted + expired; }
  };

  // Why the newest version of a key that the snapshot sees is no value.
  enum class Fate : std::uint8_t { kDeleted, kRangeDeleted, kExpired };

  std::vector<RunIterator> OpenRuns(ScanKind kind);
  // False: there is nothing to seek within the bounds.
  bool BeginSeek();
  // Whether an entry that the snapshot sees, of another kind than a put, is a value; if so, which.
  bool Shows(std::uint64_t trailer, std::string_view stored, std::string_view* value);
  bool IsRangeDeleted(std::string_view key, std::uint64_t trailer) {
    return deleted_ != nullptr && deleted_->At(key) > TrailerSeqno(trailer);
  }
  // The range tombstones cannot be read: without them nothing may be shown.
  bool IsBlind();
  // On from an entry that a range tombstone hides; the n-th in a row.
  void PassRangeDeleted(int in_a_row);
  // Counts what level 0 and deletions have cost since the last time, and a seek that begins.
  void PayDebts(std::uint64_t seeks);
  // REQUIRES: `target` is not below the lower bound, and stays as it is.
  void SeekForward(std::string_view target);
  void FindForward(bool skip_key);
  // Whether done_key_ lies in a range that is known to be empty; the merge is behind that then.
  bool LeftEmptyRange();
  // How far the run that the merge stands on is ahead of the others.
  void FindLead();
  // A target that stays as it is while the merge moves: the caller may have it from key()
  // or value().
  std::string_view Held(std::string_view target);
  void FindReverse();
  [[gnu::always_inline]] inline bool NoteVersion();  // in the loop of every step
  [[gnu::cold]] bool NoteRareVersion(std::uint64_t trailer);
  [[gnu::cold]] bool SkippedBack();
  [[gnu::cold]] bool JumpedBack(bool shown);
  // What the versions of one key were on the way back: so many that the snapshot sees, and does
  // not. If no value is shown, fate_ says why.
  void CountDead(int seen, int hidden, bool shown);
  void CopyValue(std::string_view value);
  bool BeyondUpper(std::string_view key) const { return !upper_.empty() && key >= upper_; }
  bool BelowLower(std::string_view key) const { return !lower_.empty() && key < lower_; }
  // The merge has run out: was it the end, or an error?
  void EndOfMerge();

  EngineContext& context_;
  ReadStateRef state_;
  const Seqno snapshot_;
  std::string lower_;     // inclusive; empty: none
  std::string upper_;     // exclusive; empty: none
  bool nothing_ = false;  // the bounds leave no key

  std::unique_ptr<DeletedRanges> deleted_;  // nullptr: there are no range tombstones
  std::optional<Moment> now_;               // by the expiry clock; one moment for all of the walk
  Fate fate_ = Fate::kDeleted;              // of FindReverse: of the newest version so far
  int range_deleted_in_a_row_ = 0;          // entries, the same
  Dead dead_;
  std::uint64_t level0_runs_ = 0;  // that are sources of the merge
  std::uint64_t steps_ = 0;        // not paid for yet
  std::uint64_t dead_paid_ = 0;    // of dead_.Droppable()
  MergingIterator<RunIterator> merge_;
  Direction direction_ = Direction::kForward;
  bool valid_ = false;
  std::uint32_t lead_ = 0;           // steps forward in which the merge has no say
  TableIterator* leader_ = nullptr;  // takes them
  std::string_view key_;
  KeyBuffer done_key_;  // a key whose further versions are stepped over; on the way back: key_
  std::string target_;  // of a seek, where the caller's would not do
  std::string_view value_;
  std::string value_copy_;  // reverse: where the merge moves on and takes the value away
  Moment ends_;             // reverse: of the value, by the expiry clock; 0: never
  Status status_;
};

}  // namespace beachdb
