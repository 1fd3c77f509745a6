// An open table file (SSTable), which serves point lookups and iterators.
//
// While a resident table is open, its index, filter and properties stay in memory and are charged
// to the cache's budget. A partitioned table keeps a part directory instead of the index and the
// filter, and loads their parts on demand (table_parts.h). Data blocks come from a BlockLoader, and
// block_loader.h describes the errors that reads can return.
//
// Thread safety: thread-safe.
// Lifetime: the cache and the counters must outlive the table. The table must outlive its iterators
// and lookups.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "cache/block_cache.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "kv/internal_key.h"
#include "kv/range_tombstones.h"
#include "sstable/block_loader.h"
#include "sstable/block_trace.h"
#include "sstable/data_block.h"
#include "sstable/filter.h"
#include "sstable/load_limit.h"
#include "sstable/part_rules.h"
#include "sstable/table_format.h"
#include "sstable/table_parts.h"
#include "sstable/table_properties.h"

namespace beachdb {

// The result of a point lookup in a table. If the block was cached, `value` is valid while the
// caller holds the EpochGuard under which it did the lookup. Otherwise `pin` holds a reference to
// the block, and `value` is valid as long as `pin` exists.
struct TableHit {
  std::uint64_t trailer = 0;
  std::string_view value;
  // The block that contains `value`. To keep using `value` after releasing the EpochGuard,
  // construct a BlockRef from this block first.
  CachedBlock* block = nullptr;
  BlockRef pin;
  // If a lookup in a partitioned table does not find the key, it stores the answer of the table's
  // filter here. No other lookup changes this field.
  FilterAnswer filter = FilterAnswer::kMaybe;
};

// A resident index takes about this many bytes of memory per data block, if separators are short.
inline constexpr std::size_t kResidentBytesPerBlock = 30;

class MetaBlocks;

class Table : public std::enable_shared_from_this<Table> {
 public:
  // Opens the table and verifies its header, footer, index, filter and properties.
  //
  // `file_size` is the size recorded in the manifest, or 0 if the size is unknown. Open returns
  // kCorruption if the file has a different size. `counters` may be nullptr. Readers add
  // `base_seqno` to the seqno of every entry in the file. `base_seqno` is nonzero only for ingested
  // tables, which were written before their sequence number was assigned (see
  // FileMetadata::origin).
  //
  // With IndexForm::kPartitioned, Open reads the part directory instead of the index and filter. If
  // the file has no directory, Open reads the index and filter once to build one. A table that is
  // not divisible() is resident regardless of `form`.
  static Result<std::unique_ptr<Table>> Open(std::unique_ptr<File> file,
                                             const FileIdentity& identity, std::uint64_t file_size,
                                             BlockCache& cache, TableCounters* counters,
                                             Seqno base_seqno = 0,
                                             IndexForm form = IndexForm::kResident);
  ~Table();
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  // Prefetches the part of the Bloom filter that MayContain will read for this key. A lookup should
  // prefetch the filters of all candidate tables before it calls MayContain on any of them, so that
  // the CPU cache misses overlap.
  void PrefetchFilter(std::uint64_t key_hash) const { filter_.Prefetch(key_hash); }
  // Checks the table's Bloom filter, and returns false if the key with this hash is certainly
  // absent. Returns true if the table has no Bloom filter, or if the key's part of a partitioned
  // filter is not cached. This function never reads the file.
  bool MayContain(std::uint64_t key_hash) const {
    if (filter_.lines() != 0) [[likely]]
      return filter_.MayContain(key_hash);
    const TableParts* parts = blocks_.parts();
    return parts == nullptr || parts->AskCachedFilter(key_hash) != FilterAnswer::kAbsent;
  }

  // Looks up the newest version of `key` with seqno <= snapshot, which may be a tombstone. Returns
  // true and fills `hit` if there is such a version. The caller should call MayContain first. To
  // trace the lookup, pass a BlockNotes object as `notes` (block_trace.h). `fill_cache` applies
  // only to data blocks: the parts of the index and filter are always cached.
  // REQUIRES: the caller holds a reference to the table.
  template <typename Notes = NoBlockNotes>
  Result<bool> Get(std::string_view key, Seqno snapshot, bool fill_cache, TableHit* hit,
                   Notes notes = {});
  // GetCached looks up `key` as Get does, but uses only the block cache and never reads the file.
  // If the block is not cached, it returns kNotCached and stores the block's number in *number, or
  // kNoBlock if the index part that lists the block is not cached either. The caller then passes
  // that number to GetFromFile, on this or any other Table object for the same file.
  // REQUIRES: the caller holds an EpochGuard.
  enum class Answer : std::uint8_t { kFound, kAbsent, kNotCached };
  template <typename Notes = NoBlockNotes>
  Answer GetCached(std::string_view key, Seqno snapshot, TableHit* hit, std::uint32_t* number,
                   Notes notes = {});
  // Completes a lookup for which GetCached returned kNotCached. Reads block `number` from the file,
  // searches it, and returns the same result as Get.
  // REQUIRES: the caller holds a reference to the table. It must not hold an EpochGuard, because
  // the read may block.
  template <typename Notes = NoBlockNotes>
  Result<bool> GetFromFile(std::uint32_t number, std::string_view key, Seqno snapshot,
                           bool fill_cache, TableHit* hit, Notes notes = {},
                           LoadLimit* limit = nullptr);
  // Works like GetFromFile if the block is in the kernel's page cache. Otherwise returns
  // kNotCached.
  Answer GetFromPageCache(std::uint32_t number, std::string_view key, Seqno snapshot,
                          bool fill_cache, TableHit* hit, LoadLimit* limit = nullptr);

  // Estimates how many bytes of the file hold the keys in [begin, end), without reading the file.
  // Each bound is rounded down to the start of a data block. In a partitioned table, it is rounded
  // down to the first block of an index part, which lists about 1 MiB of data at most.
  std::uint64_t BytesBetween(std::string_view begin, std::string_view end) const;

  bool has_ranges() const { return has_ranges_; }
  // Returns the range tombstones, which are valid as long as the table is open.
  const RangeTombstones& ranges() const { return ranges_; }

  // Returns the properties as stored in the file. The `base_seqno` that was passed to Open has not
  // been added to their sequence numbers.
  const TableProperties& properties() const { return properties_; }
  // Returns the number of bytes that this table counts against the block cache's memory budget.
  // They hold the table's index, Bloom filter, properties and array of pointers to cached blocks.
  // The cached parts of a partitioned table count as cached blocks instead.
  std::size_t memory_usage() const { return memory_usage_; }
  // Returns the memory_usage() that the table has when it is resident. For a partitioned table, the
  // result is an estimate.
  std::size_t ResidentMemory() const;
  IndexForm form() const {
    return blocks_.parts() != nullptr ? IndexForm::kPartitioned : IndexForm::kResident;
  }
  // Returns whether the index and filter are large enough to be worth partitioning.
  bool divisible() const { return divisible_; }
  const std::string& path() const { return blocks_.path(); }
  std::uint64_t file_size() const { return file_size_; }
  BlockLoader& blocks() { return blocks_; }
  // Returns the amount that readers must add to the trailer (seqno << 8 | kind) of every entry in
  // the file. The amount is the `base_seqno` that was passed to Open, shifted left by 8 bits. It is
  // nonzero only for ingested tables.
  std::uint64_t base_trailer() const { return base_trailer_; }

  // Verify reads and checks every byte of the file. It checks all blocks, the order of the entries,
  // that the Bloom filter has no false negatives, and that the table properties are correct. It
  // adds one message to `problems` for each problem, and continues after a corrupt block.
  struct VerifyResult {
    std::uint64_t bytes = 0, blocks = 0, entries = 0;
    std::uint32_t file_checksum = 0;  // CRC-32C of the whole file, to compare with the manifest's
    Endings endings;                  // summary of the expiry times that were found in the entries
    ValueCount references;            // the separated values that the entries refer to
    std::vector<std::string> problems;
  };
  VerifyResult Verify();

  // Reads the table's entries, bypassing the block cache, and returns a summary of their expiry
  // times. The function first reads a sample of the blocks. If no entry in the sample has a TTL,
  // the function assumes that no entry in the table has one.
  Result<Endings> FindEndings();

 private:
  friend class TableProbe;     // performs a point lookup like Get, but in separate steps
  friend class TableVerifier;  // implements Verify

  Table(std::unique_ptr<File> file, const FileIdentity& identity, BlockCache& cache,
        TableCounters* counters, Seqno base_seqno);
  Status Load(const FileIdentity& identity, std::uint64_t file_size, IndexForm form);
  Status LoadResident(const Footer& footer);
  Status LoadPartitioned(const Footer& footer);
  Status LoadRanges(const MetaBlocks& meta, const Footer& footer);
  Status CheckProperties(const Footer& footer) const;

  // The private functions take a trailer that StoredTrailer has converted.
  template <typename Notes>
  Answer GetCachedInParts(std::string_view key, std::uint64_t trailer, TableHit* hit,
                          std::uint32_t* number, Notes notes);
  // The arguments of a lookup that may read the file.
  struct FileLookup {
    std::string_view key;
    std::uint64_t trailer = 0;
    bool fill_cache = true;
    bool memory_only = false;
    LoadLimit* limit = nullptr;
  };
  template <typename Notes>
  Result<bool> GetUncached(std::uint32_t number, const FileLookup& lookup, TableHit* hit,
                           Notes notes);
  template <typename Notes>
  Result<bool> GetInParts(const FileLookup& lookup, TableHit* hit, Notes notes);
  template <typename Notes>
  Result<bool> ReadAndSearch(const BlockPlace& place, const FileLookup& lookup, TableHit* hit,
                             Notes notes);
  bool Search(CachedBlock* block, std::string_view key, std::uint64_t trailer, TableHit* hit) const;
  bool FindIn(const DataBlock& data, std::uint32_t aim, std::string_view key, std::uint64_t trailer,
              CachedBlock* block, TableHit* hit) const;
  // Converts the trailer (seqno << 8 | kind) of a search target to the numbering that the file
  // uses. An ingested table stores its seqnos relative to a base seqno, so the function subtracts
  // that base. If the target is older than the base seqno, the search must not find any entry. The
  // result is then 0, which sorts after all versions of a key.
  std::uint64_t StoredTrailer(std::uint64_t trailer) const {
    return trailer >= base_trailer_ ? trailer - base_trailer_ : 0;
  }

  const std::uint64_t base_trailer_;
  // True if the table has range tombstones. Every lookup checks this field, so it is declared here
  // to share a CPU cache line with the other fields that lookups read.
  bool has_ranges_ = false;
  bool divisible_ = false;
  std::uint16_t search_bytes_ = 0;  // DataBlock::SearchBytes for an average block
  BlockLoader blocks_;
  Filter filter_;
  std::string range_bytes_;  // the encoded range tombstones, which ranges_ points into
  RangeTombstones ranges_;
  TableProperties properties_;
  std::uint64_t file_size_ = 0;
  std::size_t memory_usage_ = 0;
};

}  // namespace beachdb
