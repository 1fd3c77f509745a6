// One part of a table's index, in the form that the block cache holds. This form is searched in
// place, and is never stored in a file. It is designed to be small, because the share of the index
// that fits in memory determines how many reads a lookup needs in a very large database. It takes 6
// bytes per data block, plus the bytes of the separator after the part's common prefix.
//
//   size      field
//   4         prefix size  p
//   4         keys size    k
//   4(n + 1)  offsets      each block's offset from the part's first block, and then the end
//   2(n - 1)  starts       each separator's offset in `keys`, times 2, plus IndexEntry::continues
//   p         prefix       the common prefix of the separators
//   k         keys         each separator without the prefix, and its trailer if it has one
//
// The separator of the part's first block is omitted, because the part directory holds it.
//
// Thread safety: immutable, and therefore thread-safe.
// Lifetime: an IndexPart is a view, so the cached block must outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "cache/cached_block.h"
#include "sstable/part_directory.h"
#include "sstable/table_format.h"

namespace beachdb {

class IndexPart {
 public:
  // Converts `stored`, the part's index entries as they are in the file, into the cached form.
  // Returns kCorruption if the entries are malformed, or do not describe exactly the blocks `run`.
  static Result<BlockRef> Decode(std::string_view stored, const PartDirectory::BlockRun& run);

  // REQUIRES: Decode returned `block` for the same `run`.
  IndexPart(const CachedBlock& block, const PartDirectory::BlockRun& run)
      : data_(block.data()), run_(run) {}

  // Returns the number, within the table, of the block that TableIndex::Find would return.
  // REQUIRES: PartDirectory::PartOfKey selects this part for (key, trailer).
  std::uint32_t Find(std::string_view key, std::uint64_t trailer) const;
  // REQUIRES: this part lists the table's block `number`.
  BlockPlace place(std::uint32_t number) const;

 private:
  const char* data_;
  PartDirectory::BlockRun run_;
};

}  // namespace beachdb
