// Implements Engine::OpenReadOnly, which reads one consistent state of a database while another
// process may be modifying its files.
//
// At any instant, the files on disk are what a crash at that instant would leave, and recovery can
// read that. But the files cannot be read in one instant, so they are read in this order:
//   1. Read the manifest once to get its log number. Older WAL files will never be needed.
//   2. Copy the WAL files from that number on into memory, newest first, each from its end.
//   3. Read the manifest again. It says which WAL files hold data that is not in tables. None of
//      them was deleted before step 2, because the writer updates the manifest first.
//   4. Open every table file. After that, it does not matter if the writer deletes them.
//   5. Replay the copies of the WAL files into memory.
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
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "engine/engine.h"
#include "engine/find_database.h"
#include "format/file_names.h"
#include "manifest/manifest.h"
#include "recovery/database_directory.h"
#include "recovery/file_owner.h"
#include "recovery/recovery.h"
#include "tree/sizes.h"

namespace beachdb {
namespace {

// The maximum number of attempts to open the database while another process is changing it. An
// attempt typically fails because a compaction deletes a table file just before this process opens
// the file.
constexpr int kTriesMax = 20;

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

std::set<std::uint64_t> TablesOf(const ManifestState& state) {
  std::set<std::uint64_t> numbers;
  for (const FileRef& file : state.version->AllFiles()) numbers.insert(file->number);
  return numbers;
}

// Returns an error if a table or a manifest edit has been lost. The check can report a false error
// while another process is adding and removing tables. An error is therefore ignored if the
// manifest has changed in the meantime. Ignoring it is safe, because the other process made the
// same check when opening the database.
Status CheckNothingLost(EngineContext& context, const Manifest& manifest) {
  const Status checked = CheckTables(context, manifest);
  if (checked.ok()) return checked;
  ASSIGN_OR_RETURN(const std::unique_ptr<Manifest> now, OpenManifest(context));
  const bool changed = now->state().log_number != manifest.state().log_number ||
                       TablesOf(now->state()) != TablesOf(manifest.state());
  return changed ? OkStatus() : checked;
}

Status HoldTables(EngineContext& context, ReadOnlyFileSystem& files, const Version& version) {
  const IoMode io = context.options.direct_reads ? IoMode::kDirect : IoMode::kBuffered;
  for (const FileRef& file : version.AllFiles()) {
    RETURN_IF_ERROR(files.HoldTable(JoinPath(context.directory, TableName(file->number)), io));
  }
  return OkStatus();
}

}  // namespace

Result<std::unique_ptr<Engine>> Engine::OpenReadOnly(const std::string& directory,
                                                     const Options& options) {
  RETURN_IF_ERROR(CheckOptions(options));
  Environment& world = options.environment != nullptr ? *options.environment : SystemEnvironment();
  const auto open = [&]() -> Result<std::unique_ptr<Engine>> {
    ASSIGN_OR_RETURN(const std::string path, FindDatabase(world.file_system(), directory));
    ASSIGN_OR_RETURN(auto entered, EnterToRead(world.file_system(), path));
    std::unique_ptr<Engine> engine(
        new Engine(path, WithoutWarnings(options),
                   std::make_unique<ReadOnlyEnvironment>(world, std::move(entered))));
    RETURN_IF_ERROR(engine->StartReadOnly());
    return engine;
  };
  std::string before;
  for (int tries = 1;; ++tries) {
    auto opened = open();
    if (opened.ok()) return opened;
    Error error = opened.error().WithContext("opening " + directory + " read-only: ");
    const bool believed = error.code() == Code::kInvalidArgument ||
                          error.code() == Code::kNotSupported ||
                          (error.code() != Code::kBusy && error.message() == before);
    if (believed) return error;
    if (tries == kTriesMax) {
      return Error(Code::kBusy,
                   fmt::format("the writer changed the database during each of {} attempts to open "
                               "it: try again when the writer is less busy; last error: {}",
                               tries, error.message()));
    }
    before = error.message();
  }
}

Status Engine::StartReadOnly() {
  ReadOnlyFileSystem& files = read_only_->files();
  ASSIGN_OR_RETURN(const std::unique_ptr<Manifest> first, OpenManifest(context_));
  ASSIGN_OR_RETURN(HeldLogs logs, HoldLogs(context_, files, first->state().log_number));
  const auto copied = static_cast<std::int64_t>(files.held_bytes());
  ASSIGN_OR_RETURN(std::unique_ptr<Manifest> manifest, OpenManifest(context_));
  const ManifestState state = manifest->state();
  if (logs.retired_max > 0 && logs.retired_max >= state.log_number) {
    return Error(Code::kBusy, LogName(logs.retired_max) + " was removed while it was read");
  }
  std::erase_if(logs.held, [&](std::uint64_t number) { return number < state.log_number; });

  ASSIGN_OR_RETURN(executor_, context_.environment.MakeExecutor(1));
  const Status held = HoldTables(context_, files, *state.version);
  RETURN_IF_ERROR(CheckNothingLost(context_, *manifest));
  RETURN_IF_ERROR(held);
  // The I/O mode passed here has no effect, because HoldTables has already opened the files.
  tables_ = std::make_unique<TableCache>(
      files, context_.directory, context_.database, context_.blocks,
      context_.options.memory_budget / 2, [](const FileMetadata&) {}, IoMode::kBuffered,
      context_.logger, *executor_, context_.options);
  tree_ = std::make_unique<LsmTree>(std::move(manifest), *tables_);
  context_.blocks.Charge(copied);
  Result<Recovered> recovered = ReplayLogsIntoMemory(context_, *executor_, *tree_, logs.held);
  files.DropLogs();
  context_.blocks.Charge(-copied);
  RETURN_IF_ERROR(recovered);
  found_ = {.applied_index = recovered->applied_index, .files = 3 + logs.held.size()};
  tree_->Start(std::move(recovered->unflushed),
               NewMemTable(context_, MemTableBytes(context_.options)), recovered->log_number);
  context_.snapshots.Publish(recovered->last_seqno);
  // Only the statistics use the state of the change feed, so a read-only view works without it.
  if (const Status loaded = context_.retained_logs.Load(state.log_number); !loaded.ok()) {
    context_.logger.Warning("reading the state of the change feed: " + loaded.ToString());
  }
  return OkStatus();
}

}  // namespace beachdb
