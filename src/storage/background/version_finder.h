// Finds the other versions of a table entry's key, to decide whether any reader needs the entry.
//
// A compaction may drop two kinds of entries without merging their table with another one:
//
//   hidden entry       A newer version or a range delete replaces the entry for every reader that
//                      could see it. Future snapshots will see the replacement too.
//   unused tombstone   No table holds an older version of the key, so there is nothing to delete.
//
// Lookups use the blocks that are cached, and are cheapest for keys in ascending order.
//
// Thread safety: not thread-safe. Errors come from opening and reading tables.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "kv/reference.h"
#include "read/deleted_ranges.h"
#include "sstable/index_cursor.h"
#include "tree/read_state.h"

namespace beachdb {

// Reads a data block without caching it, and without counting it as a user's read.
Result<BlockRef> ReadBlockUncounted(const BlockLoader& blocks, const BlockPlace& place);

// Describes one version of a key by its seqno, value size and expiry time. For a tombstone,
// value_bytes is 0.
struct ValueShape {
  static constexpr std::uint64_t kNoExpiry = UINT64_MAX;
  static ValueShape Of(std::uint64_t trailer, std::string_view value);
  bool IsExpired(std::uint64_t now) const { return expires_at != kNoExpiry && expires_at <= now; }

  Seqno seqno = 0;
  std::uint64_t value_bytes = 0;
  std::uint64_t expires_at = kNoExpiry;  // in seconds
  bool is_reference = false;
};

class VersionFinder {
 public:
  // Creates a finder for checking the entries of the table `file`, which is in level `level` of
  // `state`. `readable` lists the seqnos of the live snapshots, followed by the latest visible
  // seqno (SnapshotList::Readable). The caller must obtain `readable` after obtaining `state`.
  VersionFinder(ReadStateRef state, std::vector<Seqno> readable, int level, FileRef file);
  // Creates a finder for a garbage collection, on which only HasReference may be called. It puts
  // the blocks that it reads into the free space of the block cache. The keys of each value table
  // are usually spread over the whole database, so the next garbage collection needs the same
  // blocks.
  explicit VersionFinder(ReadStateRef state);

  // Returns true if a table holds a reference with exactly this key and seqno.
  Result<bool> HasReference(std::string_view key, Seqno seqno);

  // Returns the seqno of the oldest snapshot that can see the write with `seqno`. If no snapshot
  // can see the write, returns the latest visible seqno instead. Returns 0 if the write is not
  // visible to any reader yet.
  Seqno OldestReader(Seqno seqno) const;
  Seqno visible() const { return readable_.back(); }

  // These functions return the newest version or range delete of `key` with a seqno in (after,
  // up_to], or nullopt if there is none.
  Result<std::optional<ValueShape>> NewerInTables(std::string_view key, Seqno after, Seqno up_to);
  Result<std::optional<ValueShape>> NewerInMemTables(std::string_view key, Seqno after,
                                                     Seqno up_to);
  // Returns whether a table holds a version of `key` that is older than `seqno`.
  Result<bool> HasOlder(std::string_view key, Seqno seqno);
  // Returns true if no reader needs the entry. An entry is not needed if a table holds a newer
  // version or a range delete that hides the entry. A tombstone is also not needed if no older
  // version of its key remains.
  Result<bool> IsObsolete(std::string_view key, std::uint64_t trailer);

 private:
  // Caches the data block that was read last from one level 0 table, or from one deeper level.
  struct Cursor {
    std::uint64_t file = 0;
    std::shared_ptr<Table> table;
    std::optional<IndexCursor> index;
    std::uint32_t number = 0;
    BlockRef block;
  };
  using Found = Result<std::optional<ValueShape>>;

  Found InLevels(int first, int last, std::string_view key, Seqno after, Seqno up_to);
  Found InTable(Cursor& cursor, TableSlot& slot, std::string_view key, Seqno up_to);
  Result<BlockRef> Fetch(BlockLoader& blocks, const BlockPlace& place) const;
  Found WithRanges(std::optional<ValueShape> point, DeletedRanges::Of where, std::string_view key,
                   Seqno after, Seqno up_to);

  const ReadStateRef state_;
  const std::vector<Seqno> readable_;
  const int level_ = 0;
  const FileRef file_;
  const bool fills_cache_ = false;
  std::vector<TableSlot*> holders_;  // a buffer of InLevels, which saves an allocation per lookup
  std::map<std::pair<int, std::uint64_t>, Cursor> cursors_;
  std::map<std::pair<DeletedRanges::Of, Seqno>, std::unique_ptr<DeletedRanges>> ranges_;
};

}  // namespace beachdb
