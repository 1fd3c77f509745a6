#include "sstable/block_scanner.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/epoch.h"
#include "base/exit_safe.h"
#include "base/round_up.h"
#include "base/try.h"

namespace beachdb {
namespace {

constexpr int kRunBeforePieces = 2;
constexpr std::size_t kFirstPiece = 16u << 10;
constexpr std::size_t kLargestPiece = 256u << 10;
constexpr std::size_t kCompactPiece = 512u << 10;
// One read-ahead request may include blocks that are already cached, but at most this many bytes of
// consecutive cached blocks. Up to this size, reading the cached blocks again is cheaper than
// splitting the request in two.
constexpr std::size_t kLargestGap = 64u << 10;

}  // namespace

const Error& ScanNotInMemory() {
  static const NeverDestroyed<const Error> kError(
      Code::kBusy, "the range is not in memory: scan it with Db::NewIterator instead");
  return *kError;
}

BlockScanner::~BlockScanner() {
  const std::size_t held = piece_.size() + raw_.size();
  if (held > 0) blocks_->cache().Charge(-static_cast<std::int64_t>(held));
}

void BlockScanner::Resize(BlockCache& cache, AlignedBuffer& buffer, std::size_t size) {
  // Reallocate if the buffer is too small, or if a very large block has left it far too big.
  const std::size_t before = buffer.size();
  if (before >= size && before <= std::max(4 * size, 4 * kCompactPiece)) return;
  // free the old buffer before allocating the new one, to limit peak memory use
  buffer = AlignedBuffer();
  cache.Charge(-static_cast<std::int64_t>(before));
  buffer = AlignedBuffer(size);
  cache.Charge(static_cast<std::int64_t>(buffer.size()));
}

const char* BlockScanner::Peek(std::uint32_t i) const {
  const EpochGuard guard;
  const CachedBlock* block = blocks_->Peek(i);
  return block != nullptr ? block->data() : nullptr;
}

// Only seeks and short scans cache the index parts that they read. A long scan or a compaction
// needs each part once, and would evict the parts that point lookups use.
PartRead BlockScanner::PartReadAfter(int run) const {
  return {.fill_cache = kind_ != ScanKind::kCompact && run <= kRunBeforePieces,
          .memory_only = IsMemoryOnly(kind_)};
}

const Error& BlockScanner::PartError(const Error& error) const {
  return IsMemoryOnly(kind_) ? ScanNotInMemory() : error;
}

Result<std::uint32_t> BlockScanner::Find(std::string_view key, std::uint64_t trailer) {
  const Result<BlockPlace> found = index_.Find(key, trailer, PartReadAfter(0));
  if (!found.ok()) return PartError(found.error());
  return found->number;
}

Result<DataBlock> BlockScanner::Fetch(std::uint32_t i, ScanStep step) {
  behind_ = step == ScanStep::kBackward ? std::move(block_) : BlockRef();
  run_ = step == ScanStep::kSeek ? 0 : run_ + 1;
  if (run_ == 0) piece_size_ = kFirstPiece;
  if (FindCached(i)) {
    ++cost_.blocks_cached;
    return DataBlock(block_.block()->data());
  }
  ++cost_.blocks_read;
  block_ = BlockRef();
  const Result<BlockPlace> found = index_.AtNumber(i, PartReadAfter(run_));
  if (!found.ok()) return PartError(found.error());
  const BlockPlace& place = *found;
  if (IsMemoryOnly(kind_)) return FetchFromPageCache(place);
  if (kind_ == ScanKind::kCompact || run_ > kRunBeforePieces) return FetchFromPiece(place, step);
  return FetchAlone(place);
}

bool BlockScanner::FindCached(std::uint32_t i) {
  const EpochGuard guard;
  CachedBlock* block = kind_ == ScanKind::kCompact ? blocks_->Peek(i) : blocks_->Lookup(i);
  if (block == nullptr) return false;
  block_ = BlockRef(block);
  return true;
}

DataBlock BlockScanner::Hold(const BlockPlace& place, BlockRef block) {
  if (kind_ == ScanKind::kRead || kind_ == ScanKind::kReadInMemory) {
    block = blocks_->Offer(place, std::move(block), CachePriority::kScan);
  }
  block_ = std::move(block);
  return DataBlock(block_.block()->data());
}

Result<DataBlock> BlockScanner::FetchFromPageCache(const BlockPlace& place) {
  BlockRef block = blocks_->ReadWithoutWaiting(place);
  if (!block) return ScanNotInMemory();
  ++cost_.reads;
  cost_.bytes_read += place.handle.size;
  return Hold(place, std::move(block));
}

Result<DataBlock> BlockScanner::FetchAlone(const BlockPlace& place) {
  ASSIGN_OR_RETURN(BlockRef block, blocks_->Read(place));
  ++cost_.reads;
  cost_.bytes_read += place.handle.size;
  return Hold(place, std::move(block));
}

Result<DataBlock> BlockScanner::FetchFromPiece(const BlockPlace& place, ScanStep step) {
  const BlockHandle handle = place.handle;
  if (handle.offset < piece_begin_ || handle.end() > piece_end_) {
    RETURN_IF_ERROR(blocks_->CheckSize(place));
    const Status read = ReadPiece(place, step);
    if (!read.ok()) return blocks_->BlockError(place, read.error());
  }
  const std::string_view stored(piece_.data() + (handle.offset - piece_begin_), handle.size);
  if (kind_ != ScanKind::kRead) return OpenInPlace(place, stored);
  ASSIGN_OR_RETURN(BlockRef block, blocks_->Make(place, stored));
  block_ = blocks_->OfferReadAhead(place, std::move(block));
  return DataBlock(block_.block()->data());
}

// Returns the number of the last block to include in a read-ahead request that begins at `place`.
// The request extends in the direction of the scan, ends with an uncached block, and stays within
// `wanted` bytes. It also never includes more than kLargestGap bytes of consecutive cached blocks.
std::uint32_t BlockScanner::EndOfPiece(const BlockPlace& place, ScanStep step,
                                       std::size_t wanted) const {
  const BlockHandle first = place.handle;
  const bool back = step == ScanStep::kBackward;
  const std::uint32_t last = back ? index_.first() : index_.last();
  std::uint32_t end = place.number;
  std::size_t gap = 0;
  const EpochGuard guard;
  for (std::uint32_t next = end; next != last && gap <= kLargestGap;) {
    next = back ? next - 1 : next + 1;
    const BlockHandle handle = index_.place(next).handle;
    if ((back ? first.end() - handle.offset : handle.end() - first.offset) > wanted) break;
    const bool cached = blocks_->Peek(next) != nullptr;
    gap = cached ? gap + handle.size : 0;
    if (!cached) end = next;
  }
  return end;
}

// Reads the block into the read-ahead buffer piece_. The same read also fetches the blocks that the
// scan will need next, up to the current read-ahead size.
Status BlockScanner::ReadPiece(const BlockPlace& place, ScanStep step) {
  const BlockHandle handle = place.handle;
  File& file = blocks_->file();
  const std::size_t wanted = kind_ == ScanKind::kCompact ? kCompactPiece : piece_size_;
  piece_size_ = std::min(2 * piece_size_, kLargestPiece);
  const BlockHandle last = index_.place(EndOfPiece(place, step, wanted)).handle;
  const std::uint64_t begin = std::min(handle.offset, last.offset);
  const std::uint64_t end = std::max(handle.end(), last.end());
  const std::uint64_t from = begin / file.alignment() * file.alignment();
  const std::size_t size = RoundUp(end - from, file.alignment());
  piece_end_ = 0;  // mark the read-ahead buffer as empty until the read succeeds
  piece_begin_ = 0;
  Resize(blocks_->cache(), piece_, size + kBlockSlack);
  ASSIGN_OR_RETURN(const std::size_t got, file.ReadAt(from, {piece_.data(), size}));
  if (from + got < end) {
    return Error(Code::kCorruption,
                 fmt::format("file ends at {}, want its data up to {}", from + got, end));
  }
  blocks_->CountRead(got);
  ++cost_.reads;
  cost_.bytes_read += got;
  piece_begin_ = from;
  piece_end_ = end;
  if (step != ScanStep::kBackward && end < blocks_->data_end()) file.Prefetch(end, piece_size_);
  return OkStatus();
}

Result<DataBlock> BlockScanner::OpenInPlace(const BlockPlace& place, std::string_view stored) {
  ASSIGN_OR_RETURN(const StoredBlock opened, blocks_->Open(place, stored));
  // Use an uncompressed block directly in the read-ahead buffer. DataBlock may read up to
  // kBlockSlack bytes past the end of a block. That is safe here, because ReadPiece allocates that
  // many spare bytes at the end of the buffer.
  const char* raw = opened.contents.data();
  if (opened.compression != Compression::kNone) {
    Resize(blocks_->cache(), raw_, opened.raw_size + kBlockSlack);
    RETURN_IF_ERROR(blocks_->Expand(place, opened, raw_.data()));
    raw = raw_.data();
  }
  RETURN_IF_ERROR(blocks_->Validate(place, {raw, opened.raw_size}));
  return DataBlock(raw);
}

}  // namespace beachdb
