#include "sstable/block_loader.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/epoch.h"
#include "base/try.h"
#include "sstable/block_compression.h"
#include "sstable/data_block.h"

namespace beachdb {
namespace {

// A cache miss also loads the neighbouring blocks, but only while the block cache has at least this
// many bytes free.
constexpr std::size_t kRoom = 128u << 10;

}  // namespace

BlockLoader::~BlockLoader() {
  if (slots_ != nullptr) cache_.Evict({slots_.get(), size()});
}

void BlockLoader::SetIndex(TableIndex index) {
  index_ = std::move(index);
  slots_ = std::make_unique<BlockCache::Slot[]>(size());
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
  reads_until_many_ =
      static_cast<std::int64_t>(std::max(handle(size() - 1).end() / kBytesForARead, kReadsMin));
}

void BlockLoader::CountSingleRead() const {
  if (reads_until_many_.load(std::memory_order_relaxed) > 0 && --reads_until_many_ == 0) {
    on_many_reads_();
  }
}

// The block cache may reject a block (BlockCache::Admits) only if the file is read through the
// kernel's page cache, from which the block is cheap to read again. A block that was read with
// direct I/O is always inserted, because reading it again would cost another device read.
BlockRef BlockLoader::Offer(std::uint32_t i, BlockRef block, CachePriority priority) {
  if (file_->alignment() == 1 && !cache_.Admits(handle(i).size)) return block;
  return cache_.Insert(slots_[i], std::move(block), priority);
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
  if (handle(last).end() - handle(first).offset > kBytesMax) return {i, i};
  return {first, last};
}

// LoadAround reads up to eight adjacent blocks at once, because a device reads 32 KiB almost as
// fast as 4 KiB. After startup or a compaction, filling the cache then takes one eighth as many
// reads as loading each block separately.
void BlockLoader::LoadAround(std::uint32_t i, LoadLimit* limit) {
  const auto [first, last] = LackingAround(i);
  if (first == last) return;
  const std::uint64_t offset = handle(first).offset;
  const CoveringRange all(*file_, offset, handle(last).end() - offset);
  CountSingleRead();
  const ReadBuffer buffer;
  const auto got = file_->ReadAt(all.begin, {buffer.data(), all.size});
  if (!got.ok()) return;
  for (std::uint32_t j = first; j <= last; ++j) {
    const CoveringRange range(*file_, handle(j).offset, handle(j).size);
    const std::size_t before = range.begin - all.begin;
    auto block = Copy(j, range, buffer.data() + before, *got - std::min(*got, before), limit);
    // Ignore a corrupt block here. If a reader needs that block, the reader will load it again and
    // get the error.
    if (block.ok()) Warm(j, *std::move(block));
  }
}

Result<BlockRef> BlockLoader::Load(std::uint32_t i, LoadLimit* limit) {
  LoadAround(i, limit);
  {
    const EpochGuard guard;
    if (CachedBlock* block = Peek(i)) return BlockRef(block);
  }
  ASSIGN_OR_RETURN(BlockRef block, Read(i, limit));
  return Offer(i, std::move(block), CachePriority::kNormal);
}

Result<BlockRef> BlockLoader::Read(std::uint32_t i, LoadLimit* limit) const {
  RETURN_IF_ERROR(CheckSize(i));
  const CoveringRange range(*file_, handle(i).offset, handle(i).size);
  if (file_->alignment() != 1 && range.size <= kReadBufferSize) {
    const ReadBuffer buffer;
    return Copy(i, range, buffer.data(), file_->ReadAt(range.begin, {buffer.data(), range.size}),
                limit);
  }
  if (BlockRef block = ReadCached(i, limit)) return block;
  CountSingleRead();
  BlockRef stored = AllocateStored(i);
  const std::span<char> memory(stored.block()->mutable_data(), handle(i).size);
  const auto got = ReadUnaligned(*file_, handle(i).offset, memory);
  return Adopt(i, std::move(stored), got, limit);
}

BlockRef BlockLoader::ReadCached(std::uint32_t i, LoadLimit* limit) const {
  if (file_->alignment() != 1) return {};
  return ReadBy(&File::ReadCached, i, limit);
}

BlockRef BlockLoader::ReadWithoutWaiting(std::uint32_t i, LoadLimit* limit) const {
  if (file_->alignment() != 1 || !CheckSize(i).ok()) return {};
  return ReadBy(&File::ReadWithoutWaiting, i, limit);
}

BlockRef BlockLoader::ReadBy(bool (File::*read)(std::uint64_t, std::span<char>), std::uint32_t i,
                             LoadLimit* limit) const {
  BlockRef stored = AllocateStored(i);
  const std::span<char> memory(stored.block()->mutable_data(), handle(i).size);
  if (!(*file_.*read)(handle(i).offset, memory)) return {};
  auto block = Adopt(i, std::move(stored), memory.size(), limit);
  return block.ok() ? *std::move(block) : BlockRef();
}

Status BlockLoader::CheckSize(std::uint32_t i) const {
  const std::uint32_t bytes = handle(i).size;
  if (bytes <= kMaxBlockSize + kBlockTrailerSize) return OkStatus();
  return BlockError(i, Error(Code::kCorruption, fmt::format("{} bytes are above the limit of {}",
                                                            bytes, kMaxBlockSize)));
}

BlockRef BlockLoader::AllocateStored(std::uint32_t i) const {
  return BlockCache::Allocate(handle(i).size + kBlockSlack - kBlockTrailerSize);
}

Result<BlockRef> BlockLoader::Adopt(std::uint32_t i, BlockRef stored,
                                    const Result<std::size_t>& got, LoadLimit* limit) const {
  const Status read = CheckComplete(handle(i).offset, handle(i).size, got);
  if (!read.ok()) return BlockError(i, read.error());
  CountRead(handle(i).size);
  const std::string_view bytes(stored.block()->data(), handle(i).size);
  ASSIGN_OR_RETURN(const StoredBlock opened, Open(i, bytes));
  if (opened.compression != Compression::kNone) return Make(i, bytes, limit);
  RETURN_IF_ERROR(Validate(i, opened.contents));
  return stored;
}

Result<BlockRef> BlockLoader::Copy(std::uint32_t i, const CoveringRange& range, const char* memory,
                                   const Result<std::size_t>& got, LoadLimit* limit) const {
  const Status read = CheckComplete(handle(i).offset, handle(i).size,
                                    got.ok() ? Result<std::size_t>(range.WantedOf(*got)) : got);
  if (!read.ok()) return BlockError(i, read.error());
  CountRead(handle(i).size);
  return Make(i, {memory + range.skip, handle(i).size}, limit);
}

Result<BlockRef> BlockLoader::Make(std::uint32_t i, std::string_view stored,
                                   LoadLimit* limit) const {
  ASSIGN_OR_RETURN(const StoredBlock opened, Open(i, stored));
  RETURN_IF_ERROR(LoadLimit::Take(limit, opened.raw_size));
  BlockRef block = BlockCache::Allocate(opened.raw_size + kBlockSlack);
  char* const raw = block.block()->mutable_data();
  RETURN_IF_ERROR(Expand(i, opened, raw));
  RETURN_IF_ERROR(Validate(i, {raw, opened.raw_size}));
  return block;
}

Result<StoredBlock> BlockLoader::Open(std::uint32_t i, std::string_view stored) const {
  auto opened = OpenBlock(stored, BlockType::kData, seed_, handle(i).offset);
  if (!opened.ok()) return BlockError(i, opened.error());
  return opened;
}

Status BlockLoader::Expand(std::uint32_t i, const StoredBlock& stored, char* raw) const {
  Status expanded = UncompressBlock(stored, raw);
  return expanded.ok() ? expanded : BlockError(i, expanded.error());
}

Status BlockLoader::Validate(std::uint32_t i, std::string_view contents) const {
  Status valid = DataBlock::Validate(contents);
  return valid.ok() ? valid : BlockError(i, valid.error());
}

void BlockLoader::CountRead(std::uint64_t bytes) const {
  if (counters_ == nullptr) return;
  counters_->blocks_read.fetch_add(1, std::memory_order_relaxed);
  counters_->bytes_read.fetch_add(bytes, std::memory_order_relaxed);
}

Error BlockLoader::BlockError(std::uint32_t i, const Error& error) const {
  return error.WithContext(
      fmt::format("{}: data block {} at offset {}: ", path(), i, handle(i).offset));
}

}  // namespace beachdb
