#include "sstable/preload.h"

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "sstable/block_scanner.h"
#include "sstable/data_block.h"

namespace beachdb {

Status PreloadBlocks(BlockLoader& blocks, const std::function<bool()>& continues) {
  BlockScanner scanner(blocks, ScanKind::kCompact);
  for (std::uint32_t i = 0; i < blocks.size() && continues(); ++i) {
    ASSIGN_OR_RETURN(const DataBlock read, scanner.Fetch(i, ScanStep::kForward));
    if (scanner.from_cache()) continue;
    const std::string_view last = read.At(read.size() - 1).value;
    const auto size = static_cast<std::size_t>(last.data() + last.size() - read.base());
    // The factor allows for the block's header and for the rounding of its allocation.
    if (!blocks.cache().HasRoomFor(2 * (sizeof(CachedBlock) + size + kBlockSlack))) break;
    BlockRef copy = BlockCache::Allocate(size + kBlockSlack);
    std::memcpy(copy.block()->mutable_data(), read.base(), size);
    blocks.Warm(i, std::move(copy));
  }
  return OkStatus();
}

}  // namespace beachdb
