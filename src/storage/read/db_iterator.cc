#include "read/db_iterator.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/rare_branch.h"
#include "kv/expiry.h"

namespace beachdb {
namespace {

// A scan steps over at most this many consecutive invisible entries one at a time. If more follow,
// the scan skips the rest with a seek.
constexpr int kStepsBeforeSeek = 8;

// These constants control how scans remember key ranges that hold only deleted keys (see
// tree/empty_ranges.h). A seek reports such a range once it has passed kNoteNew tombstones. If the
// seek started inside a known range, kNoteMore tombstones are enough to extend that range. After
// every kAskEvery tombstones, a scan checks whether it is inside a known range that it can skip.
// Right after a jump it checks sooner, because a put may have split the range in two. An entry that
// a range delete hides counts as a tombstone.
constexpr std::uint64_t kNoteNew = 32;
constexpr std::uint64_t kNoteMore = 4;
constexpr std::uint64_t kAskEvery = 32;

// Trailers (packed seqno and kind) for seek targets. With kFirstTrailer, the target sorts before
// all versions of its user key. With kLastTrailer, it sorts after them.
constexpr std::uint64_t kFirstTrailer = ~std::uint64_t{0};
constexpr std::uint64_t kLastTrailer = 0;

// Returns the smallest key that is greater than every key starting with `prefix`, or an empty
// string if there is no such key.
std::string PrefixEnd(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

bool BeginsWithin(std::string_view part, std::string_view whole) {
  return reinterpret_cast<std::uintptr_t>(part.data()) -
             reinterpret_cast<std::uintptr_t>(whole.data()) <
         whole.size();
}

std::string LowerBound(const IteratorOptions& options) {
  return std::string(std::max(options.lower, options.prefix));
}

std::string UpperBound(const IteratorOptions& options) {
  std::string end = PrefixEnd(options.prefix);
  if (options.upper.empty()) return end;
  if (end.empty() || options.upper < end) return std::string(options.upper);
  return end;
}

ExplainedRun ExplainRun(int level, std::uint64_t files, const ScanCost& cost) {
  return {.level = level,
          .active = false,
          .files = files,
          .files_opened = cost.tables,
          .blocks_cached = cost.blocks_cached,
          .blocks_read = cost.blocks_read,
          .reads = cost.reads,
          .bytes_read = cost.bytes_read};
}

ScanKind ScanKindOf(const IteratorOptions& options, bool memory_only) {
  if (memory_only) return options.fill_cache ? ScanKind::kReadInMemory : ScanKind::kNoFillInMemory;
  return options.fill_cache ? ScanKind::kRead : ScanKind::kNoFill;
}

}  // namespace

DbIterator::DbIterator(EngineContext& context, ReadStateRef state, Seqno snapshot,
                       const IteratorOptions& options, bool memory_only)
    : context_(context),
      state_(std::move(state)),
      snapshot_(snapshot),
      lower_(LowerBound(options)),
      upper_(UpperBound(options)),
      nothing_(!upper_.empty() && lower_ >= upper_),
      deleted_(DeletedRanges::Open(*state_, snapshot_, DeletedRanges::Of::kEverything)),
      merge_(OpenRuns(ScanKindOf(options, memory_only))),
      scan_kind_(ScanKindOf(options, memory_only)) {
  if (memory_only && deleted_ != nullptr) deleted_->StayInMemory();
  if (context_.expiry.in_use()) now_ = context_.expiry.Now();
  context_.counters.iterators.Add(1);
}

// In the reverse direction, expires_at and marked read only fields, which MoveSource can set.
DbIterator::DbIterator(EngineContext& context, std::unique_ptr<IteratorSource> source)
    : context_(context),
      snapshot_(0),
      merge_(std::vector<RunIterator>()),
      direction_(Direction::kReverse),
      scan_kind_(ScanKind::kRead),
      status_(source->status()),
      source_(std::move(source)) {}

void DbIterator::MoveSource(IteratorSource::Step step, std::string_view target) {
  valid_ = false;
  const IteratorSource::Position position = source_->Move(step, target);
  valid_ = position.valid;
  key_ = position.key;
  value_ = position.value;
  ends_ = position.expires_at;
  kind_ = position.marked ? Kind::kPutMarked : Kind::kPut;
  if (!valid_ || !status_.ok()) status_ = source_->status();
}

DbIterator::~DbIterator() {
  if (source_ != nullptr) return;
  PayDebts(0);
  // Destroy the iterators inside merge_ before releasing state_, because they point into the
  // memtables and tables that state_ keeps alive.
  merge_ = MergingIterator<RunIterator>({});
  deleted_.reset();
  values_.reset();
  state_.reset();
  context_.counters.iterators.Subtract(1);
}

void DbIterator::PayDebts(std::uint64_t seeks) {
  const std::uint64_t steps = std::exchange(steps_, 0);
  std::uint64_t dead = dead_.Droppable() - std::exchange(dead_paid_, dead_.Droppable());
  if (dead > 0) {
    // Attribute the skipped entries to the active memtable and to level 0. The scan does not know
    // where the tombstones that hid them are stored, so this is an estimate. Attribute up to two
    // entries to each tombstone in the memtable (the tombstone itself and one deleted value), and
    // the rest to level 0.
    const std::uint64_t fresh = std::min(dead, 2 * state_->active->tombstones());
    if (fresh > 0) context_.deletion_debt.Charge({.dead = fresh});
    dead -= fresh;
  }
  if (level0_runs_ == 0) return;
  context_.read_debt.Charge({.runs = level0_runs_, .seeks = seeks, .steps = steps, .dead = dead});
}

std::vector<RunIterator> DbIterator::OpenRuns(ScanKind kind) {
  std::vector<RunIterator> runs;
  if (nothing_) return runs;
  const auto outside = [this](const TableRef& table) {
    return BelowLower(table->file().largest) || BeyondUpper(table->file().smallest);
  };
  const LevelView& top = state_->levels[0];
  const auto levels = std::count_if(state_->levels.begin() + 1, state_->levels.end(),
                                    [](const LevelView& level) { return !level.empty(); });
  runs.reserve(1 + state_->waiting.size() + top.tables().size() + static_cast<std::size_t>(levels));
  runs.emplace_back(*state_->active);
  for (const MemTableRef& table : state_->waiting) runs.emplace_back(*table);
  // Level 0 tables overlap each other, so each one is a separate input to the merge.
  for (std::size_t i = 0; i < top.tables().size(); ++i) {
    if (outside(top.tables()[i])) continue;
    runs.emplace_back(LevelRun(top, i, i + 1, IsMemoryOnly(kind)), kind);
    ++level0_runs_;
  }
  for (std::size_t level = 1; level < state_->levels.size(); ++level) {
    const LevelView& view = state_->levels[level];
    const std::size_t count = view.tables().size();
    const std::size_t begin = lower_.empty() ? 0 : view.FirstReaching(lower_, 0, count);
    std::size_t end = upper_.empty() ? count : view.FirstReaching(upper_, begin, count);
    if (end < count && !outside(view.tables()[end])) ++end;
    if (begin < end) runs.emplace_back(LevelRun(view, begin, end, IsMemoryOnly(kind)), kind);
  }
  return runs;
}

bool DbIterator::BeginSeek() {
  status_ = OkStatus();
  valid_ = false;
  return !nothing_;
}

bool DbIterator::Shows(std::uint64_t trailer, std::string_view stored, std::string_view* value) {
  const Kind kind = TrailerKind(trailer);
  if (!IsExpiring(kind) && kind != kReference) return false;
  if (HasTtl(kind, stored) && !EndOf(kind, stored).IsAfter(Now())) return false;
  if (IsReference(kind)) {
    reference_ = ReferenceIn(kind, stored);
    reference_seqno_ = TrailerSeqno(trailer);
    *value = {};
  } else {
    *value = ValueBehindExpiry(stored);
  }
  return true;
}

void DbIterator::FollowReference() {
  if (skips_values_) return;
  valid_ = false;
  if (values_ == nullptr) values_ = std::make_unique<ValueCursor>(*state_, scan_kind_);
  const Result<std::string_view> value = values_->Read(key_, reference_seqno_, reference_);
  if (!value.ok()) {
    status_ = value.error();
    return;
  }
  value_ = *value;
  valid_ = true;
}

Moment DbIterator::expires_at() const {
  if (direction_ == Direction::kReverse) return ends_;
  const Kind kind = TrailerKind(merge_.trailer());
  return IsExpiring(kind) ? EndOf(kind, merge_.value()) : Moment();
}

bool DbIterator::marked() const {
  if (direction_ == Direction::kReverse) return kind_ == Kind::kPutMarked;
  return TrailerKind(merge_.trailer()) == Kind::kPutMarked;
}

bool DbIterator::IsBlind() {
  if (deleted_ == nullptr || deleted_->status().ok()) return false;
  status_ = deleted_->status();
  return true;
}

void DbIterator::PassRangeDeleted(int in_a_row) {
  ++dead_.range_deleted;
  done_key_.Assign(merge_.user_key());
  if (dead_.Deleted() >= ask_at_ && LeftEmptyRange()) return;
  const Seqno covering = deleted_->At(merge_.user_key());
  if (in_a_row < kStepsBeforeSeek || !merge_.current().MaySkip(covering)) return merge_.Next();
  RARE_BRANCH("iterator_skips_range");
  ++dead_.jumps;
  merge_.Skip([&](RunIterator& run) { run.SkipTo(deleted_->here().end, covering); });
}

ScanExplanation DbIterator::Explain() const {
  ScanExplanation explanation;
  explanation.lower = lower_;
  explanation.upper = upper_;
  explanation.snapshot = snapshot_;
  for (const LevelView& level : state_->levels) explanation.files_outside += level.tables().size();
  bool active = true;  // true for the first source, which is the active memtable
  for (const RunIterator& source : merge_.sources()) {
    ExplainedRun run;
    if (const LevelIterator<LevelRun>* disk = source.disk()) {
      run = ExplainRun(static_cast<int>(&disk->run().level() - state_->levels.data()),
                       disk->run().size(), disk->cost());
      explanation.files_outside -= run.files;
    } else {
      run.active = std::exchange(active, false);
    }
    explanation.runs.push_back(run);
  }
  if (values_ != nullptr) {
    explanation.runs.push_back(
        ExplainRun(kExplainedValueTables, state_->values.size(), values_->cost()));
  }
  explanation.tombstones = dead_.tombstones;
  explanation.older_versions = dead_.older;
  explanation.newer_versions = dead_.newer;
  explanation.range_deleted = dead_.range_deleted;
  explanation.expired = dead_.expired;
  explanation.jumps = dead_.jumps;
  return explanation;
}

void DbIterator::EndOfMerge() {
  valid_ = false;
  status_ = merge_.status();
}

// ---- forward ------------------------------------------------------------------------------------

void DbIterator::FindForward(bool skip_key) {
  direction_ = Direction::kForward;
  valid_ = false;
  lead_ = 0;
  memory_leader_ = nullptr;
  int steps = 0;
  int range_deleted = 0;
  while (merge_.Valid()) {
    const std::string_view key = merge_.user_key();
    const std::uint64_t trailer = merge_.trailer();
    if (skip_key && done_key_ == key) {
      // This is an older version of a key that has already been returned or skipped.
      if (++steps > kStepsBeforeSeek) {
        RARE_BRANCH("iterator_jumps_older_versions");
        ++dead_.jumps;
        merge_.Seek(done_key_.view(), kLastTrailer);
        steps = 0;
      } else {
        ++dead_.older;
        merge_.Next();
      }
      continue;
    }
    if (BeyondUpper(key)) return;
    if (TrailerSeqno(trailer) > snapshot_) [[unlikely]] {
      if (++steps > kStepsBeforeSeek) {
        RARE_BRANCH("iterator_jumps_newer_versions");
        ++dead_.jumps;
        done_key_.Assign(key);
        merge_.Seek(done_key_.view(), SeekTrailer(snapshot_));
        steps = 0;
        skip_key = false;
      } else {
        ++dead_.newer;
        merge_.Next();
      }
      continue;
    }
    if (IsRangeDeleted(key, trailer)) [[unlikely]] {
      if (IsBlind()) return;
      // Skip the range-deleted entry. There is no need for skip_key, because the same range
      // tombstone also hides all older versions of this key.
      skip_key = false;
      PassRangeDeleted(++range_deleted);
      continue;
    }
    if (TrailerKind(trailer) == Kind::kPut) [[likely]] {
      key_ = key;
      value_ = merge_.value();
      valid_ = true;
      return;
    }
    if (Shows(trailer, merge_.value(), &value_)) {
      key_ = key;
      valid_ = true;
      if (IsReference(TrailerKind(trailer))) FollowReference();
      return;
    }
    ++(TrailerKind(trailer) == Kind::kDelete ? dead_.tombstones : dead_.expired);
    done_key_.Assign(key);
    skip_key = true;
    steps = 0;
    if (dead_.Deleted() < ask_at_ || !LeftEmptyRange()) merge_.Next();
  }
  EndOfMerge();
}

void DbIterator::NoteJump() {
  ++dead_.jumps;
  ++empty_jumps_;
  ask_after_ = 2;
  ask_at_ = dead_.Deleted() + ask_after_;
}

bool DbIterator::LeftEmptyRange() {
  const EmptyRanges& empty = EmptyRangesOf(context_, *state_);
  const bool forward = direction_ == Direction::kForward;
  std::string bound;
  if (dead_.Deleted() >= deleted_max_) {
    has_given_up_ = true;
    bound = forward ? upper_ : lower_;
  } else if (!empty.any() || !(forward ? empty.EndOf(done_key_.view(), snapshot_, bound)
                                       : empty.BeginBefore(done_key_.view(), snapshot_, bound))) {
    ask_after_ = std::min(2 * ask_after_, kAskEvery);
    ask_at_ = dead_.Deleted() + ask_after_;
    return false;
  }
  NoteJump();
  if (forward) {
    merge_.Seek(bound, kFirstTrailer);
  } else {
    merge_.SeekForPrev(bound, kFirstTrailer);
  }
  return true;
}

void DbIterator::SeekForward(std::string_view target) {
  if (!BeginSeek()) return;
  PayDebts(1);
  EmptyRanges& empty = EmptyRangesOf(context_, *state_);
  const bool jumps = empty.any() && empty.EndOf(target, snapshot_, target_);
  if (jumps) {
    NoteJump();
    target = target_;
  }
  if (target.empty()) {
    merge_.SeekToFirst();
  } else {
    merge_.Seek(target, SeekTrailer(snapshot_));
  }
  const std::uint64_t noteworthy = dead_.Deleted() + (jumps ? kNoteMore : kNoteNew);
  const std::uint64_t expired = dead_.expired;
  const std::uint64_t empty_jumps = empty_jumps_;
  FindForward(false);
  // A seek that jumped again has found the gap that a deleted put left between two ranges.
  const bool worthwhile = dead_.Deleted() >= noteworthy || empty_jumps_ != empty_jumps;
  if (!worthwhile || dead_.expired != expired || !status_.ok()) return;
  // Record the keys that the seek crossed as an empty range that
  // later scans can skip. End the range just after the last tombstone, not at the next live key. If
  // the keys form a queue, new keys are inserted right after the last tombstone, and would split a
  // range that extended further.
  const std::string end = KeySuccessor(done_key_.view());
  empty.Note(target, valid_ ? std::min<std::string_view>(end, key_) : end, snapshot_);
}

void DbIterator::SeekToFirst() {
  if (source_ != nullptr) return MoveSource(IteratorSource::Step::kFirst);
  SeekForward(lower_);
}

std::string_view DbIterator::Held(std::string_view target) {
  if (!valid_ || (!BeginsWithin(target, key_) && !BeginsWithin(target, value_))) return target;
  return target_.assign(target);
}

void DbIterator::Seek(std::string_view target) {
  if (source_ != nullptr) return MoveSource(IteratorSource::Step::kSeek, target);
  SeekForward(BelowLower(target) ? lower_ : Held(target));
}

void DbIterator::Next() {
  CHECK(valid_);
  ++steps_;
  if (lead_ > 0 && leader_->StepToNewKey()) [[likely]] {
    --lead_;
    const std::uint64_t trailer = leader_->trailer();
    if (TrailerKind(trailer) != Kind::kPut || TrailerSeqno(trailer) > snapshot_) [[unlikely]] {
      return FindForward(false);
    }
    key_ = leader_->user_key();
    value_ = leader_->value();
    return;
  }
  if (memory_leader_ != nullptr) {
    if (StepInMemTable()) return;
    done_key_.Assign(key_);
    merge_.CatchUp();
  } else if (direction_ == Direction::kReverse) {
    if (source_ != nullptr) return MoveSource(IteratorSource::Step::kNext);
    merge_.Seek(done_key_.view(), kLastTrailer);
  } else {
    done_key_.Assign(key_);
    merge_.Next();
  }
  FindForward(true);
  if (valid_) FindLead();
}

bool DbIterator::StepInMemTable() {
  MemTable::Iterator& at = *memory_leader_;
  at.Next();
  if (!at.Valid()) return false;
  const std::string_view key = at.user_key();
  if (TrailerKind(at.trailer()) != Kind::kPut || TrailerSeqno(at.trailer()) > snapshot_ ||
      EqualBytes(key, key_) || (!lead_end_.empty() && key >= lead_end_)) {
    return false;
  }
  key_ = key;
  value_ = at.value();
  return true;
}

void DbIterator::FindLead() {
  std::string_view end = upper_;
  if (deleted_ != nullptr) [[unlikely]] {
    // The fast path in Next does not check range tombstones. If a range tombstone covers the
    // current key, do not use the fast path. Otherwise, stop the fast path where the next range
    // tombstone may begin.
    if (deleted_->At(key_) != 0) return;
    const std::string_view clear = deleted_->here().end;
    if (end.empty() || (!clear.empty() && clear < end)) end = clear;
  }
  RunIterator* run = merge_.Leader(&end);
  if (run == nullptr) return;
  if (run->disk() == nullptr) {
    memory_leader_ = run->memory();
    lead_end_ = end;
    return;
  }
  leader_ = &run->disk()->table_iterator();
  lead_ = leader_->StepsBefore(end);
}

// ---- reverse ------------------------------------------------------------------------------------

void DbIterator::CopyValue(std::string_view value) {
  value_copy_.assign(value);
  value_ = value_copy_;
}

void DbIterator::CountDead(int seen, int hidden, bool shown) {
  dead_.newer += static_cast<std::uint64_t>(hidden);
  if (seen == 0) return;
  if (!shown && fate_ == Fate::kRangeDeleted) {
    range_deleted_in_a_row_ += seen;
    dead_.range_deleted += static_cast<std::uint64_t>(seen);
    return;
  }
  dead_.older += static_cast<std::uint64_t>(seen) - 1;
  if (!shown) ++(fate_ == Fate::kExpired ? dead_.expired : dead_.tombstones);
}

// Records the current entry of merge_ as the newest version of its key seen so far. The entry must
// be visible in the snapshot. A reverse scan sees versions oldest first, so a later call for the
// same key replaces the result of an earlier call. Returns true and sets value_ if the entry is a
// live value.
bool DbIterator::NoteVersion() {
  const std::uint64_t trailer = merge_.trailer();
  if (deleted_ != nullptr || TrailerKind(trailer) > Kind::kPut) [[unlikely]] {
    return NoteRareVersion(trailer);
  }
  if (TrailerKind(trailer) != Kind::kPut) {
    fate_ = Fate::kDeleted;
    return false;
  }
  ends_ = {};
  kind_ = Kind::kPut;
  if (merge_.current().PrevKeepsValue()) [[likely]] {
    value_ = merge_.value();
  } else {
    CopyValue(merge_.value());
  }
  return true;
}

bool DbIterator::NoteRareVersion(std::uint64_t trailer) {
  fate_ = IsRangeDeleted(merge_.user_key(), trailer) ? Fate::kRangeDeleted : Fate::kDeleted;
  if (fate_ == Fate::kRangeDeleted || TrailerKind(trailer) == Kind::kDelete) return false;
  fate_ = Fate::kExpired;
  const bool ends = IsExpiring(TrailerKind(trailer));
  ends_ = ends ? EndOf(TrailerKind(trailer), merge_.value()) : Moment();
  kind_ = TrailerKind(trailer);
  std::string_view value = merge_.value();
  if (TrailerKind(trailer) != Kind::kPut && !Shows(trailer, value, &value)) return false;
  CopyValue(value);
  return true;
}

// Tries to skip backward over range-deleted entries with one seek, and returns true if it did.
// Skipping is possible if a range tombstone covers the current key and is newer than every entry in
// the current table. If the function returns false, merge_ has not moved.
bool DbIterator::SkippedBack() {
  const Seqno covering = deleted_->At(merge_.user_key());
  if (covering == 0 || !deleted_->status().ok() || !merge_.current().MaySkip(covering)) {
    return false;
  }
  RARE_BRANCH("iterator_skips_range_back");
  ++dead_.range_deleted;
  ++dead_.jumps;
  merge_.Skip([&](RunIterator& run) { run.SkipBackTo(deleted_->here().begin, covering); });
  return true;
}

// Finishes the current key of a reverse scan with seeks, instead of stepping through all of its
// versions. The function seeks to the newest visible version, processes that version, and then
// moves merge_ before all versions of the key. Returns true if the key has a live value. `shown` is
// true if the newest version seen before this call was a live value.
bool DbIterator::JumpedBack(bool shown) {
  RARE_BRANCH("iterator_jumps_back");
  ++dead_.jumps;
  merge_.Seek(done_key_.view(), SeekTrailer(snapshot_));
  if (!merge_.Valid() && !merge_.status().ok()) return false;
  if (merge_.Valid() && done_key_ == merge_.user_key()) {
    shown = NoteVersion();
    if (shown && value_.data() != value_copy_.data()) CopyValue(value_);
  }
  merge_.SeekForPrev(done_key_.view(), kFirstTrailer);
  return shown;
}

void DbIterator::FindReverse() {
  direction_ = Direction::kReverse;
  valid_ = false;
  lead_ = 0;
  memory_leader_ = nullptr;
  range_deleted_in_a_row_ = 0;
  while (merge_.Valid()) {
    if (BelowLower(merge_.user_key())) return;
    if (range_deleted_in_a_row_ + 1 >= kStepsBeforeSeek && SkippedBack()) [[unlikely]]
      continue;
    done_key_.Assign(merge_.user_key());
    bool shown = false;
    int steps = 0;
    int hidden = 0;
    for (;;) {
      if (TrailerSeqno(merge_.trailer()) > snapshot_) [[unlikely]] {
        ++hidden;
      } else {
        shown = NoteVersion();
      }
      if (++steps > kStepsBeforeSeek) {
        shown = JumpedBack(shown);
        break;
      }
      merge_.Prev();
      if (!merge_.Valid() || !(done_key_ == merge_.user_key())) [[likely]]
        break;
      // merge_ is now at a newer version of the same key, so the loop will call Prev again. Copy
      // the value found so far, because that call may release the block that value_ points into.
      if (shown && value_.data() != value_copy_.data()) CopyValue(value_);
    }
    if (!merge_.Valid() && !merge_.status().ok()) break;
    if (steps > 1 || !shown) [[unlikely]] {
      if (IsBlind()) return;
      CountDead(steps - hidden, hidden, shown);
    }
    if (shown) {
      key_ = done_key_.view();
      valid_ = true;
      if (IsReference(kind_)) [[unlikely]]
        FollowReference();
      return;
    }
    if (dead_.Deleted() >= ask_at_) LeftEmptyRange();
  }
  EndOfMerge();
}

void DbIterator::FinishReverseSeek() {
  if (merge_.Valid()) target_.assign(merge_.user_key());
  const std::uint64_t deleted = dead_.Deleted();
  const std::uint64_t expired = dead_.expired;
  const std::uint64_t empty_jumps = empty_jumps_;
  // The ranges end at a tombstone and not at the seek's target, so ask at the first tombstone.
  ask_after_ = 1;
  ask_at_ = deleted + ask_after_;
  FindReverse();
  const std::uint64_t noteworthy = deleted + (empty_jumps_ != empty_jumps ? kNoteMore : kNoteNew);
  if (dead_.Deleted() < noteworthy || dead_.expired != expired || !status_.ok()) return;
  // Leave out the keys beyond the outermost tombstones, because a stack or a queue puts its next
  // keys there.
  const std::string begin = valid_ ? KeySuccessor(key_) : std::string(done_key_.view());
  EmptyRangesOf(context_, *state_).Note(begin, KeySuccessor(target_), snapshot_);
}

void DbIterator::SeekToLast() {
  if (source_ != nullptr) return MoveSource(IteratorSource::Step::kLast);
  if (!BeginSeek()) return;
  PayDebts(1);
  if (upper_.empty()) {
    merge_.SeekToLast();
  } else {
    merge_.SeekForPrev(upper_, kFirstTrailer);
  }
  FinishReverseSeek();
}

void DbIterator::SeekForPrev(std::string_view target) {
  if (source_ != nullptr) return MoveSource(IteratorSource::Step::kSeekForPrev, target);
  target = Held(target);
  if (!BeginSeek()) return;
  if (BeyondUpper(target)) return SeekToLast();
  PayDebts(1);
  merge_.SeekForPrev(target, kLastTrailer);
  FinishReverseSeek();
}

void DbIterator::Prev() {
  CHECK(valid_);
  if (source_ != nullptr) return MoveSource(IteratorSource::Step::kPrev);
  if (direction_ == Direction::kForward) {
    done_key_.Assign(key_);
    merge_.SeekForPrev(done_key_.view(), kFirstTrailer);
  }
  ++steps_;
  FindReverse();
}

}  // namespace beachdb
