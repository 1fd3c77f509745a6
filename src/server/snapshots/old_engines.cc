#include "snapshots/old_engines.h"

#include <algorithm>

#include "base/failpoint.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "raft_store/member_directory.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kInspectionMemoryBytes = 8u << 20;

// Returns whether the database at `path` holds nothing that the member lacks.
Result<bool> IsLeftover(Environment& environment, const std::string& path,
                        const AppliedState& current, NodeId self) {
  const Result<Db> db = Db::OpenReadOnly(path, {.memory_budget = kInspectionMemoryBytes,
                                                .log_owner = LogOwner::kCaller,
                                                .log = [](LogLevel, std::string_view) {},
                                                .environment = &environment});
  // An interrupted removal leaves a part of a database.
  if (!db.ok()) {
    const Code code = db.error().code();
    if (code == Code::kCorruption || code == Code::kInvalidArgument) return true;
    return code == Code::kNotSupported ? Result<bool>(false) : db.error();
  }
  const Result<AppliedState> state = ReadAppliedState(*db);
  if (!state.ok()) return false;
  // A snapshot that was fetched for this node, but not installed, names it as a member.
  if (state->members.Find(self) != nullptr && state->position.index > current.position.index)
    return true;
  if (state->cluster != 0 && state->cluster == current.cluster) {
    return state->shard_number() == current.shard_number() &&
           state->position.index <= current.position.index;
  }
  const Result<bool> has_keys = HasUserKeys(*db);
  return has_keys.ok() && !*has_keys && !state->seal;
}

// Moves the database in the data directory itself into a subdirectory, because the library cannot
// open it beside ENGINE. After a crash, one of the two places holds all of its files.
Status MoveEngineToFolder(Environment& environment, const std::string& directory) {
  FileSystem& fs = environment.file_system();
  ASSIGN_OR_RETURN(std::vector<std::string> names, fs.List(directory));
  std::erase_if(names, [](const std::string& name) { return !IsEngineFile(name); });
  if (std::ranges::count(names, kCurrentName) > 0) {
    const std::string folder = JoinPath(directory, EngineFolderName(environment.Seed()));
    RETURN_IF_ERROR(fs.CreateDirectory(folder));
    for (const std::string& name : names)
      RETURN_IF_ERROR(fs.Link(JoinPath(directory, name), JoinPath(folder, name)));
    for (const std::string& path : {folder, directory}) {
      // FAILPOINT: engine_move_sync
      RETURN_IF_ERROR(SyncStep("engine_move_sync", [&] { return fs.SyncDirectory(path); }));
    }
  }
  return RemoveEngineFiles(fs, directory);
}

}  // namespace

Status RemoveEngine(FileSystem& fs, const std::string& directory, const std::string& path) {
  return path == directory ? RemoveEngineFiles(fs, directory) : RemoveTree(fs, path);
}

Result<std::vector<std::string>> RemoveOldEngines(Environment& environment,
                                                  const std::string& directory,
                                                  const std::string& current,
                                                  const AppliedState& state, NodeId self) {
  FileSystem& fs = environment.file_system();
  const Status moved =
      current != directory ? MoveEngineToFolder(environment, directory) : OkStatus();
  // Without free space or hard links, those files stay where they are and do no harm.
  if (!moved.ok() && moved.error().code() != Code::kNoSpace &&
      moved.error().code() != Code::kNotSupported)
    return moved.error();
  std::vector<std::string> set_aside;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  for (const std::string& name : names) {
    const std::string path = JoinPath(directory, name);
    if (name.starts_with(kSendFolderPrefix)) RETURN_IF_ERROR(RemoveTree(fs, path));
    if (!IsEngineFolderName(name) || current.ends_with("/" + name)) continue;
    ASSIGN_OR_RETURN(const bool is_leftover, IsLeftover(environment, path, state, self));
    if (is_leftover) {
      RETURN_IF_ERROR(RemoveTree(fs, path));
      continue;
    }
    set_aside.push_back(JoinPath(directory, "old-" + EngineFolderName(environment.Seed())));
    // FAILPOINT: engine_set_aside
    RETURN_IF_ERROR(Step("engine_set_aside", [&] { return fs.Rename(path, set_aside.back()); }));
  }
  return set_aside;
}

}  // namespace beachdb::cluster
