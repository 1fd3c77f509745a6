// Implements the opening and closing of a Table.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/rare_branch.h"
#include "base/try.h"
#include "io/aligned_read.h"
#include "sstable/data_block_builder.h"
#include "sstable/index_block.h"
#include "sstable/meta_blocks.h"
#include "sstable/part_directory.h"
#include "sstable/table.h"

namespace beachdb {

Table::Table(std::unique_ptr<File> file, const FileIdentity& identity, BlockCache& cache,
             TableCounters* counters, Seqno base_seqno)
    : base_trailer_(base_seqno << 8),
      blocks_(std::move(file), IdentityChecksum(identity), cache, counters) {}

Table::~Table() {
  if (memory_usage_ > 0) blocks_.cache().Charge(-static_cast<std::int64_t>(memory_usage_));
}

Result<std::unique_ptr<Table>> Table::Open(std::unique_ptr<File> file, const FileIdentity& identity,
                                           std::uint64_t file_size, BlockCache& cache,
                                           TableCounters* counters, Seqno base_seqno,
                                           IndexForm form) {
  std::unique_ptr<Table> table(new Table(std::move(file), identity, cache, counters, base_seqno));
  RETURN_IF_ERROR(table->Load(identity, file_size, form).WithContext(table->path() + ": "));
  return table;
}

Status Table::Load(const FileIdentity& identity, std::uint64_t file_size, IndexForm form) {
  File& file = blocks_.file();
  ASSIGN_OR_RETURN(file_size_, file.Size());
  if (file_size != 0 && file_size != file_size_) {
    return Error(
        Code::kCorruption,
        fmt::format("the file has {} bytes, the manifest says {}: {}", file_size_, file_size,
                    file_size_ < file_size ? "it was cut short" : "something was appended"));
  }
  if (file_size_ < kFileHeaderSize + kFooterSize) {
    return Error(Code::kCorruption,
                 fmt::format("{} bytes are too few for a table: it was cut short "
                             "or never finished",
                             file_size_));
  }
  char header[kFileHeaderSize];
  RETURN_IF_ERROR(ReadExactly(file, 0, header));
  RETURN_IF_ERROR(CheckFileHeader({header, sizeof header}, kTableMagic, identity));
  char bytes[kFooterSize];
  RETURN_IF_ERROR(ReadExactly(file, file_size_ - kFooterSize, bytes));
  ASSIGN_OR_RETURN(const Footer footer,
                   DecodeFooter({bytes, sizeof bytes}, blocks_.seed(), file_size_));
  divisible_ = footer.index.end() - footer.data_end() > PartRules::Current().resident_max;
  RETURN_IF_ERROR(divisible_ && form == IndexForm::kPartitioned ? LoadPartitioned(footer)
                                                                : LoadResident(footer));
  RETURN_IF_ERROR(CheckProperties(footer));
  search_bytes_ =
      static_cast<std::uint16_t>(DataBlock::SearchBytes(properties_.entries / blocks_.size()));

  memory_usage_ = sizeof(Table) + blocks_.memory_usage() + filter_.memory_usage() +
                  properties_.smallest_key.size() + properties_.largest_key.size() +
                  range_bytes_.capacity() + ranges_.MemoryUsage();
  blocks_.cache().Charge(static_cast<std::int64_t>(memory_usage_));
  return OkStatus();
}

// Loads the table's Bloom filter, index, range tombstones and properties. These blocks are adjacent
// in the file, so one read fetches them all.
Status Table::LoadResident(const Footer& footer) {
  ASSIGN_OR_RETURN(
      const MetaBlocks meta,
      MetaBlocks::Read(blocks_.file(), blocks_.seed(), footer.data_end(), footer.properties.end()));
  ASSIGN_OR_RETURN(const IndexAndFilter both, meta.OpenIndexAndFilter(footer));
  ASSIGN_OR_RETURN(TableIndex index, TableIndex::Decode(both.index, footer.data_end()));
  ASSIGN_OR_RETURN(const auto properties, meta.Open(footer.properties, BlockType::kProperties));
  ASSIGN_OR_RETURN(properties_, DecodeTableProperties(properties));
  if (properties_.job.is_value_table) index.ExpectCacheMisses();
  blocks_.SetIndex(std::move(index));
  if (!both.filter.empty()) {
    ASSIGN_OR_RETURN(filter_, Filter::Decode(both.filter));
  }
  return LoadRanges(meta, footer);
}

// Loads the table's range tombstones and properties, which include the part directory.
Status Table::LoadPartitioned(const Footer& footer) {
  File& file = blocks_.file();
  ASSIGN_OR_RETURN(const MetaBlocks meta, MetaBlocks::Read(file, blocks_.seed(), footer.index.end(),
                                                           footer.properties.end()));
  ASSIGN_OR_RETURN(const auto properties, meta.Open(footer.properties, BlockType::kProperties));
  ASSIGN_OR_RETURN(properties_, DecodeTableProperties(properties));
  const std::optional<std::string_view> stored = FindPartDirectory(properties);
  std::string built;
  if (!stored.has_value()) {
    RARE_BRANCH("table_builds_part_directory");
    ASSIGN_OR_RETURN(const MetaBlocks whole,
                     MetaBlocks::Read(file, blocks_.seed(), footer.data_end(), footer.index.end()));
    ASSIGN_OR_RETURN(const IndexAndFilter both, whole.OpenIndexAndFilter(footer));
    ASSIGN_OR_RETURN(
        built, BuildPartDirectory(both, footer, blocks_.seed(), PartRules::Current().part_size));
  }
  ASSIGN_OR_RETURN(PartDirectory directory, PartDirectory::Decode(stored.value_or(built), footer));
  blocks_.SetDirectory(std::move(directory));
  return LoadRanges(meta, footer);
}

Status Table::LoadRanges(const MetaBlocks& meta, const Footer& footer) {
  if (footer.ranges.size == 0) return OkStatus();
  ASSIGN_OR_RETURN(range_bytes_, meta.Open(footer.ranges, BlockType::kRangeTombstones));
  auto decoded = DecodeRangeTombstones(range_bytes_);
  if (!decoded.ok()) return decoded.error().WithContext("range tombstones block: ");
  for (RangeTombstone& range : *decoded) range.seqno += base_trailer_ >> 8;
  ranges_ = RangeTombstones(*std::move(decoded));
  has_ranges_ = true;
  return OkStatus();
}

// Checks that the counts and sizes in the properties match the actual layout of the file.
Status Table::CheckProperties(const Footer& footer) const {
  const struct {
    const char* name;
    std::uint64_t want;
    std::uint64_t found;
  } checks[] = {{"data blocks", blocks_.size(), properties_.data_blocks},
                {"data bytes", footer.data_end() - kFileHeaderSize, properties_.data_bytes},
                {"index bytes", footer.index.size, properties_.index_bytes},
                {"filter bytes", footer.filter.size, properties_.filter_bytes},
                {"range tombstones", ranges_.size(), properties_.range_tombstones}};
  for (const auto& check : checks) {
    if (check.want == check.found) continue;
    return Error(Code::kCorruption, fmt::format("properties block: {} {}, want {}", check.found,
                                                check.name, check.want));
  }
  return OkStatus();
}

std::size_t Table::ResidentMemory() const {
  if (form() == IndexForm::kResident) return memory_usage_;
  // A resident index also stores the bytes of each separator that follow the common prefix and the
  // 8 bytes of its key prefix (table_index.h).
  const std::size_t blocks = blocks_.size();
  const std::size_t omitted =
      blocks * (kMinIndexEntrySize + sizeof(std::uint64_t) +
                SharedPrefix(properties_.smallest_key, properties_.largest_key));
  const std::size_t tails = std::max<std::size_t>(properties_.index_bytes, omitted) - omitted;
  return memory_usage_ - blocks_.memory_usage() + blocks * kResidentBytesPerBlock + tails +
         properties_.filter_bytes;
}

}  // namespace beachdb
