// A LevelRun is a range of tables in one level of a read state. User scans iterate over it with
// LevelIterator. It consists of little more than two indexes, so creating it copies no tables and
// changes no reference counts, however large the level is.
//
// Thread safety: this class is not thread-safe.
//
// Lifetime: the LevelView must outlive the LevelRun.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "beachdb/result.h"
#include "compaction/level_iterator.h"
#include "tree/read_state.h"

namespace beachdb {

class LevelRun {
 public:
  // Creates a view of the tables [begin, end) of `level`. If `memory_only` is true, Open returns
  // kBusy for a table that is not open yet.
  // REQUIRES: for level 0, the range holds a single table, because level 0 tables can overlap.
  LevelRun(const LevelView& level, std::size_t begin, std::size_t end, bool memory_only)
      : level_(&level), begin_(begin), end_(end), memory_only_(memory_only) {}

  const LevelView& level() const { return *level_; }
  std::size_t size() const { return end_ - begin_; }
  std::string_view smallest(std::size_t i) const { return slot(i).file().smallest; }
  std::string_view largest(std::size_t i) const { return slot(i).file().largest; }
  Seqno largest_seqno(std::size_t i) const { return slot(i).file().largest_seqno; }
  std::size_t FirstReaching(std::string_view key) const {
    return level_->FirstReaching(key, begin_, end_) - begin_;
  }
  Result<std::shared_ptr<Table>> Open(std::size_t i) const {
    return memory_only_ ? slot(i).TakeIfOpen() : slot(i).Open();
  }

 private:
  TableSlot& slot(std::size_t i) const { return *level_->tables()[begin_ + i]; }

  const LevelView* level_;
  std::size_t begin_;
  std::size_t end_;
  bool memory_only_;
};

}  // namespace beachdb
