// Implements Engine::OpenReadOnly and Follower::Load, which read one consistent state of a database
// while another process may be modifying its files.
//
// At any instant, the files on disk are what a crash at that instant would leave, and recovery can
// read that. But the files cannot be read in one instant, so they are read in this order:
//   1. Read the manifest once to get its log number. Older WAL files will never be needed.
//   2. Copy the WAL files from that number on into memory, newest first, each from its end.
//   3. Read the manifest again. It says which WAL files hold data that is not in tables. None of
//      them was deleted before step 2, because the writer updates the manifest first.
//   4. Open every table file. After that, it does not matter if the writer deletes them.
//   5. Replay the copies of the WAL files into memory, and sync the files (followed_sync.h).
// If a step finds an inconsistency, such as a table that was deleted between steps 3 and 4 or a
// manifest that was replaced, the whole procedure starts again. Real corruption is recognized
// because it produces the same error message twice in a row.
//
// The result contains every write that was acknowledged before the call. Such a write was complete
// in a WAL file or a table before step 2, and if its WAL file was deleted, step 3 finds it in a
// table.
//
// The result is also a prefix of the commit order. The WAL is copied backward, so if a record is in
// the copy, all earlier records had been written by the time they were copied. The copies therefore
// have no gaps, and the tables hold all writes that precede them.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/out_of_memory.h"
#include "base/try.h"
#include "engine/engine.h"
#include "engine/find_database.h"
#include "engine/followed_sync.h"
#include "engine/follower.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "format/text_line.h"
#include "manifest/manifest.h"
#include "recovery/checked_logs.h"
#include "recovery/database_directory.h"
#include "recovery/file_owner.h"
#include "recovery/recovery.h"
#include "recovery/remedies.h"
#include "recovery/replay.h"
#include "tree/sizes.h"

namespace beachdb {
namespace {

// The maximum number of attempts to read the database while another process is changing it. An
// attempt typically fails because a compaction deletes a table file just before this process opens
// the file.
constexpr int kTriesMax = 20;

// Calls `attempt` until it succeeds, or fails for a reason other than a concurrent writer.
// `context` returns the text with which an error message begins.
template <typename Attempt, typename Context>
Status RepeatBesideWriter(const char* verb, Attempt attempt, Context context) {
  std::string before;
  for (int tries = 1;; ++tries) {
    const Status attempted = attempt();
    if (attempted.ok()) return attempted;
    Error error = attempted.error().WithContext(context());
    const bool believed = error.code() == Code::kInvalidArgument ||
                          error.code() == Code::kNotSupported ||
                          (error.code() != Code::kBusy && error.message() == before);
    if (believed) return error;
    if (tries == kTriesMax) {
      return Error(Code::kBusy,
                   fmt::format("the writer changed the database during each of {} attempts to {} "
                               "it: try again when the writer is less busy; last error: {}",
                               tries, verb, error.message()));
    }
    before = error.message();
  }
}

// Returns a copy of `options` whose logger reports warnings at level kInfo. Recovery warns about
// partly written WAL records. In a read-only open, such a record is often harmless, because another
// process may still be writing it.
Options WithoutWarnings(Options options) {
  options.log = [log = std::move(options.log)](LogLevel level, std::string_view line) {
    if (log) log(std::min(level, LogLevel::kInfo), line);
  };
  return options;
}

struct HeldLogs {
  // The numbers of the WAL files that were copied into memory, in ascending order.
  std::vector<std::uint64_t> held;
  // The highest number of a WAL file that became obsolete while it was being copied.
  std::uint64_t retired_max = 0;
};

Result<HeldLogs> HoldLogs(EngineContext& context, ReadOnlyFileSystem& files, std::uint64_t lowest) {
  ASSIGN_OR_RETURN(std::vector<std::uint64_t> numbers, ListLogs(context, lowest));
  std::reverse(numbers.begin(), numbers.end());
  HeldLogs logs;
  for (const std::uint64_t number : numbers) {
    ASSIGN_OR_RETURN(const auto state,
                     files.HoldLog(JoinPath(context.directory, LogName(number)), number));
    if (state == ReadOnlyFileSystem::LogState::kHeld) logs.held.push_back(number);
    if (state == ReadOnlyFileSystem::LogState::kObsolete) {
      logs.retired_max = std::max(logs.retired_max, number);
    }
  }
  std::reverse(logs.held.begin(), logs.held.end());
  return logs;
}

// Drops the copies of the WAL files at the end of a scope, and charges them to the memory budget
// until then.
class LogCopies {
 public:
  LogCopies(ReadOnlyFileSystem& files, BlockCache& budget) : files_(files), budget_(budget) {}
  ~LogCopies() {
    files_.DropLogs();
    budget_.Charge(-charged_);
  }
  LogCopies(const LogCopies&) = delete;
  LogCopies& operator=(const LogCopies&) = delete;

  void Charge() {
    charged_ = static_cast<std::int64_t>(files_.held_bytes());
    budget_.Charge(charged_);
  }

 private:
  ReadOnlyFileSystem& files_;
  BlockCache& budget_;
  std::int64_t charged_ = 0;
};

Result<std::unique_ptr<Manifest>> ReadManifestAgain(EngineContext& context) {
  return Manifest::Recover(context.fs, context.clock, context.directory, context.database,
                           context.logger);
}

Error DatabaseReplaced() {
  return {Code::kInvalidArgument,
          "the database was removed, or replaced by another database or by a backup: close this "
          "handle and open the directory again"};
}

Status CheckSameDatabase(EngineContext& context) {
  const std::string path = JoinPath(context.directory, kIdentityName);
  ASSIGN_OR_RETURN(const bool exists, context.fs.Exists(path));
  if (!exists) return DatabaseReplaced();
  ASSIGN_OR_RETURN(const std::string contents, context.fs.ReadFile(path, kTextLineSizeMax));
  ASSIGN_OR_RETURN(const DatabaseId database, DecodeIdentity(contents));
  return database == context.database ? OkStatus() : DatabaseReplaced();
}

// Returns an error if a table or a manifest edit has been lost. The check can report a false error
// while another process is adding and removing tables. An error is therefore ignored if the
// manifest has changed in the meantime. Ignoring it is safe, because the other process made the
// same check when opening the database.
Status CheckNothingLost(EngineContext& context, const Manifest& manifest) {
  const Status checked = CheckTables(context, manifest);
  if (checked.ok()) return checked;
  ASSIGN_OR_RETURN(const std::unique_ptr<Manifest> now, ReadManifestAgain(context));
  const bool changed = now->file_number() != manifest.file_number() || now->end() != manifest.end();
  return changed ? OkStatus() : checked;
}

// Returns the state against which the copies of the WAL files are checked. The manifest was
// `before` when the copying began, and `after` when it had ended. The copies may lack the files and
// writes that the writer has recorded in between.
ManifestState StateOfCopies(const ManifestState& before, ManifestState after) {
  if (after.required_logs == nullptr) return after;
  RequiredLogs required = before.required_logs != nullptr ? *before.required_logs : RequiredLogs();
  required.newest = after.required_logs->newest;
  after.required_logs = std::make_shared<const RequiredLogs>(std::move(required));
  return after;
}

}  // namespace

Result<std::unique_ptr<Engine>> Engine::OpenReadOnly(const std::string& directory,
                                                     const Options& options) {
  RETURN_IF_ERROR(CheckOptions(options));
  Environment& world = options.environment != nullptr ? *options.environment : SystemEnvironment();
  std::unique_ptr<Engine> engine;
  const auto open = [&]() -> Status {
    engine.reset();
    RETURN_IF_ERROR(RefuseShardedDirectory(world.file_system(), directory, options.log_owner));
    ASSIGN_OR_RETURN(const std::string path, FindDatabase(world.file_system(), directory));
    ASSIGN_OR_RETURN(auto entered, EnterToRead(world.file_system(), path));
    engine.reset(new Engine(path, WithoutWarnings(options),
                            std::make_unique<ReadOnlyEnvironment>(world, std::move(entered))));
    return engine->StartReadOnly();
  };
  const Status opened =
      RepeatBesideWriter("open", open, [&] { return "opening " + directory + " read-only: "; });
  if (opened.ok()) return engine;
  if (options.log_owner == LogOwner::kCaller) return opened.error();
  return WithSalvageAdvice(opened.error(), directory);
}

Status Engine::Refresh() {
  if (follower_ == nullptr) return OkStatus();
  return RepeatBesideWriter(
      "refresh", [this] { return follower_->Advance(); },
      [this] { return "refreshing " + context_.directory + ": "; });
}

Status Engine::StartReadOnly() {
  ReadOnlyFileSystem& files = read_only_->files();
  ASSIGN_OR_RETURN(std::unique_ptr<Manifest> manifest, OpenManifest(context_));
  ASSIGN_OR_RETURN(executor_, context_.environment.MakeExecutor(1));
  // Closing the last descriptor of a deleted file can take milliseconds, so no reader does that.
  const auto release = [this](const FileMetadata& file) {
    executor_->Schedule(Lane::kRemove, [this, number = file.number] {
      const Status released = CatchOutOfMemory("the release of a table", [&] {
        read_only_->files().ReleaseTable(JoinPath(context_.directory, TableName(number)));
        return OkStatus();
      });
      if (!released.ok()) context_.logger.Warning(released.ToString());
    });
  };
  // The I/O mode passed here has no effect, because HoldTables opens the files.
  tables_ = std::make_unique<TableCache>(
      files, context_.directory, context_.database, context_.blocks,
      TableMemoryMax(context_.options.memory_budget), release, IoMode::kBuffered, context_.logger,
      *executor_, context_.options);
  tree_ = std::make_unique<LsmTree>(std::move(manifest), *tables_);
  tree_->Start({}, NewMemTable(context_, MemTableBytes(context_.options)), 0);
  follower_ = std::make_unique<Follower>(context_, files, *executor_, *tables_, *tree_);
  RETURN_IF_ERROR(follower_->Start());
  // Only the statistics use the state of the change feed, so a read-only view works without it.
  const Status loaded = context_.retained_logs.Load(tree_->manifest_state().log_number);
  if (!loaded.ok()) {
    context_.logger.Warning("reading the state of the change feed: " + loaded.ToString());
  }
  return OkStatus();
}

Status Follower::Reload() {
  logs_.clear();
  ReleaseUninstalled({});
  RETURN_IF_ERROR(CheckSameDatabase(context_));
  ASSIGN_OR_RETURN(const std::unique_ptr<Manifest> first, ReadManifestAgain(context_));
  if (first->state().last_seqno < tree_.manifest_state().last_seqno) return DatabaseReplaced();
  return Load(first->state());
}

Status Follower::Load(const ManifestState& first) {
  LogCopies copies(files_, context_.blocks);
  ASSIGN_OR_RETURN(HeldLogs logs, HoldLogs(context_, files_, first.log_number));
  copies.Charge();
  ASSIGN_OR_RETURN(const std::unique_ptr<Manifest> manifest, ReadManifestAgain(context_));
  const ManifestState& state = manifest->state();
  if (logs.retired_max > 0 && logs.retired_max >= state.log_number) {
    return Error(Code::kBusy, LogName(logs.retired_max) + " was removed while it was read");
  }
  std::erase_if(logs.held, [&](std::uint64_t number) { return number < state.log_number; });
  ASSIGN_OR_RETURN(manifest_,
                   ManifestTail::Open(files_, context_.directory, context_.database, *manifest));

  const Status held = HoldTables(*state.version);
  RETURN_IF_ERROR(CheckNothingLost(context_, *manifest));
  RETURN_IF_ERROR(held);

  Replay replay(context_, executor_, tree_, logs.held, Replay::Target::kMemTables);
  ASSIGN_OR_RETURN(
      const RecoveryReport report,
      RecoverCheckedLogs(files_, context_.directory, context_.database, StateOfCopies(first, state),
                         logs.held, context_.logger,
                         [&](Seqno first, std::uint64_t applied_index, std::string_view batch) {
                           return replay.Apply(first, applied_index, batch);
                         }));
  RETURN_IF_ERROR(replay.Finish());
  memtables_ = replay.TakeHeld();
  for (MemTableRun& run : memtables_) run.log_number = 0;
  position_ = {.log = state.log_number,
               .seqno = report.last_seqno,
               .applied_index = std::max(state.durable_index, report.applied_index)};
  if (!report.extents.empty()) {
    position_.log = report.extents.back().number;
    position_.offset = report.extents.back().end;
  }
  files_.DropLogs();
  SyncFollowedLogs(context_, state, position_.log, position_.seqno);
  directory_.Forget();
  Install(state);
  // The three other files are IDENTITY, CURRENT and the manifest.
  files_checked_.store(3 + logs.held.size(), std::memory_order_relaxed);
  must_load_ = false;
  return OkStatus();
}

Status Follower::HoldTables(const Version& version) {
  const IoMode io = context_.options.direct_reads ? IoMode::kDirect : IoMode::kBuffered;
  for (const FileRef& file : version.AllFiles()) {
    // A restored backup has the same identity, but assigns the later file numbers again.
    const TableRef known = tables_.SlotOf(file);
    if (known->file().size != file->size || known->file().checksum != file->checksum) {
      return DatabaseReplaced();
    }
    const std::string path = JoinPath(context_.directory, TableName(file->number));
    if (files_.HoldsTable(path)) continue;
    uninstalled_.push_back(file->number);
    RETURN_IF_ERROR(files_.HoldTable(path, io));
  }
  return OkStatus();
}

}  // namespace beachdb
