#include "tools/beach/database.h"

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "engine/find_database.h"
#include "raft_store/offline_shards.h"
#include "text/encodings.h"
#include "tools/beach/indexes.h"
#include "tools/inspect/closed_database.h"
#include "tools/inspect/recorded_clock.h"

namespace beachdb::tools {
namespace {

using SteadyClock = std::chrono::steady_clock;

// The maximum age of the read-only database handle that a repl session uses until its first write.
// An older handle is reopened, so that the session sees the writes of other processes.
constexpr std::chrono::seconds kViewAge(1);

Options OptionsOf(IfMissing if_missing) {
  Options options;
  options.create_if_missing = if_missing == IfMissing::kCreate;
  options.log = [](LogLevel level, std::string_view line) {
    if (level >= LogLevel::kWarning) Say("beach", "note: " + std::string(line));
  };
  return options;
}

Result<Db> OpenToChange(const Common& common, IfMissing if_missing) {
  RETURN_IF_ERROR(if_missing == IfMissing::kRefuse ? FindDatabase(common.directory)
                                                   : CheckMayBeDirectory(common.directory));
  NoteOtherOwner(common.directory);
  const SteadyClock::time_point end =
      SteadyClock::now() + std::chrono::seconds(std::min<std::uint64_t>(common.wait, 1u << 30));
  std::chrono::milliseconds pause(5);
  for (;;) {
    auto db =
        WithRecordedClock(Db::Open(common.directory, OptionsOf(if_missing)), common.directory);
    if (db.ok() || db.error().code() != Code::kBusy) return db;
    if (SteadyClock::now() >= end) {
      if (IsHeldByServer(db.error())) {
        const std::string& message = db.error().message();
        return Error(Code::kBusy,
                     message.substr(0, message.rfind(": close it")) +
                         ": use --connect HOST:PORT instead of --db while the server runs");
      }
      return Error(
          Code::kBusy,
          db.error().message() + (common.wait == 0 ? "; --wait 10 waits up to ten seconds" : ""));
    }
    std::this_thread::sleep_for(pause);
    pause = std::min(pause * 2, std::chrono::milliseconds(200));
  }
}

Result<Db> OpenView(const Common& common) {
  RETURN_IF_ERROR(FindDatabase(common.directory));
  Options options = OptionsOf(IfMissing::kRefuse);
  if (common.shard != 0) options.log_owner = LogOwner::kCaller;
  return WithRecordedClock(Db::OpenReadOnly(common.directory, options), common.directory);
}

// Returns the directory of the replica that --shard chooses.
Result<std::string> ChosenReplica(const Common& common) {
  FileSystem& fs = PosixFileSystem();
  if (RefuseShardedDirectory(fs, common.directory, LogOwner::kDatabase).ok()) {
    return Error(Code::kInvalidArgument,
                 common.directory + " does not belong to a sharded cluster: remove --shard");
  }
  std::string path = cluster::ReplicaPath(common.directory, common.shard);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (exists) return path;
  return Error(Code::kInvalidArgument,
               fmt::format("{} has no replica of shard {}: name a node's data directory, and a "
                           "shard that beach cluster status lists for that node",
                           common.directory, common.shard));
}

}  // namespace

Status ChooseEngine(Common& common) {
  if (common.remote != nullptr) return common.remote->ChooseShard(common.shard);
  if (common.shard != 0) {
    ASSIGN_OR_RETURN(common.directory, ChosenReplica(common));
    common.kept = nullptr;
  } else if (const Status whole =
                 RefuseShardedDirectory(PosixFileSystem(), common.directory, LogOwner::kDatabase);
             !whole.ok()) {
    return Error(whole.error().code(),
                 whole.error().message() +
                     "; the commands stats, tree, events, why and verify accept --shard N");
  }
  ASSIGN_OR_RETURN(common.directory, DatabasePath(common.directory));
  return OkStatus();
}

void NoteOtherOwner(const std::string& directory) {
  struct stat info {};
  if (::geteuid() != 0 || ::stat(directory.c_str(), &info) != 0 || info.st_uid == 0) return;
  // Through the group, the owner can at least read the new files.
  const passwd* const owner = ::getpwuid(info.st_uid);
  if (::setegid(owner != nullptr ? owner->pw_gid : info.st_gid) != 0)
    Say("beach", "note: cannot use the group of the owner of " + directory);
  Say("beach",
      fmt::format(
          "note: {0} belongs to user {1}, who may be unable to open the files that root creates in "
          "it: run beach as that user, and repair the files with `chown -R {1} {0}`",
          directory, info.st_uid));
}

bool IsHeldByServer(const Error& error) {
  return error.code() == Code::kBusy && error.message().find(" (beachd) on ") != std::string::npos;
}

Result<DatabaseUse> OpenDatabase(const Common& common, IfMissing if_missing) {
  if (common.read_only) {
    return Error(Code::kInvalidArgument,
                 "this command changes the database: remove --read-only to run it");
  }
  if (common.remote != nullptr) return DatabaseUse(common.remote);
  KeptDatabase* kept = common.kept;
  if (kept != nullptr && kept->db) return DatabaseUse(&*kept->db);
  if (kept != nullptr) kept->view.reset();
  ASSIGN_OR_RETURN(Db db, OpenToChange(common, if_missing));
  if (kept == nullptr) return DatabaseUse(std::move(db));
  kept->db.emplace(std::move(db));
  return DatabaseUse(&*kept->db);
}

Result<DatabaseUse> OpenToChangeKeys(const Common& common, IfMissing if_missing) {
  ASSIGN_OR_RETURN(DatabaseUse db, OpenDatabase(common, if_missing));
  if (common.remote == nullptr) RETURN_IF_ERROR(RestartIndexes(db.local()));
  return db;
}

Result<DatabaseUse> OpenToRead(const Common& common) {
  if (common.remote != nullptr) return DatabaseUse(common.remote);
  KeptDatabase* kept = common.kept;
  if (kept != nullptr && kept->db) return DatabaseUse(&*kept->db);
  if (kept != nullptr && kept->view && SteadyClock::now() - kept->viewed < kViewAge) {
    return DatabaseUse(&*kept->view);
  }
  if (kept != nullptr) kept->view.reset();
  const SteadyClock::time_point before = SteadyClock::now();
  ASSIGN_OR_RETURN(Db db, OpenView(common));
  if (kept == nullptr) return DatabaseUse(std::move(db));
  kept->view.emplace(std::move(db));
  kept->viewed = before;
  return DatabaseUse(&*kept->view);
}

Result<std::string> ArgumentBytes(const Common& common, const std::string& text) {
  if (!common.hex) return text;
  std::optional<std::string> bytes = HexDecode(text);
  if (!bytes) {
    return Error(Code::kInvalidArgument,
                 fmt::format("--hex requires pairs of hex digits, found '{}'", EscapeBytes(text)));
  }
  return std::move(*bytes);
}

}  // namespace beachdb::tools
