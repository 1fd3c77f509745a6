// Compresses and decompresses whole blocks with LZ4 or Zstandard.
//
// Thread safety: a BlockCompressor is not thread-safe. Any thread may call UncompressBlock.
// Errors: malformed input returns kCorruption and never causes a read or write outside the given
// buffers. Throws std::bad_alloc if a compression library cannot allocate its working memory.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "sstable/table_format.h"

namespace beachdb {

class BlockCompressor {
 public:
  explicit BlockCompressor(Compression compression);
  ~BlockCompressor();
  BlockCompressor(const BlockCompressor&) = delete;
  BlockCompressor& operator=(const BlockCompressor&) = delete;

  // Returns whether the caller should try to compress the next block. If many blocks in a row have
  // failed to shrink, the data is probably incompressible. To save CPU time, the function then
  // returns true for only one block in 16, until a block shrinks again.
  bool WorthATry();
  // Compresses `raw` and returns the compressed bytes, which stay valid until the next call.
  // Returns an empty view if compression saves less than an eighth of the size, because such a
  // small saving does not justify the cost of decompressing the block on every read.
  std::string_view Compress(std::string_view raw);

 private:
  struct ZstdContext;

  const Compression compression_;
  std::unique_ptr<ZstdContext> zstd_;
  std::string out_;
  unsigned in_vain_ = 0;  // consecutive attempts that did not shrink the block
  // Counts the calls to WorthATry since the data turned out to be incompressible, so that it can
  // try to compress only every 16th block.
  unsigned passed_ = 0;
};

// Decompresses `block` into `out`, which must hold block.raw_size bytes.
Status UncompressBlock(const StoredBlock& block, char* out);

}  // namespace beachdb
