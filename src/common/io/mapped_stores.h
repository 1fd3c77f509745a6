// Detects file systems on which a store to a mapped file can fail for lack of space.
#pragma once

#include <string>

namespace beachdb {

// Returns whether a store to a mapping of `path` may need new disk space even though the file's
// blocks are allocated. This happens with copy-on-write, as on btrfs, or on XFS after the file has
// been cloned. Only GuardedCopy (io/guarded_copy.h) is safe there. Also returns true for an unknown
// file system.
bool StoresMayNeedRoom(const std::string& path);

}  // namespace beachdb
