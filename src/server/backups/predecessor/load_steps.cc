#include "predecessor/load_steps.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "predecessor/earlier_database.h"
#include "predecessor/folder_owner.h"
#include "predecessor/marker.h"
#include "predecessor/replay.h"
#include "predecessor/saved_position.h"
#include "raft_store/missing_files.h"
#include "server_base/data_directory.h"
#include "service/errors.h"

namespace beachdb::predecessor {
namespace {

constexpr std::string_view kPendingReplacementName = "REDIS-REPLACE";

}  // namespace

Result<DataDirectory> DataDirectory::Read(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  if (kind != NameKind::kDirectory && kind != NameKind::kLink) return DataDirectory();
  ASSIGN_OR_RETURN(std::vector<std::string> names, fs.List(path));
  return DataDirectory{std::move(names)};
}

bool DataDirectory::has(std::string_view name) const { return std::ranges::count(names, name) > 0; }

bool DataDirectory::has_database() const { return has(kCurrentName) || has(kEngineName); }

Status LoadSteps::Lock() {
  if (!is_locked_) RETURN_IF_ERROR(target_.Lock());
  is_locked_ = true;
  return OkStatus();
}

Status LoadSteps::Recover() {
  const auto is_interrupted = [](const DataDirectory& own) {
    return own.has(kPendingReplacementName) ||
           (own.has_database() && !own.has(kNodeName) &&
            (own.has(kPendingLoadName) || own.has(archive::RestoreTarget::kWorkName)));
  };
  ASSIGN_OR_RETURN(DataDirectory own, DataDirectory::Read(fs_, directory_));
  if (!is_interrupted(own)) return OkStatus();
  RETURN_IF_ERROR(Lock());
  ASSIGN_OR_RETURN(own, DataDirectory::Read(fs_, directory_));
  if (!is_interrupted(own)) return OkStatus();
  // A killed process may not have synced its last step.
  RETURN_IF_ERROR(fs_.SyncDirectory(directory_));
  return own.has(kPendingLoadName) && own.has_database() ? Finish() : Undo();
}

// Checks that all files of the engine in the directory are those of a load.
Status LoadSteps::CheckUnused() {
  RETURN_IF_ERROR(Lock());
  ASSIGN_OR_RETURN(const DataDirectory own, DataDirectory::Read(fs_, directory_));
  if (own.has(kPendingLoadName) && own.has(kRestoringName) && !own.has(kCurrentName))
    return OkStatus();
  const auto remains = std::ranges::find_if(own.names, archive::IsFileOfRestore);
  if (remains == own.names.end()) return OkStatus();
  return service::InvalidArgument(
      fmt::format("{} belongs to a database or an unfinished restore, which may be newer: "
                  "complete that, or load the files anyway with `{}`",
                  JoinPath(directory_, *remains), LoadCommand(settings_)));
}

Status LoadSteps::AbandonFirstLoad() {
  RETURN_IF_ERROR(CheckUnused());
  RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kSavedPositionName));
  return target_.Abandon();
}

Result<std::string> LoadSteps::MarkerAfter(const Plan& plan) const {
  ASSIGN_OR_RETURN(const Marker before, ReadMarker(fs_, settings_, plan.folder));
  Marker marker{.program = ProgramOf(fs_, plan.files.paths.front())};
  if (marker.program.empty()) marker.program = ProgramOf(fs_, plan.folder.snapshot);
  if (marker.program.empty()) marker.program = before.program;
  const auto add = [&](const std::string& print, bool is_known, std::set<std::string>& known) {
    if (!print.empty()) (is_known ? known : marker.skipped).insert(print);
  };
  const auto& [snapshot, logs] = plan.present;
  add(snapshot, !plan.files.is_append_only || before.snapshots.contains(snapshot),
      marker.snapshots);
  add(logs, plan.files.is_append_only || before.append_only.contains(logs), marker.append_only);
  return EncodeMarker(marker, settings_);
}

Status LoadSteps::Run(const RedisFolder& folder, const RedisFiles& files, bool replaces,
                      const std::function<bool()>& should_stop) {
  Plan plan{folder, files, should_stop, FingerprintsOf(fs_, settings_, folder)};
  ASSIGN_OR_RETURN(plan.marker, MarkerAfter(plan));
  RETURN_IF_ERROR(replaces ? Lock() : CheckUnused());
  Status built = replaces ? BuildAndSetAside(plan) : BuildFirst(plan);
  if (built.ok()) built = StorePosition(plan);
  if (built.ok()) built = RecordOwner(fs_, settings_);
  if (!built.ok()) {
    Status undone = Undo();
    if (undone.ok())
      undone = RemoveTree(fs_, JoinPath(folder.directory, MarkerName(settings_)) + ".new");
    if (!undone.ok())
      node_.logger.Warning("the next start removes the rest of the load: " +
                           undone.error().message());
    return built;
  }
  RETURN_IF_ERROR(target_.Publish());
  return Finish();
}

Status LoadSteps::Build(const Plan& plan) {
  const std::string& outer = plan.folder.directory;
  RETURN_IF_ERROR(ReserveReplacement(fs_, outer, MarkerName(settings_), plan.marker.size())
                      .WithContext("the server must be able to write a marker beside them: "));
  Status built = BuildDatabase(node_, plan.files, target_.work(), plan.should_stop);
  ASSIGN_OR_RETURN(const RedisFolder now, InspectFolder(fs_, settings_, outer));
  if (now.marker != plan.folder.marker && !now.marker.empty())
    return service::InvalidArgument(now.marker + " says that another server has loaded them");
  if (FingerprintsOf(fs_, settings_, now) == plan.present) return built;
  return service::InvalidArgument(
      fmt::format("the files in {} have changed during the load: stop Redis first, or copy it "
                  "while it runs with `beach follow`",
                  outer));
}

Status LoadSteps::BuildFirst(const Plan& plan) {
  RETURN_IF_ERROR(ReplaceFileDurably(fs_, directory_, kPendingLoadName, plan.marker));
  RETURN_IF_ERROR(target_.BeginLocked(/*kept=*/""));
  return Build(plan);
}

Status LoadSteps::BuildAndSetAside(const Plan& plan) {
  const std::string aside = JoinPath(directory_, kEarlierDatabaseName);
  RETURN_IF_ERROR(RemoveTree(fs_, target_.work()));
  RETURN_IF_ERROR(fs_.CreateDirectory(target_.work()));
  RETURN_IF_ERROR(Build(plan));
  if (const Result<Db> earlier = ReadClosedDatabase(node_, directory_); earlier.ok()) {
    RETURN_IF_ERROR(PassOnDefinitions(node_, *earlier, target_.work()));
  } else {
    node_.logger.Warning("the stored options and index definitions are not kept: " +
                         earlier.error().message());
  }
  RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kEarlierDatabaseName));
  RETURN_IF_ERROR(cluster::CreateMarker(fs_, directory_, kPendingReplacementName));
  RETURN_IF_ERROR(MoveDatabase(fs_, directory_, aside));
  RETURN_IF_ERROR(ReplaceFileDurably(fs_, directory_, kPendingLoadName, plan.marker));
  node_.logger.Info(fmt::format("the earlier database is now in {}, until the next load", aside));
  return target_.BeginLocked(archive::RestoreTarget::kWorkName);
}

Status LoadSteps::StorePosition(const Plan& plan) {
  ASSIGN_OR_RETURN(const Db built, ReadClosedDatabase(node_, target_.work()));
  SavedPosition position{built.GetSnapshot().seqno(), plan.present};
  (plan.files.is_append_only ? position.files.snapshot : position.files.append_only).clear();
  return WriteSavedPosition(fs_, directory_, position);
}

Status LoadSteps::Finish() {
  ASSIGN_OR_RETURN(const RedisFolder folder, FindRedisFolder(fs_, settings_));
  ASSIGN_OR_RETURN(const std::string text,
                   fs_.ReadFile(JoinPath(directory_, kPendingLoadName), kMarkerBytesMax));
  RETURN_IF_ERROR(ReplaceFileDurably(fs_, folder.directory, MarkerName(settings_), text));
  RETURN_IF_ERROR(cluster::RemoveMarker(fs_, settings_.snapshot_dir(), LoadRequestName(settings_)));
  RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kPendingReplacementName));
  RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kPendingLoadName));
  node_.logger.Info(
      fmt::format("loaded Redis's files in {} into {}", folder.directory, directory_));
  return OkStatus();
}

Status LoadSteps::Undo() {
  ASSIGN_OR_RETURN(const DataDirectory own, DataDirectory::Read(fs_, directory_));
  if (own.has(kPendingLoadName)) {
    RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kSavedPositionName));
    if (!own.has(kPendingReplacementName))
      RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kOwnerName));
    RETURN_IF_ERROR(target_.Abandon());
    RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kPendingLoadName));
  }
  RETURN_IF_ERROR(RemoveTree(fs_, target_.work()));
  if (!own.has(kPendingReplacementName)) return OkStatus();
  if (own.has(kEarlierDatabaseName))
    RETURN_IF_ERROR(MoveDatabase(fs_, JoinPath(directory_, kEarlierDatabaseName), directory_));
  RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kEarlierDatabaseName));
  return cluster::RemoveMarker(fs_, directory_, kPendingReplacementName);
}

}  // namespace beachdb::predecessor
