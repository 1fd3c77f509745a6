#include "write/find_change.h"

#include <algorithm>
#include <memory>
#include <string>

#include "base/epoch.h"
#include "base/hash.h"
#include "base/strings.h"
#include "base/try.h"
#include "read/level_run.h"

namespace beachdb {
namespace {

// The search steps over at most this many older versions of a key, and seeks past the rest.
constexpr int kVersionStepsMax = 8;

template <typename Tombstones>
Status FindRangeDelete(const Tombstones& tombstones, const ReadSet& reads, Seqno since) {
  const RangeTombstone* const found = tombstones.FindNewer(
      since, [&](const RangeTombstone& range) { return reads.Overlaps(range.begin, range.end); });
  return found != nullptr ? RangeConflict(found->begin, found->end) : OkStatus();
}

template <typename Entries>
Status FindChangeInRange(Entries& entries, const EmptyRanges& empty, const ScannedRange& range,
                         Seqno since) {
  const auto seek = [&entries](std::string_view target) {
    if (target.empty()) return entries.SeekToFirst();
    entries.Seek(target, SeekTrailer(kMaxSeqno));
  };
  std::string key;
  for (seek(range.begin); entries.Valid() && range.EndsAfter(entries.user_key());) {
    if (TrailerSeqno(entries.trailer()) > since) return KeyConflict(entries.user_key());
    key = entries.user_key();
    if (empty.any() && empty.EndOf(key, since, key)) {
      seek(key);
      continue;
    }
    for (int steps = 0; entries.Valid() && entries.user_key() == key; ++steps) {
      if (steps < kVersionStepsMax) {
        entries.Next();
      } else {
        seek(key + '\0');
      }
    }
  }
  return entries.status();
}

bool IsWrittenAfter(const MemTable& table, std::string_view key, Seqno since) {
  MemHit hit;
  if (table.MayContain(Hash64(key)) && table.Get(key, kMaxSeqno, &hit) &&
      TrailerSeqno(hit.trailer) > since) {
    return true;
  }
  if (table.range_tombstones() == 0) return false;
  const EpochGuard guard;
  const RangeSet* const ranges = table.ranges();
  return ranges != nullptr && ranges->Covering(key, kMaxSeqno) > since;
}

Status FindChangeInMemTable(const MemTable& table, const EmptyRanges& empty, const ReadSet& reads,
                            Seqno since) {
  if (table.last_seqno() <= since) return OkStatus();
  for (const std::string_view key : reads.keys()) {
    if (IsWrittenAfter(table, key, since)) return KeyConflict(key);
  }
  if (reads.ranges().empty()) return OkStatus();
  if (table.range_tombstones() > 0) {
    const EpochGuard guard;
    const RangeSet* const ranges = table.ranges();
    if (ranges != nullptr) RETURN_IF_ERROR(FindRangeDelete(*ranges, reads, since));
  }
  MemTable::Iterator entries(table);
  for (const ScannedRange& range : reads.ranges()) {
    RETURN_IF_ERROR(FindChangeInRange(entries, empty, range, since));
  }
  return OkStatus();
}

Status FindChangeInTable(const LevelView& level, std::size_t index, const EmptyRanges& empty,
                         const ReadSet& reads, Seqno since) {
  TableSlot& slot = *level.tables()[index];
  const FileMetadata& file = slot.file();
  if (file.largest_seqno <= since) return OkStatus();
  if (!reads.Overlaps(file.smallest, file.largest) && !reads.Contains(file.largest)) return {};
  ASSIGN_OR_RETURN(const std::shared_ptr<Table> table, slot.Open());
  RETURN_IF_ERROR(FindRangeDelete(table->ranges(), reads, since));
  LevelIterator<LevelRun> entries(LevelRun(level, index, index + 1, false), ScanKind::kNoFill);
  const auto keys = reads.keys();
  for (auto key = std::lower_bound(keys.begin(), keys.end(), file.smallest);
       key != keys.end() && *key <= file.largest; ++key) {
    if (!table->MayContain(Hash64(*key))) continue;
    entries.Seek(*key, SeekTrailer(kMaxSeqno));
    RETURN_IF_ERROR(entries.status());
    if (entries.Valid() && entries.user_key() == *key && TrailerSeqno(entries.trailer()) > since) {
      return KeyConflict(*key);
    }
  }
  for (const ScannedRange& range : reads.ranges()) {
    if (range.begin > file.largest) break;
    if (!range.EndsAfter(file.smallest)) continue;
    RETURN_IF_ERROR(FindChangeInRange(entries, empty, range, since));
  }
  return OkStatus();
}

}  // namespace

Status FindChange(const ReadState& state, const EmptyRanges& empty, const ReadSet& reads,
                  Seqno since) {
  for (std::size_t i = 0; i <= state.waiting.size(); ++i) {
    const MemTable& table = i == 0 ? *state.active : *state.waiting[i - 1];
    RETURN_IF_ERROR(FindChangeInMemTable(table, empty, reads, since));
    // The remaining memtables and all tables are older than this memtable's first write.
    if (const Seqno first = table.first_seqno(); first != 0 && first <= since + 1) return {};
  }
  for (const LevelView& level : state.levels) {
    for (std::size_t i = 0; i < level.tables().size(); ++i) {
      RETURN_IF_ERROR(FindChangeInTable(level, i, empty, reads, since));
    }
  }
  return OkStatus();
}

Error ReadConflict(std::string_view what) {
  return {Code::kConflict, "the transaction's reads are out of date, because " + std::string(what) +
                               ": nothing was written; run the transaction again"};
}

Error KeyConflict(std::string_view key) {
  return ReadConflict("key '" + EscapeBytes(key) + "' was written");
}

Error RangeConflict(std::string_view begin, std::string_view end) {
  return ReadConflict("the keys from '" + EscapeBytes(begin) + "' to '" + EscapeBytes(end) +
                      "' were deleted");
}

}  // namespace beachdb
