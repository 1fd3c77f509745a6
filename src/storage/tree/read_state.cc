#include "tree/read_state.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"

namespace beachdb {

LevelView::LevelView(std::vector<TableRef> tables) : tables_(std::move(tables)) {
  if (tables_.empty()) return;
  std::string_view prefix = tables_.front()->file().smallest;
  for (const TableRef& table : tables_) {
    const FileMetadata& file = table->file();
    for (const std::string_view key :
         std::initializer_list<std::string_view>{file.smallest, file.largest}) {
      const auto differ = std::mismatch(prefix.begin(), prefix.end(), key.begin(), key.end());
      prefix = prefix.substr(0, static_cast<std::size_t>(differ.first - prefix.begin()));
    }
  }
  prefix_ = prefix;
  smallest_.reserve(tables_.size());
  largest_.reserve(tables_.size());
  for (const TableRef& table : tables_) {
    smallest_.push_back(KeyPrefixOf(table->file().smallest));
    largest_.push_back(KeyPrefixOf(table->file().largest));
  }
}

std::size_t LevelView::FirstReaching(std::string_view key, std::size_t begin,
                                     std::size_t end) const {
  if (!HasPrefix(key)) return key < prefix_ ? begin : end;
  return FirstReaching(key, KeyPrefixOf(key), begin, end);
}

std::size_t LevelView::FirstReaching(std::string_view key, std::uint64_t key_prefix,
                                     std::size_t begin, std::size_t end) const {
  while (begin < end) {
    const std::size_t middle = begin + (end - begin) / 2;
    if (Reaches(middle, key, key_prefix)) {
      end = middle;
    } else {
      begin = middle + 1;
    }
  }
  return begin;
}

TableSlot* LevelView::Find(std::string_view key) const {
  if (!HasPrefix(key)) return nullptr;
  const std::uint64_t key_prefix = KeyPrefixOf(key);
  const std::size_t i = FirstReaching(key, key_prefix, 0, tables_.size());
  return i < tables_.size() && Begins(i, key, key_prefix) ? tables_[i].get() : nullptr;
}

ReadState::ReadState(MemTableRef active_table, std::vector<MemTableRef> waiting_tables,
                     VersionRef live_version, TableCache& tables)
    : active(std::move(active_table)),
      waiting(std::move(waiting_tables)),
      version(std::move(live_version)) {
  for (int level = 0; level < kLevels; ++level) {
    const auto index = static_cast<std::size_t>(level);
    std::vector<TableRef> slots;
    slots.reserve(version->levels[index].size());
    for (const FileRef& file : version->levels[index]) {
      slots.push_back(tables.SlotOf(file));
      if (file->range_tombstones > 0) with_ranges[index].push_back(slots.back());
    }
    has_ranges = has_ranges || !with_ranges[index].empty();
    levels[index] = LevelView(std::move(slots));
  }
  values.reserve(version->values.size());
  for (const ValueTable& table : version->values) values.push_back(tables.SlotOf(table.file));
  pins_.store(1, std::memory_order_relaxed);
}

}  // namespace beachdb
