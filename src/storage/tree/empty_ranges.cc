#include "tree/empty_ranges.h"

#include <algorithm>
#include <utility>

#include "base/epoch.h"
#include "base/rare_branch.h"
#include "kv/batch_format.h"
#include "kv/range_tombstones.h"

namespace beachdb {
namespace {

constexpr std::size_t kEmptyRangesMax = 128;
constexpr std::size_t kBoundMax = 1024;  // bytes
// When a key is put into a range that is recorded as empty, the range is split in two. After this
// many splits, the range is forgotten, because the application is evidently filling it with keys
// again.
constexpr int kSplitsMax = 8;

}  // namespace

EmptyRanges::Ranges::const_iterator EmptyRanges::FirstEndingAfter(const Ranges& ranges,
                                                                  std::string_view key) {
  return std::partition_point(ranges.begin(), ranges.end(),
                              [&](const auto& range) { return range->end <= key; });
}

void EmptyRanges::Note(std::string_view begin, std::string_view end, Seqno snapshot) {
  if (std::max(begin.size(), end.size()) > kBoundMax) {
    RARE_BRANCH("empty_range_bound_too_long");
    return;
  }
  MutexLock lock(mu_);
  note_ = Range{std::string(begin), std::string(end), snapshot};
  any_.store(true, std::memory_order_relaxed);
}

bool EmptyRanges::EndOf(std::string_view key, Seqno snapshot, std::string& end) const {
  const EpochGuard guard;
  const Ranges& ranges = *ranges_.load(std::memory_order_acquire);
  const auto first = FirstEndingAfter(ranges, key);
  auto next = first;
  for (; next != ranges.end() && (*next)->begin <= key && (*next)->since <= snapshot; ++next) {
    key = (*next)->end;
  }
  if (next != first) end = key;
  return next != first;
}

void EmptyRanges::Adopt(const MemTable& active, Seqno sealed, Seqno visible) {
  std::optional<Range> note;
  {
    MutexLock lock(mu_);
    note.swap(note_);
    if (!note && ranges_.load()->empty()) any_.store(false, std::memory_order_relaxed);
  }
  if (!note || note->since < sealed) return;
  if (note->since < visible) EndAtFirstPut(*note, active);
  // Let only snapshots taken after the next write skip this range. An older iterator may still see
  // a value in the range. That can happen if the value had expired, and a compaction dropped it
  // before the range was reported as empty.
  note->since = visible + 1;
  if (note->begin < note->end) Insert(*std::move(note));
}

// Shortens `note`, a key range that an iterator reported as empty. The range is cut off at the
// first key that was put into it after the iterator took its snapshot. The search is cheap, because
// it visits only entries that the iterator also visited, plus entries that were written later.
void EmptyRanges::EndAtFirstPut(Range& note, const MemTable& active) const {
  MemTable::Iterator entry = active.NewIterator();
  std::string known_end;
  entry.Seek(note.begin, SeekTrailer(kMaxSeqno));
  while (entry.Valid() && entry.user_key() < note.end) {
    if (EndOf(entry.user_key(), kMaxSeqno, known_end)) {
      entry.Seek(known_end, SeekTrailer(kMaxSeqno));
    } else if (TrailerSeqno(entry.trailer()) > note.since &&
               TrailerKind(entry.trailer()) != Kind::kDelete) {
      if (entry.user_key().size() > kBoundMax) RARE_BRANCH("empty_range_ends_at_long_key");
      note.end = entry.user_key().substr(0, kBoundMax);
    } else {
      entry.Next();
    }
  }
}

// Adds `range` to the list of empty key ranges. If the application uses its keys as a queue, each
// new range directly follows the previous one. Adjacent older ranges are then joined, but the
// newest range is kept separate. A joined range may be used only by snapshots that are new enough
// for all of its parts (see `since`). Including the newest range would therefore make the whole
// joined range unusable for slightly older iterators.
void EmptyRanges::Insert(Range range) {
  Ranges ranges = *ranges_.load();
  auto first = FirstEndingAfter(ranges, range.begin);
  for (; first != ranges.end() && (*first)->begin <= range.begin; ++first) {
    range.begin = (*first)->end;
  }
  if (range.begin >= range.end) return;
  auto last = first;
  for (; last != ranges.end() && (*last)->begin < range.end; ++last) {
    range.end = std::max(range.end, (*last)->end);
  }
  const auto at =
      ranges.insert(ranges.erase(first, last), std::make_shared<Range>(std::move(range)));
  if (at - ranges.begin() >= 2 && at[-2]->end == at[-1]->begin && at[-1]->end == at[0]->begin) {
    at[-2] = std::make_shared<Range>(
        Range{at[-2]->begin, at[-1]->end, std::max(at[-2]->since, at[-1]->since)});
    ranges.erase(at - 1);
  }
  Publish(std::move(ranges));
}

void EmptyRanges::Fill(std::string_view batch) {
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kPut || IsExpiring(op.kind)) TakeOut(op.key);
  }
}

void EmptyRanges::TakeOut(std::string_view key) {
  const Ranges& before = *ranges_.load();
  const auto found = FirstEndingAfter(before, key);
  if (found == before.end() || key < (*found)->begin) return;
  const Range& split = **found;
  Ranges ranges(before.begin(), found);
  const auto keep = [&](const std::string& begin, const std::string& end) {
    if (begin >= end) return;
    ranges.push_back(std::make_shared<Range>(Range{begin, end, split.since, split.splits + 1}));
  };
  if (split.splits >= kSplitsMax) {
    RARE_BRANCH("empty_range_split_too_often");
  } else if (key.size() >= kBoundMax) {
    RARE_BRANCH("empty_range_split_by_long_key");
  } else {
    keep(split.begin, std::string(key));
    keep(KeySuccessor(key), split.end);
  }
  ranges.insert(ranges.end(), found + 1, before.end());
  Publish(std::move(ranges));
}

void EmptyRanges::ForgetUpTo(Seqno seqno) {
  if (!any()) return;
  Ranges ranges = *ranges_.load();
  std::erase_if(ranges, [&](const auto& range) { return range->since <= seqno; });
  Publish(std::move(ranges));
}

void EmptyRanges::Publish(Ranges ranges) {
  if (ranges.size() > kEmptyRangesMax) {
    RARE_BRANCH("empty_ranges_too_many");
    ranges.erase(std::min_element(ranges.begin(), ranges.end(), [](const auto& a, const auto& b) {
      return a->since < b->since;
    }));
  }
  const Ranges* before = ranges_.exchange(new Ranges(std::move(ranges)));
  Retire(
      const_cast<Ranges*>(before), [](void* dead) { delete static_cast<Ranges*>(dead); },
      sizeof(Range));
}

}  // namespace beachdb
