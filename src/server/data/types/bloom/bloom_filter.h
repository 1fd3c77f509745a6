// A scalable Bloom filter: a collection of Type::kBloom whose bits lie in chunks, like the bytes of
// a string (see string/string.h). Its count is the size of that string, and its payload is an
// encoded BloomLayout. See docs/internals/formats/collections-bloom.md.
//
// A lookup reads at most one record for each sub-filter. An add also writes one chunk.
//
// To copy a filter in pieces, pass its layout to Create, and its chunks from VisitChunks to
// MergeChunk. dump.h wraps these steps in checksummed strings.
//
// Lifetime: a BloomFilter serves one command, like its Collection.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "types/bloom/bloom_layout.h"
#include "types/collection.h"
#include "types/string/chunk_editor.h"

namespace beachdb::types {

class BloomFilter {
 public:
  enum class Added : std::uint8_t {
    kNew,
    kPresent,  // The item was added before, or is a false positive.
    kFull,     // The item is absent, and the filter is full and cannot grow.
  };
  // Receives a chunk without its trailing zeros, and returns whether to continue.
  using ChunkVisitor = std::function<Result<bool>(std::uint64_t index, std::string_view bytes)>;

  // These two functions start a filter in which no bit is set. Their cost does not depend on its
  // size. REQUIRES: `empty` is a new collection of Type::kBloom.
  static Result<BloomFilter> Reserve(Collection empty, const BloomOptions& options);
  static Result<BloomFilter> Create(Collection empty, BloomLayout layout);
  // Returns kCorruption if the metadata is impossible. REQUIRES: `stored` has Type::kBloom.
  static Result<BloomFilter> Open(Collection stored);

  const BloomLayout& layout() const { return layout_; }
  const Collection& collection() const { return chunks_.collection(); }

  Result<bool> MayContain(std::string_view item);
  Result<Added> Add(std::string_view item);

  // Visits the saved chunks that have a bit set, in ascending order from the index `first` on.
  Status VisitChunks(std::uint64_t first, const ChunkVisitor& visit) const;
  // Sets the bits of `bytes` in a chunk, and clears none. Accepts untrusted arguments, and returns
  // kInvalidArgument if they do not fit the layout.
  Status MergeChunk(std::uint64_t index, std::string_view bytes);

  // Stores the changes, if there are any. The filter must not be used afterwards.
  Status Save();

 private:
  class ItemHash;

  BloomFilter(Collection collection, BloomLayout layout)
      : chunks_(std::move(collection)), layout_(std::move(layout)) {}

  Records& records() const { return collection().records(); }
  Result<bool> MayContain(const ItemHash& hash);

  ChunkEditor chunks_;
  BloomLayout layout_;
  bool is_changed_ = false;
};

// Returns kCorruption if a Bloom filter breaks an invariant.
Status CheckBloomFilter(const Collection& collection);

}  // namespace beachdb::types
