#include "sstable/block_loader.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/epoch.h"
#include "base/try.h"
#include "format/file_header.h"
#include "sstable/block_compression.h"
#include "sstable/data_block.h"

namespace beachdb {
namespace {

// A cache miss also loads the neighbouring blocks, but only while the block cache has at least this
// many bytes free.
constexpr std::size_t kRoom = 128u << 10;
// From this size on, it is faster to verify a block while copying it from the page cache.
constexpr std::size_t kLargeBlock = 12u << 10;
// Any data that is followed by its own CRC-32C, as a stored block is, has this CRC-32C.
constexpr std::uint32_t kCrcResidue = 0x48674bc7;

// Decides whether a full cache is offered a block with a single entry, such as a large value. Such
// a block serves only one key, and a hit saves only half of the time of reading that value.
bool OffersSingleEntry() {
  constexpr unsigned kOneIn = 4;
  static thread_local unsigned offers = 0;
  return ++offers % kOneIn == 0;
}

}  // namespace

BlockLoader::~BlockLoader() {
  if (slots_ != nullptr) cache_.Evict({slots_.get(), size()});
}

void BlockLoader::SetIndex(TableIndex index) {
  index_ = std::move(index);
  size_ = index_.blocks();
  data_end_ = index_.block(size_ - 1).end();
  slots_ = std::make_unique<BlockCache::Slot[]>(size_);
}

void BlockLoader::SetDirectory(PartDirectory directory) {
  size_ = directory.blocks();
  data_end_ = directory.run(directory.index_parts() - 1).bytes.end();
  first_key_ = cache_.ReserveKeys(size_);
  parts_ = std::make_unique<TableParts>(std::move(directory), *file_, seed_, cache_, counters_);
}

std::size_t BlockLoader::memory_usage() const {
  if (parts_ != nullptr) return parts_->memory_usage();
  return index_.memory_usage() + size_ * sizeof(BlockCache::Slot);
}

std::uint32_t BlockLoader::FindInCachedPart(std::string_view key, std::uint64_t trailer) const {
  const auto place = parts_->FindCached(key, trailer);
  return place.has_value() ? place->number : kNoBlock;
}

CachedBlock* BlockLoader::PeekHashed(std::uint32_t i) const {
  return cache_.PeekHashed(first_key_ + i);
}

CachedBlock* BlockLoader::LookupHashed(std::uint32_t i) const {
  CachedBlock* block = PeekHashed(i);
  if (block != nullptr) {
    cache_.CountHit(*block);
  } else {
    cache_.CountMiss();
  }
  return block;
}

BlockRef BlockLoader::Insert(std::uint32_t i, BlockRef block, CachePriority priority) {
  if (slots_ != nullptr) return cache_.Insert(slots_[i], std::move(block), priority);
  return cache_.InsertHashed(first_key_ + i, std::move(block), priority);
}

void BlockLoader::OnManyReads(std::function<void()> tell) {
  // Decide how many single-block reads trigger the callback, which prefetches the whole file. The
  // threshold is one such read per MiB of file size. A device reads 1 MiB in about the time of
  // eight single-block reads, so the break-even point would be eight reads per MiB. A lower
  // threshold is better, because the prefetch runs in the background and no reader waits for it.
  constexpr std::uint64_t kBytesForARead = 1u << 20;
  constexpr std::uint64_t kReadsMin = 16;
  if (size() == 0) return;
  on_many_reads_ = std::move(tell);
  reads_until_many_ = static_cast<std::int64_t>(std::max(data_end_ / kBytesForARead, kReadsMin));
}

void BlockLoader::CountSingleRead() const {
  if (reads_until_many_.load(std::memory_order_relaxed) > 0 && --reads_until_many_ == 0) {
    on_many_reads_();
  }
}

// The block cache may reject a block (BlockCache::Admits) only if the file is read through the
// kernel's page cache, from which the block is cheap to read again. A block that was read with
// direct I/O is always inserted, because reading it again would cost another device read.
BlockRef BlockLoader::Offer(const BlockPlace& place, BlockRef block, CachePriority priority) {
  const std::uint64_t id = std::uint64_t{seed_} << 32 | place.number;
  if (file_->alignment() == 1) {
    if (!cache_.AdmitsSingle(place.handle.size, id)) return block;
    const bool single_entry = DataBlock(block.block()->data()).size() == 1;
    if (single_entry && !cache_.HasRoomFor(place.handle.size) && !OffersSingleEntry()) return block;
  }
  return Insert(place.number, std::move(block), priority);
}

BlockRef BlockLoader::OfferReadAhead(const BlockPlace& place, BlockRef block) {
  if (file_->alignment() == 1 && !cache_.Admits(place.handle.size)) return block;
  return Insert(place.number, std::move(block), CachePriority::kScan);
}

// The table's blocks are divided into fixed groups of eight, and LackingAround returns only blocks
// from the group that contains block i. Cache misses on nearby blocks therefore load the same group
// instead of partly overlapping ranges.
std::pair<std::uint32_t, std::uint32_t> BlockLoader::LackingAround(std::uint32_t i) const {
  constexpr std::uint32_t kGroup = 8;
  constexpr std::size_t kBytesMax = 64u << 10;
  if (!cache_.HasRoomFor(kRoom)) return {i, i};
  std::uint32_t first = i;
  std::uint32_t last = i;
  while (first % kGroup != 0 && Peek(first - 1) == nullptr) --first;
  while ((last + 1) % kGroup != 0 && last + 1 < size() && Peek(last + 1) == nullptr) ++last;
  if (index_.block(last).end() - index_.block(first).offset > kBytesMax) return {i, i};
  return {first, last};
}

// LoadAround reads up to eight adjacent blocks at once, because a device reads 32 KiB almost as
// fast as 4 KiB. After startup or a compaction, filling the cache then takes one eighth as many
// reads as loading each block separately.
void BlockLoader::LoadAround(std::uint32_t i, LoadLimit* limit) {
  const auto [first, last] = LackingAround(i);
  if (first == last) return;
  const std::uint64_t offset = index_.block(first).offset;
  const CoveringRange all(*file_, offset, index_.block(last).end() - offset);
  CountSingleRead();
  const ReadBuffer buffer;
  const auto got = file_->ReadAt(all.begin, {buffer.data(), all.size});
  if (!got.ok()) return;
  for (std::uint32_t j = first; j <= last; ++j) {
    const CoveringRange range(*file_, index_.block(j).offset, index_.block(j).size);
    const std::size_t before = range.begin - all.begin;
    auto block =
        Copy(ResidentPlace(j), range, buffer.data() + before, *got - std::min(*got, before), limit);
    // Ignore a corrupt block here. If a reader needs that block, the reader will load it again and
    // get the error.
    if (block.ok()) Warm(j, *std::move(block));
  }
}

Result<BlockRef> BlockLoader::Load(const BlockPlace& place, LoadLimit* limit) {
  if (parts_ == nullptr) LoadAround(place.number, limit);
  {
    const EpochGuard guard;
    if (CachedBlock* block = Peek(place.number)) return BlockRef(block);
  }
  ASSIGN_OR_RETURN(BlockRef block, Read(place, limit));
  return Offer(place, std::move(block), CachePriority::kNormal);
}

Result<BlockRef> BlockLoader::Read(const BlockPlace& place, LoadLimit* limit) const {
  RETURN_IF_ERROR(CheckSize(place));
  const CoveringRange range(*file_, place.handle.offset, place.handle.size);
  if (file_->alignment() != 1 && range.size <= kReadBufferSize) {
    const ReadBuffer buffer;
    return Copy(place, range, buffer.data(),
                file_->ReadAt(range.begin, {buffer.data(), range.size}), limit);
  }
  if (BlockRef block = ReadCached(place, limit)) return block;
  CountSingleRead();
  BlockRef stored = AllocateStored(place);
  const std::span<char> memory(stored.block()->mutable_data(), place.handle.size);
  const auto got = ReadUnaligned(*file_, place.handle.offset, memory);
  return Adopt(place, std::move(stored), got, limit);
}

BlockRef BlockLoader::ReadCached(const BlockPlace& place, LoadLimit* limit) const {
  if (file_->alignment() != 1) return {};
  if (place.handle.size >= kLargeBlock) {
    if (BlockRef block = ReadLargeCached(place, limit)) return block;
  }
  return ReadBy(&File::ReadCached, place, limit);
}

BlockRef BlockLoader::ReadLargeCached(const BlockPlace& place, LoadLimit* limit) const {
  BlockRef stored = AllocateStored(place);
  const std::span<char> memory(stored.block()->mutable_data(), place.handle.size);
  std::uint32_t crc = BoundChecksum(seed_, place.handle.offset, {});
  if (!file_->ReadCachedWithCrc(place.handle.offset, memory, &crc) || crc != kCrcResidue) return {};
  const std::string_view bytes(memory.data(), memory.size());
  const Result<StoredBlock> opened = OpenVerifiedBlock(bytes, BlockType::kData);
  if (!opened.ok()) return {};
  if (opened->compression != Compression::kNone) {
    Result<BlockRef> expanded = Expanded(place, *opened, limit);
    if (!expanded.ok()) return {};
    stored = *std::move(expanded);
  } else if (!Validate(place, opened->contents).ok()) {
    return {};
  }
  CountRead(place.handle.size);
  return stored;
}

BlockRef BlockLoader::ReadWithoutWaiting(const BlockPlace& place, LoadLimit* limit) const {
  if (file_->alignment() != 1 || !CheckSize(place).ok()) return {};
  return ReadBy(&File::ReadWithoutWaiting, place, limit);
}

BlockRef BlockLoader::ReadBy(bool (File::*read)(std::uint64_t, std::span<char>),
                             const BlockPlace& place, LoadLimit* limit) const {
  BlockRef stored = AllocateStored(place);
  const std::span<char> memory(stored.block()->mutable_data(), place.handle.size);
  if (!(*file_.*read)(place.handle.offset, memory)) return {};
  auto block = Adopt(place, std::move(stored), memory.size(), limit);
  return block.ok() ? *std::move(block) : BlockRef();
}

Status BlockLoader::CheckSize(const BlockPlace& place) const {
  const std::uint32_t bytes = place.handle.size;
  if (bytes <= kMaxBlockSize + kBlockTrailerSize) return OkStatus();
  return BlockError(place,
                    Error(Code::kCorruption,
                          fmt::format("{} bytes are above the limit of {}", bytes, kMaxBlockSize)));
}

BlockRef BlockLoader::AllocateStored(const BlockPlace& place) const {
  return BlockCache::Allocate(place.handle.size + kBlockSlack - kBlockTrailerSize);
}

Result<BlockRef> BlockLoader::Adopt(const BlockPlace& place, BlockRef stored,
                                    const Result<std::size_t>& got, LoadLimit* limit) const {
  const Status read = CheckComplete(place.handle.offset, place.handle.size, got);
  if (!read.ok()) return BlockError(place, read.error());
  CountRead(place.handle.size);
  const std::string_view bytes(stored.block()->data(), place.handle.size);
  ASSIGN_OR_RETURN(const StoredBlock opened, Open(place, bytes));
  if (opened.compression != Compression::kNone) return Expanded(place, opened, limit);
  RETURN_IF_ERROR(Validate(place, opened.contents));
  return stored;
}

Result<BlockRef> BlockLoader::Copy(const BlockPlace& place, const CoveringRange& range,
                                   const char* memory, const Result<std::size_t>& got,
                                   LoadLimit* limit) const {
  const Status read = CheckComplete(place.handle.offset, place.handle.size,
                                    got.ok() ? Result<std::size_t>(range.WantedOf(*got)) : got);
  if (!read.ok()) return BlockError(place, read.error());
  CountRead(place.handle.size);
  return Make(place, {memory + range.skip, place.handle.size}, limit);
}

Result<BlockRef> BlockLoader::Make(const BlockPlace& place, std::string_view stored,
                                   LoadLimit* limit) const {
  ASSIGN_OR_RETURN(const StoredBlock opened, Open(place, stored));
  return Expanded(place, opened, limit);
}

Result<BlockRef> BlockLoader::Expanded(const BlockPlace& place, const StoredBlock& opened,
                                       LoadLimit* limit) const {
  RETURN_IF_ERROR(LoadLimit::Take(limit, opened.raw_size));
  BlockRef block = BlockCache::Allocate(opened.raw_size + kBlockSlack);
  char* const raw = block.block()->mutable_data();
  RETURN_IF_ERROR(Expand(place, opened, raw));
  RETURN_IF_ERROR(Validate(place, {raw, opened.raw_size}));
  return block;
}

Result<StoredBlock> BlockLoader::Open(const BlockPlace& place, std::string_view stored) const {
  auto opened = OpenBlock(stored, BlockType::kData, seed_, place.handle.offset);
  if (!opened.ok()) return BlockError(place, opened.error());
  return opened;
}

Status BlockLoader::Expand(const BlockPlace& place, const StoredBlock& stored, char* raw) const {
  Status expanded = UncompressBlock(stored, raw);
  return expanded.ok() ? expanded : BlockError(place, expanded.error());
}

Status BlockLoader::Validate(const BlockPlace& place, std::string_view contents) const {
  Status valid = DataBlock::Validate(contents);
  return valid.ok() ? valid : BlockError(place, valid.error());
}

void BlockLoader::CountRead(std::uint64_t bytes) const {
  TableCounters::CountRead(counters_, bytes);
}

Error BlockLoader::BlockError(const BlockPlace& place, const Error& error) const {
  return error.WithContext(
      fmt::format("{}: data block {} at offset {}: ", path(), place.number, place.handle.offset));
}

}  // namespace beachdb
