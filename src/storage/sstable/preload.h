// Loads the data blocks of a table into the block cache before any reader has asked for them.
#pragma once

#include <functional>

#include "beachdb/result.h"
#include "sstable/block_loader.h"

namespace beachdb {

// Caches the uncached blocks of a table in order, with a low priority. It stops when a block does
// not fit in the cache's free space, or when `continues` returns false. The statistics count no
// hits or misses. Returns the error of the first block that cannot be read.
Status PreloadBlocks(BlockLoader& blocks, const std::function<bool()>& continues);

}  // namespace beachdb
