// The files with which a node sets its damaged data aside by itself:
//
//   raft/DAMAGED    says why the previous process could not go on
//   old-<node ID>/  holds the database and the log that a rejoin has moved aside
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

// Stores the beginning of `cause` durably. The note moves aside together with the Raft log.
Status WriteDamageNote(FileSystem& fs, const std::string& directory, std::string_view cause);
// Returns the stored cause, or nullopt if there is no note.
Result<std::optional<std::string>> ReadDamageNote(FileSystem& fs, const std::string& directory);
Status RemoveDamageNote(FileSystem& fs, const std::string& directory);

inline std::string OldCopyName(NodeId node) { return "old-" + IdText(node); }
// Returns the total size of the files in all old copies, in bytes.
Result<std::uint64_t> SizeOfOldCopies(FileSystem& fs, const std::string& directory);
// REQUIRES: no rejoin is unfinished, because it would still need its copy.
Status RemoveOldCopies(FileSystem& fs, const std::string& directory);

}  // namespace beachdb::cluster
