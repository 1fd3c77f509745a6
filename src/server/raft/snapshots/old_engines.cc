#include "snapshots/old_engines.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/failpoint.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "raft_store/applied_state.h"
#include "raft_store/member_directory.h"
#include "raft_store/missing_files.h"
#include "raft_store/set_aside.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kInspectionMemoryBytes = 8u << 20;

Status SyncEngineNames(FileSystem& fs, const std::string& folder) {
  // FAILPOINT: engine_move_sync
  return SyncStep("engine_move_sync", [&] { return fs.SyncDirectory(folder); });
}

// Returns whether the database at `path` is readable, and holds nothing that the member lacks.
bool IsLeftover(Environment& environment, const std::string& path, const CurrentEngine& current) {
  const Result<Db> db = Db::OpenReadOnly(path, {.memory_budget = kInspectionMemoryBytes,
                                                .log_owner = LogOwner::kCaller,
                                                .log = [](LogLevel, std::string_view) {},
                                                .environment = &environment});
  if (!db.ok()) return false;
  const Result<AppliedState> state = ReadAppliedState(*db);
  if (!state.ok()) return false;
  if (state->cluster == current.group.cluster) {
    // A snapshot that was fetched for this node, but not installed, names it as a member.
    return state->shard_number() == current.group.group &&
           (state->position.index <= current.applied_index ||
            state->members.Find(current.node) != nullptr);
  }
  const Result<bool> has_keys = HasUserKeys(*db);
  return has_keys.ok() && !*has_keys && !state->seal;
}

// Moves the database in the data directory itself into a subdirectory, because the library cannot
// open it beside ENGINE. After a crash, one of the two places holds all of its files.
Status MoveEngineToFolder(Environment& environment, const std::string& directory) {
  FileSystem& fs = environment.file_system();
  ASSIGN_OR_RETURN(std::vector<std::string> names, fs.List(directory));
  const bool is_being_removed = std::ranges::count(names, kTopRemovingName) > 0;
  std::erase_if(names, [](const std::string& name) { return !IsEngineFile(name); });
  if (names.empty()) return OkStatus();
  if (!is_being_removed && HasTableOrWal(names)) {
    const std::string folder = JoinPath(directory, EngineFolderName(environment.Seed()));
    const std::string partial = folder + std::string(kRemovingSuffix);
    RETURN_IF_ERROR(fs.CreateDirectory(partial));
    for (const std::string& name : names)
      RETURN_IF_ERROR(fs.Link(JoinPath(directory, name), JoinPath(partial, name)));
    RETURN_IF_ERROR(SyncEngineNames(fs, partial));
    RETURN_IF_ERROR(fs.Rename(partial, folder));
    RETURN_IF_ERROR(SyncEngineNames(fs, directory));
  }
  return RemoveEngine(fs, directory, directory);
}

Status RemoveOrSetAside(Environment& environment, const std::string& directory,
                        const std::string& name, const CurrentEngine& current) {
  FileSystem& fs = environment.file_system();
  const std::string path = JoinPath(directory, name);
  if (name.starts_with(kSendFolderPrefix) || IsRemovingName(name)) return RemoveTree(fs, path);
  if (!IsEngineFolderName(name) || current.path.ends_with("/" + name)) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> files, fs.List(path));
  if (!HasTableOrWal(files) || IsLeftover(environment, path, current))
    return RemoveEngine(fs, directory, path);
  const std::string aside = JoinPath(directory, OldEngineName(environment.Seed()));
  // FAILPOINT: engine_set_aside
  return Step("engine_set_aside", [&] { return fs.Rename(path, aside); });
}

}  // namespace

Status RemoveEngine(FileSystem& fs, const std::string& directory, const std::string& path) {
  const std::string renamed = path + std::string(kRemovingSuffix);
  Status marked =
      path == directory ? CreateMarker(fs, directory, kTopRemovingName) : fs.Rename(path, renamed);
  // A full disk needs the removal. If a crash then interrupts it, the rest is only set aside.
  if (!marked.ok() && marked.error().code() != Code::kNoSpace) return marked;
  if (path != directory) {
    RETURN_IF_ERROR(SyncEngineNames(fs, directory));
    return RemoveTree(fs, marked.ok() ? renamed : path);
  }
  RETURN_IF_ERROR(RemoveEngineFiles(fs, directory));
  RETURN_IF_ERROR(SyncEngineNames(fs, directory));
  return RemoveMarker(fs, directory, kTopRemovingName);
}

Status RemoveOldEngines(Environment& environment, const std::string& directory,
                        const CurrentEngine& current) {
  Status outcome =
      current.path != directory ? MoveEngineToFolder(environment, directory) : OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, environment.file_system().List(directory));
  for (const std::string& name : names) {
    const Status done = RemoveOrSetAside(environment, directory, name, current);
    if (outcome.ok()) outcome = done;
  }
  return outcome;
}

}  // namespace beachdb::cluster
