// Reads and writes the file raft/CLOCK, which is one text line with a checksum
// (format/text_line.h):
//
//   beachdb-clock 1 <milliseconds> <checksum>
//
// The number says how far this machine's system clock was ahead of the cluster's time. With it, a
// restarted node can tell for how long it was down. A node whose clock has always agreed with the
// cluster's time has no such file.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::cluster {

// `directory` is the data directory. ReadClockFile returns 0 if there is no file.
Result<std::int64_t> ReadClockFile(FileSystem& fs, const std::string& directory);
Status WriteClockFile(FileSystem& fs, const std::string& directory, std::int64_t ahead_ms);

}  // namespace beachdb::cluster
