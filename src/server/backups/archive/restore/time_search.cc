#include "archive/restore/time_search.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "archive/catalog.h"
#include "archive/restore/request_window.h"
#include "archive/restore/restore_plan.h"
#include "archive/shard_logs.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

// Returns the `after` of the first segment from this position on, or UINT64_MAX.
Result<std::uint64_t> FirstSegmentFrom(const LogCatalog& catalog, std::uint64_t position) {
  ObjectLister lister = LogCatalog(catalog.store(), catalog.log(), 2).Segments(position);
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return UINT64_MAX;
    if (const auto after = ParseSegmentName(catalog.log(), object->name)) return *after;
  }
}

Error SegmentIsMissing(LogId log, std::uint64_t after) {
  return {Code::kCorruption, SegmentName(log, after) + ": it is missing"};
}

// Returns the position just before the segment's first batch that is later than the time.
Result<std::uint64_t> SearchInSegment(const LogCatalog& catalog, std::uint64_t after,
                                      std::uint64_t time_ms) {
  const std::string name = SegmentName(catalog.log(), after);
  ASSIGN_OR_RETURN(std::optional<std::string> bytes,
                   catalog.store().Read(name, kSegmentHeaderBytes + kSegmentBodyBytesMax));
  if (!bytes) return SegmentIsMissing(catalog.log(), after);
  ASSIGN_OR_RETURN(SegmentDecoder segment,
                   SegmentDecoder::Open(*std::move(bytes)).WithContext(name + ": "));
  for (BatchView batch; segment.Next(batch);) {
    if (batch.time_ms > time_ms) return batch.position - 1;
  }
  return segment.header().last.position;
}

Result<std::uint64_t> SearchInLog(objects::ObjectStore& store, const Occurrence& place,
                                  std::uint64_t time_ms) {
  const LogCatalog catalog(store, place.log->description.id);
  const BaseSummary& base = place.NewestBase(time_ms);
  const std::uint64_t start = std::max(base.position + 1, place.first) - 1;
  const std::uint64_t end = std::min(place.last, place.log->LastPositionOf(*place.range));
  if (start >= end || time_ms >= place.range->to_ms) return end;
  // No batch up to `low` is too late, and every segment from `high` on ends too late.
  std::uint64_t low = base.position < place.first ? start : base.segment;
  for (std::uint64_t high = end; low < high;) {
    const std::uint64_t middle = low + (high - low) / 2;
    ASSIGN_OR_RETURN(std::uint64_t after, FirstSegmentFrom(catalog, middle));
    if (after >= high) {
      high = middle;
      after = low;
    }
    ASSIGN_OR_RETURN(const std::optional<SegmentHeader> header, catalog.ReadHeader(after));
    if (!header) return SegmentIsMissing(catalog.log(), after);
    if (header->last_time_ms <= time_ms || header->last.position <= start) {
      low = header->last.position;
    } else {
      high = after;
    }
  }
  if (low >= end) return end;
  ASSIGN_OR_RETURN(const std::uint64_t found, SearchInSegment(catalog, low, time_ms));
  return std::clamp(found, start, end);
}

}  // namespace

Result<std::optional<ArchivePosition>> CompletePosition(
    objects::ObjectStore& store, net::Network& network, const ShardTree& tree,
    ArchivePosition position, std::uint64_t time_ms, std::size_t occurrence) {
  const std::optional<ArchivePosition> none;
  const std::size_t count = tree.CountOccurrences(time_ms);
  std::map<cluster::ShardNumber, Occurrence> places;
  for (const cluster::ShardNumber leaf : tree.Leaves()) {
    if (HasShardOrAncestor(position.shards, leaf)) continue;
    const std::vector<Occurrence> all = tree.OccurrencesOf(leaf, time_ms, count);
    if (all.empty()) return none;
    const Occurrence& place = all[std::min(occurrence, all.size() - 1)];
    if (place.range == nullptr) return none;
    places[ShardOfLog(place.log->description.id)] = place;
  }
  RequestWindow window(network);
  for (const auto& entry : places) {
    while (!window.Accepts(kSegmentBytes)) RETURN_IF_ERROR(window.Take());
    const auto search = [&store, &entry, time_ms,
                         found = &position.shards[entry.first]]() -> RequestWindow::Reply {
      ASSIGN_OR_RETURN(*found, SearchInLog(store, entry.second, time_ms));
      return std::optional<std::string>();
    };
    RETURN_IF_ERROR(window.Add(kSegmentBytes, search));
  }
  while (!window.empty()) RETURN_IF_ERROR(window.Take());
  DropDescendants(position.shards);
  for (const auto& [shard, last] : position.shards) {
    if (FindBaseForPosition(*tree.Find(shard), last) == nullptr) return none;
  }
  return std::optional(std::move(position));
}

Result<std::vector<ArchivePosition>> PositionsAtTime(objects::ObjectStore& store,
                                                     net::Network& network, const ShardTree& tree,
                                                     std::uint64_t time_ms) {
  const std::size_t count = tree.CountOccurrences(time_ms);
  std::vector<ArchivePosition> positions;
  for (std::size_t occurrence = 0; occurrence < count; ++occurrence) {
    ASSIGN_OR_RETURN(
        const std::optional<ArchivePosition> position,
        CompletePosition(store, network, tree, {tree.timeline()}, time_ms, occurrence));
    if (position && (positions.empty() || positions.back() != *position))
      positions.push_back(*position);
  }
  return positions;
}

}  // namespace beachdb::archive
