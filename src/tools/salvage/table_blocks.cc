#include "tools/salvage/table_blocks.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "kv/range_tombstones.h"
#include "sstable/block_compression.h"
#include "sstable/block_search.h"
#include "sstable/data_block.h"
#include "sstable/table.h"
#include "sstable/table_index.h"
#include "sstable/table_properties.h"

namespace beachdb::tools {
namespace {

// After a corrupt block, the salvage searches for the next intact block by computing checksums at
// likely positions. The search stops once it has checksummed kSearchBudget bytes plus 8 times the
// file size. Without a limit, values that happen to look like block trailers could make the search
// very slow.
constexpr std::uint64_t kSearchBudget = 64u << 20;

// The maximum number of bytes to read while searching for the end of one block. The limit also
// bounds the search's memory. A block that is larger than this limit can be found only through the
// table's index.
constexpr std::uint64_t kWindowMax = 256u << 20;

// Finds the blocks of a table without using its index.
class BlockFinder {
 public:
  BlockFinder(File& file, std::uint64_t size, std::uint32_t seed)
      : file_(file), size_(size), seed_(seed), budget_(kSearchBudget + 8 * size) {}

  // Returns the intact block, of any type, that starts at the offset `begin`. If no intact block
  // starts there, the result has size 0.
  Result<FoundBlock> At(std::uint64_t begin) {
    return SearchBlock(file_, size_, seed_, begin, buffer_, kWindowMax);
  }

  // Returns the first intact block after the offset `bad`. The search looks for bytes that resemble
  // a block trailer, and checks whether an intact block starts right after them.
  Result<FoundBlock> Behind(std::uint64_t bad) {
    constexpr std::uint64_t kWindow = 1u << 20;
    std::string window;
    for (std::uint64_t base = bad; base + kBlockTrailerSize < size_; base += kWindow) {
      // The file is searched in windows of kWindow bytes. Read a few bytes more than that, because
      // a block trailer that starts inside the window may end after the window.
      window.resize(std::min(kWindow + kBlockTrailerSize - 1, size_ - base));
      RETURN_IF_ERROR(ReadExactly(file_, base, window));
      for (std::size_t i = 0; i + kBlockTrailerSize <= window.size() && i < kWindow; ++i) {
        if (!MayBeBlockTrailer(window.data() + i)) continue;
        const std::uint64_t begin = base + i + kBlockTrailerSize;
        if (begin >= size_) break;
        ASSIGN_OR_RETURN(const FoundBlock found, At(begin));
        if (found.handle.size != 0) return found;
        const std::uint64_t cost = size_ - begin;
        if (cost > budget_) return FoundBlock{};
        budget_ -= cost;
      }
    }
    return FoundBlock{};
  }

 private:
  File& file_;
  const std::uint64_t size_;
  const std::uint32_t seed_;
  std::uint64_t budget_;
  std::string buffer_;
};

class Finder {
 public:
  Finder(File& file, std::uint64_t size, const DatabaseId& database, std::uint64_t number,
         const FileMetadata* recorded)
      : file_(file), size_(size), recorded_(recorded), name_(TableName(number)) {
    found_.path = file.path();
    if (recorded == nullptr) ReadHeader();
    // An ingested table keeps the database ID and file number that it was created with.
    const FileIdentity claimed = header_ ? header_->identity : FileIdentity{database, number};
    found_.seed = IdentityChecksum(recorded != nullptr ? recorded->IdentityIn(database) : claimed);
    found_.lost_seqnos = ReferenceSeqnos(recorded);
    if (recorded != nullptr) {
      found_.base_seqno = recorded->base_seqno();
      from_ = recorded->smallest;
      largest_ = recorded->largest;
      promised_ = recorded->entries;
    }
  }

  TableBlocks Find() {
    if (const auto index = ReadIndex(); index.ok()) {
      for (std::uint32_t i = 0; i < index->blocks(); ++i) Take(index->block(i));
    } else {
      Search(index.error());
    }
    if (recorded_ != nullptr && recorded_->range_tombstones != found_.ranges.size()) {
      Lose(size_, size_,
           fmt::format(
               "{} of {} deletions of ranges cannot be read: what they deleted may be there "
               "again",
               recorded_->range_tombstones - found_.ranges.size(), recorded_->range_tombstones));
    }
    if (recorded_ != nullptr && size_ < recorded_->size && !seen_all_) {
      Lose(size_, recorded_->size,
           fmt::format("the file has {} bytes, the MANIFEST says {}", size_, recorded_->size));
    }
    CountLost();
    // A table that a crash left unfinished lacks the feature too. Its inputs still exist.
    if (header_ && (header_->incompatible_features & kFeatureValueTables) == 0) {
      found_.lost_seqnos.reset();
    }
    return std::move(found_);
  }

 private:
  Result<TableIndex> ReadIndex() {
    if (size_ < kFileHeaderSize + kFooterSize) {
      return Error(Code::kCorruption, fmt::format("{} bytes are too few for a table", size_));
    }
    std::string bytes(kFooterSize, '\0');
    RETURN_IF_ERROR(ReadExactly(file_, size_ - kFooterSize, bytes));
    ASSIGN_OR_RETURN(const Footer footer, DecodeFooter(bytes, found_.seed, size_));
    if (recorded_ == nullptr) ReadProperties(footer.properties);
    if (footer.ranges.size != 0) ReadRanges(footer.ranges);
    bytes.resize(footer.index.size);
    RETURN_IF_ERROR(ReadExactly(file_, footer.index.offset, bytes));
    ASSIGN_OR_RETURN(const StoredBlock index,
                     OpenBlock(bytes, BlockType::kIndex, found_.seed, footer.index.offset));
    return TableIndex::Decode(index.contents,
                              footer.filter.size != 0 ? footer.filter.offset : footer.index.offset);
  }

  void ReadHeader() {
    std::string bytes(kFileHeaderSize, '\0');
    if (!ReadExactly(file_, 0, bytes).ok()) return;
    const auto header = DecodeFileHeader(bytes, kTableMagic);
    if (header.ok()) header_ = *header;
  }

  void ReadRanges(const BlockHandle& handle) {
    std::string bytes(handle.size, '\0');
    if (!ReadExactly(file_, handle.offset, bytes).ok()) return;
    const auto block = OpenBlock(bytes, BlockType::kRangeTombstones, found_.seed, handle.offset);
    if (!block.ok()) return;
    const auto ranges = DecodeRangeTombstones(block->contents);
    if (!ranges.ok()) return;
    for (const RangeTombstone& range : *ranges) {
      found_.ranges.push_back(
          {std::string(range.begin), std::string(range.end), range.seqno + found_.base_seqno});
    }
  }

  void ReadProperties(const BlockHandle& handle) {
    std::string bytes(handle.size, '\0');
    if (!ReadExactly(file_, handle.offset, bytes).ok()) return;
    const auto block = OpenBlock(bytes, BlockType::kProperties, found_.seed, handle.offset);
    if (!block.ok()) return;
    const auto properties = DecodeTableProperties(block->contents);
    if (!properties.ok()) return;
    from_ = properties->smallest_key;
    largest_ = properties->largest_key;
    promised_ = properties->entries;
    found_.baseless = properties->job.origin == TableOrigin::kIngest;
    found_.holds_values = properties->job.is_value_table;
    found_.lost_seqnos = SeqnoInterval{properties->smallest_seqno, properties->largest_seqno};
    if (found_.baseless) found_.lost_seqnos.reset();
  }

  // Adds a data block to the list of readable blocks. If the block cannot be read, records its byte
  // range as lost instead.
  void Take(const BlockHandle& handle) {
    const auto raw = ReadDataBlock(file_, found_.seed, handle, buffer_);
    if (!raw.ok()) return Lose(handle.offset, handle.end(), raw.error().message());
    const DataBlock block(raw->data());
    if (TrailerKind(block.At(0).trailer) == kSeparatedValue) found_.holds_values = true;
    std::string key;
    block.CopyKey(0, &key);
    for (; closed_ < found_.losses.size(); ++closed_) found_.losses[closed_].to = key;
    block.CopyKey(block.size() - 1, &key);
    from_ = std::move(key);
    found_.entries += block.size();
    found_.blocks.push_back(handle);
  }

  // Records that the bytes [begin, end) of the table are unreadable. Adjacent byte ranges are
  // combined into one loss.
  void Lose(std::uint64_t begin, std::uint64_t end, const std::string& reason) {
    if (closed_ < found_.losses.size() && found_.losses.back().end == begin) {
      found_.losses.back().end = end;
      return;
    }
    found_.losses.push_back({.file = name_,
                             .begin = begin,
                             .end = end,
                             .reason = reason,
                             .from = from_,
                             .to = largest_,
                             .entries = {}});
  }

  void Search(const Error& why) {
    BlockFinder finder(file_, size_, found_.seed);
    for (std::uint64_t at = kFileHeaderSize; at < size_;) {
      auto block = finder.At(at);
      if (block.ok() && block->handle.size == 0) {
        block = finder.Behind(at);
        if (block.ok() && block->handle.size != 0) {
          Lose(at, block->handle.offset,
               fmt::format("no whole block begins here; and {}", why.message()));
        }
      }
      if (!block.ok()) return Lose(at, size_, block.error().message());
      if (block->handle.size == 0) {
        return Lose(at, size_, fmt::format("no whole block from here on; and {}", why.message()));
      }
      // This is not a data block, so the search has passed all data blocks.
      if (block->type != BlockType::kData) {
        seen_all_ = true;
        return SearchRanges(finder, block->handle.end());
      }
      Take(block->handle);
      at = block->handle.end();
    }
    Lose(size_, size_, fmt::format("the file ends here, in the middle; and {}", why.message()));
  }

  // Looks for range tombstones in the intact blocks after the data blocks.
  void SearchRanges(BlockFinder& finder, std::uint64_t at) {
    while (at < size_) {
      const auto block = finder.At(at);
      if (!block.ok() || block->handle.size == 0) return;
      if (block->type == BlockType::kRangeTombstones) ReadRanges(block->handle);
      at = block->handle.end();
    }
  }

  void CountLost() {
    if (!promised_ || found_.entries > *promised_) return;
    const std::uint64_t lost = *promised_ - found_.entries;
    // If all expected entries were found, the unreadable bytes held no entries, so remove them from
    // the list of losses. Keep them in the list if some range tombstones are missing, because the
    // unreadable bytes may have held those.
    if (lost == 0) {
      found_.lost_seqnos.reset();
      const bool ranges_lost =
          recorded_ != nullptr && recorded_->range_tombstones != found_.ranges.size();
      if (!ranges_lost) found_.losses.clear();
      return;
    }
    if (found_.losses.empty()) Lose(0, size_, "entries are missing although every block is whole");
    if (found_.losses.size() == 1) found_.losses.front().entries = lost;
    found_.lost_entries = lost;
  }

  File& file_;
  const std::uint64_t size_;
  const FileMetadata* recorded_;
  const std::string name_;
  TableBlocks found_;
  std::optional<FileHeader> header_;  // set if it is intact and no MANIFEST lists the table
  std::string buffer_;
  // Keys that are used to report the key range of the next unreadable part of the table. `from_` is
  // the last key that was read, or the table's smallest key if none has been read yet. `largest_`
  // is the table's largest key.
  std::optional<std::string> from_;
  std::optional<std::string> largest_;
  // The expected number of entries, according to the MANIFEST or the table's properties.
  std::optional<std::uint64_t> promised_;
  bool seen_all_ = false;  // true once the search has passed the last data block
  // The number of unreadable ranges, at the front of found_.losses, whose upper key bound is
  // already known. The remaining ranges get their upper bound from the next readable block.
  std::size_t closed_ = 0;
};

}  // namespace

std::optional<SeqnoInterval> ReferenceSeqnos(const FileMetadata* recorded) {
  if (recorded == nullptr) return SeqnoInterval();
  if (recorded->references.values == 0) return std::nullopt;
  return SeqnoInterval{recorded->smallest_seqno, recorded->largest_seqno};
}

Result<std::string_view> ReadDataBlock(File& file, std::uint32_t seed, const BlockHandle& handle,
                                       std::string& buffer) {
  if (handle.size <= kBlockTrailerSize || handle.size > kMaxBlockSize + kBlockTrailerSize) {
    return Error(Code::kCorruption, fmt::format("a block of {} bytes", handle.size));
  }
  std::string stored(handle.size, '\0');
  RETURN_IF_ERROR(ReadExactly(file, handle.offset, stored));
  ASSIGN_OR_RETURN(const StoredBlock block,
                   OpenBlock(stored, BlockType::kData, seed, handle.offset));
  buffer.resize(block.raw_size + kBlockSlack);
  RETURN_IF_ERROR(UncompressBlock(block, buffer.data()));
  const std::string_view raw(buffer.data(), block.raw_size);
  RETURN_IF_ERROR(DataBlock::Validate(raw));
  return raw;
}

TableBlocks FindBlocks(FileSystem& fs, const std::string& directory, const DatabaseId& database,
                       std::uint64_t number, const FileMetadata* recorded) {
  const std::string path = JoinPath(directory, TableName(number));
  const auto open = [&]() -> Result<std::pair<std::unique_ptr<File>, std::uint64_t>> {
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
    ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
    return std::pair(std::move(file), size);
  };
  const auto file = open();
  if (file.ok()) return Finder(*file->first, file->second, database, number, recorded).Find();
  TableBlocks nothing;
  nothing.path = path;
  nothing.lost_seqnos = ReferenceSeqnos(recorded);
  Loss loss{.file = TableName(number),
            .begin = 0,
            .end = 0,
            .reason = file.error().message(),
            .from = {},
            .to = {},
            .entries = {}};
  if (recorded != nullptr) {
    loss.end = recorded->size;
    loss.from = recorded->smallest;
    loss.to = recorded->largest;
    loss.entries = recorded->entries;
  }
  nothing.losses.push_back(std::move(loss));
  return nothing;
}

}  // namespace beachdb::tools
