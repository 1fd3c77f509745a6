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

  // Returns whether the caller should try to compress the next block. After many blocks in a row
  // have failed to shrink, the next ones rarely do, so only a sample of them is tried.
  bool WorthATry();
  // Returns the compressed bytes, which stay valid until the next call. Returns an empty view if
  // compression would save less than an eighth, which is not worth the time to decompress.
  std::string_view Compress(std::string_view raw);

 private:
  struct ZstdContext;

  const Compression compression_;
  std::unique_ptr<ZstdContext> zstd_;
  std::string out_;
  unsigned in_vain_ = 0;  // consecutive attempts that did not shrink the block
  unsigned passed_ = 0;   // blocks seen while sampling; selects which ones are tried
};

// Decompresses `block` into `out`, which must hold block.raw_size bytes.
Status UncompressBlock(const StoredBlock& block, char* out);

}  // namespace beachdb
