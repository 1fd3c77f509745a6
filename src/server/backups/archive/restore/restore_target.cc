#include "archive/restore/restore_target.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {
namespace {

std::string ParentOfPath(const std::string& path) {
  const std::size_t end = path.find_last_not_of('/');
  if (end == std::string::npos) return path;
  const std::size_t slash = path.rfind('/', end);
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

bool IsLeftByRestore(const std::string& name) {
  // The restore of a sharded cluster adds the replicas and the file NODE.
  if (name == kRestoredFolder || name == kNodeName || name == std::string(kNodeName) + ".new")
    return true;
  return name == RestoreTarget::kWorkName || (IsEngineFile(name) && name != kRestoringName);
}

// Returns whether a file of a closed database holds a part of its state.
bool HoldsDatabaseState(const std::string& name) {
  const std::optional<ParsedName> file = ParseFileName(name);
  return file && file->type != FileType::kLock && file->type != FileType::kEvents &&
         file->type != FileType::kReserve && file->type != FileType::kTemporary;
}

// Orders a change of the marker and the changes of the files that it covers.
Status SyncRestoreMarker(FileSystem& fs, const std::string& directory) {
  // FAILPOINT: archive_restore_marker_sync
  return SyncStep("archive_restore_marker_sync", [&] { return fs.SyncDirectory(directory); });
}

}  // namespace

bool IsFileOfRestore(const std::string& name) {
  return name == kRestoringName || IsLeftByRestore(name);
}

RestoreTarget::~RestoreTarget() {
  // The restore has already failed with its own error, and the next one removes what remains.
  if (is_unfinished_) static_cast<void>(Clear());
}

std::string RestoreTarget::PathOf(std::string_view name) const {
  return JoinPath(directory_, name);
}

Status RestoreTarget::CheckUnused() const {
  ASSIGN_OR_RETURN(const bool exists, fs_.Exists(directory_));
  if (!exists) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(directory_));
  const auto has = [&](std::string_view name) {
    return std::find(names.begin(), names.end(), name) != names.end();
  };
  const bool has_marker = has(kRestoringName);
  if (has(kCurrentName)) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("{} already holds {}: name a directory that is empty or does not exist",
                    directory_, has_marker ? "a completed restore" : "a database"));
  }
  for (const std::string& name : names) {
    if (name == "lost+found" || name == kLockName || name == kRestoringName) continue;
    if (has_marker && IsLeftByRestore(name)) continue;
    return Error(
        Code::kInvalidArgument,
        fmt::format("{} is not empty ({}): name a directory that is empty or does not exist",
                    directory_, name));
  }
  return OkStatus();
}

Status RestoreTarget::MakeDirectory() const {
  std::vector<std::pair<std::string, bool>> parents;  // each with whether it gets a new entry
  for (std::string path = directory_; path != ParentOfPath(path); path = ParentOfPath(path)) {
    ASSIGN_OR_RETURN(const bool exists, fs_.Exists(path));
    parents.emplace_back(ParentOfPath(path), !exists);
  }
  RETURN_IF_ERROR(fs_.CreateDirectory(directory_));
  for (const std::pair<std::string, bool>& parent : parents) {
    // FAILPOINT: archive_restore_parent_sync
    const Status synced =
        SyncStep("archive_restore_parent_sync", [&] { return fs_.SyncDirectory(parent.first); });
    // An unchanged parent may belong to another user. It is synced only in case an earlier attempt
    // was killed before its own sync.
    if (!synced.ok() && parent.second) return synced;
  }
  return OkStatus();
}

Status RestoreTarget::Clear() const {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(directory_));
  for (const std::string& name : names) {
    if (IsLeftByRestore(name) && name != kept_) RETURN_IF_ERROR(RemoveTree(fs_, PathOf(name)));
  }
  return OkStatus();
}

Status RestoreTarget::Begin(std::string_view kept) {
  if (directory_.empty()) return Error(Code::kInvalidArgument, "the directory's name is empty");
  // The first check keeps the lock file out of other directories. The second one is not outdated.
  RETURN_IF_ERROR(CheckUnused());
  RETURN_IF_ERROR(Lock());
  RETURN_IF_ERROR(CheckUnused());
  return BeginLocked(kept);
}

Status RestoreTarget::Lock() {
  RETURN_IF_ERROR(MakeDirectory());
  ASSIGN_OR_RETURN(lock_, fs_.Lock(PathOf(kLockName)));
  return OkStatus();
}

Status RestoreTarget::BeginLocked(std::string_view kept) {
  kept_ = kept;
  is_unfinished_ = true;
  ASSIGN_OR_RETURN(const bool has_marker, fs_.Exists(PathOf(kRestoringName)));
  if (!has_marker) RETURN_IF_ERROR(fs_.Open(PathOf(kRestoringName), OpenMode::kCreate));
  RETURN_IF_ERROR(SyncRestoreMarker(fs_, directory_));
  RETURN_IF_ERROR(Clear());
  return fs_.CreateDirectory(work());
}

Status RestoreTarget::Abandon() {
  kept_.clear();
  RETURN_IF_ERROR(Clear());
  RETURN_IF_ERROR(SyncRestoreMarker(fs_, directory_));
  RETURN_IF_ERROR(RemoveTree(fs_, PathOf(kRestoringName)));
  return SyncRestoreMarker(fs_, directory_);
}

Status RestoreTarget::CheckSpace(std::uint64_t bytes) const {
  ASSIGN_OR_RETURN(const std::uint64_t free_bytes, fs_.FreeSpace(directory_));
  if (free_bytes < bytes) {
    return Error(Code::kNoSpace,
                 fmt::format("{} has {} of free space, but the restore needs at least {}",
                             directory_, FormatBytes(free_bytes), FormatBytes(bytes)));
  }
  return OkStatus();
}

Error RestoreTarget::Fail(Error error) {
  if (error.code() == Code::kNoSpace) kept_.clear();
  return error;
}

Status RestoreTarget::Reopen() const {
  RETURN_IF_ERROR(fs_.CreateDirectory(work()));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(directory_));
  for (const std::string& name : names) {
    if (name == kWorkName) continue;
    const std::optional<ParsedName> file = ParseFileName(name);
    if (file && file->type == FileType::kTable) {
      RETURN_IF_ERROR(RemoveTree(fs_, JoinPath(work(), name)));
      RETURN_IF_ERROR(LinkOrMove(PathOf(name), JoinPath(work(), name)));
    }
    RETURN_IF_ERROR(RemoveTree(fs_, PathOf(name)));
  }
  RETURN_IF_ERROR(fs_.Open(PathOf(kRestoringName), OpenMode::kCreate));
  return OkStatus();
}

Status RestoreTarget::LinkOrMove(const std::string& from, const std::string& to) const {
  // FAILPOINT: archive_restore_link
  return Step("archive_restore_link", [&] {
    // A rename between two directories need not be atomic in a power cut, so a link is preferred.
    const Status linked = fs_.Link(from, to);
    return linked.ok() || linked.error().code() != Code::kNotSupported ? linked
                                                                       : fs_.Rename(from, to);
  });
}

Status RestoreTarget::Publish() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(work()));
  for (const std::string& name : names) {
    if (!HoldsDatabaseState(name)) continue;
    RETURN_IF_ERROR(
        LinkOrMove(JoinPath(work(), name),
                   PathOf(name == kCurrentName ? kNextCurrentName : std::string_view(name))));
  }
  RETURN_IF_ERROR(RemoveTree(fs_, work()));
  // FAILPOINT: archive_restore_link_sync
  RETURN_IF_ERROR(
      SyncStep("archive_restore_link_sync", [&] { return fs_.SyncDirectory(directory_); }));
  // CURRENT may exist even if the rename fails, and it must never refer to removed files.
  is_unfinished_ = false;
  // FAILPOINT: archive_restore_rename
  RETURN_IF_ERROR(Step("archive_restore_rename",
                       [&] { return fs_.Rename(PathOf(kNextCurrentName), PathOf(kCurrentName)); }));
  // FAILPOINT: archive_restore_rename_sync
  RETURN_IF_ERROR(
      SyncStep("archive_restore_rename_sync", [&] { return fs_.SyncDirectory(directory_); }));
  return RemoveTree(fs_, PathOf(kRestoringName));
}

}  // namespace beachdb::archive
