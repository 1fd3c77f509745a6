// An open table file: point lookups and iterators.
//
// Index, filter and properties are in memory (charged to the cache's budget) while it is open; data
// blocks come from a BlockLoader, whose errors are those of all reads.
//
// Thread safety: all of it, from any thread.
// Lifetime: the cache and the counters outlive it; it outlives its iterators and every lookup.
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
#include "sstable/table_format.h"
#include "sstable/table_properties.h"

namespace beachdb {

// The answer of a point lookup. `value` is good while the EpochGuard of the lookup is held if the
// block was cached, and while `pin` lives if it was not (pin is then set).
struct TableHit {
  std::uint64_t trailer = 0;
  std::string_view value;
  CachedBlock* block = nullptr;  // where value lies: BlockRef(block) keeps it beyond the guard
  BlockRef pin;
};

class Table : public std::enable_shared_from_this<Table> {
 public:
  // Opens and checks header, footer, index, filter and properties. `file_size` is what the manifest
  // says (0: unknown, take the file's). kCorruption when the file is not exactly that. `counters`
  // may be nullptr. `base_seqno`: of a table that was made before it had a place in the order of
  // writes (FileMetadata::origin): added to the seqno of every entry as it is read.
  static Result<std::unique_ptr<Table>> Open(std::unique_ptr<File> file,
                                             const FileIdentity& identity, std::uint64_t file_size,
                                             BlockCache& cache, TableCounters* counters,
                                             Seqno base_seqno = 0);
  ~Table();  // evicts its blocks
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  // Asks for the filter's one cache line of the key: for all tables, before the first is tested.
  void PrefetchFilter(std::uint64_t key_hash) const { filter_.Prefetch(key_hash); }
  // False: the key is certainly absent. Always true without a filter.
  bool MayContain(std::uint64_t key_hash) const { return filter_.MayContain(key_hash); }

  // The newest version of `key` with seqno <= snapshot, tombstones included; false: none here. Does
  // not ask the filter. `notes`: NoBlockNotes, or BlockNotes of whoever wants to know the way
  // (block_trace.h). REQUIRES: a reference to the table.
  template <typename Notes = NoBlockNotes>
  Result<bool> Get(std::string_view key, Seqno snapshot, bool fill_cache, TableHit* hit,
                   Notes notes = {});
  // The half of Get that reads no file. kNotCached: GetFromFile has to read block *number.
  // REQUIRES: an EpochGuard.
  enum class Answer : std::uint8_t { kFound, kAbsent, kNotCached };
  template <typename Notes = NoBlockNotes>
  Answer GetCached(std::string_view key, Seqno snapshot, TableHit* hit, std::uint32_t* number,
                   Notes notes = {});
  // The half of Get that reads block `number` and searches it.
  // REQUIRES: a reference to the table, and no guard, as it may block.
  template <typename Notes = NoBlockNotes>
  Result<bool> GetFromFile(std::uint32_t number, std::string_view key, Seqno snapshot,
                           bool fill_cache, TableHit* hit, Notes notes = {},
                           LoadLimit* limit = nullptr);
  // The same if the kernel has the block in memory; kNotCached if not.
  Answer GetFromPageCache(std::uint32_t number, std::string_view key, Seqno snapshot,
                          bool fill_cache, TableHit* hit, LoadLimit* limit = nullptr);

  // About how many bytes hold the entries of [begin, end), by the index alone.
  std::uint64_t BytesBetween(std::string_view begin, std::string_view end) const {
    const auto offset = [this](std::string_view key) {
      if (key > properties_.largest_key) return data_end_;
      return blocks_.handle(blocks_.index().Find(key, ~std::uint64_t{0})).offset;
    };
    return offset(end) - offset(begin);
  }

  bool has_ranges() const { return has_ranges_; }
  // The range tombstones, good as long as the table is open.
  const RangeTombstones& ranges() const { return ranges_; }

  // The properties as the file has them: seqnos without the base.
  const TableProperties& properties() const { return properties_; }
  // Bytes of index, filter, properties and slots, as charged to the cache.
  std::size_t memory_usage() const { return memory_usage_; }
  const std::string& path() const { return blocks_.path(); }
  std::uint64_t file_size() const { return file_size_; }
  BlockLoader& blocks() { return blocks_; }
  // What a trailer has more than the file says: the base seqno, where a trailer has its seqno.
  std::uint64_t base_trailer() const { return base_trailer_; }

  // Reads and checks every byte: all blocks, order of entries, filter without false negatives,
  // properties true. Adds one line per problem; goes on behind a bad block.
  struct VerifyResult {
    std::uint64_t bytes = 0, blocks = 0, entries = 0;
    std::uint32_t file_checksum = 0;  // CRC-32C of the whole file, to hold against the manifest's
    Endings endings;                  // whether the properties tell of them or not
    std::vector<std::string> problems;
  };
  VerifyResult Verify();

  // When the values with an end in it end, read from the entries themselves, past the cache. A
  // table in which the first looks find none is taken to have none.
  Result<Endings> FindEndings();

 private:
  friend class TableProbe;     // Get, step by step
  friend class TableVerifier;  // Verify

  Table(std::unique_ptr<File> file, const FileIdentity& identity, BlockCache& cache,
        TableCounters* counters, Seqno base_seqno);
  Status Load(const FileIdentity& identity, std::uint64_t file_size);
  Status LoadMeta(const Footer& footer);
  Status CheckProperties(const Footer& footer) const;

  bool Search(CachedBlock* block, std::string_view key, std::uint64_t trailer, TableHit* hit) const;
  bool FindIn(const DataBlock& data, std::uint32_t aim, std::string_view key, std::uint64_t trailer,
              CachedBlock* block, TableHit* hit) const;
  // A trailer to seek to, as the blocks have it. What is older than the base is behind everything.
  std::uint64_t StoredTrailer(std::uint64_t trailer) const {
    return trailer >= base_trailer_ ? trailer - base_trailer_ : 0;
  }

  const std::uint64_t base_trailer_;
  bool has_ranges_ = false;  // in the line that every lookup touches
  BlockLoader blocks_;
  Filter filter_;
  std::string range_bytes_;  // that ranges_ points into
  RangeTombstones ranges_;
  TableProperties properties_;
  std::uint64_t file_size_ = 0;
  std::uint64_t data_end_ = 0;
  std::size_t memory_usage_ = 0;
};

}  // namespace beachdb
