#include "background/version_finder.h"

#include <algorithm>
#include <span>

#include "base/epoch.h"
#include "base/hash.h"
#include "base/try.h"
#include "io/aligned_read.h"
#include "kv/expiry.h"

namespace beachdb {
namespace {

// A cursor caches the last data block that it read, but only if the block has at most this many
// bytes. The limit bounds the total memory of all cursors.
constexpr std::uint32_t kCursorBlockMax = 256u << 10;
// A block is added to the block cache only if this many bytes of the cache stay free.
constexpr std::size_t kCacheFreeMin = 128u << 10;

}  // namespace

Result<BlockRef> ReadBlockUncounted(const BlockLoader& blocks, const BlockPlace& place) {
  RETURN_IF_ERROR(blocks.CheckSize(place));
  const BlockHandle handle = place.handle;
  BlockRef stored = blocks.AllocateStored(place);
  const std::span<char> memory(stored.block()->mutable_data(), handle.size);
  const auto got = ReadUnaligned(blocks.file(), handle.offset, memory);
  return blocks.Adopt(place, std::move(stored), got);
}

ValueShape ValueShape::Of(std::uint64_t trailer, std::string_view value) {
  const Kind kind = TrailerKind(trailer);
  return {.seqno = TrailerSeqno(trailer),
          .value_bytes = IsReference(kind) ? ReferenceIn(kind, value).size : value.size(),
          .expires_at = HasTtl(kind, value) ? EndSecond(trailer, value) : kNoExpiry,
          .is_reference = IsReference(kind)};
}

VersionFinder::VersionFinder(ReadStateRef state, std::vector<Seqno> readable, int level,
                             FileRef file)
    : state_(std::move(state)),
      readable_(std::move(readable)),
      level_(level),
      file_(std::move(file)) {}

VersionFinder::VersionFinder(ReadStateRef state) : state_(std::move(state)), fills_cache_(true) {}

Seqno VersionFinder::OldestReader(Seqno seqno) const {
  const auto reader = std::lower_bound(readable_.begin(), readable_.end(), seqno);
  return reader == readable_.end() ? 0 : *reader;
}

VersionFinder::Found VersionFinder::NewerInTables(std::string_view key, Seqno after, Seqno up_to) {
  ASSIGN_OR_RETURN(const auto point, InLevels(0, level_, key, after, up_to));
  return WithRanges(point, DeletedRanges::Of::kTables, key, after, up_to);
}

VersionFinder::Found VersionFinder::NewerInMemTables(std::string_view key, Seqno after,
                                                     Seqno up_to) {
  std::optional<ValueShape> point;
  const auto search = [&](const MemTable& table) {
    const EpochGuard guard;
    MemHit hit;
    if (!point && table.Get(key, up_to, &hit) && TrailerSeqno(hit.trailer) > after) {
      point = ValueShape::Of(hit.trailer, hit.value);
    }
  };
  search(*state_->active);
  for (const MemTableRef& table : state_->waiting) search(*table);
  return WithRanges(point, DeletedRanges::Of::kEverything, key, after, up_to);
}

Result<bool> VersionFinder::HasOlder(std::string_view key, Seqno seqno) {
  if (seqno == 0) return false;
  ASSIGN_OR_RETURN(const auto older, InLevels(level_, kLevels - 1, key, 0, seqno - 1));
  return older.has_value();
}

Result<bool> VersionFinder::HasReference(std::string_view key, Seqno seqno) {
  ASSIGN_OR_RETURN(const auto found, InLevels(0, kLevels - 1, key, seqno - 1, seqno));
  return found.has_value() && found->is_reference;
}

Result<bool> VersionFinder::IsObsolete(std::string_view key, std::uint64_t trailer) {
  const Seqno seqno = TrailerSeqno(trailer);
  ASSIGN_OR_RETURN(const auto newer, NewerInTables(key, seqno, OldestReader(seqno)));
  if (newer.has_value()) return true;
  if (TrailerKind(trailer) != Kind::kDelete) return false;
  ASSIGN_OR_RETURN(const bool hides, HasOlder(key, seqno));
  return !hides;
}

VersionFinder::Found VersionFinder::InLevels(int first, int last, std::string_view key, Seqno after,
                                             Seqno up_to) {
  for (int level = first; level <= last && after < up_to; ++level) {
    const LevelView& view = state_->levels[static_cast<std::size_t>(level)];
    if (view.empty()) continue;
    holders_.clear();
    if (level == 0) {
      view.VisitHolders(key, [&](TableSlot& run) { holders_.push_back(&run); });
    } else if (TableSlot* slot = view.Find(key)) {
      holders_.push_back(slot);
    }
    for (TableSlot* slot : holders_) {
      const FileMetadata& file = slot->file();
      if (file.largest_seqno <= after || file.smallest_seqno > up_to) continue;
      if (file_ != nullptr && file.number == file_->number && file.old_versions() == 0) continue;
      Cursor& cursor = cursors_[{level, level == 0 ? file.number : 0}];
      ASSIGN_OR_RETURN(const auto found, InTable(cursor, *slot, key, up_to));
      if (found.has_value()) return found->seqno > after ? found : std::nullopt;
    }
  }
  return std::optional<ValueShape>();
}

VersionFinder::Found VersionFinder::InTable(Cursor& cursor, TableSlot& slot, std::string_view key,
                                            Seqno up_to) {
  if (cursor.file != slot.file().number) {
    cursor.block = BlockRef();
    ASSIGN_OR_RETURN(cursor.table, slot.Open());
    cursor.index.emplace(cursor.table->blocks());
    cursor.file = slot.file().number;
  }
  Table& table = *cursor.table;
  std::optional<ValueShape> found;
  if (!table.MayContain(Hash64(key))) return found;
  // An ingested table stores its seqnos relative to a base seqno, so subtract that base from the
  // search target. This cannot underflow, because the caller has checked that `up_to` is at least
  // the table's smallest seqno.
  const std::uint64_t trailer = SeekTrailer(up_to) - table.base_trailer();
  ASSIGN_OR_RETURN(const BlockPlace place, cursor.index->Find(key, trailer, kUncachedPartRead));
  if (!cursor.block || cursor.number != place.number) {
    ASSIGN_OR_RETURN(cursor.block, Fetch(table.blocks(), place));
    cursor.number = place.number;
  }
  const DataBlock data(cursor.block.block()->data());
  if (DataBlock::Entry entry{}; data.Find(data.Aim(key), key, trailer, &entry)) {
    found = ValueShape::Of(entry.trailer + table.base_trailer(), entry.value);
  }
  if (place.handle.size > kCursorBlockMax) cursor.block = BlockRef();
  return found;
}

Result<BlockRef> VersionFinder::Fetch(BlockLoader& blocks, const BlockPlace& place) const {
  {
    const EpochGuard guard;
    if (CachedBlock* cached = blocks.Peek(place.number)) return BlockRef(cached);
  }
  ASSIGN_OR_RETURN(BlockRef block, ReadBlockUncounted(blocks, place));
  if (fills_cache_ && blocks.cache().HasRoomFor(block.bytes().size() + kCacheFreeMin)) {
    blocks.Warm(place.number, block);
  }
  return block;
}

VersionFinder::Found VersionFinder::WithRanges(std::optional<ValueShape> point,
                                               DeletedRanges::Of where, std::string_view key,
                                               Seqno after, Seqno up_to) {
  const auto [ranges, is_new] = ranges_.try_emplace({where, up_to});
  if (is_new) ranges->second = DeletedRanges::Open(*state_, up_to, where);
  if (ranges->second == nullptr) return point;
  const Seqno deleted = ranges->second->At(key);
  RETURN_IF_ERROR(ranges->second->status());
  if (deleted > (point.has_value() ? point->seqno : after)) point = ValueShape{.seqno = deleted};
  return point;
}

}  // namespace beachdb
