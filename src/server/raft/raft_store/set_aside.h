// The files with which a node sets damaged or unexpected data aside:
//
//   raft/DAMAGED    says why the previous process could not go on
//   old-<node ID>/  holds the database and the log that a rejoin has moved aside
//   old-engine-*/   holds a database that the node does not use, but that may have other keys
//   old-raft-*/     holds a damaged Raft log, of which a recovery has applied the readable entries
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "beachdb/result.h"
#include "io/file_system.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

// A replica that its node has set aside has the name N.old-K in shards/.
inline constexpr std::string_view kOldReplicaInfix = ".old-";

// Stores the beginning of `cause` durably. The note moves aside together with the Raft log.
Status WriteDamageNote(FileSystem& fs, const std::string& directory, std::string_view cause);
// Returns the stored cause, or nullopt if there is no note.
Result<std::optional<std::string>> ReadDamageNote(FileSystem& fs, const std::string& directory);
Status RemoveDamageNote(FileSystem& fs, const std::string& directory);

inline std::string OldCopyName(NodeId node) { return "old-" + IdText(node); }
inline std::string OldLogName(std::uint64_t random) { return "old-raft-" + IdText(random); }
// Returns the total size of the files in all old copies, in bytes.
Result<std::uint64_t> SizeOfOldCopies(FileSystem& fs, const std::string& directory);
// REQUIRES: no rejoin is unfinished, because it would still need its copy.
Status RemoveOldCopies(FileSystem& fs, const std::string& directory);

// A database's folder gets this suffix before its files are removed. For the database in the data
// directory itself, a marker says the same.
inline constexpr std::string_view kRemovingSuffix = ".removing";
inline constexpr std::string_view kTopRemovingName = "engine.removing";
// Returns whether `name` is that marker, or a database's folder with that suffix.
bool IsRemovingName(std::string_view name);

// Returns whether any of these files of a database may hold keys.
bool HasTableOrWal(const std::vector<std::string>& names);
std::string OldEngineName(std::uint64_t random);
// Logs a warning for each database that is set aside in `directory`.
Status WarnOfOldEngines(FileSystem& fs, const std::string& directory, const Logger& logger);

}  // namespace beachdb::cluster
