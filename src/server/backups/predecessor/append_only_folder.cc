#include "predecessor/append_only_folder.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/parse_number.h"
#include "base/try.h"
#include "predecessor/aof_manifest.h"
#include "raft_store/missing_files.h"
#include "server_base/data_directory.h"

namespace beachdb::predecessor {
namespace {

// Returns the number in a name such as appendonly.aof.7.base.rdb.
std::optional<std::uint32_t> NumberOfLog(std::string_view name, const std::string& appendfilename) {
  if (!name.starts_with(appendfilename + ".")) return std::nullopt;
  name.remove_prefix(appendfilename.size() + 1);
  for (const std::string_view suffix : {".base.rdb", ".base.aof", ".incr.aof"}) {
    if (name.ends_with(suffix))
      return ParseNumber<std::uint32_t>(name.substr(0, name.size() - suffix.size()));
  }
  return std::nullopt;
}

Status WriteCopy(FileSystem& fs, const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const auto source, fs.Open(from, OpenMode::kRead));
  ASSIGN_OR_RETURN(const auto target, fs.Open(to, OpenMode::kCreate));
  std::string buffer(1u << 20, '\0');
  for (std::uint64_t at = 0;; at += buffer.size()) {
    ASSIGN_OR_RETURN(const std::size_t got, source->ReadAt(at, buffer));
    RETURN_IF_ERROR(target->WriteAt(at, std::string_view(buffer).substr(0, got)));
    if (got < buffer.size()) return target->Sync();
    // One sync of the whole file at its end would delay the syncs of the log.
    RETURN_IF_ERROR(target->StartWriteback(at, got));
  }
}

Status CopyOrLeaveNothing(FileSystem& fs, const std::string& from, const std::string& to) {
  Status done = WriteCopy(fs, from, to);
  if (!done.ok()) RETURN_IF_ERROR(RemoveTree(fs, to));
  return done;
}

}  // namespace

Status LinkOrCopy(FileSystem& fs, const std::string& from, const std::string& to) {
  Status done = fs.Link(from, to);
  if (done.ok() || done.error().code() != Code::kNotSupported) return done;
  return CopyOrLeaveNothing(fs, from, to);
}

std::string AppendOnlyFolder::BlockLine() const {
  return std::string(kBlockPrefix) +
         (settings_.cluster == service::kClusterOff
              ? "has newer data than these files. Start BeachDB, run SHUTDOWN SAVE, and then start "
                "Redis. To give up the writes since the last snapshot, delete this line instead.\n"
              : "may have newer data in its cluster. Stop all writers, run SHUTDOWN SAVE on this "
                "node, and delete this line, or this file if it has no other line. Then start "
                "Redis.\n");
}

Status AppendOnlyFolder::WriteManifest(std::string_view text) const {
  RETURN_IF_ERROR(fs_.CreateDirectory(path_));
  RETURN_IF_ERROR(ReplaceFileDurably(fs_, path_, ManifestName(settings_), text));
  // FAILPOINT: append_only_folder_sync
  return SyncStep("append_only_folder_sync",
                  [&] { return fs_.SyncDirectory(settings_.snapshot_dir()); });
}

// A manifest that is already blocked is written again, because a killed process may not have synced
// it.
Status AppendOnlyFolder::Block(const RedisFolder& folder) const {
  std::string text;
  if (!folder.aof_folder.empty()) {
    ASSIGN_OR_RETURN(text, ReadManifest(fs_, settings_, path_));
  } else if (!folder.single_aof.empty()) {
    text = BaseLine(settings_.appendfilename, 1);  // Redis 7 begins its own upgrade in this way.
  }
  return WriteManifest(BlockLine().append(WithoutBlock(text)));
}

Status AppendOnlyFolder::ReplaceWithBase(const std::string& snapshot) const {
  ASSIGN_OR_RETURN(const RedisFolder folder,
                   InspectFolder(fs_, settings_, settings_.snapshot_dir()));
  std::vector<std::string> outdated;
  if (!folder.aof().empty()) {
    if (const auto listed = PathsOfAof(fs_, settings_, folder); listed.ok()) outdated = *listed;
  }
  RETURN_IF_ERROR(fs_.CreateDirectory(path_));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(path_));
  std::uint64_t sequence = 1;
  for (const std::string& name : names) {
    const std::optional<std::uint32_t> number = NumberOfLog(name, settings_.appendfilename);
    if (!number) continue;
    sequence = std::max(sequence, std::uint64_t{*number} + 1);
    outdated.push_back(JoinPath(path_, name));
  }
  const std::string base = fmt::format("{}.{}.base.rdb", settings_.appendfilename, sequence);
  // With a hard link, a `cp` onto dbfilename would also replace the base, below Redis's later log.
  RETURN_IF_ERROR(CopyOrLeaveNothing(fs_, snapshot, JoinPath(path_, base)));
  // FAILPOINT: append_only_base_sync
  RETURN_IF_ERROR(SyncStep("append_only_base_sync", [&] { return fs_.SyncDirectory(path_); }));
  RETURN_IF_ERROR(WriteManifest(BlockLine() + BaseLine(base, sequence)));
  for (const std::string& path : outdated) RETURN_IF_ERROR(RemoveTree(fs_, path));
  return OkStatus();
}

Status AppendOnlyFolder::Unblock() const {
  ASSIGN_OR_RETURN(const std::string text, ReadManifest(fs_, settings_, path_));
  if (!text.starts_with(kBlockPrefix)) return OkStatus();
  // Redis refuses an empty manifest too.
  if (WithoutBlock(text).empty()) return cluster::RemoveMarker(fs_, path_, ManifestName(settings_));
  RETURN_IF_ERROR(WriteManifest(WithoutBlock(text)));
  return ReserveReplacement(fs_, path_, ManifestName(settings_), text.size());
}

}  // namespace beachdb::predecessor
