// Reads and writes the file NODE, which is one text line with a checksum (format/text_line.h):
//
//   beachdb-node 1 <node> <cluster> <replaces> <diverged: 0 or 1> <unfinished> <checksum>
//
// The version is NodeIdentity::version. From version 2 on, the words "awaits-peers", "damaged",
// "newcomer" and "sharded" may come before the checksum.
// docs/internals/formats/member-directory.md specifies the fields.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/environment.h"
#include "io/file_system.h"
#include "raft_store/member_directory.h"

namespace beachdb::cluster {

// The offline operation that has started to change the directory. A server refuses the directory
// until that operation has been repeated and has finished.
enum class Unfinished : std::uint8_t { kNone, kRecover, kLeave, kRejoin };

struct NodeFile {
  NodeIdentity identity;
  Unfinished unfinished = Unfinished::kNone;
};

// Returns "none", or the name of the operation's `beach cluster` command.
std::string_view UnfinishedName(Unfinished operation);
// Returns the error that tells the operator to repeat the operation.
Error UnfinishedError(const std::string& directory, Unfinished operation);

// Returns nullopt if the directory does not exist or is not a member's.
Result<std::optional<NodeFile>> ReadNodeFile(FileSystem& fs, const std::string& directory);
Status WriteNodeFile(FileSystem& fs, const std::string& directory, const NodeFile& file);
// Allocates the disk space for the next WriteNodeFile.
Status ReserveNodeFile(FileSystem& fs, const std::string& directory);

// Returns a new node ID or cluster ID, which is never 0.
std::uint64_t RandomId(Environment& environment);

}  // namespace beachdb::cluster
