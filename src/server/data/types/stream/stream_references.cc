#include "types/stream/stream_references.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "base/try.h"

namespace beachdb::types {

Result<StreamReferences> StreamReferences::Open(Stream& stream) {
  StreamReferences references(stream);
  RETURN_IF_ERROR(StreamGroup::VisitAll(stream, [&](const StreamGroup& group) -> Result<bool> {
    RETURN_IF_ERROR(stream.collection().records().Hold(2 * sizeof group + group.name().size()));
    references.groups_.push_back(group);
    references.delivered_by_all_ = std::min(references.delivered_by_all_, group.last_delivered);
    return true;
  }));
  return references;
}

StreamGroup* StreamReferences::Find(std::string_view name) {
  for (StreamGroup& group : groups_) {
    if (group.name() == name) return &group;
  }
  return nullptr;
}

Result<bool> StreamReferences::IsReferenced(StreamId id) const {
  if (id > delivered_by_all_) return true;
  RETURN_IF_ERROR(stream_->collection().records().Spend(groups_.size() * sizeof id));
  for (const StreamGroup& group : groups_) {
    ASSIGN_OR_RETURN(const std::optional<PendingEntry> pending, group.FindPending(id));
    if (pending) return true;
  }
  return false;
}

Status StreamReferences::Drop(StreamId id) {
  RETURN_IF_ERROR(stream_->collection().records().Spend(groups_.size() * sizeof id));
  for (StreamGroup& group : groups_) RETURN_IF_ERROR(group.Acknowledge(id));
  return OkStatus();
}

Status StreamReferences::Save() {
  for (StreamGroup& group : groups_) RETURN_IF_ERROR(group.Save());
  return OkStatus();
}

Status StreamReferences::RemoveOldest(std::uint64_t entries) {
  ASSIGN_OR_RETURN(const StreamId last, stream_->IdAt(entries - 1));
  for (StreamGroup& group : groups_)
    RETURN_IF_ERROR(group.DropPendingOfEntries({stream_->first_id(), last}));
  RETURN_IF_ERROR(stream_->RemoveOldest(entries));
  return Save();
}

// Returns how many of the entries up to `last` precede all pending entries that the stream may
// still contain.
Result<std::uint64_t> StreamReferences::CountBeforeFirstPending(StreamId last) const {
  for (const StreamGroup& group : groups_) {
    RETURN_IF_ERROR(group.VisitPending({stream_->first_id(), last}, ScanOrder::kForward,
                                       [&last](const PendingEntry& entry) -> Result<bool> {
                                         last = entry.id.Previous();
                                         return false;
                                       }));
  }
  return stream_->CountUpTo(last);
}

// Returns for each of the ascending IDs whether it is pending in any group.
Result<std::vector<bool>> StreamReferences::FindPendingAmong(std::span<const StreamId> ids) const {
  std::vector<bool> is_pending(ids.size());
  for (const StreamGroup& group : groups_) {
    std::size_t i = 0;
    RETURN_IF_ERROR(group.VisitPending({ids.front(), ids.back()}, ScanOrder::kForward,
                                       [&](const PendingEntry& entry) -> Result<bool> {
                                         stream_->NoteScanStep();
                                         while (ids[i] < entry.id) ++i;
                                         if (ids[i] == entry.id) is_pending[i] = true;
                                         return true;
                                       }));
  }
  return is_pending;
}

// Removes up to `entries` of the adjacent entries `ids` that are not pending, and returns their
// number.
Result<std::uint64_t> StreamReferences::RemoveUnreferencedAmong(std::span<const StreamId> ids,
                                                                std::uint64_t entries) {
  ASSIGN_OR_RETURN(const std::vector<bool> is_pending, FindPendingAmong(ids));
  std::uint64_t removed = 0;
  for (std::size_t begin = 0; begin < ids.size() && removed < entries;) {
    std::size_t run = 0;
    while (begin + run < ids.size() && !is_pending[begin + run] && removed + run < entries) ++run;
    if (run > 0) RETURN_IF_ERROR(stream_->RemoveAdjacent(ids.subspan(begin, run)));
    scattered_removals_ += run < Stream::kRangeDeleteEntriesMin ? run : 1;
    removed += run;
    begin += run + 1;
  }
  return removed;
}

Result<std::uint64_t> StreamReferences::RemoveUnreferenced(StreamId last, std::uint64_t entries) {
  const StreamLimits& limits = stream_->limits_;
  StreamRange left{kMinStreamId, std::min(last, delivered_by_all_)};
  std::uint64_t removed = 0;
  if (entries > limits.segment_entries) {
    ASSIGN_OR_RETURN(const std::uint64_t unreferenced, CountBeforeFirstPending(left.to));
    removed = std::min(unreferenced, entries);
    if (removed > 0) RETURN_IF_ERROR(stream_->RemoveOldest(removed));
  }
  // The batches grow, because a trim often ends after a few entries.
  std::vector<StreamId> ids;
  while (removed < entries && scattered_removals_ < limits.scattered_removals_max) {
    const std::uint64_t batch = std::min<std::uint64_t>(
        std::max<std::uint64_t>(entries - removed, 4 * ids.size()), limits.segment_entries);
    ids.clear();
    RETURN_IF_ERROR(stream_->VisitIds(left, ScanOrder::kForward, [&](StreamId id) {
      ids.push_back(id);
      return ids.size() < batch;
    }));
    if (ids.empty()) break;
    ASSIGN_OR_RETURN(const std::uint64_t more, RemoveUnreferencedAmong(ids, entries - removed));
    removed += more;
    if (ids.size() < batch || ids.back() == left.to) break;
    left.from = ids.back().Next();
  }
  return removed;
}

}  // namespace beachdb::types
