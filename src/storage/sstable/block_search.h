// Finds the end of a table's block without using the table's index. Every block ends with a trailer
// that contains its checksum. The search therefore looks for the first trailer whose checksum
// matches the bytes from the start of the block up to that trailer.
//
// Thread safety: not thread-safe.
// Memory: reads a window of about `window_max` bytes at most. A larger block is not found.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "sstable/table_format.h"

namespace beachdb {

inline constexpr std::uint64_t kBlockSearchWindow = 8u << 20;  // bytes

struct FoundBlock {
  BlockHandle handle;  // handle.size is 0 if the search found no block
  BlockType type = BlockType::kData;
};

// Returns the block that begins at `offset` in a file of `file_size` bytes. `seed` is the file's
// IdentityChecksum. `buffer` is scratch space that successive calls can reuse.
Result<FoundBlock> SearchBlock(File& file, std::uint64_t file_size, std::uint32_t seed,
                               std::uint64_t offset, std::string& buffer,
                               std::uint64_t window_max = kBlockSearchWindow);

// Returns whether the kBlockTrailerSize bytes at `p` look like a block trailer, ignoring the
// checksum. Random bytes pass this test a few times in a billion.
bool MayBeBlockTrailer(const char* p);

}  // namespace beachdb
