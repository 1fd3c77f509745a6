// Tells the sweeper (daemon/sweeper.h) where bodies may become unreachable. A body can lose its
// metadata in three ways without being deleted:
//   - A TTL ends. The schedule holds the earliest expiry time for each block of IDs.
//   - A range delete covers its key. The schedule holds a range that encloses all such deletes.
//   - A write such as SET replaces its key without reading it. Nothing reveals that, so the
//     schedule holds the IDs of the large bodies, which the sweeper checks in turn.
//
// The schedule is only a hint. It is not stored, and it omits what exceeds kEntriesMax.
//
// Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "service/keyspace.h"

namespace beachdb::service {

struct Change;

class BodySchedule {
 public:
  static constexpr std::uint64_t kBlockIds = 256;
  static constexpr std::size_t kEntriesMax = 65'536;  // for the blocks, and for the large bodies

  // Notes a write that has been committed and applied.
  void NoteWrite(const Change& change) EXCLUDES(mu_);
  // Notes the body of encoded metadata, if it has one. `due_ms` is 0 for a key without a TTL.
  void NoteMetadata(std::string_view bytes, std::uint64_t due_ms) EXCLUDES(mu_);
  // Asks for a check of the block of `id` at `due_ms`, unless an earlier one is scheduled.
  void CheckAt(std::uint64_t id, std::uint64_t due_ms) EXCLUDES(mu_);
  // Asks for a check of all bodies whose metadata had an engine key in this range.
  void CheckNames(const KeyRange& names) EXCLUDES(mu_);
  void ForgetLarge(std::uint64_t id) EXCLUDES(mu_);

  // Removes the block that has been due for longest, and returns its first ID.
  std::optional<std::uint64_t> TakeDueBlock(std::uint64_t now_ms) EXCLUDES(mu_);
  std::optional<KeyRange> TakeNames() EXCLUDES(mu_);
  // Returns the lowest ID of a large body above `id`, or 0 if there is none.
  std::uint64_t LargeAfter(std::uint64_t id) const EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  // Both containers hold the same blocks, each as its first ID with its time.
  std::map<std::uint64_t, std::uint64_t> due_by_block_ GUARDED_BY(mu_);
  std::set<std::pair<std::uint64_t, std::uint64_t>> blocks_by_due_ GUARDED_BY(mu_);
  std::optional<KeyRange> names_ GUARDED_BY(mu_);
  std::set<std::uint64_t> large_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
