// The operations on a data directory that the server and the offline tools share.
// docs/internals/formats/member-directory.md specifies the files.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

inline constexpr std::string_view kMemberLockName = "NODE.lock";
inline constexpr std::string_view kFetchFolder = "snapshot-fetch";
inline constexpr std::string_view kSendFolderPrefix = "snapshot-send-";

// Replaces the file `name` in `directory` atomically and durably.
Status ReplaceFileDurably(FileSystem& fs, const std::string& directory, std::string_view name,
                          std::string_view contents);
// Allocates the disk space for the next ReplaceFileDurably of that file, with up to `bytes` bytes.
Status ReserveReplacement(FileSystem& fs, const std::string& directory, std::string_view name,
                          std::uint64_t bytes);

// Returns the directory of the current database, which is `directory` unless ENGINE names another.
Result<std::string> EnginePath(FileSystem& fs, const std::string& directory);

// Returns whether the directory holds the file NODE of a cluster member.
Result<bool> IsMemberDirectory(FileSystem& fs, const std::string& directory);

// Takes the lock that excludes other servers and the offline tools from a member's directory. The
// lock of the database is not enough, because a snapshot replaces the database. The call also makes
// the names in the directory durable, in case the previous holder died before it had synced them.
Result<std::unique_ptr<FileLock>> LockMemberDirectory(FileSystem& fs, const std::string& directory);

// Replaces the file LOCK with a subdirectory, so that builds that do not know NODE cannot open the
// directory for writing. REQUIRES: the caller holds the lock above, and has no database open.
Status ExcludeOlderBuilds(FileSystem& fs, const std::string& directory);

// Removes a file, or a directory with everything in it. Succeeds if `path` does not exist.
Status RemoveTree(FileSystem& fs, const std::string& path);

// Returns the free space below which a server must drop a checkpoint, which keeps replaced tables
// on the disk. That is half of `free_bytes` at the checkpoint's creation, but at most 4 GiB.
std::uint64_t FreeBytesMinForCheckpoint(std::uint64_t free_bytes);

// Returns whether `name` is that of a file of the storage engine, other than LOCK.
bool IsEngineFile(std::string_view name);

// Removes the files of the closed database in `directory`, and leaves all other files.
Status RemoveEngineFiles(FileSystem& fs, const std::string& directory);

}  // namespace beachdb
