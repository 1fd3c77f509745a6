// Restores the records of a replica's Raft log from the node log of an earlier process (see
// node_log.h). docs/internals/formats/raft-log.md specifies the format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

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

// The offset up to which a replica's file has been written.
struct FileEnd {
  std::uint64_t file_salt = 0;
  std::uint64_t offset = 0;

  static void Fields(auto& self, auto& visit) { visit(self.file_salt, self.offset); }
};

// A list of FileEnds is stored as a SharedWrite of this shard, which no replica has.
inline constexpr std::uint32_t kFileEndsShard = 0;
// Returns the payload of the entry.
std::string EncodeFileEnds(const std::vector<FileEnd>& ends);

// `folder` holds the directories of the replicas.
std::string NodeLogPath(const std::string& folder, std::uint64_t id);

struct NodeLogUse {
  Status harmless_damage = {};  // The node log is damaged, but the file is known to be complete.
};

// Completes the newest file of the Raft log in `directory`, if that needs a node log. After its
// next sync, the file no longer needs the node log. Returns kCorruption, and leaves the name in
// place, if the node log is so damaged or incomplete that the file may lack a durable record.
Result<NodeLogUse> RestoreFromNodeLog(FileSystem& fs, const std::string& directory);

// Removes all node logs but that with `id` and those that a set-aside replica needs.
// REQUIRES: this process has opened every replica.
Status RemoveOtherNodeLogs(FileSystem& fs, const std::string& folder, std::uint64_t id);

}  // namespace beachdb::cluster
