// Makes space for a group of writes in the memtable, in the WAL, and in the disk reserve, which is
// space preallocated for flushing on a full disk. Also stalls writes when flushes or compactions
// cannot keep up.
#include <algorithm>
#include <utility>

#include "base/failpoint.h"
#include "base/rare_branch.h"
#include "base/round_up.h"
#include "base/try.h"
#include "format/file_header.h"
#include "kv/batch_format.h"
#include "tree/sizes.h"
#include "write/deletions.h"
#include "write/write_path.h"

namespace beachdb {
namespace {

// At most this many sealed memtables may wait to be flushed. A writer that needs to seal another
// one stalls.
constexpr std::size_t kWaitingMax = 2;

// The number of times that a deletion on a full disk tries to get the immutable memtables flushed.
// The first attempt may fail because a compaction starts and takes the free space. Compactions are
// paused after that failure, so the second attempt does not compete with them.
constexpr int kFlushAttempts = 2;

// The minimum number of tombstones in the active memtable for slow scans to trigger an early flush.
// If the memtable holds fewer tombstones, the slow scans may have been reading an older memtable,
// and a flush would not help them.
constexpr std::uint64_t kTombstonesMin = 1000;

// The maximum number of bytes by which an entry grows when it is stored in a table instead of a
// batch.
constexpr std::uint64_t kTableBytesPerEntry = 20;
// Disk space for a memtable's flush is reserved in steps of this many bytes.
constexpr std::uint64_t kCoverStep = 16u << 10;

// The first writes of a process need no reserve if the disk has this many free bytes. That is
// enough for their WAL file, their flush and a deletion.
constexpr std::uint64_t kAmpleFreeBytes = 1u << 20;

// A stall of at least this many nanoseconds is recorded as an event.
constexpr std::uint64_t kStallEventMin = 10'000'000;

// Write delays shorter than this many nanoseconds are added up instead of slept one by one.
constexpr double kPaceMin = 1e6;
constexpr double kPaceMax = 2e7;  // the longest delay of one commit group, in nanoseconds
// Once a memtable is this full, each write is delayed while the next WAL file is not ready.
// Otherwise the write that needs the file would wait for the whole of a slow sync.
constexpr double kNearlyFull = 0.9;
constexpr WriteDelay kNextLogDelay{.nanos = kPaceMin, .reason = "next WAL file"};

constexpr std::uint64_t kFlushDeletionsNanos = 1'000'000'000;
// However little space is left, this many more bytes of deletions may join a memtable. Its table
// takes a whole disk block anyway.
constexpr std::uint64_t kTightDeletionStep = 2u << 10;

bool HoldsDeletions(const MemTable& table) {
  return table.tombstones() > 0 || table.range_tombstones() > 0;
}

// Returns true if `matches` is true for an operation of an accepted batch.
template <typename Predicate>
bool HasOperation(const Writer* writers, Predicate matches) {
  for (const Writer* writer = writers; writer != nullptr; writer = writer->next) {
    if (writer->count == 0) continue;
    BatchReader reader(writer->batch);
    for (BatchOp op; reader.Next(op);) {
      if (matches(op)) return true;
    }
  }
  return false;
}

bool HasOnlyDeletions(const Writer* writers) {
  for (const Writer* writer = writers; writer != nullptr; writer = writer->next) {
    if (AddsData(*writer)) return false;
  }
  return true;
}

// Returns the size of the puts that count as deletions.
std::uint64_t RewrittenBytesOf(const Writer* writers) {
  std::uint64_t bytes = 0;
  for (const Writer* writer = writers; writer != nullptr; writer = writer->next) {
    bytes += RewrittenBytes(*writer);
  }
  return bytes;
}

std::uint32_t FeaturesOfAccepted(const Writer* writers) {
  std::uint32_t features = 0;
  for (const Writer* writer = writers; writer != nullptr; writer = writer->next) {
    if (writer->count > 0) features |= writer->features;
  }
  return features;
}

DeletionSpace::Scope DeletionScopeOf(const Writer* writers, const Version& version) {
  const auto is_range = [](const BatchOp& op) { return op.kind == Kind::kDeleteRange; };
  const auto frees_table = [&](const BatchOp& op) {
    return is_range(op) && DeletionSpace::CoversTable(version, op.key, op.value);
  };
  using Scope = DeletionSpace::Scope;
  const std::uint64_t rewritten = RewrittenBytesOf(writers);
  if (rewritten <= kTightDeletionStep && HasOperation(writers, frees_table)) return Scope::kTables;
  if (rewritten > 0) return Scope::kRewrites;
  return HasOperation(writers, is_range) ? Scope::kRanges : Scope::kKeys;
}

}  // namespace

Status WritePath::MakeRoom(const Group& group, RoomFor whom) {
  const auto retry = whom == RoomFor::kAll ? Background::RetryPolicy::kLastAttempt
                                           : Background::RetryPolicy::kNewAttempt;
  RETURN_IF_ERROR(health_.CheckWritable());
  if (group.flush && NeedsFlush())
    RETURN_IF_ERROR(SwitchMemTable("manual", Background::RetryPolicy::kNewAttempt));
  if (pending_.load(std::memory_order_relaxed) != 0) [[unlikely]]
    RETURN_IF_ERROR(RunPendingSteps(group, whom, retry));
  if (group.batches == 0) return OkStatus();
  if (!context_.reserve.held() && whom == RoomFor::kAll) [[unlikely]]
    RETURN_IF_ERROR(RegainReserveFor(group));
  if (broken_log_ != nullptr) RETURN_IF_ERROR(ReplaceBrokenLog(retry));
  for (;;) {
    if (whom == RoomFor::kDeletions) [[unlikely]]
      RETURN_IF_ERROR(CoverDeletions(group));
    const MemTableRun& active = tree_.active();
    if (active.log == nullptr && logs_ != nullptr) RETURN_IF_ERROR(GiveLog(group, whom));
    const std::size_t used = active.table->BytesUsed();
    // Deletions are small, so on a full disk they may fill the memtable to twice its normal size
    // before they must wait for a flush.
    bool full =
        (used >= memtable_bytes_ && (whom == RoomFor::kAll || used >= 2 * memtable_bytes_)) ||
        active.table->range_tombstones() >= MemTable::kRangeTombstonesMax || TombstonesNeedFlush();
    if (!full && active.log != nullptr && !active.log->IsReserved(group.bytes, group.writer_count))
        [[unlikely]] {
      ASSIGN_OR_RETURN(const bool grown, GrowLog(group, whom));
      full = !grown;
    }
    const std::uint64_t needed = used + group.bytes + kTableBytesPerEntry * group.operations;
    if (needed > covered_bytes_ && !full && whom == RoomFor::kAll) [[unlikely]] {
      ASSIGN_OR_RETURN(const bool covered, CoverMemTable(needed));
      full = !covered;
    }
    if (full) {
      // Do not seal the full memtable if the group has no operations and the database has no WAL.
      // Such a group only advances the applied index, which takes no space.
      if (whom == RoomFor::kDeletions && group.operations == 0 && logs_ == nullptr) break;
      RETURN_IF_ERROR(SwitchMemTable(FullReason(group), retry));
      continue;
    }
    if (whom == RoomFor::kDeletions) return OkStatus();
    const double fill = static_cast<double>(used) / static_cast<double>(memtable_bytes_);
    const WriteDelay delay = background_.Delay(static_cast<double>(tree_.waiting()) + fill);
    if (!delay.stop) {
      if (delay.nanos > 0 || delay.nanos_per_byte > 0) Pace(group.bytes, delay);
      if (fill >= kNearlyFull && background_.IsPreparingLog()) Pace(group.bytes, kNextLogDelay);
      return OkStatus();
    }
    const std::uint64_t started = context_.clock.MonotonicNanos();
    RETURN_IF_ERROR(background_.AwaitProgress());
    NoteStall(context_.clock.MonotonicNanos() - started, delay.reason);
  }
  return OkStatus();
}

Status WritePath::RunPendingSteps(const Group& group, RoomFor whom, Background::RetryPolicy retry) {
  if (!settled_) RETURN_IF_ERROR(SettleManifest());
  if (group.batches == 0 && !group.sync) return OkStatus();
  RETURN_IF_ERROR(AwaitRecovered(retry));
  const std::uint32_t pending = pending_.fetch_and(~kPendingOpening, std::memory_order_relaxed);
  // On a full disk, the flags of the batches that were refused can wait.
  const std::uint32_t features =
      whom == RoomFor::kAll ? pending >> kPendingFeaturesShift : FeaturesOfAccepted(group.writers);
  if (features == 0 || group.batches == 0) return OkStatus();
  if ((features & ~features_.load(std::memory_order_relaxed)) != 0) {
    RETURN_IF_ERROR(AddFeatures(features, whom));
  }
  // Clear only these flags, because a writer of a later group may have requested another one.
  pending_.fetch_and(~(features << kPendingFeaturesShift), std::memory_order_relaxed);
  return OkStatus();
}

// Sets the feature flags that allow newer kinds of entries. The manifest gets a flag first, because
// an older release reads the manifest before it changes any file, and refuses to open a database
// with an unknown flag. The WAL needs the flag in its header. Headers are never rewritten, so the
// active memtable is sealed, and the next one gets a new WAL file.
Status WritePath::AddFeatures(std::uint32_t features, RoomFor whom) {
  if (!context_.reserve.held() && whom == RoomFor::kAll) RETURN_IF_ERROR(RegainReserve());
  const auto add = [&] { return tree_.AddFeature(features); };
  Status added = whom == RoomFor::kAll ? add() : background_.reserve().WithReservedSpace(add);
  if (!added.ok()) {
    if (added.error().code() == Code::kShutDown) health_.Poison(added.error());
    return added;
  }
  if (logs_ != nullptr) logs_->SetFeatures(tree_.manifest_state().features);
  if (tree_.active().log != nullptr) RETURN_IF_ERROR(SwitchMemTable("format change"));
  features_.fetch_or(features, std::memory_order_release);
  return OkStatus();
}

bool WritePath::CanWriteWithoutReserve() const {
  if (tree_.sealed() > 0) return false;
  const Result<std::uint64_t> free_bytes = context_.fs.FreeSpace(context_.directory);
  return free_bytes.ok() && *free_bytes >= kAmpleFreeBytes;
}

Result<std::unique_ptr<LogWriter>> WritePath::ReservedLog(std::uint64_t least) {
  const SpaceGate::Inside growing = background_.reserve().EnterLogGrowth();
  // Reserve no emergency disk space for the first WAL file if that file has the minimum size. A
  // process that writes only a little data then never creates a reserve file.
  const std::uint64_t size = logs_->SizeOfNext(least);
  const bool first = size == LogFiles::kBytesMin && CanWriteWithoutReserve();
  RETURN_IF_ERROR(HoldReserve(first ? 0 : size));
  ASSIGN_OR_RETURN(std::unique_ptr<LogWriter> log, logs_->Next(least));
  // Grow the reserved disk space to match the actual size of the WAL file. A file that was created
  // in advance or recycled may be larger than `size`.
  if (const Status held = HoldReserve(first ? 0 : log->allocated()); !held.ok()) {
    logs_->TakeBack(*log);
    return held.error();
  }
  return log;
}

// Deletions on a full disk wait for the immutable memtables to be flushed. The space was reserved
// for those flushes, and each flush frees a WAL file. In addition, memtables are flushed in order,
// so the new deletions cannot be flushed until the earlier flushes succeed.
Status WritePath::AwaitFlushesUsingReserve() {
  for (int attempt = 0; attempt < kFlushAttempts && tree_.waiting() > 0; ++attempt) {
    // Wait until running jobs have finished writing, because their output files may be taking the
    // free space, and then release the reserved disk space. WithReservedSpace does both, so the
    // callback is empty.
    background_.reserve().WithReservedSpace([] {});
    const Status flushed =
        background_.AwaitFlushed(tree_.sealed(), Background::RetryPolicy::kNewAttempt);
    if (!flushed.ok() && flushed.error().code() != Code::kNoSpace) return flushed.error();
  }
  return OkStatus();
}

Result<std::unique_ptr<LogWriter>> WritePath::LogForDeletions(std::uint64_t least) {
  RETURN_IF_ERROR(AwaitFlushesUsingReserve());
  logs_->Expect(0);
  return background_.reserve().WithReservedSpace([&] { return logs_->Next(least); });
}

Status WritePath::GiveLog(const Group& group, RoomFor whom) {
  const std::uint64_t least = LogWriter::CapacityFor(group.bytes, group.writer_count);
  Result<std::unique_ptr<LogWriter>> log =
      whom == RoomFor::kAll ? ReservedLog(least) : LogForDeletions(least);
  if (!log.ok() && log.error().code() == Code::kNoSpace && whom == RoomFor::kAll) {
    // Retry with the smallest possible file, after removing the spare WAL files.
    logs_->Expect(0);
    logs_->RemoveSpares();
    if (!context_.reserve.held()) RETURN_IF_ERROR(RegainReserve());
    log = ReservedLog(least);
  }
  if (!log.ok()) return log.error();
  CrashPoint("wal_after_rotate");  // FAILPOINT: wal_after_rotate
  const std::shared_ptr<LogWriter> file = *std::move(log);
  const auto give = [&] { return tree_.GiveLog(file); };
  Status given = whom == RoomFor::kAll ? give() : background_.reserve().WithReservedSpace(give);
  if (!given.ok()) {
    // If the manifest may require the file, the file must stay.
    if (MayBeInstalled(given.error())) {
      health_.Poison(given.error());
    } else {
      logs_->TakeBack(*file);
    }
    return given;
  }
  context_.events.Note({.kind = EventKind::kLog, .outputs = {file->number()}});
  events_noted_ = true;
  // Make the next CheckLogName call verify that the file exists. A WAL file that was created in
  // advance may have been removed since.
  check_name_at_ = 0;
  // Create the next WAL file in the background, but only once the first memtable has been sealed. A
  // program that writes little never needs a second file.
  if (tree_.sealed() > 0 && context_.reserve.held()) background_.PrepareLog(nullptr);
  return OkStatus();
}

Result<bool> WritePath::GrowLog(const Group& group, RoomFor whom) {
  LogWriter& log = *tree_.active().log;
  if (!log.HasRoom(group.bytes, group.writer_count)) return false;
  const bool empty = tree_.active().table->empty();
  // On a full disk, do not grow a WAL file that already holds data, because the remaining space is
  // needed to flush that data. Return false, so that the caller queues the memtable for flushing.
  if (whom == RoomFor::kDeletions && !empty) return false;
  const auto beside_reserve = [&]() -> Status {
    const SpaceGate::Inside growing = background_.reserve().EnterLogGrowth();
    const auto hold = [this](std::uint64_t bytes) { return HoldReserve(bytes); };
    if (!context_.reserve.held()) return context_.reserve.GivenUp();
    return log.Reserve(group.bytes, group.writer_count, hold);
  };
  const Status grown =
      whom == RoomFor::kAll ? beside_reserve() : background_.reserve().WithReservedSpace([&] {
        return log.Reserve(group.bytes, group.writer_count);
      });
  if (grown.ok()) return true;
  // The disk has no space to grow the WAL file. Return false, so that the caller queues the
  // memtable for flushing. The flush will free the whole WAL file.
  if (grown.error().code() == Code::kNoSpace && !empty) return false;
  return grown.error();
}

Result<bool> WritePath::CoverMemTable(std::uint64_t bytes) {
  // While the first memtable is still small, only record its size and do not allocate disk space. A
  // process that writes little then never creates a reserve file.
  if (bytes <= LogFiles::kBytesMin && CanWriteWithoutReserve()) {
    covered_bytes_ = RoundUp(bytes, kCoverStep);
    context_.reserve.NoteTable(0, FlushBytes(context_.options, covered_bytes_));
    return true;
  }
  const auto lacks_space = [](const Status& status) {
    return !status.ok() && status.error().code() == Code::kNoSpace;
  };
  // Reserve enough disk space to flush a memtable of twice the requested size, so that the reserve
  // file is rarely resized. Cap the doubled size at 9/8 of a full memtable. The extra eighth is
  // needed because the last write can make a memtable slightly exceed its size limit.
  const std::uint64_t least = RoundUp(bytes, kCoverStep);
  const std::uint64_t ample = std::min<std::uint64_t>(2 * least, memtable_bytes_ / 8 * 9);
  Status held = HoldForMemTable(std::max(least, ample));
  if (lacks_space(held) && ample > least) held = HoldForMemTable(least);
  if (lacks_space(held)) {
    // The disk is too full to reserve more space. Flush the memtables first and then try again,
    // because each flush frees a WAL file and the space that was reserved for that memtable.
    if (!tree_.active().table->empty()) return false;
    RETURN_IF_ERROR(
        background_.AwaitFlushed(tree_.sealed(), Background::RetryPolicy::kLastAttempt));
    if (logs_ != nullptr) logs_->RemoveSpares();
    if (!context_.reserve.held()) RETURN_IF_ERROR(RegainReserve());
    held = HoldForMemTable(least);
  }
  RETURN_IF_ERROR(held);
  return true;
}

Status WritePath::CoverDeletions(const Group& group) {
  using Room = DeletionSpace::Room;
  if (group.operations == 0) return OkStatus();
  const bool rewrites = RewrittenBytesOf(group.writers) > 0;
  for (;;) {
    const MemTableRun& active = tree_.active();
    DeletionSpace::Need need{.memtable_bytes = active.table->BytesUsed() + group.bytes +
                                               kTableBytesPerEntry * group.operations};
    if (need.memtable_bytes <= deletions_covered_bytes_ && (covers_rewrites_ || !rewrites))
      return OkStatus();
    need.scope = DeletionScopeOf(group.writers, *tree_.version());
    const bool empty = active.table->empty();
    if (logs_ != nullptr) {
      RETURN_IF_ERROR(AwaitFlushesUsingReserve());
      const std::uint64_t has = active.log != nullptr ? active.log->allocated() : 0;
      const std::uint64_t least = LogWriter::CapacityFor(group.bytes, group.writer_count);
      if (empty) need.log_bytes = std::max({least, LogFiles::kBytesMin, has}) - has;
    }
    const bool may_free = empty || logs_ == nullptr;
    const Room room = may_free ? deletion_space_.Make(need) : deletion_space_.Find(need);
    // Without a WAL, the deletions are already in the application's log and cannot be refused. If
    // no space is left or flushes fail, a refusal would not save any space for better deletions.
    const bool may_refuse = logs_ != nullptr && room != Room::kNone && tree_.waiting() == 0 &&
                            need.scope != DeletionSpace::Scope::kTables;
    if (may_refuse && !empty && room != Room::kAmple) {
      RETURN_IF_ERROR(SwitchMemTable("low disk space"));
      continue;
    }
    if (may_refuse && room == Room::kTooLittle) return deletion_space_.Refusal();
    const bool tight = logs_ != nullptr && (room == Room::kTooLittle || room == Room::kBare);
    deletions_covered_bytes_ =
        need.memtable_bytes + (tight ? kTightDeletionStep : DeletionSpace::kStepBytes);
    covers_rewrites_ = need.scope == DeletionSpace::Scope::kRewrites;
    return OkStatus();
  }
}

Status WritePath::HoldForMemTable(std::uint64_t bytes) {
  RETURN_IF_ERROR(context_.reserve.HoldTable(tree_.sealed(), FlushBytes(context_.options, bytes)));
  covered_bytes_ = bytes;
  return OkStatus();
}

// Grows the reserved emergency disk space to `log_bytes`, the size of a WAL file, but not beyond
// the usual WAL capacity. An oversized batch can make a WAL file larger than that capacity.
// CoverMemTable separately reserves the space to flush such a batch.
Status WritePath::HoldReserve(std::uint64_t log_bytes) {
  return context_.reserve.Hold(std::min(log_bytes, LogCapacity(context_.options)));
}

Status WritePath::HoldReserveForTables(const std::vector<FileMetadata>& tables) {
  if (!context_.reserve.held()) RETURN_IF_ERROR(RegainReserve());
  std::uint64_t total = SizeOf(tree_.version()->AllFiles());
  std::uint64_t largest = reserve().largest_table();
  for (const FileMetadata& table : tables) {
    total += table.size;
    largest = std::max(largest, table.size);
  }
  const std::uint64_t bytes =
      std::max(kReserveBytesMin, MinimumReserve(total, largest, context_.options));
  return reserve().RetryUsingSurplus([&] { return context_.reserve.Hold(bytes); });
}

Status WritePath::HoldReserveForLoad() {
  RETURN_IF_ERROR(RestoreReserve());
  return context_.reserve.Hold(kReserveBytesMin);
}

Status WritePath::RestoreReserve() {
  // Only the holder of the commit lock may restore the reserve. An ingestion without tables takes
  // that lock, and does nothing else.
  return context_.reserve.held() ? OkStatus() : Ingest({});
}

Status WritePath::RegainReserveFor(const Group& group) {
  // An attempt allocates the whole reserve. Deletions do not need it, so they try only once for
  // each memtable.
  if (!tree_.active().table->empty() && HasOnlyDeletions(group.writers)) {
    return context_.reserve.GivenUp();
  }
  return RegainReserve();
}

Status WritePath::RegainReserve() {
  RETURN_IF_ERROR(FlushDeletions());
  const LogWriter* const log = tree_.active().log.get();
  const std::uint64_t bytes = log != nullptr ? log->allocated() : 0;
  // The disk is nearly full, so reserve only enough to flush the active memtable at its current
  // size, with no allowance for growth.
  covered_bytes_ = tree_.active().table->BytesUsed();
  context_.reserve.NoteTable(tree_.sealed(), FlushBytes(context_.options, covered_bytes_));
  Status regained = background_.AwaitFlushed(tree_.sealed(), Background::RetryPolicy::kLastAttempt);
  if (regained.ok())
    regained = context_.reserve.Regain(std::min(bytes, LogCapacity(context_.options)));
  if (regained.ok()) deletions_covered_bytes_ = 0;
  return std::move(regained).WithContext("the remaining disk space is reserved for deletions: ");
}

Status WritePath::FlushDeletions() {
  if (!HoldsDeletions(*tree_.active().table) || tree_.waiting() > 0) return OkStatus();
  const std::uint64_t now = context_.clock.MonotonicNanos();
  if (now < flush_deletions_at_) return OkStatus();
  flush_deletions_at_ = now + kFlushDeletionsNanos;
  return SwitchMemTable("low disk space");
}

bool WritePath::NeedsFlush() const {
  return last_seqno_ != sealed_seqno_ || last_index_ != sealed_index_ ||
         tree_.active().log != nullptr;
}

bool WritePath::TombstonesNeedFlush() const {
  return tombstone_flush_due_.load(std::memory_order_relaxed) && tree_.waiting() == 0 &&
         tree_.active().table->tombstones() >= kTombstonesMin;
}

// Makes the recovered manifest durable, if a full disk prevented that when the database was opened.
// A sync may have failed in the previous process, so the manifest's last edit may exist only in the
// page cache. No write may be acknowledged until that edit is durable.
Status WritePath::SettleManifest() {
  RETURN_IF_ERROR(tree_.SettleManifest(context_.logger));
  settled_ = true;
  return OkStatus();
}

// Waits until the recovered memtables are flushed. Their data exists only in old WAL files, whose
// sync may have failed in the previous process. No write may be acknowledged until that data is
// durable.
Status WritePath::AwaitRecovered(Background::RetryPolicy retry) {
  if (tree_.flushed() >= recovered_runs_) return OkStatus();
  RARE_BRANCH("write_waits_for_recovered");
  return background_.AwaitFlushed(recovered_runs_, retry);
}

Status WritePath::ReplaceBrokenLog(Background::RetryPolicy retry) {
  RARE_BRANCH("log_given_up");
  if (tree_.active().log.get() == broken_log_)
    RETURN_IF_ERROR(SwitchMemTable("WAL failure", retry));
  RETURN_IF_ERROR(background_.AwaitFlushed(tree_.sealed(), retry));
  broken_log_ = nullptr;
  return OkStatus();
}

const char* WritePath::FullReason(const Group& group) const {
  const MemTableRun& active = tree_.active();
  if (active.table->BytesUsed() >= memtable_bytes_) return "memtable full";
  if (active.table->range_tombstones() >= MemTable::kRangeTombstonesMax || TombstonesNeedFlush())
    return "tombstones";
  const bool log_full =
      active.log != nullptr && !active.log->HasRoom(group.bytes, group.writer_count);
  return log_full ? "WAL full" : "low disk space";
}

Status WritePath::SwitchMemTable(const char* reason, Background::RetryPolicy retry) {
  if (tree_.waiting() >= kWaitingMax) {
    RARE_BRANCH("write_waits_for_flush");
    const std::uint64_t started = context_.clock.MonotonicNanos();
    RETURN_IF_ERROR(background_.AwaitWaitingBelow(kWaitingMax, retry));
    NoteStall(context_.clock.MonotonicNanos() - started, "memtables");
  }
  RETURN_IF_ERROR(health_.CheckWritable());
  if (tree_.active().log != nullptr) logs_->Expect(tree_.active().log->end_offset());
  const std::uint64_t oldest_needed = tree_.manifest_state().log_number;
  std::erase_if(unsynced_, [&](const auto& log) { return log->number() < oldest_needed; });
  if (!log_clean_) unsynced_.push_back(tree_.active().log);
  log_clean_ = true;
  tombstone_flush_due_.store(false, std::memory_order_relaxed);
  deleted_bytes_ = 0;
  covered_bytes_ = deletions_covered_bytes_ = 0;
  context_.deletion_debt.Forgive();
  context_.empty_ranges.ForgetUpTo(sealed_seqno_);
  tree_.Switch(last_seqno_, last_index_, NewMemTable(context_, memtable_bytes_),
               context_.expiry.AtMemTable(), reason);
  sealed_seqno_ = last_seqno_;
  sealed_index_ = last_index_;
  CrashPoint("memtable_after_switch");  // FAILPOINT: memtable_after_switch
  background_.Kick();
  return OkStatus();
}

void WritePath::FlushWhenIdle() {
  if (!queue_.TryCommitLock()) return;
  const MemTable& table = *tree_.active().table;
  const bool mostly = table.tombstones() >= std::max(kTombstonesMin, table.entries() / 2 + 1);
  // This fails only if the database is read-only, which the next write will report.
  static_cast<void>(health_.Survive([&] {
    // A durable index alone can release expired values (see LsmTree::NoteReplayableCheck).
    if (table.empty() && (last_index_ == sealed_index_ || !background_.WantsFlush()))
      return OkStatus();
    if (!context_.reserve.held() && HoldsDeletions(table) && tree_.waiting() == 0) {
      return SwitchMemTable("low disk space");
    }
    const bool full = table.BytesUsed() >= memtable_bytes_;
    const bool wanted =
        background_.WantsFlush() ||
        (context_.idle.is_idle() && (mostly || full || background_.HasIdleCompaction()));
    return wanted && tree_.waiting() < kWaitingMax
               ? SwitchMemTable(background_.WantsFlush() ? "obsolete data" : "idle")
               : OkStatus();
  }));
  queue_.ReleaseCommitLock();
}

void WritePath::Pace(std::size_t bytes, const WriteDelay& delay) {
  pace_debt_nanos_ += delay.nanos_per_byte * static_cast<double>(bytes);
  const double due = std::max(pace_debt_nanos_, delay.nanos);
  if (due < kPaceMin) return;
  const auto nanos = static_cast<std::uint64_t>(std::min(due, kPaceMax));
  pace_debt_nanos_ = 0;
  const std::uint64_t started = context_.clock.MonotonicNanos();
  context_.clock.SleepNanos(nanos);
  NoteStall(context_.clock.MonotonicNanos() - started, delay.reason);
}

void WritePath::NoteStall(std::uint64_t nanos, const char* reason) {
  EngineCounters& counters = context_.counters;
  counters.stalls.fetch_add(1, std::memory_order_relaxed);
  counters.stall_nanos.fetch_add(nanos, std::memory_order_relaxed);
  if (nanos > counters.stall_nanos_max.load(std::memory_order_relaxed)) {
    counters.stall_nanos_max.store(nanos, std::memory_order_relaxed);
  }
  counters.stall_reason.store(reason, std::memory_order_relaxed);
  if (nanos >= kStallEventMin) {
    context_.events.Note({.kind = EventKind::kStall, .micros = nanos / 1000, .detail = reason});
    events_noted_ = true;
  }
}

}  // namespace beachdb
