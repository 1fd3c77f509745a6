#include "sstable/table_parts.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/epoch.h"
#include "base/exit_safe.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "format/file_header.h"
#include "io/aligned_read.h"
#include "sstable/filter.h"
#include "sstable/index_part.h"

namespace beachdb {
namespace {

// A cached filter part starts with this many unused bytes. Together with the block's header, they
// align each line of the filter with a CPU cache line.
constexpr std::size_t kFilterPartPadding = kFilterLineSize - sizeof(CachedBlock);

const Error& PartNotInMemory() {
  static const NeverDestroyed<const Error> kError(
      Code::kBusy, "a part of the table's index or filter is not in memory");
  return *kError;
}

}  // namespace

TableParts::TableParts(PartDirectory directory, File& file, std::uint32_t seed, BlockCache& cache,
                       TableCounters* counters)
    : directory_(std::move(directory)),
      file_(file),
      seed_(seed),
      cache_(cache),
      counters_(counters),
      index_slots_(directory_.index_parts()),
      filter_slots_(directory_.filter_parts()) {}

TableParts::~TableParts() {
  cache_.Evict(index_slots_);
  cache_.Evict(filter_slots_);
}

std::size_t TableParts::memory_usage() const {
  return sizeof(TableParts) + directory_.memory_usage() +
         (index_slots_.size() + filter_slots_.size()) * sizeof(BlockCache::Slot);
}

std::optional<BlockPlace> TableParts::FindCached(std::string_view key,
                                                 std::uint64_t trailer) const {
  const std::uint32_t part = directory_.PartOfKey(key, trailer);
  const EpochGuard guard;
  const CachedBlock* block = BlockCache::Touch(index_slots_[part]);
  if (block == nullptr) return std::nullopt;
  const IndexPart index(*block, directory_.run(part));
  return index.place(index.Find(key, trailer));
}

Result<BlockRef> TableParts::LoadIndex(std::uint32_t part, const PartRead& read) {
  {
    const EpochGuard guard;
    if (CachedBlock* block = BlockCache::Touch(index_slots_[part])) return BlockRef(block);
  }
  RARE_BRANCH("table_reads_index_part");
  const PartDirectory::Extent extent = directory_.index_extent(part);
  std::string stored(extent.size, '\0');
  if (const Status got = Read(extent, read, stored); !got.ok()) {
    return PartError("index", part, extent, got.error());
  }
  auto block = IndexPart::Decode(stored, directory_.run(part));
  if (!block.ok()) return PartError("index", part, extent, block.error());
  if (!read.fill_cache) return block;
  return cache_.Insert(index_slots_[part], *std::move(block), CachePriority::kPart);
}

FilterAnswer TableParts::AskCachedFilter(std::uint64_t key_hash) const {
  if (filter_slots_.empty()) return FilterAnswer::kMaybe;
  const EpochGuard guard;
  const CachedBlock* part = BlockCache::Touch(filter_slots_[FilterPartOf(key_hash)]);
  return part != nullptr ? Ask(*part, key_hash) : FilterAnswer::kUnknown;
}

Result<FilterAnswer> TableParts::AskFilter(std::uint64_t key_hash, const PartRead& read) {
  if (const FilterAnswer cached = AskCachedFilter(key_hash); cached != FilterAnswer::kUnknown) {
    return cached;
  }
  RARE_BRANCH("table_reads_filter_part");
  const std::uint32_t part = FilterPartOf(key_hash);
  const PartDirectory::Extent extent = directory_.filter_extent(part);
  BlockRef block = BlockCache::Allocate(kFilterPartPadding + extent.size);
  const std::span<char> lines(block.block()->mutable_data() + kFilterPartPadding, extent.size);
  if (const Status got = Read(extent, read, lines); !got.ok()) {
    return PartError("filter", part, extent, got.error());
  }
  const FilterAnswer answer = Ask(*block.block(), key_hash);
  if (read.fill_cache) cache_.Insert(filter_slots_[part], std::move(block), CachePriority::kPart);
  return answer;
}

FilterAnswer TableParts::Ask(const CachedBlock& part, std::uint64_t key_hash) const {
  const FilterShape& shape = directory_.filter();
  const std::size_t line = shape.LineOf(key_hash) % directory_.lines_per_part();
  const auto* bits = reinterpret_cast<const unsigned char*>(part.data()) + kFilterPartPadding +
                     line * kFilterLineSize;
  const bool all_set =
      VisitFilterBits(key_hash, static_cast<int>(shape.probes),
                      [bits](unsigned bit) { return (bits[bit / 8] >> (bit % 8) & 1) != 0; });
  return all_set ? FilterAnswer::kMaybe : FilterAnswer::kAbsent;
}

Status TableParts::Read(const PartDirectory::Extent& extent, const PartRead& read,
                        std::span<char> out) const {
  RETURN_IF_ERROR(LoadLimit::Take(read.limit, extent.size));
  const auto checksum = [&] {
    return BoundChecksum(seed_, extent.offset, {out.data(), out.size()});
  };
  const bool copied =
      file_.alignment() == 1 && (read.memory_only ? file_.ReadWithoutWaiting(extent.offset, out)
                                                  : file_.ReadCached(extent.offset, out));
  if (!copied || checksum() != extent.checksum) {
    if (read.memory_only) return PartNotInMemory();
    RETURN_IF_ERROR(ReadExactly(file_, extent.offset, out));
    if (const std::uint32_t computed = checksum(); computed != extent.checksum) {
      return Error(Code::kCorruption,
                   fmt::format("checksum mismatch, expected {:08x}, found {:08x}: the part is "
                               "damaged",
                               extent.checksum, computed));
    }
  }
  TableCounters::CountRead(counters_, extent.size);
  return OkStatus();
}

// Adds the part's location to `error`. A kBusy error is returned unchanged, because it is frequent
// and says nothing about the file.
Error TableParts::PartError(std::string_view kind, std::uint32_t part,
                            const PartDirectory::Extent& extent, const Error& error) const {
  if (error.code() == Code::kBusy) return error;
  return error.WithContext(
      fmt::format("{}: {} part {} at offset {}: ", file_.path(), kind, part, extent.offset));
}

void TableParts::AddToAbsences(int change) {
  constexpr int kLimit = 8;
  const int before = absences_.load(std::memory_order_relaxed);
  const int after = std::clamp(before + change, -kLimit, kLimit);
  if (after != before) absences_.store(after, std::memory_order_relaxed);
}

}  // namespace beachdb
