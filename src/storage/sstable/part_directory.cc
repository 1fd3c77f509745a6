#include "sstable/part_directory.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/try.h"
#include "format/file_header.h"
#include "sstable/index_block.h"

namespace beachdb {
namespace {

constexpr std::size_t kIndexPartRecordSize = 12;
// An index part also ends once its data blocks have this many times the part size, which is about
// 1 MiB. This limit bounds the error of Table::BytesBetween for tables with large blocks.
constexpr std::uint64_t kDataBytesPerPartByte = 256;

Error BadDirectory(const std::string& message) {
  return Error(Code::kCorruption, "part directory: " + message);
}

Status CheckPartSize(std::uint32_t size) {
  if (size != 0 && size <= kMaxPartSize && size % kFilterLineSize == 0) return OkStatus();
  return BadDirectory(
      fmt::format("part size {}, want a multiple of 64 up to {}", size, kMaxPartSize));
}

// Divides the index block `index` at file offset `offset` into parts. Appends a record for each
// part to `out`, and adds an entry for each part to `top`.
Status DivideIndex(std::string_view index, std::uint64_t offset, std::uint32_t seed,
                   std::uint32_t part_size, std::string& out, IndexBlockBuilder& top) {
  IndexBlockReader reader(index);
  ASSIGN_OR_RETURN(std::uint32_t left, reader.ReadCount());
  while (left > 0) {
    const std::size_t start = index.size() - reader.bytes_left();
    IndexEntry first;
    std::uint32_t count = 0;
    std::uint64_t data_bytes = 0;
    std::size_t size = 0;
    for (; left > 0 && size < part_size && data_bytes < kDataBytesPerPartByte * part_size; --left) {
      ASSIGN_OR_RETURN(const IndexEntry entry, reader.Next());
      if (count++ == 0) first = entry;
      data_bytes += entry.stored_size;
      size = index.size() - reader.bytes_left() - start;
    }
    if (data_bytes > UINT32_MAX)
      return BadDirectory("the index lists a block above the size limit");
    PutFixed32(out, count);
    PutFixed32(out, static_cast<std::uint32_t>(size));
    PutFixed32(out, BoundChecksum(seed, offset + start, index.substr(start, size)));
    first.stored_size = static_cast<std::uint32_t>(data_bytes);
    top.Add(first);
  }
  return reader.Finish();
}

}  // namespace

Result<std::string> BuildPartDirectory(const IndexAndFilter& blocks, const Footer& footer,
                                       std::uint32_t seed, std::uint32_t part_size) {
  RETURN_IF_ERROR(CheckPartSize(part_size));
  FilterShape shape;
  if (!blocks.filter.empty()) {
    ASSIGN_OR_RETURN(shape, FilterShape::Decode(blocks.filter));
  }
  std::string out(kPartDirectoryHeaderSize, '\0');
  IndexBlockBuilder top;
  RETURN_IF_ERROR(DivideIndex(blocks.index, footer.index.offset, seed, part_size, out, top));
  StoreFixed32(out.data(), part_size);
  StoreFixed32(out.data() + 4, top.blocks());
  StoreFixed32(out.data() + 8, shape.probes);
  StoreFixed32(out.data() + 12, shape.lines);
  for (std::size_t at = kFilterHeaderSize; at < blocks.filter.size(); at += part_size) {
    PutFixed32(out,
               BoundChecksum(seed, footer.filter.offset + at, blocks.filter.substr(at, part_size)));
  }
  out += top.Finish();
  return out;
}

Result<PartDirectory> PartDirectory::Decode(std::string_view contents, const Footer& footer) {
  PartDirectory directory;
  std::uint32_t count = 0;
  if (!GetFixed32(contents, directory.part_size_) || !GetFixed32(contents, count) ||
      !GetFixed32(contents, directory.filter_.probes) ||
      !GetFixed32(contents, directory.filter_.lines) ||
      count > contents.size() / kIndexPartRecordSize) {
    return BadDirectory("it is cut short");
  }
  RETURN_IF_ERROR(CheckPartSize(directory.part_size_));
  const std::string_view records = contents.substr(0, count * kIndexPartRecordSize);
  contents.remove_prefix(records.size());
  RETURN_IF_ERROR(directory.DecodeIndexParts(records, footer.index));
  RETURN_IF_ERROR(directory.DecodeFilterParts(contents, footer.filter));
  ASSIGN_OR_RETURN(directory.top_,
                   TableIndex::Decode(contents, footer.data_end()).WithContext("part directory: "));
  if (directory.top_.blocks() != count) {
    return BadDirectory(
        fmt::format("the top index has {} entries, want {}", directory.top_.blocks(), count));
  }
  return directory;
}

Status PartDirectory::DecodeIndexParts(std::string_view records, const BlockHandle& index) {
  index_offset_ = index.offset;
  index_.reserve(records.size() / kIndexPartRecordSize + 1);
  const std::uint64_t end = index.size - kBlockTrailerSize;
  IndexPartInfo part{.start = kIndexHeaderSize};
  for (; !records.empty(); records.remove_prefix(kIndexPartRecordSize)) {
    const std::uint32_t entries = LoadFixed32(records.data());
    const std::uint32_t size = LoadFixed32(records.data() + 4);
    if (entries == 0 || entries > size / kMinIndexEntrySize ||
        std::uint64_t{part.start} + size > end) {
      return BadDirectory(fmt::format("index part {} has {} entries in {} bytes, at {} of {}",
                                      index_.size(), entries, size, part.start, end));
    }
    part.checksum = LoadFixed32(records.data() + 8);
    index_.push_back(part);
    part.first_block += entries;
    part.start += size;
  }
  index_.push_back(part);
  if (part.start == end) return OkStatus();
  return BadDirectory(fmt::format("the index parts end at {}, want {}", part.start, end));
}

Status PartDirectory::DecodeFilterParts(std::string_view& in, const BlockHandle& filter) {
  filter_offset_ = filter.offset;
  const bool matches = filter.size == 0 ? filter_.probes == 0 && filter_.lines == 0
                                        : filter_.Describes(filter.size - kBlockTrailerSize);
  if (!matches) {
    return BadDirectory(fmt::format("{} probes and {} lines for a filter block of {} bytes",
                                    filter_.probes, filter_.lines, filter.size));
  }
  const std::size_t parts = (filter_.lines + lines_per_part() - 1) / lines_per_part();
  if (parts > in.size() / sizeof(std::uint32_t)) return BadDirectory("it is cut short");
  filter_sums_.resize(parts);
  for (std::uint32_t& checksum : filter_sums_) {
    checksum = LoadFixed32(in.data());
    in.remove_prefix(sizeof checksum);
  }
  return OkStatus();
}

std::uint32_t PartDirectory::PartOfBlock(std::uint32_t number) const {
  const auto after = std::upper_bound(
      index_.begin(), index_.end(), number,
      [](std::uint32_t block, const IndexPartInfo& part) { return block < part.first_block; });
  return static_cast<std::uint32_t>(after - index_.begin() - 1);
}

std::uint32_t PartDirectory::PartOfOffset(std::uint64_t offset) const {
  std::uint32_t part = 0;
  while (part + 1 < index_parts() && top_.block(part).end() <= offset) ++part;
  return part;
}

PartDirectory::Extent PartDirectory::filter_extent(std::uint32_t part) const {
  const std::uint32_t lines = std::min(lines_per_part(), filter_.lines - part * lines_per_part());
  return {filter_offset_ + kFilterHeaderSize + std::uint64_t{part} * part_size_,
          lines * std::uint32_t{kFilterLineSize}, filter_sums_[part]};
}

std::size_t PartDirectory::memory_usage() const {
  return index_.capacity() * sizeof(IndexPartInfo) +
         filter_sums_.capacity() * sizeof(std::uint32_t) + top_.memory_usage();
}

}  // namespace beachdb
