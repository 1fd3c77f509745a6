// The names, the identity and the error messages that the files in raft/ share.
//
//   000007.raft    a file of the log
//   000003.spare   a file that waits to be reused; its contents have no meaning
//   VOTE           the term and the vote
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

inline constexpr std::string_view kRaftLogSuffix = ".raft";
inline constexpr std::string_view kRaftSpareSuffix = ".spare";
inline constexpr std::string_view kNodeLogPrefix = "log-";  // of a node log's folder in shards/

// Returns the directory that contains `path`.
std::string DirectoryAbove(std::string_view path);

std::string RaftFilePath(const std::string& directory, std::uint64_t number,
                         std::string_view suffix = kRaftLogSuffix);
inline std::string VoteFilePath(const std::string& directory) { return directory + "/VOTE"; }

// Returns the numbers of the files that have the suffix, in ascending order.
Result<std::vector<std::uint64_t>> ListRaftFiles(FileSystem& fs, const std::string& directory,
                                                 std::string_view suffix = kRaftLogSuffix);

// Creates the directory if it is missing, and makes its name durable.
Status CreateRaftDirectory(FileSystem& fs, const std::string& directory);

// A group takes the place of the database identity in the common file header.
DatabaseId GroupIdentity(GroupId group);
GroupId GroupOfIdentity(const DatabaseId& identity);

// Returns kCorruption, naming both groups, unless they are equal.
Status CheckFileGroup(GroupId found, GroupId want);

// Returns `cause` with the file, the offset and the remedy added to its message. A file of a node
// log gets no remedy, because that depends on the replica that needs it.
Error RaftFileError(const std::string& path, std::uint64_t offset, const Error& cause);
// Returns kCorruption with the same additions.
Error RaftFileDamage(const std::string& path, std::uint64_t offset, std::string cause);

}  // namespace beachdb::cluster
