// The file TIMELINE in the data directory of a standalone server, which names the timeline that the
// server continues. docs/internals/formats/timeline.md specifies it.
//
//   beachdb-timeline 1 <timeline> <UUID> <inode of the directory> <inode of IDENTITY> <CRC-32C>\n
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::archive {

// Describes the only directory in which a file TIMELINE is valid. The root of every volume may have
// the same inode, so that of IDENTITY counts too.
struct TimelineHome {
  std::string directory;
  std::string database;  // the UUID
  std::uint64_t directory_inode = 0;
  std::uint64_t identity_inode = 0;
};

// Returns the timeline, or nullopt if the file is missing, is damaged or belongs to another home.
Result<std::optional<std::uint64_t>> ReadTimelineFile(FileSystem& fs, const TimelineHome& home);
// Creates or replaces the file durably. Returns kInvalidArgument if an unrelated file has its name.
Status WriteTimelineFile(FileSystem& fs, const TimelineHome& home, std::uint64_t timeline);

Result<bool> HasTimelineFile(FileSystem& fs, const std::string& directory);
// REQUIRES: HasTimelineFile has returned true.
Status RemoveTimelineFile(FileSystem& fs, const std::string& directory);

}  // namespace beachdb::archive
