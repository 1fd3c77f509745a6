// Loads the parts of a partitioned table's index and Bloom filter, and keeps them in the block
// cache. Only the part directory stays in memory while the table is open.
//
// Reading a filter part costs as much as reading the data block that the filter might rule out. The
// read therefore pays off only in a table that lacks most of the keys that lookups ask it for. This
// class tracks whether recent lookups found their keys, and PrefersFilter reports the result. The
// filters of the last level thus stay on disk, unless the application looks up absent keys.
//
// Thread safety: thread-safe. Using a cached part takes no lock.
// Lifetime: the file, the cache and the counters must outlive this object.
// Errors: a corrupt part gives kCorruption with the file and the offset, and is not cached.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "cache/block_cache.h"
#include "io/file_system.h"
#include "sstable/load_limit.h"
#include "sstable/part_directory.h"
#include "sstable/table_counters.h"
#include "sstable/table_format.h"

namespace beachdb {

enum class FilterAnswer : std::uint8_t {
  kMaybe,    // the filter accepts the key, or the table has no filter
  kAbsent,   // the filter rules the key out
  kUnknown,  // the key's part of the filter is not in memory
};

// Says how to read a part that is not cached.
struct PartRead {
  bool fill_cache = true;
  // If true, the read uses only the kernel's page cache, and any failure gives kBusy.
  bool memory_only = false;
  LoadLimit* limit = nullptr;
};

class TableParts {
 public:
  // `seed` is the file's IdentityChecksum. `counters` may be nullptr.
  TableParts(PartDirectory directory, File& file, std::uint32_t seed, BlockCache& cache,
             TableCounters* counters);
  ~TableParts();  // evicts this table's parts from the cache
  TableParts(const TableParts&) = delete;
  TableParts& operator=(const TableParts&) = delete;

  const PartDirectory& directory() const { return directory_; }
  // Returns the memory that this object uses, not counting the cached parts.
  std::size_t memory_usage() const;

  // Returns the only data block that can hold (key, trailer), or nullopt if the index part that
  // lists the block is not cached.
  std::optional<BlockPlace> FindCached(std::string_view key, std::uint64_t trailer) const;
  // Returns the index part with the number `part` (index_part.h), and reads it if necessary.
  Result<BlockRef> LoadIndex(std::uint32_t part, const PartRead& read);

  // AskCachedFilter and AskFilter check the filter for the key with this hash. AskFilter reads the
  // key's part of the filter if necessary, so it never returns kUnknown.
  FilterAnswer AskCachedFilter(std::uint64_t key_hash) const;
  Result<FilterAnswer> AskFilter(std::uint64_t key_hash, const PartRead& read);

  // NoteFound and NoteAbsent record the result of a lookup whose filter part was not cached.
  void NoteFound() { AddToAbsences(-1); }
  void NoteAbsent() { AddToAbsences(1); }
  // Returns true if most of the recent such lookups did not find their key. A lookup should then
  // read its filter part before it reads anything else.
  bool PrefersFilter() const { return absences_.load(std::memory_order_relaxed) > 0; }
  // Returns true if most of the recent such lookups found their key.
  bool ExpectsKeys() const { return absences_.load(std::memory_order_relaxed) < 0; }

 private:
  // Fills `out` with the verified bytes of `extent`.
  Status Read(const PartDirectory::Extent& extent, const PartRead& read, std::span<char> out) const;
  Error PartError(std::string_view kind, std::uint32_t part, const PartDirectory::Extent& extent,
                  const Error& error) const;
  // Checks the key against `part`, the filter part that holds the key's line.
  FilterAnswer Ask(const CachedBlock& part, std::uint64_t key_hash) const;
  std::uint32_t FilterPartOf(std::uint64_t key_hash) const {
    return directory_.filter().LineOf(key_hash) / directory_.lines_per_part();
  }
  void AddToAbsences(int change);

  const PartDirectory directory_;
  File& file_;
  const std::uint32_t seed_;
  BlockCache& cache_;
  TableCounters* const counters_;
  std::vector<BlockCache::Slot> index_slots_;
  std::vector<BlockCache::Slot> filter_slots_;
  // A saturating count of the absent keys minus the found keys. It is only a heuristic, so
  // concurrent updates may be lost.
  std::atomic<int> absences_{0};
};

}  // namespace beachdb
