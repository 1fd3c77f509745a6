#include "engine/engine.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/epoch.h"
#include "base/failpoint.h"
#include "base/huge_pages.h"
#include "base/out_of_memory.h"
#include "base/strings.h"
#include "base/try.h"
#include "engine/checkpoint.h"
#include "engine/feed_reader.h"
#include "engine/find_database.h"
#include "format/file_header.h"
#include "format/file_names.h"
#include "kv/expiry.h"
#include "read/db_iterator.h"
#include "read/point_reader.h"
#include "recovery/database_directory.h"
#include "recovery/recovery.h"
#include "recovery/remedies.h"
#include "tree/open_tables.h"
#include "tree/sizes.h"
#include "write/bulk_load.h"
#include "write/ingest.h"

namespace beachdb {
namespace {

constexpr std::size_t kBudgetMin = 4u << 20;  // bytes
constexpr std::size_t kWriteBufferMin = 64u << 10;
constexpr std::size_t kBlockSizeMin = 256;
constexpr std::size_t kBlockSizeMax = 16u << 20;
constexpr std::size_t kTableSizeMin = 64u << 10;

Status OutOfRange(std::string_view option, std::string_view want) {
  return Error(Code::kInvalidArgument,
               "Options::" + std::string(option) + " must be " + std::string(want));
}

Status CheckMemoryBudget(std::size_t bytes) {
  return bytes < kBudgetMin ? OutOfRange("memory_budget", "at least 4 MiB") : OkStatus();
}

Environment& WorldOf(const Options& options) {
  return options.environment != nullptr ? *options.environment : SystemEnvironment();
}

Options Clamped(Options options) {
  options.write_buffer = WriteBufferWithin(options, options.memory_budget);
  return options;
}

// Returns `error`, with an added hint if it reports corruption and the manifest's last edit was
// only partly written. The loss of that edit may be the real cause of the error.
Error WithSuspect(const Error& error, const std::string& torn_manifest) {
  if (torn_manifest.empty() || error.code() != Code::kCorruption) return error;
  return {error.code(),
          error.message() + "; the cause may be an edit that was damaged: " + torn_manifest};
}

}  // namespace

// ---- opening and closing ------------------------------------------------------------------------

Status Engine::CheckOptions(const Options& options) {
  RETURN_IF_ERROR(CheckMemoryBudget(options.memory_budget));
  if (options.write_buffer < kWriteBufferMin) return OutOfRange("write_buffer", "at least 64 KiB");
  if (options.block_size < kBlockSizeMin || options.block_size > kBlockSizeMax) {
    return OutOfRange("block_size", "256 bytes to 16 MiB");
  }
  if (options.table_size < kTableSizeMin) return OutOfRange("table_size", "at least 64 KiB");
  if (options.filter_bits_per_key < 0 || options.filter_bits_per_key > 64) {
    return OutOfRange("filter_bits_per_key", "0 to 64");
  }
  if (options.compaction_threads < 1 || options.compaction_threads > 64) {
    return OutOfRange("compaction_threads", "1 to 64");
  }
  return OkStatus();
}

Engine::Engine(const std::string& directory, std::shared_ptr<FileSystem> entered,
               const Options& options)
    : context_(directory, std::move(entered), Clamped(options), WorldOf(options)) {}

Engine::Engine(const std::string& directory, const Options& options,
               std::unique_ptr<ReadOnlyEnvironment> read_only)
    : read_only_(std::move(read_only)),
      context_(directory, read_only_->view(), Clamped(options), *read_only_) {}

Error Engine::WhyClosed(const Engine* engine) {
  if (engine == nullptr) return {Code::kShutDown, "the database is closed: open it again"};
  return engine->context_.home.Refusal(engine->context_.directory);
}

Status Engine::CheckWritable() const {
  if (read_only_ == nullptr) return OkStatus();
  return Error(
      Code::kInvalidArgument,
      context_.directory + " was opened read-only: to change it, open it for writing instead");
}

Result<std::unique_ptr<Engine>> Engine::Open(const std::string& directory, const Options& options) {
  RETURN_IF_ERROR(CheckOptions(options));
  FileSystem& fs = WorldOf(options).file_system();
  const auto path = FindDatabaseToWrite(fs, directory, options.log_owner);
  if (!path.ok()) return path.error().WithContext("opening " + directory + ": ");
  auto entered = EnterToWrite(fs, Logger(options.log), *path, options);
  if (!entered.ok()) return entered.error().WithContext("opening " + directory + ": ");
  std::unique_ptr<Engine> engine(new Engine(*path, std::move(*entered), options));
  const Status started = engine->Start().WithContext("opening " + directory + ": ");
  if (started.ok()) return engine;
  // A salvaged copy would not match the caller's log.
  if (options.log_owner == LogOwner::kCaller) return started.error();
  return WithSalvageAdvice(started.error(), directory);
}

Status Engine::Start() {
  FileSystem& fs = context_.fs;
  const std::uint64_t started = context_.clock.MonotonicNanos();
  const Options& options = context_.options;
  ASSIGN_OR_RETURN(lock_, LockDatabase(fs, context_.directory, options.log_owner));
  // Lock the IDENTITY file in addition to the LOCK file, so that other writers stay excluded even
  // if LOCK is deleted. This must happen before any file is modified. A new database has no
  // IDENTITY file yet, so its IDENTITY file is locked right after being created.
  const std::string identity = JoinPath(context_.directory, kIdentityName);
  ASSIGN_OR_RETURN(const bool identified, fs.Exists(identity));
  if (identified) {
    ASSIGN_OR_RETURN(second_lock_, fs.LockBeside(identity));
  }
  ASSIGN_OR_RETURN(auto manifest, OpenManifest(context_));
  if (!identified) {
    ASSIGN_OR_RETURN(second_lock_, fs.LockBeside(identity));
  }
  const std::string torn = manifest->torn();
  const Status checked = CheckTables(context_, *manifest);
  if (!checked.ok()) return WithSuspect(checked.error(), torn);

  ASSIGN_OR_RETURN(executor_, context_.environment.MakeExecutor(options.compaction_threads));
  context_.blocks.OnGrowth([this] {
    // The preparation is optional. Without memory, the reader that needs a page reports the error.
    executor_->Schedule(Lane::kFetch, [] {
      static_cast<void>(CatchOutOfMemory("the preparation of memory", [] {
        PrepareHugePages();
        return OkStatus();
      }));
    });
  });
  const auto remove = [this](const FileMetadata& file) {
    executor_->Schedule(Lane::kRemove, [this, number = file.number] {
      const Status removed = CatchOutOfMemory("the removal of a table", [&] {
        const std::string path = JoinPath(context_.directory, TableName(number));
        // FAILPOINT: sst_remove
        return Step("sst_remove", [&] { return context_.fs.RemoveFile(path); });
      });
      // Only warn if the removal fails. The manifest no longer refers to the file, so the next Open
      // removes it.
      if (!removed.ok()) {
        context_.logger.Warning("removing " + TableName(number) + ": " + removed.ToString());
      }
    });
  };
  tables_ = std::make_unique<TableCache>(fs, context_.directory, context_.database, context_.blocks,
                                         TableMemoryMax(options.memory_budget), remove,
                                         options.direct_reads ? IoMode::kDirect : IoMode::kBuffered,
                                         context_.logger, *executor_, options);
  tree_ = std::make_unique<LsmTree>(std::move(manifest), *tables_);
  context_.expiry.Resume(tree_->manifest_state().clock);
  tree_->RecordClock(context_.expiry);
  RETURN_IF_ERROR(context_.retained_logs.Load(tree_->manifest_state().log_number));
  Result<Recovered> recovered = ReplayLogs(context_, *executor_, *tree_);
  if (!recovered.ok()) return WithSuspect(recovered.error(), torn);
  if (context_.retained_logs.enabled()) {
    context_.retained_logs.Resume(recovered->last_seqno, tree_->manifest_state().last_seqno,
                                  context_.environment.Seed());
  }
  RETURN_IF_ERROR(RemoveOrphans(context_, *tree_));

  if (options.log_owner == LogOwner::kDatabase) {
    logs_ = std::make_unique<LogFiles>(fs, context_.clock, context_.logger, context_.directory,
                                       context_.database, LogCapacity(options),
                                       [this] { return tree_->NewFileNumber(); });
  }
  background_ = std::make_unique<Background>(context_, *executor_, *tree_, *tables_, logs_.get());
  write_path_ = std::make_unique<WritePath>(context_, *executor_, *tree_, *background_, logs_.get(),
                                            std::move(*recovered));
  // Open the event log last, so that a failed Open does not write to it.
  context_.events.OpenFile(*executor_);
  context_.events.Note(
      {.kind = EventKind::kOpen, .micros = (context_.clock.MonotonicNanos() - started) / 1000});
  context_.idle.Start(
      *executor_,
      [this] {
        write_path_->FlushWhenIdle();
        write_path_->RecordDurable();
        background_->UseIdleTime();
      },
      [this] {
        if (background_->WantsFlush() || !context_.reserve.held()) write_path_->FlushWhenIdle();
        write_path_->RecordDurable();
        background_->CheckSpace();
      });
  background_->Kick();
  context_.events.Tell();
  return OkStatus();
}

bool Engine::in_use() const {
  return context_.counters.iterators.Sum() > 0 || context_.counters.feeds.load() > 0 ||
         context_.counters.bulk_loads.load(std::memory_order_acquire) > 0 ||
         context_.snapshots.count() > 0 || context_.pinned_values.count() > 0;
}

Status Engine::Close() {
  if (context_.counters.feeds.load() > 0) {
    return Error(Code::kBusy,
                 "change feeds are still alive: destroy them before closing the database");
  }
  if (in_use()) {
    return Error(Code::kBusy,
                 "iterators, pinned values, bulk loads or snapshots are still alive: destroy them "
                 "before closing the database, and end all transactions");
  }
  if (read_only_ != nullptr) return OkStatus();
  context_.idle.Stop();
  // Do not flush if a fatal error, such as a failed sync, has made the database read-only. The
  // unflushed writes are in the WAL, and the next recovery determines which of them reached the
  // disk.
  Status flushed = background_->poisoned() ? OkStatus() : Flush();
  background_->Stop();
  CrashPoint("close_after_flush");  // FAILPOINT: close_after_flush
  // After a successful flush, all data is in tables, so the remaining WAL files can be removed.
  if (flushed.ok() && !background_->poisoned()) {
    if (logs_ != nullptr) logs_->RemoveSpares();
    context_.reserve.Trim();
  }
  if (!flushed.ok() && flushed.error().code() == Code::kNoSpace && logs_ != nullptr) {
    // Closing succeeds even though the disk is too full to flush. The data is still in the WAL,
    // where each write is as durable as its caller requested.
    context_.logger.Warning("closing without a flush: " + flushed.ToString());
    flushed = OkStatus();
  }
  context_.events.Note({.kind = EventKind::kClose});
  context_.events.Tell();
  return flushed;
}

Engine::~Engine() {
  context_.idle.Stop();
  if (background_ != nullptr) background_->Stop();
  write_path_.reset();
  background_.reset();
  follower_.reset();
  // Unregister this database's table cache from the process-wide limit on open files before
  // destroying the tree. While the cache is registered, another database may close one of these
  // tables to free a file descriptor, and would briefly hold a reference to the table.
  if (tables_ != nullptr) OpenTables::OfProcess().Remove(*tables_);
  tree_.reset();
  // Free the old versions of the tree now, instead of lazily as usual. They may hold the last
  // references to obsolete tables. Deleting the files of those tables needs the executor, which is
  // destroyed below.
  DrainRetired();
  logs_.reset();
  executor_.reset();
  tables_.reset();
}

void Engine::SetClock(std::function<Moment()> read) {
  context_.expiry.Set(std::move(read));
  context_.idle.RemindIn(IdleTimer::kReminderNanos);
  // The task also reads and records the clock. This thread must not call the new function, because
  // the caller may hold a lock that the function needs.
  if (write_path_ != nullptr) write_path_->RecordDurable();
}

Status Engine::SetMemoryBudget(std::size_t bytes) {
  RETURN_IF_ERROR(CheckMemoryBudget(bytes));
  MutexLock lock(budget_mu_);
  context_.memtable_pages.SetKeepMax(WriteBufferWithin(context_.options, bytes));
  tables_->SetMemoryMax(TableMemoryMax(bytes));
  // The block cache comes last, so that it can keep the memory that the others have just released.
  context_.blocks.SetBudget(bytes);
  if (observer_ != nullptr) observer_->OnBudgetChange();
  return OkStatus();
}

Result<VerifyReport> Engine::Verify(const VerifyOptions& options) {
  if (read_only_ == nullptr) {
    ASSIGN_OR_RETURN(VerifyReport report, CheckIntegrity(context_, *tree_, options));
    RETURN_IF_ERROR(CheckRetainedLogs(context_, report));
    return report;
  }
  // A read-only engine verifies only the tables. The manifest and the WAL files were already read
  // completely during the open, and the process that writes to the database may have deleted them
  // since.
  VerifyReport report = CheckTableContents(*tree_, options);
  report.files += follower_->files_checked();
  return report;
}

// ---- writes -------------------------------------------------------------------------------------

void Engine::Fill(Writer& writer, const WriteBatch& batch, const WriteOptions& options) {
  Fill(writer, batch.bytes(), batch.count(), options);
  writer.counts_as_deletion = batch.counts_as_deletion_;
  if (batch.features_ == 0) return;
  static_assert(WriteBatch::kMillisecondTtl == kFeatureMillisecondTtl &&
                WriteBatch::kMarkedPut == kFeatureMarkedPut &&
                WriteBatch::kExtendedPut == kFeatureExtendedPut &&
                WriteBatch::kReceiptPut == kFeatureReceiptPut && kUsersPut == kFeatureUsersPut);
  writer.features = batch.features_;
  write_path_->ExpectFeatures(writer.features);
}

Status Engine::Write(const WriteBatch& batch, const WriteOptions& options) {
  if (read_only_ != nullptr) [[unlikely]]
    return CheckWritable();
  if (batch.empty() && options.applied_index == 0) return OkStatus();
  Writer writer;
  Fill(writer, batch, options);
  return write_path_->Write(writer);
}

Status Engine::Write(std::string_view batch, std::uint32_t count, const WriteOptions& options) {
  if (read_only_ != nullptr) [[unlikely]]
    return CheckWritable();
  if (count == 0 && options.applied_index == 0) return OkStatus();
  Writer writer;
  Fill(writer, batch, count, options);
  return write_path_->Write(writer);
}

void Engine::WriteMany(std::span<BatchWrite> writes) {
  const auto takes_part = [](const BatchWrite& write) {
    return write.result.ok() && (!write.batch->empty() || write.options.applied_index != 0);
  };
  std::vector<Writer> writers(writes.size());
  std::size_t count = 0;
  for (BatchWrite& write : writes) {
    write.result = write.batch != nullptr
                       ? CheckWritable()
                       : Error(Code::kInvalidArgument, "BatchWrite has no batch");
    if (!takes_part(write)) continue;
    Fill(writers[count++], *write.batch, write.options);
  }
  if (count == 0) return;
  Submit(std::span(writers).first(count));
  count = 0;
  for (BatchWrite& write : writes) {
    if (takes_part(write)) write.result = std::move(writers[count++].result);
  }
}

void Engine::Submit(std::span<Writer> writers) {
  write_path_->WriteMany(writers);
  for (Writer& writer : writers) {
    if (writer.result.ok()) continue;
    // Adjust the error code so that it tells the caller whether the batch may have been applied.
    // kNoSpace and kBusy guarantee that the batch was not applied. A batch that was assigned a
    // sequence number may have reached the WAL, so kNoSpace is changed to kIoError. A batch without
    // a sequence number was certainly not applied, so kIoError is changed to kBusy, which tells the
    // caller to retry. The exception is a database that has become read-only, where a retry cannot
    // succeed and kIoError is kept.
    const Error& error = writer.result.error();
    if (writer.first_seqno != 0) {
      if (error.code() == Code::kNoSpace) writer.result = Error(Code::kIoError, error.message());
    } else if (error.code() == Code::kIoError && !write_path_->poisoned()) {
      writer.result = Error(Code::kBusy, error.message());
    }
  }
}

Status Engine::SyncWal() {
  RETURN_IF_ERROR(CheckWritable());
  if (logs_ == nullptr) return Flush();  // without a WAL, only a flush makes writes durable
  Writer writer;
  writer.kind = WriterKind::kSync;
  Status synced = write_path_->Write(writer);
  context_.idle.RemindIn(IdleTimer::kReminderNanos);  // The reminder records the durable seqno.
  return synced;
}

Status Engine::Flush() {
  RETURN_IF_ERROR(CheckWritable());
  return write_path_->Flush();
}

Result<PinnedTables> Engine::PinTables() {
  RETURN_IF_ERROR(Flush());
  return PinnedTables(context_, *tree_);
}

Status Engine::Checkpoint(const std::string& directory) {
  ASSIGN_OR_RETURN(const auto outside, context_.outside.Enter(""));
  RETURN_IF_ERROR(Flush());
  return MakeCheckpoint(context_, *tree_, *outside, directory).WithContext("checkpoint: ");
}

Result<BulkLoad> Engine::NewBulkLoad() {
  RETURN_IF_ERROR(CheckWritable());
  return BulkLoad(std::make_unique<BulkLoadWriter>(context_, *executor_, *tree_, *write_path_));
}

Status Engine::Ingest(std::span<const std::string> paths, IngestMode mode) {
  RETURN_IF_ERROR(CheckWritable());
  if (paths.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const auto outside, context_.outside.Enter(""));
  RETURN_IF_ERROR(write_path_->RestoreReserve());
  NewFiles made(context_);
  // A file cannot be linked into memory, so an in-memory database always copies it.
  const IngestMode transfer = in_memory_ ? IngestMode::kCopy : mode;
  ASSIGN_OR_RETURN(std::vector<FileMetadata> files,
                   PrepareIngest(context_, *tree_, *outside, paths, transfer, made));
  const Status installed = write_path_->Ingest(std::move(files));
  made.NoteOutcome(installed, background_->poisoned());
  if (!installed.ok() || mode == IngestMode::kCopy) return installed;
  for (const std::string& path : paths) {
    // FAILPOINT: ingest_remove_source
    const Status removed = Step("ingest_remove_source", [&] { return outside->RemoveFile(path); });
    // Only warn if the source file cannot be removed, because the ingestion has succeeded. The
    // leftover file may be a hard link to the ingested table. Such a link is harmless as long as
    // the file is not modified.
    if (!removed.ok()) context_.logger.Warning("removing " + path + ": " + removed.ToString());
  }
  return OkStatus();
}

Status Engine::CompactRange(std::string_view from, std::string_view to) {
  if (!to.empty() && to < from) {
    return Error(Code::kInvalidArgument, "CompactRange: the range ends before it begins");
  }
  RETURN_IF_ERROR(Flush());
  Status compacted =
      background_->CompactRange(from.empty() ? nullptr : &from, to.empty() ? nullptr : &to);
  context_.events.Tell();
  return compacted;
}

// ---- reads --------------------------------------------------------------------------------------

Status Engine::CheckKey(std::string_view key) {
  if (key.size() >= kMinKeySize && key.size() <= kMaxKeySize) return OkStatus();
  return Error(Code::kInvalidArgument, "key of " + std::to_string(key.size()) +
                                           " bytes: keys have 1 to " + std::to_string(kMaxKeySize) +
                                           ", including any keyspace prefix");
}

ReadState* Engine::FollowedStateFor(const Snapshot* given, Seqno* snapshot) const {
  if (given != nullptr && given->engine() == this) {
    *snapshot = given->seqno();
    return given->source_->state;
  }
  ReadState* state = tree_->Current();
  *snapshot = state->followed_seqno.load(std::memory_order_acquire);
  return state;
}

ReadState* Engine::StateFor(const ReadOptions& options, Seqno* snapshot) const {
  if (follower_ != nullptr) [[unlikely]]
    return FollowedStateFor(options.snapshot, snapshot);
  for (;;) {
    ReadState* state = tree_->Current();
    *snapshot =
        options.snapshot != nullptr ? options.snapshot->seqno() : context_.snapshots.visible();
    if (state == tree_->Current()) [[likely]]
      return state;
  }
}

Error MarkedValueError(std::string_view key) {
  return {Code::kInvalidArgument,
          "cannot read key '" + EscapeBytes(key) +
              "': its value is marked, as is the metadata that a server stores for a collection or "
              "a string in chunks: read the key through the server or with `beach get`, or read "
              "your own marked value with a lookup or an iterator in C or C++"};
}

Result<bool> Engine::Get(std::string_view key, std::string* value, const ReadOptions& options) {
  RETURN_IF_ERROR(CheckKey(key));
  EpochGuard guard;
  Seqno snapshot = 0;
  const ReadState* state = StateFor(options, &snapshot);
  PointHit hit;
  PointReader reader(context_, guard, *state, snapshot, options.fill_cache);
  RETURN_IF_ERROR(reader.Get(key, &hit));
  if (IsMarked(hit) && refuses_marked()) return MarkedValueError(key);
  if (hit.found) value->assign(hit.value);
  return hit.found;
}

Result<std::optional<PinnedValue>> Engine::GetPinned(std::string_view key,
                                                     const ReadOptions& options) {
  RETURN_IF_ERROR(CheckKey(key));
  EpochGuard guard;
  Seqno snapshot = 0;
  ReadState* state = StateFor(options, &snapshot);
  PointHit hit;
  PointReader reader(context_, guard, *state, snapshot, options.fill_cache);
  RETURN_IF_ERROR(reader.Get(key, &hit));
  if (!hit.found) return std::optional<PinnedValue>();
  if (IsMarked(hit) && refuses_marked()) return MarkedValueError(key);
  return std::optional(Pin(hit, *state, context_.pinned_values));
}

Result<std::vector<std::optional<std::string>>> Engine::MultiGet(
    std::span<const std::string_view> keys, const ReadOptions& options) {
  for (const std::string_view key : keys) RETURN_IF_ERROR(CheckKey(key));
  std::vector<std::optional<std::string>> values(keys.size());
  EpochGuard guard;
  Seqno snapshot = 0;
  const ReadState* state = StateFor(options, &snapshot);
  PointReader reader(context_, guard, *state, snapshot, options.fill_cache);
  ASSIGN_OR_RETURN(const std::optional<std::size_t> marked, reader.GetMany(keys, values));
  if (marked.has_value() && refuses_marked()) return MarkedValueError(keys[*marked]);
  return values;
}

std::uint64_t Engine::LookupBounded(std::span<KeyLookup> lookups, const LookupOptions& options,
                                    std::uint64_t load_bytes_max, std::uint64_t now_ms,
                                    LargeValues large_values) {
  for (KeyLookup& lookup : lookups) lookup = {lookup.key, CheckKey(lookup.key)};
  EpochGuard guard;
  Seqno snapshot = 0;
  ReadState* state = StateFor({.snapshot = options.snapshot}, &snapshot);
  PointReader reader(context_, guard, *state, snapshot, options.fill_cache);
  if (options.memory_only) reader.StayInMemory();
  if (large_values == LargeValues::kSkip) reader.SkipValues();
  LoadLimit limit{load_bytes_max};
  reader.LimitLoads(limit);
  if (now_ms != 0) {
    reader.SetTime(Moment::OfMs(now_ms));
    reader.ReportExpired();
  }
  reader.LookupMany(lookups, *state);
  return limit.bytes_loaded;
}

Result<Seqno> Engine::VersionOf(std::string_view key, const Snapshot& snapshot) {
  RETURN_IF_ERROR(CheckKey(key));
  EpochGuard epoch;
  PointHit hit;
  Seqno seqno = 0;
  const ReadState* state = StateFor({.snapshot = &snapshot}, &seqno);
  PointReader reader(context_, epoch, *state, seqno, true);
  reader.SkipValues();
  RETURN_IF_ERROR(reader.Get(key, &hit));
  return hit.found ? TrailerSeqno(hit.table.trailer) : Seqno{0};
}

std::unique_ptr<DbIterator> Engine::OpenIterator(const IteratorOptions& options, bool memory_only) {
  Seqno snapshot = 0;
  ReadStateRef state;
  {
    const EpochGuard guard;
    state = StateFor({.snapshot = options.snapshot}, &snapshot)->Take();
  }
  return std::make_unique<DbIterator>(context_, std::move(state), snapshot, options, memory_only);
}

Iterator Engine::NewIterator(const IteratorOptions& options) {
  return Iterator(OpenIterator(options));
}

Iterator Engine::NewMemoryOnlyIterator(const IteratorOptions& options) {
  return Iterator(OpenIterator(options, /*memory_only=*/true));
}

Snapshot Engine::TakeSnapshot() {
  if (follower_ == nullptr) return {&snapshot_source_, context_.snapshots.Take()};
  auto source = std::make_unique<SnapshotSource>(SnapshotSource{this});
  const EpochGuard guard;
  Seqno seqno = 0;
  source->state = FollowedStateFor(nullptr, &seqno);
  context_.snapshots.Add(seqno);
  source->state->ShareTreeRef();
  return {source.release(), seqno};
}

void Engine::ReleaseSnapshot(const Snapshot& snapshot) {
  if (follower_ != nullptr) {
    // Release the state while the snapshot still keeps the database from closing.
    const std::unique_ptr<SnapshotSource> source(snapshot.source_);
    source->state->ReleaseTreeRef();
  }
  Background* const background = background_.get();
  context_.snapshots.Release(snapshot.seqno());
  if (background != nullptr) background->NoteReleased(snapshot.seqno());
}

}  // namespace beachdb
