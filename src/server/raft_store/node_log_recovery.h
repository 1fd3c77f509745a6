// Restores the records of a replica's Raft log from the node log of an earlier process (see
// node_log.h). docs/internals/formats/raft-log.md specifies the format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "raft_store/log_layout.h"

namespace beachdb::cluster {

// A node log has the format of a Raft log, with this group.
inline constexpr std::uint32_t kNodeLogGroup = 0;

// The payload of each entry of a node log.
struct SharedWrite {
  std::uint32_t shard = 0;
  std::uint64_t file_salt = 0;  // identifies the file (see RaftFileHeader)
  std::uint64_t offset = 0;
  std::string_view bytes = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.shard, self.file_salt, self.offset, self.bytes);
  }
};

// `folder` holds the directories of the replicas.
std::string NodeLogPath(const std::string& folder, std::uint64_t id);

// Makes a log file name the node log on which it depends, or none if `id` is 0. Does not sync.
Status WriteNodeLogMark(File& file, const RaftFileHeader& header, std::uint64_t id);

// Completes the newest file of the Raft log in `directory`, if that names a node log. After its
// next sync, the file no longer needs the node log. Returns kCorruption, and leaves the name in
// place, if the node log is missing or damaged.
Status RestoreFromNodeLog(FileSystem& fs, const std::string& directory);

// Removes all node logs but that with `id` and those that a set-aside replica needs.
// REQUIRES: this process has opened every replica.
Status RemoveOtherNodeLogs(FileSystem& fs, const std::string& folder, std::uint64_t id);

}  // namespace beachdb::cluster
