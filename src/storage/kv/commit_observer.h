// The interface through which a cache in a higher layer follows the writes of an engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace beachdb {

// The functions must not throw, and must not write to the database.
class CommitObserver {
 public:
  virtual ~CommitObserver() = default;

  // These two functions are called under the commit lock, just before the writes become visible.
  // `batch` is encoded as batch_format.h says.
  virtual void OnCommit(std::string_view batch, std::uint64_t first_seqno) = 0;
  virtual void OnIngest(std::uint64_t last_seqno) = 0;
  // Is called after the memory budget has changed.
  virtual void OnBudgetChange() = 0;
  // Returns the bytes that the cache uses, which the statistics count as part of the block cache.
  virtual std::size_t memory_usage() const = 0;
};

}  // namespace beachdb
