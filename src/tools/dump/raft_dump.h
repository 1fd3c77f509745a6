// Prints the vote and the Raft log of a cluster member, even damaged ones. It only reads.
//
//   vote      one line for each copy in the vote file
//   file      a log file, followed by its "header"
//   entry     a record, followed by its decoded contents; replaced entries are printed too
//   mark      a mark (raft_store/log_layout.h)
//   invalid   bytes that hold no valid record, as after a torn write or damage
//   problem   a reason why the node cannot use the files
//   log       the entries that the node would recover
//
// After invalid bytes, the dump continues with the next record header of the file.
// Memory: holds the largest entry and the outline of the log.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "format/dump_line.h"
#include "io/file_system.h"

namespace beachdb::tools {

// Dumps a data directory or its folder raft/, and returns the number of problems found. A torn tail
// is not a problem. Returns kInvalidArgument if the directory has neither a log nor a vote.
Result<std::uint64_t> DumpRaftDirectory(FileSystem& fs, const std::string& path,
                                        const DumpSink& out);

}  // namespace beachdb::tools
