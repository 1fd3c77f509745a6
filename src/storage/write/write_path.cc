#include "write/write_path.h"

#include <algorithm>
#include <string>
#include <utility>

#include "background/range_deleted_tables.h"
#include "base/epoch.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "format/file_header.h"
#include "format/file_names.h"
#include "kv/batch_format.h"
#include "tree/sizes.h"
#include "write/deletions.h"

namespace beachdb {
namespace {

// The active memtable is flushed early once its range deletes cover kDeletedMin bytes of table
// data. If level 0 already has kFewRuns tables, the threshold rises to an eighth of the memtable
// size. The higher threshold keeps level 0 from filling up with tiny tables.
constexpr std::uint64_t kDeletedMin = 256u << 10;
constexpr std::size_t kFewRuns = 4;

// Each Append copies the whole value, and a commit group keeps all of its copies in memory. Beyond
// this many bytes, the group takes only one more Add or Append from each thread.
constexpr std::size_t kUpdatedBytesMax = 16u << 20;

// Zeros in the WAL save each sync a fixed cost, but they double the bytes that are written. That
// does not pay for a larger commit group.
constexpr std::size_t kPrewrittenGroupBytesMax = 64u << 10;

constexpr std::uint64_t kNameCheckNanos = 100'000'000;

// Adds to a counter that changes only under the commit lock. A separate load and store cost much
// less than an atomic addition.
void AddUnderCommitLock(std::atomic<std::uint64_t>& counter, std::uint64_t amount) {
  counter.store(counter.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
}

// Returns true if the writer's batch failed for a reason that affects only this copy of the
// database, such as an I/O error or a full disk. Conflicts and invalid arguments do not count,
// because every replica would reject such a batch in the same way.
bool FailedLocally(const Writer& writer) {
  if (writer.kind != WriterKind::kBatch || writer.result.ok()) return false;
  const Code code = writer.result.error().code();
  return code != Code::kConflict && code != Code::kInvalidArgument;
}

// Returns true if the writer's outcome depends on the data at its position in the commit order.
bool DependsOnData(const Writer& writer) {
  return writer.reads != nullptr || writer.update != nullptr || HasGuards(writer.batch);
}

// Corrects the results of batches that were rejected because of a write that later failed.
//
// A batch's preconditions and applied index are checked on the assumption that the earlier batches
// of its commit group succeed. If an earlier batch fails afterwards, the rejection may be wrong.
// The rejected batch then gets the error of the failed batch instead. `applied` is the highest
// applied index of the earlier commit groups.
void RetractRejections(Writer* writers, std::uint64_t applied) {
  const Status* failure = nullptr;
  for (Writer* writer = writers; writer != nullptr; writer = writer->next) {
    if (writer->kind != WriterKind::kBatch) continue;
    if (writer->result.ok()) {
      applied = std::max(applied, writer->applied_index);
    } else if (FailedLocally(*writer)) {
      failure = &writer->result;
    } else if (failure != nullptr &&
               (writer->result.error().code() == Code::kConflict || writer->update != nullptr ||
                writer->applied_index > applied)) {
      writer->result = *failure;
    }
  }
}

bool LostItsIndex(const Writer& writer) {
  return writer.applied_index != 0 && FailedLocally(writer);
}

void RefuseIndex(Writer& writer, const Status& failure) {
  if (writer.applied_index == 0 || !writer.result.ok()) return;
  writer.result = failure;
  writer.count = 0;
}

// Fails all later batches in the commit group that have an applied index, which is a position in
// the application's own log. This is done only if the batch of `writer` has an applied index too,
// and failed with an error such as a full disk (see FailedLocally). Otherwise the database's
// applied index would advance past a log entry that was never applied.
void RefuseLaterIndexes(const Writer& writer) {
  if (!LostItsIndex(writer)) return;
  for (Writer* later = writer.next; later != nullptr; later = later->next) {
    RefuseIndex(*later, writer.result);
  }
}

// Prepares the postponed writers of a call for their next group, and returns them.
std::span<Writer> ResumePostponed(std::span<Writer> writers) {
  const auto first = std::ranges::find(writers, true, &Writer::postponed);
  const std::span<Writer> done(writers.begin(), first);
  const std::span<Writer> postponed(first, writers.end());
  for (const Writer& writer : done) {
    if (writer.update == nullptr) continue;
    WriteBatch freed;
    std::swap(freed, writer.update->batch);
  }
  const auto lost = std::ranges::find_if(done, LostItsIndex);
  for (Writer& writer : postponed) {
    writer.postponed = false;
    writer.finished.store(false, std::memory_order_relaxed);
    if (lost != done.end()) RefuseIndex(writer, lost->result);
  }
  return postponed;
}

}  // namespace

WritePath::WritePath(EngineContext& context, Executor& executor, LsmTree& tree,
                     Background& background, LogFiles* logs, Recovered recovered)
    : context_(context),
      memtable_bytes_(MemTableBytes(context.options)),
      tree_(tree),
      background_(background),
      health_(background.health()),
      logs_(logs),
      recovered_runs_(recovered.unflushed.size()),
      queue_(executor),
      last_seqno_(recovered.last_seqno),
      last_index_(recovered.applied_index),
      sealed_seqno_(recovered.last_seqno),
      sealed_index_(recovered.applied_index),
      settled_(logs == nullptr),
      deletion_space_(context, executor, tree, background),
      durable_seqno_(recovered.last_seqno),
      applied_index_(recovered.applied_index) {
  // Set the estimated cost of a flush, assuming a full memtable with 128 bytes per entry. When
  // scans have spent enough time skipping the memtable's tombstones to justify that cost, the
  // callback below requests an early flush.
  context_.deletion_debt.SetPrices(
      {.all = MergePrices::Of(memtable_bytes_ / 128, memtable_bytes_, false)});
  context_.deletion_debt.OnDue(
      [this] { tombstone_flush_due_.store(true, std::memory_order_relaxed); });
  context_.snapshots.Publish(last_seqno_);
  context_.reserve.Open();
  const std::uint32_t features = tree_.manifest_state().features;
  features_.store(features, std::memory_order_relaxed);
  if (logs_ != nullptr) logs_->SetFeatures(features);
  if (logs_ == nullptr) {
    context_.expiry.HoldBack([&context, &tree](std::uint64_t now) {
      return tree.OldestReplayTime(context.snapshots.visible(), now);
    });
  }
  tree_.Start(std::move(recovered.unflushed), NewMemTable(context_, memtable_bytes_),
              recovered.log_number);
}

Status WritePath::Write(Writer& writer) {
  if (queue_.Join(writer) && CommitGroup(WaitForOf(writer))) context_.events.Tell();
  Status result = std::move(writer.result);
  if (range_flush_due_.load(std::memory_order_relaxed)) [[unlikely]]
    FlushDeletedRanges();
  return result;
}

void WritePath::WriteMany(std::span<Writer> writers) {
  JoinTogether(writers);
  while (writers.back().postponed) {
    writers = ResumePostponed(writers);
    JoinTogether(writers);
  }
}

void WritePath::JoinTogether(std::span<Writer> writers) {
  WaitFor wait = WaitForOf(writers.front());
  for (std::size_t i = 1; i < writers.size(); ++i) {
    writers[i - 1].ends_call = false;
    writers[i].next = &writers[i - 1];
    if (WaitForOf(writers[i]) == WaitFor::kDevice) wait = WaitFor::kDevice;
  }
  if (queue_.Join(writers.front(), writers.back(), wait) && CommitGroup(wait)) {
    context_.events.Tell();
  }
  if (range_flush_due_.load(std::memory_order_relaxed)) FlushDeletedRanges();
}

// Starts a flush if a large range delete has requested one, so that the space is freed even if no
// further write arrives. An error is ignored, because the range delete stays in the memtable and a
// later flush includes it.
void WritePath::FlushDeletedRanges() {
  if (!range_flush_due_.exchange(false)) return;
  Writer flush;
  flush.kind = WriterKind::kFlush;
  static_cast<void>(Write(flush));
}

Status WritePath::Flush() {
  Writer writer;
  writer.kind = WriterKind::kFlush;
  RETURN_IF_ERROR(Write(writer));
  Status flushed = background_.AwaitFlushed(tree_.sealed(), Background::RetryPolicy::kNewAttempt);
  context_.events.Tell();
  return flushed;
}

Status WritePath::Ingest(std::vector<FileMetadata> tables) {
  Writer writer;
  writer.kind = WriterKind::kIngest;
  writer.tables = &tables;
  // Increment ingests_ before joining a commit group, because the group's leader looks for tables
  // to ingest only if the counter is above 0.
  ingests_.fetch_add(1, std::memory_order_relaxed);
  Status done = Write(writer);
  ingests_.fetch_sub(1, std::memory_order_relaxed);
  context_.events.Tell();
  return done;
}

bool WritePath::CommitGroup(WaitFor wait) {
  Group group = Collect(wait);
  Status outcome = health_.Survive([&] { return Store(group); });
  if (group.sync && outcome.ok()) {
    outcome = health_.Survive([&] { return SyncLogs(); });
    // If the sync failed, make the database read-only. The group's writes are already in the WAL
    // and the memtable, and cannot be undone. Only recovery can tell whether they reached the disk.
    if (!outcome.ok()) health_.Poison(outcome.error());
  }
  const bool noted = std::exchange(events_noted_, false);
  Publish(group, std::move(outcome));
  return noted;
}

Status WritePath::Store(Group& group) {
  Status room = MakeRoom(group, RoomFor::kAll);
  if (!room.ok() && room.error().code() == Code::kNoSpace && RefuseAllButDeletions(group, room)) {
    RARE_BRANCH("deletion_on_full_disk");
    background_.reserve().Release();
    room = MakeRoom(group, RoomFor::kDeletions);
  }
  if (!room.ok()) [[unlikely]]
    return ExplainFailure(std::move(room));
  // MakeRoom may have called the application's logging callback, which may have called fork. If
  // this is now the child process, it must not write to the parent's files.
  if (!context_.home.IsHere()) [[unlikely]]
    return context_.home.Refusal(context_.directory);
  if (group.sync) RETURN_IF_ERROR(CheckLogName());
  if (context_.empty_ranges.any()) [[unlikely]]
    UpdateEmptyRanges(group);
  if (group.batches > 0) RETURN_IF_ERROR(AppendToLog(group));
  if (group.batches == 0 && group.sync) EmptyStage();
  if (group.operations > 0) ApplyToMemTable(group);
  return OkStatus();
}

Status WritePath::CheckLogName() {
  const LogWriter* const log = tree_.active().log.get();
  if (log == nullptr) return OkStatus();
  const std::uint64_t now = context_.clock.MonotonicNanos();
  if (now < check_name_at_) return OkStatus();
  check_name_at_ = now + kNameCheckNanos;
  if (!log->HasLostName(context_.fs)) return OkStatus();
  // The WAL file has been removed or replaced, so its acknowledged writes now exist only in the
  // memtable. Try to save them with a flush, which works if the directory still exists.
  const std::string path = log->path();
  Status saved = SwitchMemTable("WAL failure");
  if (saved.ok())
    saved = background_.AwaitFlushed(tree_.sealed(), Background::RetryPolicy::kNewAttempt);
  if (!saved.ok()) {
    context_.logger.Warning("the writes in " + path + " could not be saved: " + saved.ToString());
  }
  return StopAfterRemoval(path);
}

Status WritePath::ExplainFailure(Status failure) {
  if (failure.error().code() != Code::kIoError || health_.poisoned()) return failure;
  const std::string path = JoinPath(context_.directory, kIdentityName);
  const Result<bool> exists = context_.fs.Exists(path);
  return exists.ok() && !*exists ? StopAfterRemoval(path) : failure;
}

Status WritePath::StopAfterRemoval(const std::string& path) {
  health_.Poison(
      Error(Code::kIoError, path + " was removed or replaced while the database was open, so new "
                                   "writes would not survive a restart"));
  return health_.CheckWritable();
}

void WritePath::UpdateEmptyRanges(const Group& group) {
  // Let only snapshots taken after the next write skip the range. An older iterator may still see a
  // value in it, if that value had expired and a compaction dropped it before the report.
  context_.empty_ranges.Adopt(*tree_.active().table, sealed_seqno_, last_seqno_, last_seqno_ + 1,
                              context_.snapshots);
  for (const Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    if (writer->count > 0) context_.empty_ranges.Fill(writer->batch);
  }
}

void WritePath::EmptyStage() {
  LogWriter* const log = tree_.active().log.get();
  // Copy the records from the WAL file's staging area (a memory-mapped buffer within the file) to
  // their final position. If that fails, mark the WAL file as broken. No later append will then
  // overwrite the records in the staging area, so the sync still makes them durable.
  if (log != nullptr && !log->WriteStaged().ok()) broken_log_ = log;
}

WritePath::Group WritePath::Collect(WaitFor wait) {
  Group group;
  group.writers = queue_.LeadGroup(wait);
  group.applied_index = last_index_;
  if (ingests_.load(std::memory_order_relaxed) > 0) [[unlikely]]
    InstallAllTables(group);
  std::optional<GuardCheck> guards;
  std::size_t updated_bytes = 0;
  for (Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    ++group.writer_count;
    if (writer->kind == WriterKind::kFlush) group.flush = true;
    if (writer->kind == WriterKind::kSync) group.sync = true;
    if (writer->kind != WriterKind::kBatch) continue;
    if (writer->applied_index != 0 || DependsOnData(*writer) || guards.has_value()) [[unlikely]] {
      // RefuseLaterIndexes has already failed this batch, because an earlier one failed.
      if (!writer->result.ok()) continue;
      writer->result = health_.Survive([&] { return Admit(*writer, group, guards); });
      if (!writer->result.ok()) {
        writer->count = 0;
        RefuseLaterIndexes(*writer);
        continue;
      }
      if (writer->applied_index != 0) group.applied_index = writer->applied_index;
      if (HasGuards(writer->batch)) group.guards += CountGuards(writer->batch);
      if (writer->update != nullptr) {
        updated_bytes += writer->batch.size();
        if (updated_bytes >= kUpdatedBytesMax) PostponeAfter(*writer, group);
      }
    }
    ++group.batches;
    group.operations += writer->count;
    group.bytes += writer->batch.size();
    if (writer->durability == Durability::kSync) group.sync = true;
  }
  return group;
}

void WritePath::PostponeAfter(Writer& last, Group& group) {
  if (last.ends_call) return;
  Writer* end = &last;
  while (!end->ends_call) {
    end = end->next;
    end->postponed = true;
  }
  Writer* const first = std::exchange(last.next, end->next);
  end->next = std::exchange(group.postponed, first);
}

void WritePath::InstallAllTables(const Group& group) {
  for (Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    if (writer->kind != WriterKind::kIngest) continue;
    writer->result = health_.Survive([&] { return InstallTables(*writer->tables); });
  }
}

Status WritePath::InstallTables(std::vector<FileMetadata>& tables) {
  RETURN_IF_ERROR(health_.CheckWritable());
  if (tables.empty()) return HoldReserveForTables(tables);  // See RestoreReserve.
  RETURN_IF_ERROR(AwaitRecovered(Background::RetryPolicy::kLastAttempt));
  if (NeedsFlush()) RETURN_IF_ERROR(SwitchMemTable("ingest"));
  RETURN_IF_ERROR(background_.AwaitFlushed(tree_.sealed(), Background::RetryPolicy::kNewAttempt));
  RETURN_IF_ERROR(health_.CheckWritable());
  // The tables may have taken the last free space. The caller removes them after an error.
  RETURN_IF_ERROR(HoldReserveForTables(tables));
  Seqno seqno = last_seqno_;
  if (seqno + tables.size() > kMaxSeqno) {
    return Error(Code::kNotSupported, "the database has used up its sequence numbers");
  }
  // Give each table its own seqno, because tables in level 0 are ordered by seqno.
  for (FileMetadata& table : tables) {
    table.origin->base_seqno = ++seqno;
    table.smallest_seqno = table.largest_seqno = seqno;
  }
  context_.empty_ranges.ForgetUpTo(kMaxSeqno);
  context_.idle.NoteWrite();
  context_.expiry.Observe();  // The edit also stores the clock.
  RETURN_IF_ERROR(background_.InstallTables(tables, seqno));
  last_seqno_ = sealed_seqno_ = seqno;
  durable_seqno_.store(seqno, std::memory_order_relaxed);
  if (observer_ != nullptr) observer_->OnIngest(seqno);
  context_.snapshots.Publish(seqno);
  return OkStatus();
}

Status WritePath::Admit(Writer& writer, const Group& group, std::optional<GuardCheck>& guards) {
  // Fail before checking preconditions if the database is read-only. After a failed sync, the
  // memtable holds writes that never became visible, and a precondition must not be evaluated
  // against them.
  RETURN_IF_ERROR(health_.CheckWritable());
  if (writer.applied_index != 0 && writer.applied_index <= group.applied_index) {
    return Error(Code::kInvalidArgument, "applied index " + std::to_string(writer.applied_index) +
                                             " is not above the last one, " +
                                             std::to_string(group.applied_index));
  }
  // An empty batch may be the result of a transaction, or of the application's own reads.
  if (logs_ == nullptr && writer.applied_index != 0 && (DependsOnData(writer) || writer.count == 0))
    tree_.NoteReplayableCheck(group.applied_index, context_.expiry.InUseNow());
  if (DependsOnData(writer)) {
    if (!guards.has_value()) {
      guards.emplace(context_, tree_, last_seqno_);
      for (const Writer* earlier = group.writers; earlier != &writer; earlier = earlier->next) {
        if (earlier->count > 0) guards->Include(earlier->batch);
      }
    }
    if (HasGuards(writer.batch)) RETURN_IF_ERROR(guards->Check(writer.batch));
    if (writer.reads != nullptr) RETURN_IF_ERROR(guards->Check(*writer.reads));
    if (writer.update != nullptr) {
      RETURN_IF_ERROR(guards->Resolve(*writer.update));
      writer.batch = writer.update->batch.bytes();
      writer.count = 1;
      const char* put = writer.batch.data() + kBatchHeaderSize;
      if (TakeBatchOp(put).kind == Kind::kPutExpiringMs) ExpectFeatures(kFeatureMillisecondTtl);
    }
  }
  if (guards.has_value() && writer.next != nullptr) guards->Include(writer.batch);
  return OkStatus();
}

bool WritePath::RefuseAllButDeletions(Group& group, const Status& full) {
  for (Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    if (!AddsData(*writer)) continue;
    writer->result = full;
    writer->count = 0;
  }
  RetractRejections(group.writers, last_index_);
  for (const Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    if (!LostItsIndex(*writer)) continue;
    RefuseLaterIndexes(*writer);
    break;
  }
  RecheckGuards(group, full);
  // Call RetractRejections again, because the steps above may have failed more batches. A later
  // batch may have been rejected because it has the same applied index as one of those batches.
  // That rejection is now wrong, so the later batch must get the failed batch's error instead.
  RetractRejections(group.writers, last_index_);
  group.batches = group.operations = group.guards = 0;
  group.bytes = 0;
  group.applied_index = last_index_;
  shortened_.clear();
  const bool shortens_keys = DeletesAbsentHighKeys(group.writers, context_, tree_, last_seqno_);
  for (Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    if (writer->kind != WriterKind::kBatch || !writer->result.ok()) continue;
    if (writer->applied_index != 0) group.applied_index = writer->applied_index;
    if (HasGuards(writer->batch)) {
      group.guards += CountGuards(writer->batch);
      writer->batch = shortened_.emplace_front(WithoutExpectedValues(writer->batch));
    }
    if (shortens_keys) writer->batch = shortened_.emplace_front(WithShortHighKeys(writer->batch));
    ++group.batches;
    group.operations += writer->count;
    group.bytes += writer->batch.size();
  }
  return group.batches > 0;
}

void WritePath::RecheckGuards(const Group& group, const Status& full) {
  if (group.guards == 0) return;
  GuardCheck guards(context_, tree_, last_seqno_);
  bool follows_refusal = false;
  for (Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    follows_refusal = follows_refusal || FailedLocally(*writer);
    if (writer->count == 0) continue;
    if (!follows_refusal || guards.Check(writer->batch).ok()) {
      guards.Include(writer->batch);
      continue;
    }
    writer->result = full;
    writer->count = 0;
    RefuseLaterIndexes(*writer);
  }
}

Status WritePath::AppendToLog(Group& group) {
  Seqno next = last_seqno_ + 1;
  if (next + group.operations > kMaxSeqno) {
    return Error(Code::kNotSupported, "the database has used up its sequence numbers");
  }
  entries_.clear();
  for (Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    if (writer->kind != WriterKind::kBatch || !writer->result.ok()) continue;
    writer->first_seqno = next;
    next += writer->count;
    entries_.push_back({writer->first_seqno, writer->applied_index, writer->batch});
  }
  LogWriter* log = tree_.active().log.get();
  if (log != nullptr) {
    const std::uint64_t before = log->end_offset();
    const LogPath path = group.sync ? LogPath::kWritten : LogPath::kStaged;
    Status appended = log->Append(entries_, durable_seqno_.load(std::memory_order_relaxed), path);
    if (!appended.ok()) {
      broken_log_ = log;
      return std::move(appended).WithContext("appending to the log: ");
    }
    AddUnderCommitLock(context_.counters.wal_bytes, log->end_offset() - before);
    log_clean_ = group.sync;
    if (group.sync && group.bytes < kPrewrittenGroupBytesMax && log->needs_prewrite())
      background_.PrepareLog(tree_.active().log);
  }
  last_seqno_ = next - 1;
  last_index_ = group.applied_index;
  group.last_seqno = last_seqno_;
  return OkStatus();
}

void WritePath::ApplyToMemTable(const Group& group) {
  MemTable& table = *tree_.active().table;
  const std::size_t memory = table.MemoryUsage();
  const std::uint64_t ranges = table.range_tombstones();
  for (const Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
    if (writer->count == 0) continue;
    table.Apply(writer->batch, writer->first_seqno);
  }
  const std::size_t grown = table.MemoryUsage() - memory;
  if (grown > 0) context_.blocks.Charge(static_cast<std::int64_t>(grown));
  if (table.range_tombstones() != ranges) [[unlikely]]
    NoteDeletedRanges(ranges);
}

void WritePath::NoteDeletedRanges(std::uint64_t first) {
  const EpochGuard guard;
  const ReadState& state = *tree_.Current();
  for (const RangeTombstone& range : tree_.active().table->NewRanges(first)) {
    deleted_bytes_ += CountDeleted(state, range.begin, range.end);
  }
  const bool few = state.levels[0].tables().size() < kFewRuns;
  if (deleted_bytes_ >= (few ? kDeletedMin : std::max(kDeletedMin, memtable_bytes_ / 8))) {
    range_flush_due_.store(true, std::memory_order_relaxed);
  }
}

Status WritePath::SyncLog(LogWriter* log) {
  const std::uint64_t started = context_.clock.MonotonicNanos();
  RETURN_IF_ERROR(log->Sync());
  context_.counters.wal_sync_times.Add(context_.clock.MonotonicNanos() - started);
  return OkStatus();
}

Status WritePath::SyncLogs() {
  for (const auto& log : unsynced_) {
    // The change feed also syncs a log when it is flushed. If that failed, the log still returns
    // the error, but its records are safe in tables.
    Status synced = SyncLog(log.get());
    if (!synced.ok() && log->number() >= tree_.manifest_state().log_number) return synced;
  }
  unsynced_.clear();
  LogWriter* const active = tree_.active().log.get();
  return active != nullptr ? SyncLog(active) : OkStatus();
}

void WritePath::Publish(const Group& group, Status outcome) {
  // If the database has become read-only, do not make this group's writes visible, because an
  // earlier write may have been lost.
  if (outcome.ok()) outcome = health_.CheckWritable();
  if (outcome.ok() && group.sync) durable_seqno_.store(last_seqno_, std::memory_order_relaxed);
  if (outcome.ok() && group.batches > 0) {
    applied_index_.store(group.applied_index, std::memory_order_release);
    if (watches_.any()) [[unlikely]]
      watches_.Show(group.writers, group.last_seqno - group.operations, group.last_seqno);
    if (observer_ != nullptr) {
      for (const LogEntry& entry : entries_) observer_->OnCommit(entry.batch, entry.first_seqno);
    }
    context_.snapshots.Publish(group.last_seqno);
    if (context_.retained_logs.enabled()) [[unlikely]] {
      context_.retained_logs.NoteCommit(tree_.active().log.get(), group.operations,
                                        group.last_seqno, group.sync);
    }
    context_.idle.NoteWrite();
    EngineCounters& counters = context_.counters;
    AddUnderCommitLock(counters.operations, group.operations - group.guards);
    AddUnderCommitLock(counters.batches, group.batches);
    AddUnderCommitLock(counters.user_bytes, group.bytes);
    AddUnderCommitLock(counters.commit_groups, 1);
    if (!context_.reserve.held()) [[unlikely]] {
      // The disk is full, and the reserved emergency space has been released. Flush any deletions
      // in the memtable, so that compactions can free the space of the deleted data. Ignore an
      // error, because the next write tries again.
      static_cast<void>(health_.Survive([&] { return FlushDeletions(); }));
    }
  } else if (context_.retained_logs.enabled()) {
    // A group without batches may still have synced the WAL or ingested tables.
    context_.retained_logs.NoteCommit(nullptr, 0, context_.snapshots.visible(),
                                      outcome.ok() && group.sync);
  }
  if (!outcome.ok()) {
    for (Writer* writer = group.writers; writer != nullptr; writer = writer->next) {
      // Leave the result of an ingestion unchanged, even if the group's batches failed. The
      // ingested tables were committed separately, before the batches.
      if (writer->kind == WriterKind::kIngest) continue;
      if (writer->result.ok()) writer->result = outcome;
    }
    RetractRejections(group.writers, applied_index_.load(std::memory_order_relaxed));
  }
  if (group.postponed != nullptr) [[unlikely]] {
    // A thread waits for the last writer of its call, so the postponed writers must finish last.
    Writer* last = group.writers;
    while (last->next != nullptr) last = last->next;
    last->next = group.postponed;
  }
  queue_.Finish(group.writers);
}

}  // namespace beachdb
