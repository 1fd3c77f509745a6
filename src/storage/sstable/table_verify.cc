// Implements Table::Verify. It reads the whole file in order, bypasses the block cache, and checks
// everything.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/hash.h"
#include "base/strings.h"
#include "base/try.h"
#include "kv/expiry.h"
#include "sstable/block_compression.h"
#include "sstable/index_cursor.h"
#include "sstable/meta_blocks.h"
#include "sstable/part_directory.h"
#include "sstable/table.h"

namespace beachdb {

class TableVerifier {
 public:
  explicit TableVerifier(Table& table) : table_(table), index_(table.blocks_) {}

  Table::VerifyResult Run() {
    CheckHeader();
    if (table_.form() == IndexForm::kPartitioned) {
      if (const Status read = ReadFilter(); !read.ok()) ReportOnce(read.error());
    }
    for (std::uint32_t i = 0; i < table_.blocks_.size();) i = CheckBlockOrSkipPart(i);
    if (const Status meta = CheckMeta(); !meta.ok()) ReportHere(meta.error().message());
    // Compare the counts from this scan with the table's stored properties only if every block was
    // readable. An unreadable block would make the counts differ, and that block has already been
    // reported as a problem.
    if (complete_) CheckSums();
    return std::move(result_);
  }

 private:
  void Report(const Error& error) { result_.problems.push_back(error.message()); }
  void ReportHere(const std::string& message) {
    result_.problems.push_back(table_.path() + ": " + message);
  }

  // Reports an error in a metadata block, unless an earlier read of the block has reported it.
  void ReportOnce(const Error& error) {
    const std::string problem = table_.path() + ": " + error.message();
    std::vector<std::string>& problems = result_.problems;
    if (std::find(problems.begin(), problems.end(), problem) == problems.end()) {
      problems.push_back(problem);
    }
  }

  // Reads the whole filter of a partitioned table, because the keys of every data block are spread
  // over all parts of the filter.
  Status ReadFilter() {
    const BlockLoader& blocks = table_.blocks_;
    const BlockHandle handle{blocks.data_end(),
                             static_cast<std::uint32_t>(table_.properties_.filter_bytes)};
    if (handle.size == 0) return OkStatus();
    ASSIGN_OR_RETURN(const MetaBlocks meta,
                     MetaBlocks::Read(blocks.file(), blocks.seed(), handle.offset, handle.end()));
    ASSIGN_OR_RETURN(const auto contents, meta.Open(handle, BlockType::kFilter));
    ASSIGN_OR_RETURN(whole_filter_, Filter::Decode(contents));
    return OkStatus();
  }

  // Checks block i, and returns the number of the next block to check. If the index part that lists
  // block i is unreadable, all blocks of that part are skipped.
  std::uint32_t CheckBlockOrSkipPart(std::uint32_t i) {
    const Result<BlockPlace> place = index_.AtNumber(i, kUncachedPartRead);
    if (!place.ok()) {
      Report(place.error());
      complete_ = false;
      const PartDirectory& directory = table_.blocks_.parts()->directory();
      const PartDirectory::BlockRun run = directory.run(directory.PartOfBlock(i));
      return run.first + run.count;
    }
    const Status status = CheckBlock(i, place->handle);
    if (!status.ok()) Report(table_.blocks_.BlockError(*place, status.error()));
    return i + 1;
  }

  Status Read(std::uint64_t offset, std::size_t size) {
    buffer_.resize(size);
    RETURN_IF_ERROR(ReadExactly(table_.blocks_.file(), offset, buffer_));
    result_.bytes += size;
    result_.file_checksum = crc32c::Extend(result_.file_checksum, buffer_);
    return OkStatus();
  }

  void CheckHeader() {
    const Status read = Read(0, kFileHeaderSize);
    if (!read.ok()) return ReportHere("header: " + read.error().message());
    const auto header = DecodeFileHeader(buffer_, kTableMagic);
    if (!header.ok()) return ReportHere(header.error().message());
    if (IdentityChecksum(header->identity) != table_.blocks_.seed()) {
      ReportHere("header: it names another file since the table was opened");
    }
  }

  Status CheckBlock(std::uint32_t i, const BlockHandle& handle) {
    ++result_.blocks;
    const bool was_complete = std::exchange(complete_, false);
    if (handle.size > kMaxBlockSize + kBlockTrailerSize) {
      return Error(Code::kCorruption, fmt::format("{} bytes are above the limit", handle.size));
    }
    RETURN_IF_ERROR(Read(handle.offset, handle.size));
    ASSIGN_OR_RETURN(const StoredBlock stored,
                     OpenBlock(buffer_, BlockType::kData, table_.blocks_.seed(), handle.offset));
    raw_.resize(stored.raw_size + kBlockSlack);
    RETURN_IF_ERROR(UncompressBlock(stored, raw_.data()));
    RETURN_IF_ERROR(DataBlock::Validate({raw_.data(), stored.raw_size}));
    const DataBlock block(raw_.data());
    for (std::uint32_t j = 0; j < block.size(); ++j) {
      RETURN_IF_ERROR(CheckEntry(i, block, j).WithContext(fmt::format("entry {}: ", j)));
    }
    complete_ = was_complete;
    return OkStatus();
  }

  Status CheckEntry(std::uint32_t i, const DataBlock& block, std::uint32_t j) {
    const DataBlock::Entry entry = block.At(j);
    std::string key;
    block.CopyKey(j, &key);
    if (result_.entries > 0 && CompareInternal(key_, trailer_, key, entry.trailer) >= 0) {
      return Error(Code::kCorruption, fmt::format("out of order: '{}' @ {} after '{}' @ {}",
                                                  EscapeBytes(key), TrailerSeqno(entry.trailer),
                                                  EscapeBytes(key_), TrailerSeqno(trailer_)));
    }
    ASSIGN_OR_RETURN(const BlockPlace found, index_.Find(key, entry.trailer, kUncachedPartRead));
    if (found.number != i) {
      return Error(Code::kCorruption, fmt::format("the index looks for '{}' in block {}",
                                                  EscapeBytes(key), found.number));
    }
    const Filter& filter = table_.form() == IndexForm::kResident ? table_.filter_ : whole_filter_;
    if (!filter.MayContain(Hash64(key))) {
      return Error(Code::kCorruption,
                   fmt::format("the filter wrongly excludes '{}'", EscapeBytes(key)));
    }
    const Kind kind = TrailerKind(entry.trailer);
    if (const bool wanted = table_.properties_.job.is_value_table;
        wanted != (kind == kSeparatedValue)) {
      return Error(Code::kCorruption,
                   fmt::format("'{}' has the kind {} in a {}", EscapeBytes(key), KindName(kind),
                               wanted ? "value table" : "table of a level"));
    }
    if (IsReference(kind)) result_.references += ValueCount::Of(ReferenceIn(kind, entry.value));
    Count(key, entry);
    key_ = std::move(key);
    trailer_ = entry.trailer;
    return OkStatus();
  }

  void Count(const std::string& key, const DataBlock::Entry& entry) {
    const Seqno seqno = TrailerSeqno(entry.trailer);
    if (result_.entries == 0) {
      sums_.smallest_key = key;
      sums_.smallest_seqno = sums_.largest_seqno = seqno;
    }
    if (result_.entries == 0 || key != key_) ++sums_.distinct_keys;
    ++result_.entries;
    sums_.tombstones += TrailerKind(entry.trailer) == Kind::kDelete ? 1 : 0;
    if (HasTtl(TrailerKind(entry.trailer), entry.value))
      ends_.push_back(EndSecond(entry.trailer, entry.value));
    sums_.raw_key_bytes += key.size();
    sums_.raw_value_bytes += entry.value.size();
    sums_.smallest_seqno = std::min(sums_.smallest_seqno, seqno);
    sums_.largest_seqno = std::max(sums_.largest_seqno, seqno);
  }

  // Checks that the footer and the metadata blocks are intact on disk.
  Status CheckMeta() {
    const BlockLoader& loader = table_.blocks_;
    ASSIGN_OR_RETURN(const MetaBlocks meta, MetaBlocks::Read(loader.file(), loader.seed(),
                                                             loader.data_end(), table_.file_size_));
    const std::string_view bytes = meta.bytes();
    result_.bytes += bytes.size();
    result_.file_checksum = crc32c::Extend(result_.file_checksum, bytes);
    ASSIGN_OR_RETURN(const Footer footer, DecodeFooter(bytes.substr(bytes.size() - kFooterSize),
                                                       loader.seed(), table_.file_size_));
    const std::pair<BlockHandle, BlockType> blocks[] = {
        {footer.filter, BlockType::kFilter},
        {footer.index, BlockType::kIndex},
        {footer.ranges, BlockType::kRangeTombstones},
        {footer.properties, BlockType::kProperties}};
    bool intact = true;
    for (const auto& [handle, type] : blocks) {
      if (handle.size == 0) continue;
      if (const auto opened = meta.Open(handle, type); !opened.ok()) {
        ReportOnce(opened.error());
        intact = false;
      }
    }
    return intact ? CheckDirectory(meta, footer) : OkStatus();
  }

  // Checks that the stored part directory, if there is one, is exactly the directory of the stored
  // index and filter.
  Status CheckDirectory(const MetaBlocks& meta, const Footer& footer) const {
    ASSIGN_OR_RETURN(const auto properties, meta.Open(footer.properties, BlockType::kProperties));
    const std::optional<std::string_view> stored = FindPartDirectory(properties);
    if (!stored.has_value()) return OkStatus();
    ASSIGN_OR_RETURN(const PartDirectory directory, PartDirectory::Decode(*stored, footer));
    ASSIGN_OR_RETURN(const IndexAndFilter both, meta.OpenIndexAndFilter(footer));
    ASSIGN_OR_RETURN(const std::string want, BuildPartDirectory(both, footer, table_.blocks_.seed(),
                                                                directory.part_size()));
    if (*stored == want) return OkStatus();
    return Error(Code::kCorruption, "part directory: it does not match the index and the filter");
  }

  // Extends the smallest and largest keys and seqnos that the verifier has computed (sums_), so
  // that they include the table's range tombstones.
  void CountRanges() {
    for (std::size_t i = 0; i < table_.ranges_.size(); ++i) {
      const RangeTombstone& range = table_.ranges_[i];
      const Seqno seqno = range.seqno - (table_.base_trailer_ >> 8);
      if (range.begin < sums_.smallest_key) sums_.smallest_key = range.begin;
      if (range.end > sums_.largest_key) sums_.largest_key = range.end;
      sums_.smallest_seqno = std::min(sums_.smallest_seqno, seqno);
      sums_.largest_seqno = std::max(sums_.largest_seqno, seqno);
    }
  }

  // Returns whether `key` is a valid value for the table's largest_key property. `key` must not be
  // less than any key that the table holds or that its range tombstones cover. `key` must also not
  // exceed sums_.largest_key. That field is the last entry's key or the largest end key of a range
  // tombstone, whichever is greater.
  bool MayBeLargest(std::string_view key) const {
    if (key < key_ || key > sums_.largest_key) return false;
    if (sums_.largest_key == key_) return true;
    const std::string next = KeySuccessor(key);
    return next.empty() || next >= sums_.largest_key;
  }

  void CheckSums() {
    const TableProperties& p = table_.properties_;
    sums_.largest_key = key_;
    CountRanges();
    result_.endings = EndingsOf(ends_);
    // Compare the expiry times with the table's properties only if the properties include expiry
    // times. Older releases did not write these properties, even for tables that contain entries
    // with a TTL.
    if (p.endings.count > 0 && p.endings != result_.endings) {
      ReportHere(
          fmt::format("properties block: {} entries that expire from {} to {}, found {}, {}, {}",
                      p.endings.count, p.endings.first, p.endings.last, result_.endings.count,
                      result_.endings.first, result_.endings.last));
    }
    const struct {
      const char* name;
      std::uint64_t found;
      std::uint64_t said;
    } sums[] = {{"entries", result_.entries, p.entries},
                {"tombstones", sums_.tombstones, p.tombstones},
                {"distinct keys", sums_.distinct_keys, p.distinct_keys},
                {"raw key bytes", sums_.raw_key_bytes, p.raw_key_bytes},
                {"raw value bytes", sums_.raw_value_bytes, p.raw_value_bytes},
                {"smallest seqno", sums_.smallest_seqno, p.smallest_seqno},
                {"largest seqno", sums_.largest_seqno, p.largest_seqno}};
    for (const auto& sum : sums) {
      if (sum.found == sum.said) continue;
      ReportHere(fmt::format("properties block: {} {}, found {}", sum.said, sum.name, sum.found));
    }
    if (sums_.smallest_key != p.smallest_key || !MayBeLargest(p.largest_key)) {
      ReportHere(fmt::format("properties block: keys from '{}' to '{}', found '{}' to '{}'",
                             EscapeBytes(p.smallest_key), EscapeBytes(p.largest_key),
                             EscapeBytes(sums_.smallest_key), EscapeBytes(sums_.largest_key)));
    }
  }

  Table& table_;
  IndexCursor index_;
  Filter whole_filter_;  // used only for a partitioned table
  Table::VerifyResult result_;
  bool complete_ = true;  // false once a block could not be checked completely
  TableProperties sums_;
  std::vector<std::uint64_t> ends_;
  std::string key_;  // user key of the previous entry
  std::uint64_t trailer_ = 0;
  std::string buffer_;
  std::string raw_;
};

Table::VerifyResult Table::Verify() { return TableVerifier(*this).Run(); }

}  // namespace beachdb
