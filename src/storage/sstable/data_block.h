// Reads a data block. The block is searched in place, without decoding it first. The format is
// specified in docs/internals/formats/sstable.md.
//
//   offset    size    field
//        0    4       entry count    n, at least 1
//        4    4       prefix length  p, the length of the prefix that all user keys share
//        8    1       offset width   w, which is 2, or 4 if the block has 64 KiB or more
//        9    3       zero
//       12    p       shared prefix
//     12+p    4n      key prefixes   for each key, the 4 bytes after the shared prefix as one
//                                    number with the first byte highest; missing bytes are zero
//  12+p+4n    w(n+1)  offsets        the start of each entry in the block, then the block's end
//      ...            entries        contiguous, up to the end of the block
//
// Each entry has these fields:
//
//   varint       remainder size  r, the key's length without the shared prefix
//   max(0, r-4)  tail            the key bytes after the shared prefix and the key prefix
//   8            trailer         seqno << 8 | kind
//   rest         value
//
// A search first compares the key with the shared prefix. It then does a binary search in the
// array of key prefixes, which holds the next 4 bytes of each key. In a 4 KiB block, that array
// takes only two or three CPU cache lines. The search reads an entry only if the entry's key prefix
// matches the wanted key. The layout is a slotted page with "poor man's normalized keys" (Graefe
// and Larson 2001).
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "beachdb/result.h"
#include "kv/internal_key.h"

namespace beachdb {

inline constexpr std::size_t kDataBlockHeaderSize = 12;
// The number of bytes after the end of a data block that must be readable memory. Iterators copy
// keys 16 bytes at a time, so they may read that far past the block. They ignore the extra bytes.
inline constexpr std::size_t kBlockSlack = 16;

// A view of a data block that has passed Validate or that this process built. It is cheap to copy.
// The block's bytes, and kBlockSlack bytes after them, must outlive the view.
class DataBlock {
 public:
  struct Entry {
    std::uint32_t remainder_size;  // key length without the block's common prefix
    const char* tail;  // the rest of the key, after the block's common prefix and the next 4 bytes
    std::uint64_t trailer;
    std::string_view value;

    std::uint32_t tail_size() const { return remainder_size > 4 ? remainder_size - 4 : 0; }
  };

  DataBlock() = default;
  explicit DataBlock(const char* base)
      : base_(base),
        size_(LoadFixed32(base)),
        prefix_size_(LoadFixed32(base + 4)),
        wide_(base[8] == 4),
        key_prefixes_(base + kDataBlockHeaderSize + prefix_size_),
        offsets_(key_prefixes_ + std::size_t{4} * size_) {}

  // Checks the structure of the block `raw` in one pass: its sizes, offsets, key lengths and entry
  // kinds. If the check succeeds, no DataBlock method can read outside the block.
  //
  // Validate does not check the order of the keys. The caller has already verified the checksum, so
  // only a bug could cause a wrong order. Lookups in a block with misordered keys would give wrong
  // results, but Table::Verify detects this problem.
  static Status Validate(std::string_view raw);

  std::uint32_t size() const { return size_; }  // number of entries
  std::string_view prefix() const { return {base_ + kDataBlockHeaderSize, prefix_size_}; }
  std::uint32_t KeyPrefix(std::uint32_t i) const {
    return LoadFixed32(key_prefixes_ + std::size_t{4} * i);
  }

  Entry At(std::uint32_t i) const {
    const char* p = base_ + Offset(i);
    const char* end = base_ + Offset(i + 1);
    std::uint32_t remainder_size = static_cast<unsigned char>(*p++);
    if (remainder_size >= 0x80) [[unlikely]] {
      // Pass the address of a separate variable, so that the compiler can keep remainder_size in a
      // register.
      std::uint32_t long_size = 0;
      p = LoadLongSize(p, &long_size);
      remainder_size = long_size;
    }
    const char* tail = p;
    p += remainder_size > 4 ? remainder_size - 4 : 0;
    return {remainder_size, tail, LoadFixed64(p), {p + 8, static_cast<std::size_t>(end - p - 8)}};
  }

  const char* base() const { return base_; }
  // Returns the address of the first entry.
  const char* entries() const { return base_ + Offset(0); }

  // Prefetches the start of the block at `base` into the CPU cache. A search reads that part first,
  // because it holds the header, the 4-byte key prefixes and the entry offsets. `base` need not
  // point to valid memory.
  static void Prefetch(const char* base, std::size_t bytes = 256) {
    for (std::size_t at = 0; at < bytes; at += 64) __builtin_prefetch(base + at);
  }

  // Returns how many bytes to prefetch for a search in a block of about `entries` entries. Each
  // step of the search would otherwise wait for a cache line of its own. The result is 0 if the
  // key prefixes and offsets fill so few lines that prefetching them gains nothing.
  static constexpr std::size_t SearchBytes(std::uint64_t entries) {
    constexpr std::uint64_t kEntriesMin = 64;
    constexpr std::uint64_t kEntriesMax = 256;
    constexpr std::size_t kBytesPerEntry = 6;  // a key prefix and a narrow offset
    if (entries < kEntriesMin) return 0;
    return kDataBlockHeaderSize + kBytesPerEntry * std::min(entries, kEntriesMax);
  }

  // Prefetches entry i and the entries after it into the CPU cache, at the start of a forward scan.
  // The CPU's own prefetcher would start only after several cache misses.
  void PrefetchFrom(std::uint32_t i) const {
    constexpr std::ptrdiff_t kLines = 8;
    const char* entry = base_ + Offset(i);
    for (std::ptrdiff_t line = 0; line < kLines; ++line) __builtin_prefetch(entry + 64 * line);
  }

  // Prefetches the 1 KiB of the block that precedes entry i into the CPU cache. If i is size(),
  // that is the end of the block. A reverse scan needs this, because the CPU's own prefetcher
  // predicts only forward scans.
  void PrefetchBefore(std::uint32_t i) const {
    constexpr std::ptrdiff_t kLines = 16;
    const char* entry = base_ + Offset(i);
    for (std::ptrdiff_t line = 1; line <= kLines; ++line) __builtin_prefetch(entry - 64 * line);
  }

  // Returns whether the block has at most kSparse entries, which usually means that the entries are
  // large. The CPU's own prefetcher cannot predict where each large entry begins, so callers use
  // PrefetchEntries for such a block.
  bool sparse() const { return size_ <= kSparse; }
  // Prefetches the beginning of every entry. REQUIRES: sparse().
  void PrefetchEntries() const {
    for (std::uint32_t i = 0; i < size_; ++i) {
      const char* entry = base_ + Offset(i);
      __builtin_prefetch(entry);
      __builtin_prefetch(entry + 64);
    }
  }

  // Copies the complete user key of entry i into `key`. This function is meant for tools. It is too
  // slow for iterators, because every call copies the block's common key prefix again.
  void CopyKey(std::uint32_t i, std::string* key) const;

  // Aim and Find split a lookup into two steps, so that the caller can do other work while the CPU
  // prefetches the entry.
  //
  // Aim returns the index of the first entry that could have the user key `key`, and prefetches
  // that entry. It returns size() if no entry can match. Find takes that index as `aim`, and looks
  // for the newest version of `key` whose trailer is at most `trailer`. If the block has such a
  // version, Find stores it in `entry` and returns true.
  std::uint32_t Aim(std::string_view key) const;
  bool Find(std::uint32_t aim, std::string_view key, std::uint64_t trailer, Entry* entry) const;

  // Returns the first entry at or after (key, trailer) in internal key order, or size() if there is
  // none.
  std::uint32_t LowerBound(std::string_view key, std::uint64_t trailer) const;
  // Works like LowerBound(key, trailer), but starts the search at the entry index `aim`, which must
  // be the result of Aim(key).
  std::uint32_t LowerBound(std::uint32_t aim, std::string_view key, std::uint64_t trailer) const;
  // Returns the number of comparisons that the binary search in this block makes, each on 4 bytes
  // of a key. There is one comparison for each step of the search and one at the end. Lookup traces
  // report this number.
  std::uint32_t KeyPrefixesCompared() const {
    return static_cast<std::uint32_t>(std::bit_width(size_ - 1)) + 1;
  }
  // Returns whether entries i and i + 1 are versions of the same user key.
  bool NextHasSameKey(std::uint32_t i) const {
    return KeyPrefix(i) == KeyPrefix(i + 1) && NextHasSameTail(i);
  }
  // Returns whether the user key of entry i equals `key`.
  bool KeyEquals(std::uint32_t i, std::string_view key) const;

 private:
  static constexpr std::uint32_t kSparse = 8;

  bool NextHasSameTail(std::uint32_t i) const;

  std::size_t Offset(std::uint32_t i) const {
    return wide_ ? LoadFixed32(offsets_ + std::size_t{4} * i)
                 : LoadFixed16(offsets_ + std::size_t{2} * i);
  }
  // Finishes decoding a varint of several bytes, whose first byte the caller has already read from
  // p[-1]. Stores the value in `size` and returns the address after the varint.
  static const char* LoadLongSize(const char* p, std::uint32_t* size);
  std::uint32_t FirstByKeyPrefix(std::uint32_t key_prefix) const;
  int Compare(std::uint32_t i, std::string_view rest, std::uint64_t trailer) const;
  std::uint32_t LowerBoundAmongEqualPrefixes(std::uint32_t first, std::string_view rest,
                                             std::uint64_t trailer) const;

  const char* base_ = nullptr;
  std::uint32_t size_ = 0;
  std::uint32_t prefix_size_ = 0;
  bool wide_ = false;
  const char* key_prefixes_ = nullptr;
  const char* offsets_ = nullptr;
};

}  // namespace beachdb
