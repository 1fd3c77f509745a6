// All groups of a stream, opened together for a removal of entries that must respect them. A group
// references an entry while the entry is pending in it, or has yet to be delivered by it.
//
// Lifetime: the stream must outlive this object, and must not move.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "types/stream/stream.h"
#include "types/stream/stream_group.h"

namespace beachdb::types {

class StreamReferences {
 public:
  static Result<StreamReferences> Open(Stream& stream);

  // Returns the group, or null if there is none. Save stores any changes of it.
  StreamGroup* Find(std::string_view name);
  Result<bool> IsReferenced(StreamId id) const;
  // Removes the pending entry `id` from all groups.
  Status Drop(StreamId id);
  // Writes the groups that have changed.
  Status Save();

 private:
  friend class Stream;

  explicit StreamReferences(Stream& stream) : stream_(&stream) {}

  // Removes the `entries` oldest entries together with their pending entries.
  // REQUIRES: 0 < entries <= the size of the stream.
  Status RemoveOldest(std::uint64_t entries);
  // Removes up to `entries` of the oldest entries up to `last` that no group references, and
  // returns their number.
  Result<std::uint64_t> RemoveUnreferenced(StreamId last, std::uint64_t entries);
  Result<std::uint64_t> CountBeforeFirstPending(StreamId last) const;
  Result<std::vector<bool>> FindPendingAmong(std::span<const StreamId> ids) const;
  Result<std::uint64_t> RemoveUnreferencedAmong(std::span<const StreamId> ids,
                                                std::uint64_t entries);

  Stream* stream_;
  std::vector<StreamGroup> groups_;
  StreamId delivered_by_all_ = kMaxStreamId;
  std::uint64_t scattered_removals_ = 0;
};

}  // namespace beachdb::types
