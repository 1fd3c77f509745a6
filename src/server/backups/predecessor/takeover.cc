#include "predecessor/takeover.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "archive/restore/restore_target.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "predecessor/redis_files.h"
#include "predecessor/replay.h"
#include "raft_store/missing_files.h"
#include "server_base/data_directory.h"
#include "service/errors.h"

namespace beachdb::predecessor {
namespace {

constexpr std::string_view kPendingLoadName = "REDIS-LOAD";
constexpr std::uint64_t kMarkerBytesMax = 4u << 20;

// Returns the line with which the marker records that the load has not read `path`.
std::string SkippedLine(const std::string& path) {
  return fmt::format("# Not loaded: {}\n",
                     EscapeBytes(path.substr(path.rfind('/') + 1), path.size()));
}

class Takeover {
 public:
  explicit Takeover(service::Service& node) : node_(node) {}

  Status Run(const std::function<bool()>& should_stop) {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, OwnNames());
    const auto has = [&](std::string_view name) { return std::ranges::count(names, name) > 0; };
    const bool has_database = has(kCurrentName) || has(kEngineName);
    if (!has(kPendingLoadName) && (has_database || is_cluster())) {
      // A server that does not need the files also starts if it cannot read them.
      if (const Status warned = WarnOfUnusedFiles(has_database || has(kNodeName)); !warned.ok())
        node_.logger.Warning("cannot examine the files of Redis: " + warned.error().message());
      return OkStatus();
    }
    ASSIGN_OR_RETURN(folder_, FindRedisFolder(fs_, settings_));
    if (has_database) return LeaveMarker();
    FindOtherAofFolders(fs_, settings_, folder_);
    WarnOfOtherNames();
    if (!has(kPendingLoadName) && folder_.data().empty() && folder_.marker.empty())
      return CheckEmptyStart();
    Status done = LoadOrRefuse(should_stop);
    if (done.ok()) return done;
    // These two codes would lead to advice about the server's own files.
    const Code code = done.error().code();
    return Error(
        code == Code::kCorruption || code == Code::kNotSupported ? Code::kInvalidArgument : code,
        "cannot load Redis's files: " + done.error().message());
  }

 private:
  bool is_cluster() const { return settings_.cluster != service::kClusterOff; }

  Error AlreadyLoaded(const std::string& marker) const {
    return service::InvalidArgument(
        fmt::format("{} says that a server has already loaded them, but {} holds no database: "
                    "mount the database's volume, correct dir, or restore a backup. To give up "
                    "all writes since that load, delete the marker",
                    marker, directory_));
  }

  Status LoadOrRefuse(const std::function<bool()>& should_stop) const {
    if (!folder_.marker.empty()) return AlreadyLoaded(folder_.marker);
    return is_cluster() || folder_.data().empty() ? RefuseUnfinishedLoad() : Load(should_stop);
  }

  Result<std::vector<std::string>> OwnNames() const {
    ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(directory_));
    if (kind != NameKind::kDirectory && kind != NameKind::kLink) return std::vector<std::string>();
    return fs_.List(directory_);
  }

  // Locks the directory, and checks that all files of the engine in it are those of a load.
  Status Claim(archive::RestoreTarget& target) const {
    RETURN_IF_ERROR(target.Lock());
    ASSIGN_OR_RETURN(const std::vector<std::string> names, OwnNames());
    const auto has = [&](std::string_view name) { return std::ranges::count(names, name) > 0; };
    if (has(kPendingLoadName) && has(kRestoringName) && !has(kCurrentName)) return OkStatus();
    const auto remains = std::ranges::find_if(names, archive::IsFileOfRestore);
    if (remains == names.end()) return OkStatus();
    return service::InvalidArgument(
        fmt::format("{} belongs to a database or an unfinished restore, which may be newer: "
                    "complete that, or name an empty directory with --dir",
                    JoinPath(directory_, *remains)));
  }

  Status RefuseUnfinishedLoad() const {
    archive::RestoreTarget target(fs_, directory_);
    RETURN_IF_ERROR(Claim(target));
    RETURN_IF_ERROR(target.Abandon());
    return service::InvalidArgument(
        fmt::format("a load was interrupted, and only a standalone server with the same files and "
                    "options can repeat it; to start without that data, delete {}",
                    JoinPath(directory_, kPendingLoadName)));
  }

  std::string MarkerHeading() const {
    return fmt::format(
        "# beachd has loaded Redis's data into {}, and does not update the files below.\n",
        directory_);
  }

  Result<std::string> MarkerText() const {
    ASSIGN_OR_RETURN(const RedisFolder now, InspectFolder(fs_, settings_, folder_.directory));
    if (!now.marker.empty()) return AlreadyLoaded(now.marker);  // Another server was faster.
    ASSIGN_OR_RETURN(const std::vector<std::string> lines, Fingerprints(fs_, now));
    std::string text =
        MarkerHeading() +
        "# While this marker exists, beachd refuses to start without its database.\n";
    for (const std::string& line : lines) text += line;
    return text;
  }

  Status Load(const std::function<bool()>& should_stop) const {
    ASSIGN_OR_RETURN(const std::string marker, MarkerText());
    ASSIGN_OR_RETURN(const RedisFiles files, ChooseFiles(fs_, settings_, folder_));
    if (!files.is_append_only && settings_.appendonly == service::kAppendOnlyYes)
      node_.logger.Warning(
          "appendonly is yes, but there are no append-only files, so the server loads " +
          folder_.snapshot);
    for (const SkippedData& skipped : files.skipped) {
      node_.logger.Warning(fmt::format("{}; if it has the newer data, {} {}", skipped.Describe(),
                                       HowToLoadAgain(), skipped.remedy));
    }
    archive::RestoreTarget target(fs_, directory_);
    RETURN_IF_ERROR(Claim(target));
    if (Status built = Build(target, files, marker, should_stop); !built.ok()) {
      if (const Status removed = RemoveTraces(target); !removed.ok())
        node_.logger.Warning("the next start removes the rest of the load: " +
                             removed.error().message());
      return built;
    }
    RETURN_IF_ERROR(target.Publish());
    return LeaveMarker();
  }

  Status Build(archive::RestoreTarget& target, const RedisFiles& files, const std::string& marker,
               const std::function<bool()>& should_stop) const {
    std::string text = marker;
    for (const SkippedData& skipped : files.skipped) text += SkippedLine(skipped.path);
    RETURN_IF_ERROR(ReplaceFileDurably(fs_, directory_, kPendingLoadName, text));
    RETURN_IF_ERROR(target.BeginLocked(/*kept=*/""));
    RETURN_IF_ERROR(ReserveReplacement(fs_, folder_.directory, kLoadedName, text.size())
                        .WithContext("the server must be able to write a marker beside them: "));
    Status built = BuildDatabase(node_, files, target.work(), should_stop);
    ASSIGN_OR_RETURN(const std::string marker_now, MarkerText());
    if (marker_now == marker) return built;
    return service::InvalidArgument(
        fmt::format("the files in {} have changed during the load: stop Redis first, or copy it "
                    "while it runs with `beach follow`",
                    folder_.directory));
  }

  Status RemoveTraces(archive::RestoreTarget& target) const {
    RETURN_IF_ERROR(target.Abandon());
    RETURN_IF_ERROR(RemoveTree(fs_, JoinPath(folder_.directory, kLoadedName) + ".new"));
    return cluster::RemoveMarker(fs_, directory_, kPendingLoadName);
  }

  Status LeaveMarker() const {
    RETURN_IF_ERROR(
        fs_.SyncDirectory(directory_));  // A killed process may not have synced CURRENT.
    ASSIGN_OR_RETURN(const std::string text,
                     fs_.ReadFile(JoinPath(directory_, kPendingLoadName), kMarkerBytesMax));
    RETURN_IF_ERROR(ReplaceFileDurably(fs_, folder_.directory, kLoadedName, text));
    RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, kPendingLoadName));
    node_.logger.Info(fmt::format(
        "loaded Redis's data into {}; its files in {} are unchanged, and will not get new writes",
        directory_, folder_.directory));
    return OkStatus();
  }

  Status WarnOfUnusedFiles(bool has_data) {
    ASSIGN_OR_RETURN(folder_, FindRedisFolder(fs_, settings_));
    WarnOfOtherNames();
    if (!has_data && !folder_.marker.empty()) {
      node_.logger.Warning(
          fmt::format("{} names a database with the data of Redis, but this node starts without a "
                      "database, and gets only the data of its cluster",
                      folder_.marker));
      return OkStatus();
    }
    if (folder_.data().empty()) return OkStatus();
    if (folder_.marker.empty()) {
      node_.logger.Warning(
          fmt::format("{} holds Redis data, which {} does not load by itself; {}", folder_.data(),
                      is_cluster() ? "a cluster" : "an existing database", HowToAddKeys()));
      return OkStatus();
    }
    ASSIGN_OR_RETURN(const std::string text, fs_.ReadFile(folder_.marker, kMarkerBytesMax));
    ASSIGN_OR_RETURN(const std::vector<std::string> lines, Fingerprints(fs_, folder_));
    const auto is_listed = [&](const std::string& line) {
      return text.find(line) != std::string::npos;
    };
    std::vector<std::string> skipped = {folder_.aof_folder, folder_.single_aof, folder_.snapshot};
    std::erase_if(skipped, [&](const std::string& path) { return !is_listed(SkippedLine(path)); });
    if (!std::ranges::all_of(lines, is_listed)) {
      node_.logger.Warning(fmt::format(
          "Redis's files, such as {}, have changed since they were loaded, and this server "
          "does not have those changes; if Redis has the newer data, {}",
          folder_.data(), HowToLoadAgain()));
    } else if (!skipped.empty() && text.starts_with(MarkerHeading())) {
      node_.logger.Warning(fmt::format(
          "Redis's files lack all writes since their load, which left out {}; check that this "
          "database has the keys before you remove them",
          fmt::join(skipped, " and ")));
    } else if (text.starts_with(MarkerHeading())) {
      node_.logger.Warning(folder_.data() +
                           " was loaded earlier, and lacks all later writes; remove Redis's files "
                           "once you no longer need them");
    } else {
      node_.logger.Warning(
          fmt::format("{} was loaded earlier, but {} names another path than {}; check that this "
                      "database has the keys before you remove Redis's files",
                      folder_.data(), folder_.marker, directory_));
    }
    return OkStatus();
  }

  std::string HowToLoadAgain() const {
    const std::string& outer = folder_.directory;
    const std::string prefix = outer.ends_with('/') ? outer : outer + "/";
    // A start without --dir would find a subfolder again, and serve its outdated data.
    const bool is_subfolder = directory_.starts_with(prefix) && directory_ != prefix;
    return fmt::format(
        "stop the server, delete {}, {}", JoinPath(outer, kLoadedName),
        is_subfolder
            ? fmt::format("move {} away, and start again", directory_)
            : fmt::format("and from then on start with --redis-dir {} and a new folder as --dir",
                          outer));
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
  const service::Settings& settings_ = node_.settings;
  const std::string& directory_ = settings_.dir;
  FileSystem& fs_ = node_.environment.file_system();
  RedisFolder folder_;
};

}  // namespace

Status TakeOverFromRedis(service::Service& node, const std::function<bool()>& should_stop) {
  return Takeover(node).Run(should_stop);
}

}  // namespace beachdb::predecessor
