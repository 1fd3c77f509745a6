#include "sstable/table.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/epoch.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "kv/expiry.h"
#include "sstable/block_compression.h"

namespace beachdb {
namespace {

// Verifies a metadata block (Bloom filter, index, range tombstones or properties) and returns its
// contents. Metadata blocks are never compressed, so this function rejects a compressed one.
// Because nothing is decompressed, a corrupt file cannot make Table::Open allocate a block that is
// larger than the file.
Result<std::string_view> OpenMetaBlock(std::string_view stored, BlockType type, std::uint32_t seed,
                                       std::uint64_t offset) {
  ASSIGN_OR_RETURN(const StoredBlock block, OpenBlock(stored, type, seed, offset));
  if (block.compression != Compression::kNone) {
    return Error(Code::kCorruption,
                 fmt::format("compression {}, want none", CompressionName(block.compression)));
  }
  return block.contents;
}

}  // namespace

Table::Table(std::unique_ptr<File> file, const FileIdentity& identity, BlockCache& cache,
             TableCounters* counters, Seqno base_seqno)
    : base_trailer_(base_seqno << 8),
      blocks_(std::move(file), IdentityChecksum(identity), cache, counters) {}

Table::~Table() {
  if (memory_usage_ > 0) blocks_.cache().Charge(-static_cast<std::int64_t>(memory_usage_));
}

Result<std::unique_ptr<Table>> Table::Open(std::unique_ptr<File> file, const FileIdentity& identity,
                                           std::uint64_t file_size, BlockCache& cache,
                                           TableCounters* counters, Seqno base_seqno) {
  std::unique_ptr<Table> table(new Table(std::move(file), identity, cache, counters, base_seqno));
  RETURN_IF_ERROR(table->Load(identity, file_size).WithContext(table->path() + ": "));
  return table;
}

Status Table::Load(const FileIdentity& identity, std::uint64_t file_size) {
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
  RETURN_IF_ERROR(LoadMeta(footer));
  RETURN_IF_ERROR(CheckProperties(footer));

  memory_usage_ = sizeof(Table) + blocks_.memory_usage() + filter_.memory_usage() +
                  properties_.smallest_key.size() + properties_.largest_key.size() +
                  range_bytes_.capacity() + ranges_.MemoryUsage();
  blocks_.cache().Charge(static_cast<std::int64_t>(memory_usage_));
  return OkStatus();
}

// Loads the table's Bloom filter, index, range tombstones and properties. These blocks are adjacent
// in the file, so one read fetches them all.
Status Table::LoadMeta(const Footer& footer) {
  data_end_ = footer.filter.size != 0 ? footer.filter.offset : footer.index.offset;
  std::string meta(file_size_ - kFooterSize - data_end_, '\0');
  RETURN_IF_ERROR(ReadExactly(blocks_.file(), data_end_, meta));
  const auto open = [&](const BlockHandle& handle, BlockType type) -> Result<std::string_view> {
    const auto stored = std::string_view(meta).substr(handle.offset - data_end_, handle.size);
    return OpenMetaBlock(stored, type, blocks_.seed(), handle.offset)
        .WithContext(fmt::format("{} block at offset {}: ", BlockTypeName(type), handle.offset));
  };
  ASSIGN_OR_RETURN(const auto separators, open(footer.index, BlockType::kIndex));
  ASSIGN_OR_RETURN(TableIndex index, TableIndex::Decode(separators, data_end_));
  blocks_.SetIndex(std::move(index));
  ASSIGN_OR_RETURN(const auto properties, open(footer.properties, BlockType::kProperties));
  ASSIGN_OR_RETURN(properties_, DecodeTableProperties(properties));
  if (footer.filter.size != 0) {
    ASSIGN_OR_RETURN(const auto filter, open(footer.filter, BlockType::kFilter));
    ASSIGN_OR_RETURN(filter_, Filter::Decode(filter));
  }
  if (footer.ranges.size != 0) {
    ASSIGN_OR_RETURN(const auto ranges, open(footer.ranges, BlockType::kRangeTombstones));
    range_bytes_ = ranges;
    auto decoded = DecodeRangeTombstones(range_bytes_);
    if (!decoded.ok()) return decoded.error().WithContext("range tombstones block: ");
    for (RangeTombstone& range : *decoded) range.seqno += base_trailer_ >> 8;
    ranges_ = RangeTombstones(*std::move(decoded));
    has_ranges_ = true;
  }
  return OkStatus();
}

// Checks that the counts and sizes in the properties match the actual layout of the file.
Status Table::CheckProperties(const Footer& footer) const {
  const struct {
    const char* name;
    std::uint64_t want;
    std::uint64_t found;
  } checks[] = {{"data blocks", blocks_.size(), properties_.data_blocks},
                {"data bytes", data_end_ - kFileHeaderSize, properties_.data_bytes},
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

template <typename Notes>
Table::Answer Table::GetCached(std::string_view key, Seqno snapshot, TableHit* hit,
                               std::uint32_t* number, Notes notes) {
  const std::uint64_t trailer = StoredTrailer(SeekTrailer(snapshot));
  const std::uint32_t i = blocks_.Find(key, trailer);
  CachedBlock* const block = blocks_.Lookup(i);
  if (block == nullptr) {
    *number = i;
    return Answer::kNotCached;
  }
  notes.Enter(i, blocks_.size(), BlockSource::kCache);
  notes.Search(blocks_.handle(i), DataBlock(block->data()), key, trailer);
  return Search(block, key, trailer, hit) ? Answer::kFound : Answer::kAbsent;
}

template <typename Notes>
Result<bool> Table::GetFromFile(std::uint32_t number, std::string_view key, Seqno snapshot,
                                bool fill_cache, TableHit* hit, Notes notes, LoadLimit* limit) {
  RETURN_IF_ERROR(LoadLimit::Take(limit, blocks_.handle(number).size));
  const std::uint64_t trailer = StoredTrailer(SeekTrailer(snapshot));
  notes.Enter(number, blocks_.size(), BlockSource::kFile);
  ASSIGN_OR_RETURN(BlockRef block,
                   fill_cache ? blocks_.Load(number, limit) : blocks_.Read(number, limit));
  notes.Search(blocks_.handle(number), DataBlock(block.block()->data()), key, trailer);
  const bool found = Search(block.block(), key, trailer, hit);
  // Store the block reference in hit->pin only if the key was found. After a miss, the caller
  // reuses `hit` for the next table. If hit->pin still referred to this block, the caller would
  // wrongly assume that it keeps the next table's value in memory.
  if (found) hit->pin = std::move(block);
  if (!found) RARE_BRANCH("get_reads_block_in_vain");
  return found;
}

Table::Answer Table::GetFromPageCache(std::uint32_t number, std::string_view key, Seqno snapshot,
                                      bool fill_cache, TableHit* hit, LoadLimit* limit) {
  if (!LoadLimit::Take(limit, blocks_.handle(number).size).ok()) return Answer::kNotCached;
  BlockRef block = blocks_.ReadWithoutWaiting(number, limit);
  if (!block) return Answer::kNotCached;
  if (fill_cache) block = blocks_.Offer(number, std::move(block), CachePriority::kNormal);
  if (!Search(block.block(), key, StoredTrailer(SeekTrailer(snapshot)), hit))
    return Answer::kAbsent;
  hit->pin = std::move(block);
  return Answer::kFound;
}

template <typename Notes>
Result<bool> Table::Get(std::string_view key, Seqno snapshot, bool fill_cache, TableHit* hit,
                        Notes notes) {
  std::uint32_t number = 0;
  {
    const EpochGuard guard;
    const Answer answer = GetCached(key, snapshot, hit, &number, notes);
    if (answer != Answer::kNotCached) return answer == Answer::kFound;
  }
  return GetFromFile(number, key, snapshot, fill_cache, hit, notes);
}

template Result<bool> Table::Get(std::string_view, Seqno, bool, TableHit*, NoBlockNotes);
template Result<bool> Table::Get(std::string_view, Seqno, bool, TableHit*, BlockNotes);
template Table::Answer Table::GetCached(std::string_view, Seqno, TableHit*, std::uint32_t*,
                                        NoBlockNotes);
template Table::Answer Table::GetCached(std::string_view, Seqno, TableHit*, std::uint32_t*,
                                        BlockNotes);
template Result<bool> Table::GetFromFile(std::uint32_t, std::string_view, Seqno, bool, TableHit*,
                                         NoBlockNotes, LoadLimit*);
template Result<bool> Table::GetFromFile(std::uint32_t, std::string_view, Seqno, bool, TableHit*,
                                         BlockNotes, LoadLimit*);

// Searches `block` for the newest version of `key` whose trailer is at most `trailer`, and returns
// whether there is one. No other block needs to be searched. If the table has the wanted version,
// the index always selects the block that holds it (index_block.h).
bool Table::Search(CachedBlock* block, std::string_view key, std::uint64_t trailer,
                   TableHit* hit) const {
  const DataBlock data(block->data());
  return FindIn(data, data.Aim(key), key, trailer, block, hit);
}

bool Table::FindIn(const DataBlock& data, std::uint32_t aim, std::string_view key,
                   std::uint64_t trailer, CachedBlock* block, TableHit* hit) const {
  DataBlock::Entry entry;
  if (!data.Find(aim, key, trailer, &entry)) return false;
  hit->trailer = entry.trailer + base_trailer_;
  hit->value = entry.value;
  hit->block = block;
  return true;
}

Result<Endings> Table::FindEndings() {
  std::vector<std::uint64_t> ends;
  const auto look = [&](std::uint32_t step) -> Status {
    for (std::uint32_t i = 0; i < blocks_.size(); i += step) {
      ASSIGN_OR_RETURN(const BlockRef block, blocks_.Read(i));
      const DataBlock data(block.block()->data());
      for (std::uint32_t j = 0; j < data.size(); ++j) {
        const DataBlock::Entry entry = data.At(j);
        if (HasTtl(TrailerKind(entry.trailer), entry.value))
          ends.push_back(EndSecond(entry.trailer, entry.value));
      }
    }
    return OkStatus();
  };
  constexpr std::uint32_t kFirstLooks = 16;
  const std::uint32_t step = std::max(1u, blocks_.size() / kFirstLooks);
  RETURN_IF_ERROR(look(step));
  if (!ends.empty() && step > 1) {
    ends.clear();
    RETURN_IF_ERROR(look(1));
  }
  return EndingsOf(ends);
}

}  // namespace beachdb
