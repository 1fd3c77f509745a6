// What a store into a mapped file may meet.
#pragma once

#include <string>

namespace beachdb {

// Whether it may find no room, although the file has had its blocks all along: where a file system
// copies them on write (btrfs; XFS, once somebody has cloned the file). Then only a guarded copy is
// safe (io/guarded_copy.h). True as well of a file system that is not known.
bool StoresMayNeedRoom(const std::string& path);

}  // namespace beachdb
