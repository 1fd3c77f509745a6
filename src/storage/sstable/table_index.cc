#include "sstable/table_index.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "base/coding.h"
#include "base/try.h"
#include "sstable/data_block_builder.h"

namespace beachdb {
namespace {

constexpr std::size_t kSeparatorPrefixSize = 8;
// The number of lowest B-tree levels that are too large to stay in the CPU cache.
constexpr std::size_t kPrefetchedLevels = 2;

std::string_view SeparatorTail(std::string_view rest) {
  return rest.size() > kSeparatorPrefixSize ? rest.substr(kSeparatorPrefixSize)
                                            : std::string_view();
}

}  // namespace

Result<TableIndex> TableIndex::Decode(std::string_view contents, std::uint64_t data_end) {
  IndexBlockReader reader(contents);
  ASSIGN_OR_RETURN(const std::uint32_t count, reader.ReadCount());
  std::vector<IndexEntry> entries;
  entries.reserve(count);
  TableIndex index;
  index.offsets_.reserve(std::size_t{count} + 1);
  index.offsets_.push_back(kFileHeaderSize);
  for (std::uint32_t i = 0; i < count; ++i) {
    ASSIGN_OR_RETURN(const IndexEntry entry, reader.Next());
    index.offsets_.push_back(index.offsets_.back() + entry.stored_size);
    if (i > 0) entries.push_back(entry);
  }
  RETURN_IF_ERROR(reader.Finish());
  if (index.offsets_.back() != data_end) {
    return Error(Code::kCorruption, fmt::format("index block: its data blocks end at {}, want {}",
                                                index.offsets_.back(), data_end));
  }
  if (entries.empty()) return index;
  // Find the common prefix of all separator keys. They are sorted, so it is enough to compare the
  // first with the last.
  const std::string_view first = entries.front().separator;
  index.prefix_ = first.substr(0, SharedPrefix(first, entries.back().separator));
  std::vector<std::uint64_t> key_prefixes;
  key_prefixes.reserve(entries.size());
  index.tail_at_.reserve(entries.size());
  for (const IndexEntry& entry : entries) {
    key_prefixes.push_back(KeyPrefix64(entry.separator.substr(index.prefix_.size())));
    index.AddSeparator(entry);
  }
  index.tails_.shrink_to_fit();
  index.BuildLevels(key_prefixes);
  return index;
}

void TableIndex::AddSeparator(const IndexEntry& entry) {
  const std::string_view rest = entry.separator.substr(prefix_.size());
  tail_at_.push_back(static_cast<std::uint32_t>(tails_.size()));
  PutVarint32(tails_, static_cast<std::uint32_t>(rest.size() << 1 | (entry.continues ? 1 : 0)));
  tails_.append(SeparatorTail(rest));
  if (entry.continues) PutFixed64(tails_, entry.trailer);
}

void TableIndex::BuildLevels(const std::vector<std::uint64_t>& key_prefixes) {
  std::vector<std::uint64_t> level = key_prefixes;
  for (;;) {
    std::vector<Node> nodes((level.size() + kFanout - 1) / kFanout);
    std::vector<std::uint64_t> greatest;
    greatest.reserve(nodes.size());
    for (std::size_t i = 0; i < nodes.size() * kFanout; ++i) {
      // Fill the unused positions of the last node with UINT64_MAX. A search counts only the values
      // that are less than its target, so this padding never affects the result.
      nodes[i / kFanout].key_prefixes[i % kFanout] = i < level.size() ? level[i] : UINT64_MAX;
    }
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      greatest.push_back(level[std::min((i + 1) * kFanout, level.size()) - 1]);
    }
    const bool root = nodes.size() == 1;
    levels_.push_back(std::move(nodes));
    if (root) return;
    level = std::move(greatest);
  }
}

// Prefetches all children of a node, so that the search does not wait first for the node and then
// for one of its children. Unless the function is inlined, GCC removes its calls, because it sees
// no effect in a function that only prefetches.
[[gnu::always_inline]] inline void TableIndex::PrefetchChildren(std::size_t level,
                                                                std::size_t node) const {
  const std::vector<Node>& children = levels_[level - 1];
  const std::size_t end = std::min((node + 1) * kFanout, children.size());
  for (std::size_t i = node * kFanout; i < end; ++i) __builtin_prefetch(&children[i]);
}

// Returns how many separator keys have a key prefix that is less than `key_prefix`. A key prefix is
// the first 8 bytes after the common prefix. The search descends the B-tree and reads one 64-byte
// node per level.
//
// `slots` is the table's array of pointers to cached blocks, or nullptr. If it is given, the search
// also prefetches the eight pointers that belong to the leaf that it reaches. These pointers take
// 64 bytes and may straddle two cache lines, so two prefetches are needed.
std::uint32_t TableIndex::CountLess(std::uint64_t key_prefix, const BlockCache::Slot* slots) const {
  static_assert(sizeof(BlockCache::Slot) * kFanout == sizeof(Node));
  std::size_t node = 0;
  for (std::size_t level = levels_.size() - 1; level > 0; --level) {
    if (expects_misses_ && level <= kPrefetchedLevels) PrefetchChildren(level, node);
    node = node * kFanout + levels_[level][node].CountLess(key_prefix);
    if (node >= levels_[level - 1].size()) return static_cast<std::uint32_t>(tail_at_.size());
  }
  if (slots != nullptr) {
    __builtin_prefetch(slots + node * kFanout);
    __builtin_prefetch(slots + std::min((node + 1) * kFanout, tail_at_.size()));
    if (expects_misses_) {
      __builtin_prefetch(offsets_.data() + node * kFanout);
      __builtin_prefetch(offsets_.data() + std::min((node + 1) * kFanout, tail_at_.size()));
    }
  }
  return static_cast<std::uint32_t>(node * kFanout + levels_[0][node].CountLess(key_prefix));
}

// Returns whether separator key i sorts at or before the search target. `rest` is the target's key
// without the common prefix. The caller has checked that the first 8 bytes of `rest` match the
// separator.
bool TableIndex::AtOrBefore(std::uint32_t i, std::string_view rest, std::uint64_t trailer) const {
  std::string_view in = std::string_view(tails_).substr(tail_at_[i]);
  std::uint32_t packed = 0;
  CHECK(GetVarint32(in, packed));
  const std::size_t size = packed >> 1;
  const std::size_t tail = size > kSeparatorPrefixSize ? size - kSeparatorPrefixSize : 0;
  if (const int order = in.substr(0, tail).compare(SeparatorTail(rest)); order != 0)
    return order < 0;
  if (size != rest.size()) return size < rest.size();
  // The user keys are equal, so compare the trailers. A separator that has no trailer (its lowest
  // bit in `packed` is 0) sorts before all versions of its key.
  return (packed & 1) == 0 || LoadFixed64(in.data() + tail) >= trailer;
}

std::uint32_t TableIndex::Find(std::string_view key, std::uint64_t trailer,
                               const BlockCache::Slot* slots) const {
  const auto separators = static_cast<std::uint32_t>(tail_at_.size());
  if (separators == 0) return 0;
  const std::string_view shared = key.substr(0, prefix_.size());
  const int order = shared.compare(std::string_view(prefix_).substr(0, shared.size()));
  if (order < 0 || (order == 0 && key.size() < prefix_.size())) return 0;
  if (order > 0) return separators;

  const std::string_view rest = key.substr(prefix_.size());
  const std::uint64_t key_prefix = KeyPrefix64(rest);
  std::uint32_t low = CountLess(key_prefix, slots);
  if (low == separators || KeyPrefix(low) != key_prefix) return low;
  // Some separator keys match the target in the 8 bytes that the B-tree holds. Do a binary search
  // among them that compares the full keys.
  std::uint32_t high = key_prefix == UINT64_MAX ? separators : CountLess(key_prefix + 1, nullptr);
  while (low < high) {
    const std::uint32_t middle = low + (high - low) / 2;
    if (AtOrBefore(middle, rest, trailer)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

std::size_t TableIndex::memory_usage() const {
  std::size_t bytes = offsets_.capacity() * sizeof(std::uint64_t) + prefix_.capacity() +
                      tail_at_.capacity() * sizeof(std::uint32_t) + tails_.capacity();
  for (const std::vector<Node>& nodes : levels_) bytes += nodes.size() * sizeof(Node);
  return bytes;
}

}  // namespace beachdb
