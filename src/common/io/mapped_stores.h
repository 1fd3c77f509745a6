// Detects file systems on which writing to a file through a memory mapping can fail because the
// disk is full.
#pragma once

#include <string>

namespace beachdb {

// Returns true if writing through a memory mapping of `path` may need new disk space even though
// the file's blocks are allocated. This happens with copy-on-write, as on btrfs, or on XFS after
// the file has been cloned. A full disk then raises SIGBUS, so the caller must write with
// GuardedCopy (io/guarded_copy.h). To be safe, the function also returns true for an unknown file
// system.
bool StoresMayNeedRoom(const std::string& path);

}  // namespace beachdb
