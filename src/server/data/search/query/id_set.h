// A set of document IDs that can be filled in any order and read in ascending order. Every
// operation takes logarithmic time, so a large set needs no sort that would outlast a time slice.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <map>

#include "search/index_keys.h"

namespace beachdb::search {

// This ID is greater than that of any document.
inline constexpr DocumentId kNoDocument = UINT64_MAX;

class IdSet {
 public:
  // Returns the bytes that the set has allocated for the ID, which are usually 0.
  std::size_t Insert(DocumentId id) {
    const auto [block, is_new] = blocks_.try_emplace(id / kBlockIds);
    std::uint64_t& word = block->second[id % kBlockIds / 64];
    const std::uint64_t bit = std::uint64_t{1} << (id % 64);
    size_ += (word & bit) == 0 ? 1 : 0;
    word |= bit;
    return is_new ? kBlockBytes : 0;
  }

  // Returns the first ID that is at least `from`, or kNoDocument.
  DocumentId From(DocumentId from) const {
    for (auto block = blocks_.lower_bound(from / kBlockIds); block != blocks_.end(); ++block) {
      DocumentId first = block->first * kBlockIds;
      for (std::uint64_t word : block->second) {
        if (from > first) word = from - first < 64 ? word & (UINT64_MAX << (from - first)) : 0;
        if (word != 0) return first + static_cast<DocumentId>(std::countr_zero(word));
        first += 64;
      }
    }
    return kNoDocument;
  }

  bool Contains(DocumentId id) const { return size_ != 0 && From(id) == id; }
  std::uint64_t size() const { return size_; }

 private:
  static constexpr std::size_t kBlockIds = 512;
  static constexpr std::size_t kBlockBytes = kBlockIds / 8 + 48;  // with the node of the map

  std::map<DocumentId, std::array<std::uint64_t, kBlockIds / 64>> blocks_;
  std::uint64_t size_ = 0;
};

}  // namespace beachdb::search
