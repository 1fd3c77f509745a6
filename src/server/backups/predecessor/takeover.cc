#include "predecessor/takeover.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "predecessor/earlier_database.h"
#include "predecessor/fingerprint.h"
#include "predecessor/folder_owner.h"
#include "predecessor/load_steps.h"
#include "predecessor/marker.h"
#include "predecessor/redis_files.h"
#include "predecessor/saved_position.h"
#include "raft_store/member_directory.h"
#include "raft_store/missing_files.h"
#include "service/errors.h"

namespace beachdb::predecessor {
namespace {

// These two codes would lead to advice about the server's own files.
Error LoadFailure(const Error& cause, const std::string& remedy = "") {
  const Code code = cause.code();
  return {code == Code::kCorruption || code == Code::kNotSupported ? Code::kInvalidArgument : code,
          "cannot load Redis's files: " + cause.message() + remedy};
}

class Takeover {
 public:
  Takeover(service::Service& node, const TakeoverChecks& checks) : node_(node), checks_(checks) {}

  Status Run() {
    RETURN_IF_ERROR(CheckOwner(fs_, settings_));
    RETURN_IF_ERROR(
        steps_.Recover().WithContext("cannot end the interrupted load of Redis's files: "));
    ASSIGN_OR_RETURN(own_, DataDirectory::Read(fs_, directory_));
    const Status examined = Examine();
    if (examined.ok() && is_requested_ && !is_cluster()) {
      RETURN_IF_ERROR(LoadAsRequested());
      return CheckDirectory();
    }
    RETURN_IF_ERROR(CheckDirectory());
    if (own_.has(kPendingLoadName) || (!own_.has_database() && !is_cluster())) {
      RETURN_IF_ERROR(examined);
      return StartWithoutDatabase();
    }
    // A server that does not need the files also starts if it cannot find out which there are.
    if (!examined.ok()) {
      node_.logger.Warning("cannot examine the files of Redis: " + examined.error().message());
      return OkStatus();
    }
    WarnOfOtherNames();
    return is_cluster() ? StartNode() : StartWithDatabase();
  }

 private:
  bool is_cluster() const { return settings_.cluster != service::kClusterOff; }

  Status CheckDirectory() const {
    return checks_.check_directory ? checks_.check_directory() : OkStatus();
  }

  Status Examine() {
    ASSIGN_OR_RETURN(folder_, FindRedisFolder(fs_, settings_));
    ASSIGN_OR_RETURN(marker_, ReadMarker(fs_, settings_, folder_));
    if (folder_.data().empty()) return RemoveNeedlessRequest();
    present_ = FingerprintsOf(fs_, settings_, folder_);
    ASSIGN_OR_RETURN(is_requested_, fs_.Exists(LoadRequestPath(settings_)));
    return OkStatus();
  }

  // Such a request would otherwise act on a later snapshot, and drop the writes after it.
  Status RemoveNeedlessRequest() const {
    return cluster::RemoveMarker(fs_, settings_.snapshot_dir(), LoadRequestName(settings_));
  }

  bool IsUnknown(const std::string& print, const std::set<std::string>& known,
                 bool accepts_skipped) const {
    return !print.empty() && !known.contains(print) &&
           !(accepts_skipped && marker_.skipped.contains(print));
  }

  // Returns the new files. The snapshot also counts if the next start would find it new once the
  // append-only files are gone.
  std::vector<std::string> NewFiles() const {
    const service::AppendOnly mode = AppendOnlyOf(settings_);
    std::vector<std::string> paths;
    if (mode != service::kAppendOnlyNo &&
        IsUnknown(present_.append_only, marker_.append_only, mode == service::kAppendOnlyAuto)) {
      paths = {folder_.aof_folder, folder_.single_aof};
      std::erase(paths, "");
    }
    if ((mode != service::kAppendOnlyYes || present_.append_only.empty() || !paths.empty()) &&
        IsUnknown(present_.snapshot, marker_.snapshots, mode != service::kAppendOnlyNo))
      paths.push_back(folder_.snapshot);
    return paths;
  }

  Status Load(const RedisFiles& files, bool replaces) {
    if (!files.is_append_only && settings_.appendonly == service::kAppendOnlyYes)
      node_.logger.Warning(
          "appendonly is yes, but there are no usable append-only files, so the server loads " +
          folder_.snapshot);
    for (const SkippedData& skipped : files.skipped) node_.logger.Warning(skipped.Describe());
    return steps_.Run(folder_, files, replaces, checks_.should_stop);
  }

  Status CheckArchiveIsUnused() const {
    if (!checks_.check_archive_is_unused) return OkStatus();
    Status checked = checks_.check_archive_is_unused();
    if (checked.ok() || checked.error().code() != Code::kConflict) return checked;
    return service::InvalidArgument(
        "they would start a new database, which cannot continue the archive: give --archive "
        "another prefix");
  }

  Status LoadAsRequested() {
    const bool replaces =
        !own_.has(kPendingLoadName) && std::ranges::any_of(own_.names, IsPartOfDatabase);
    const auto load = [&]() -> Status {
      ASSIGN_OR_RETURN(const RedisFiles files, ChooseFiles(fs_, settings_, folder_));
      if (files.paths.empty()) return service::InvalidArgument(files.skipped.front().Describe());
      RETURN_IF_ERROR(CheckArchiveIsUnused());
      return Load(files, replaces);
    };
    Status done = load();
    if (done.ok()) return done;
    return LoadFailure(done.error(), fmt::format("; to cancel the load, run `rm {}`",
                                                 ShellWord(LoadRequestPath(settings_))));
  }

  // ---- a standalone server without a database ---------------------------------------------------

  Status StartWithoutDatabase() {
    FindOtherAofFolders(fs_, settings_, folder_);
    WarnOfOtherNames();
    if (!own_.has(kPendingLoadName) && folder_.data().empty() && folder_.marker.empty())
      return CheckEmptyStart();
    const Status done = LoadFirst();
    return done.ok() ? done : LoadFailure(done.error());
  }

  Error DatabaseIsMissing(const std::string& evidence) const {
    const std::string offer = OfferOfSnapshot(node_);
    return service::InvalidArgument(fmt::format(
        "{} says that a database has newer data, but {} holds no database: mount the database's "
        "volume, correct dir, or restore a backup{}",
        evidence, directory_, offer.empty() ? "; to start empty, delete the marker" : offer));
  }

  Status LoadFirst() {
    if (!folder_.marker.empty()) return DatabaseIsMissing(folder_.marker);
    ASSIGN_OR_RETURN(const RedisFiles files, ChooseFiles(fs_, settings_, folder_));
    if (own_.has(kPendingLoadName) && (is_cluster() || files.paths.empty())) {
      RETURN_IF_ERROR(steps_.AbandonFirstLoad());
      return service::InvalidArgument(
          fmt::format("a load was interrupted, and only a standalone server with the same files "
                      "and options can repeat it; to start without that data, delete {}",
                      JoinPath(directory_, kPendingLoadName)));
    }
    if (files.paths.empty()) {
      for (const SkippedData& skipped : files.skipped) node_.logger.Warning(skipped.Describe());
      return OkStatus();
    }
    if (files.is_append_only) {
      ASSIGN_OR_RETURN(const bool is_blocked, IsBlocked(fs_, settings_, folder_));
      if (is_blocked)
        return DatabaseIsMissing(JoinPath(folder_.aof_folder, ManifestName(settings_)));
    }
    return Load(files, /*replaces=*/false);
  }

  // ---- a standalone server with a database ------------------------------------------------------

  Status StartWithDatabase() {
    const std::vector<std::string> paths = NewFiles();
    if (paths.empty()) return WarnOfUnusedFiles();
    RETURN_IF_ERROR(steps_.Lock());
    const std::string keep =
        fmt::format("; to keep the database instead, run `{}`", MoveAwayCommand(paths));
    const Result<RedisFiles> files = ChooseFiles(fs_, settings_, folder_);
    if (!files.ok()) {
      const bool has_remedy = files.error().message().ends_with(MoveAwayCommand(paths) + "`");
      return LoadFailure(files.error(), has_remedy ? "" : keep);
    }
    ASSIGN_OR_RETURN(const bool may_replace, MayReplace(*files));
    if (!may_replace) {
      return service::InvalidArgument(fmt::format(
          "this server has neither loaded nor written {}, and its database in {} may have newer "
          "data, so each side may have writes that the other lacks; to load the files and set the "
          "database aside, run `{}`{}",
          paths.front(), directory_, LoadCommand(settings_), keep));
    }
    Status done = CheckArchiveIsUnused();
    if (done.ok()) done = Load(*files, /*replaces=*/true);
    return done.ok() ? done : LoadFailure(done.error(), keep);
  }

  Result<bool> MayReplace(const RedisFiles& files) const {
    ASSIGN_OR_RETURN(const Db db, ReadClosedDatabase(node_, directory_));
    ASSIGN_OR_RETURN(const bool has_keys, cluster::HasUserKeys(db));
    if (!has_keys) return true;
    // A file that the server has left out while it ran is older than the database.
    if (marker_.skipped.contains(files.is_append_only ? present_.append_only : present_.snapshot))
      return false;
    ASSIGN_OR_RETURN(const auto position, ReadSavedPosition(fs_, directory_));
    return position && position->IsCurrentIn(db);
  }

  Status WarnOfUnusedFiles() const {
    const auto warn = [&](const std::string& path, const char* reason, const char* remedy) {
      node_.logger.Warning(SkippedData{path, reason, remedy}.Describe());
    };
    if (IsUnknown(present_.append_only, marker_.append_only, false))
      warn(folder_.aof(), "appendonly is not yes", "with --appendonly yes");
    if (IsUnknown(present_.snapshot, marker_.snapshots, false))
      warn(folder_.snapshot, "it is not read unless appendonly is no", "with --appendonly no");
    if (folder_.data().empty() || folder_.marker.empty() || own_.has(kSavedPositionName))
      return OkStatus();
    ASSIGN_OR_RETURN(const std::string text, fs_.ReadFile(folder_.marker, kMarkerBytesMax));
    if (text.starts_with(MarkerHeading(settings_))) return OkStatus();
    node_.logger.Warning(
        fmt::format("{} was loaded earlier, but {} names another path than {}; check that this "
                    "database has the keys before a snapshot replaces Redis's files",
                    folder_.data(), folder_.marker, directory_));
    return OkStatus();
  }

  // ---- a node of a cluster ----------------------------------------------------------------------

  Status StartNode() const {
    if (!own_.has_database() && !own_.has(kNodeName) && !folder_.marker.empty()) {
      node_.logger.Warning(
          fmt::format("{} names a database with the data of Redis, but this node starts without a "
                      "database, and gets only the data of its cluster",
                      folder_.marker));
    }
    const std::vector<std::string> paths = NewFiles();
    if (paths.empty()) return OkStatus();
    if (!own_.has(kNodeName)) {
      return service::InvalidArgument(fmt::format(
          "{} holds Redis data, which a cluster does not load, so its clients would not find those "
          "keys; on the machine with the newest data, start the server once without the cluster "
          "options, and stop it when it is ready; on any other machine, run `{}`",
          paths.front(), MoveAwayCommand(paths)));
    }
    const std::string text =
        fmt::format("{} holds Redis data, which a cluster does not load by itself; {}",
                    paths.front(), HowToAddKeys());
    if (marker_.saved_at != 0) {
      return service::InvalidArgument(
          fmt::format("{}, under the name that it has after `{}`, which lets this node start", text,
                      MoveAwayCommand(paths)));
    }
    node_.logger.Warning(text);
    return OkStatus();
  }

  std::string HowToAddKeys() const {
    if (folder_.aof().empty() ||
        (!folder_.snapshot.empty() && settings_.appendonly == service::kAppendOnlyNo))
      return fmt::format("to add its keys, run `beach --connect ADDRESS load {}`",
                         folder_.snapshot);
    return fmt::format(
        "to add its keys, run `beachd --dir NEW --cluster off --port 0 --http-port off --redis-dir "
        "{} --appendonly yes --appenddirname {} --appendfilename {}` until it is ready, then "
        "`beach --db NEW export keys.rdb` and `beach --connect ADDRESS load keys.rdb`",
        folder_.directory, settings_.appenddirname, settings_.appendfilename);
  }

  void WarnOfOtherNames() const {
    for (const std::string& path : folder_.others)
      node_.logger.Warning(
          path +
          " may hold Redis data, but a new database loads only the files in dbfilename, "
          "appendfilename and appenddirname; `beach load` adds the keys of an RDB file");
  }

  // Refuses a wrong redis-dir, because the empty database would prevent a later load.
  Status CheckEmptyStart() const {
    const std::string& named = settings_.redis_dir;
    if (named.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(named));
    const bool will_be_created = (directory_ + "/").starts_with(named + "/");
    if (kind != NameKind::kDirectory && kind != NameKind::kLink && !will_be_created) {
      return service::InvalidArgument(
          fmt::format("redis-dir: {} is not a directory: name or mount the directory that holds "
                      "Redis's files, or remove the option to start empty",
                      named));
    }
    node_.logger.Info(named + " holds no data of Redis to load");
    return OkStatus();
  }

  service::Service& node_;
  const TakeoverChecks& checks_;
  const service::Settings& settings_ = node_.settings;
  const std::string& directory_ = settings_.dir;
  FileSystem& fs_ = node_.environment.file_system();
  LoadSteps steps_{node_};
  DataDirectory own_;
  RedisFolder folder_;
  Marker marker_;
  Fingerprints present_;
  bool is_requested_ = false;
};

}  // namespace

Status TakeOverFromRedis(service::Service& node, const TakeoverChecks& checks) {
  return Takeover(node, checks).Run();
}

std::string OfferOfSnapshot(service::Service& node) {
  const Result<RedisFolder> folder = FindRedisFolder(node.environment.file_system(), node.settings);
  if (!folder.ok()) return "";
  const bool reads_logs = AppendOnlyOf(node.settings) != service::kAppendOnlyNo;
  const std::string& path = reads_logs ? folder->data() : folder->snapshot;
  if (path.empty()) return "";
  return fmt::format("; to start from {}, which lacks the writes after the last snapshot, run `{}`",
                     path, LoadCommand(node.settings));
}

}  // namespace beachdb::predecessor
