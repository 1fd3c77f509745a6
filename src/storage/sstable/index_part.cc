#include "sstable/index_part.h"

#include <algorithm>
#include <span>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/try.h"
#include "cache/block_cache.h"
#include "kv/internal_key.h"
#include "sstable/data_block_builder.h"
#include "sstable/index_block.h"

namespace beachdb {
namespace {

constexpr std::size_t kPartOffsetsAt = 8;
constexpr std::size_t kSeparatorTrailerSize = 8;

// These functions return the position of a field in a part that lists `blocks` data blocks.
std::size_t PartStartsAt(std::size_t blocks) { return kPartOffsetsAt + 4 * (blocks + 1); }
std::size_t PartPrefixAt(std::size_t blocks) { return PartStartsAt(blocks) + 2 * (blocks - 1); }

Result<std::vector<IndexEntry>> ReadPartEntries(std::string_view stored,
                                                const PartDirectory::BlockRun& run) {
  IndexBlockReader reader(stored, run.first);
  std::vector<IndexEntry> entries;
  entries.reserve(run.count);
  std::uint64_t data_bytes = 0;
  for (std::uint32_t i = 0; i < run.count; ++i) {
    // This check also ensures that the start of every separator fits in its 15 bits.
    if (stored.size() - reader.bytes_left() >= kMaxPartSize) {
      return Error(Code::kCorruption,
                   fmt::format("entry {} begins after the limit of {} bytes", i, kMaxPartSize));
    }
    ASSIGN_OR_RETURN(const IndexEntry entry, reader.Next());
    data_bytes += entry.stored_size;
    entries.push_back(entry);
  }
  RETURN_IF_ERROR(reader.Finish());
  if (data_bytes != run.bytes.size) {
    return Error(Code::kCorruption,
                 fmt::format("its data blocks have {} bytes, want {}", data_bytes, run.bytes.size));
  }
  return entries;
}

}  // namespace

Result<BlockRef> IndexPart::Decode(std::string_view stored, const PartDirectory::BlockRun& run) {
  ASSIGN_OR_RETURN(const std::vector<IndexEntry> entries, ReadPartEntries(stored, run));
  const auto separators = std::span(entries).subspan(1);
  std::string_view prefix;
  if (!separators.empty()) {
    prefix = separators.front().separator;
    prefix = prefix.substr(0, SharedPrefix(prefix, separators.back().separator));
  }
  std::size_t keys_size = 0;
  for (const IndexEntry& entry : separators) {
    keys_size +=
        entry.separator.size() - prefix.size() + (entry.continues ? kSeparatorTrailerSize : 0);
  }

  BlockRef block = BlockCache::Allocate(PartPrefixAt(run.count) + prefix.size() + keys_size);
  char* const out = block.block()->mutable_data();
  StoreFixed32(out, static_cast<std::uint32_t>(prefix.size()));
  StoreFixed32(out + 4, static_cast<std::uint32_t>(keys_size));
  std::uint32_t offset = 0;
  StoreFixed32(out + kPartOffsetsAt, offset);
  for (std::size_t i = 0; i < entries.size(); ++i) {
    offset += entries[i].stored_size;
    StoreFixed32(out + kPartOffsetsAt + 4 * (i + 1), offset);
  }
  char* const keys = std::copy(prefix.begin(), prefix.end(), out + PartPrefixAt(run.count));
  char* next = keys;
  for (std::size_t i = 0; i < separators.size(); ++i) {
    const IndexEntry& entry = separators[i];
    StoreFixed16(out + PartStartsAt(run.count) + 2 * i,
                 static_cast<std::uint16_t>((next - keys) << 1 | (entry.continues ? 1 : 0)));
    const std::string_view rest = entry.separator.substr(prefix.size());
    next = std::copy(rest.begin(), rest.end(), next);
    if (!entry.continues) continue;
    StoreFixed64(next, entry.trailer);
    next += kSeparatorTrailerSize;
  }
  return block;
}

std::uint32_t IndexPart::Find(std::string_view key, std::uint64_t trailer) const {
  const std::uint32_t separators = run_.count - 1;
  const std::string_view prefix(data_ + PartPrefixAt(run_.count), LoadFixed32(data_));
  if (const int order = key.substr(0, prefix.size()).compare(prefix); order != 0) {
    return run_.first + (order < 0 ? 0 : separators);
  }
  key.remove_prefix(prefix.size());
  const char* const starts = data_ + PartStartsAt(run_.count);
  const char* const keys = prefix.data() + prefix.size();
  // Count the separators that sort at or before the target.
  std::uint32_t low = 0;
  std::uint32_t high = separators;
  while (low < high) {
    const std::uint32_t middle = low + (high - low) / 2;
    const char* const start = starts + std::size_t{2} * middle;
    const std::uint32_t packed = LoadFixed16(start);
    std::size_t end = middle + 1 < separators ? std::uint32_t{LoadFixed16(start + 2)} >> 1
                                              : LoadFixed32(data_ + 4);
    std::uint64_t separator_trailer = UINT64_MAX;
    if ((packed & 1) != 0) {
      end -= kSeparatorTrailerSize;
      separator_trailer = LoadFixed64(keys + end);
    }
    const std::string_view separator(keys + (packed >> 1), end - (packed >> 1));
    if (CompareInternal(separator, separator_trailer, key, trailer) <= 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return run_.first + low;
}

BlockPlace IndexPart::place(std::uint32_t number) const {
  const char* const offsets = data_ + kPartOffsetsAt + std::size_t{4} * (number - run_.first);
  const std::uint32_t begin = LoadFixed32(offsets);
  return {number, {run_.bytes.offset + begin, LoadFixed32(offsets + 4) - begin}};
}

}  // namespace beachdb
