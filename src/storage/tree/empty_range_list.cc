#include "tree/empty_range_list.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "base/epoch.h"
#include "base/rare_branch.h"
#include "kv/range_tombstones.h"

namespace beachdb {
namespace {

// When a key is put into a range that is recorded as empty, the range is split in two. After this
// many splits, the range is forgotten, because the application is evidently filling it with keys
// again.
constexpr int kSplitsMax = 8;

template <typename List>
void RetireList(const List* list, std::size_t bytes) {
  Retire(
      const_cast<List*>(list), [](void* dead) { delete static_cast<List*>(dead); }, bytes);
}

}  // namespace

// An EmptyRange whose keys are stored elsewhere.
struct EmptyRangeList::Range {
  std::string_view begin;
  std::string_view end;
  Seqno since = 0;
  int splits = 0;  // how often puts have split this range
};

// An immutable list of ranges, with its own copy of their keys.
class EmptyRangeList::StoredRanges {
 public:
  explicit StoredRanges(Ranges ranges) : ranges_(std::move(ranges)) {
    std::size_t size = 0;
    for (const Range& range : ranges_) size += range.begin.size() + range.end.size();
    keys_.resize(size);
    char* next = keys_.data();
    const auto store = [&next](std::string_view& key) {
      CopyBytes(next, key);
      key = {next, key.size()};
      next += key.size();
    };
    for (Range& range : ranges_) {
      store(range.begin);
      store(range.end);
    }
  }
  StoredRanges(const StoredRanges&) = delete;
  StoredRanges& operator=(const StoredRanges&) = delete;

  const Ranges& ranges() const { return ranges_; }
  std::size_t memory_usage() const { return ranges_.capacity() * sizeof(Range) + keys_.size(); }

 private:
  Ranges ranges_;
  std::string keys_;
};

struct EmptyRangeList::Part {
  Part(std::string_view first_key, Ranges list)
      : begin(first_key), stored(new StoredRanges(std::move(list))) {}
  ~Part() { delete stored.load(); }
  Part(const Part&) = delete;
  Part& operator=(const Part&) = delete;

  const Ranges& ranges() const { return stored.load(std::memory_order_acquire)->ranges(); }

  const std::string begin;  // the part ends where the next one begins
  SharedAtomic<const StoredRanges*> stored;
};

EmptyRangeList::EmptyRangeList(std::size_t part_ranges_max, std::size_t parts_max)
    : part_ranges_max_(part_ranges_max),
      parts_max_(parts_max),
      parts_(new Parts{std::make_shared<Part>("", Ranges())}) {}

std::size_t EmptyRangeList::PartOf(const Parts& parts, std::string_view key) {
  const auto after = std::partition_point(parts.begin() + 1, parts.end(),
                                          [&](const auto& part) { return part->begin <= key; });
  return static_cast<std::size_t>(after - parts.begin()) - 1;
}

EmptyRangeList::Ranges::const_iterator EmptyRangeList::FirstEndingAfter(const Ranges& ranges,
                                                                        std::string_view key) {
  return std::partition_point(ranges.begin(), ranges.end(),
                              [&](const Range& range) { return range.end <= key; });
}

bool EmptyRangeList::EndOf(std::string_view key, Seqno snapshot, std::string& end) const {
  const EpochGuard guard;
  const Parts& parts = *parts_.load(std::memory_order_acquire);
  bool found = false;
  for (std::size_t i = PartOf(parts, key); i < parts.size() && parts[i]->begin <= key; ++i) {
    const Ranges& ranges = parts[i]->ranges();
    for (auto next = FirstEndingAfter(ranges, key);
         next != ranges.end() && next->begin <= key && next->since <= snapshot; ++next) {
      key = next->end;
      found = true;
    }
  }
  if (found) end = key;
  return found;
}

bool EmptyRangeList::BeginBefore(std::string_view end, Seqno snapshot, std::string& begin) const {
  const EpochGuard guard;
  const Parts& parts = *parts_.load(std::memory_order_acquire);
  bool found = false;
  for (std::size_t i = PartOf(parts, end);; --i) {
    const Ranges& ranges = parts[i]->ranges();
    for (auto next = std::partition_point(ranges.rbegin(), ranges.rend(),
                                          [&](const Range& range) { return range.begin >= end; });
         next != ranges.rend() && next->end >= end && next->since <= snapshot; ++next) {
      end = next->begin;
      found = true;
    }
    if (i == 0 || end > parts[i]->begin) break;
  }
  if (found) begin = end;
  return found;
}

void EmptyRangeList::Insert(const EmptyRange& range, Seqno oldest) {
  // `begin` is a copy, because an insertion may replace the part whose first key it holds.
  for (std::string begin = range.begin; begin < range.end;) {
    const Parts& parts = *parts_.load();
    const std::size_t i = PartOf(parts, begin);
    if (i + 1 == parts.size() || range.end <= parts[i + 1]->begin) {
      return InsertInto(i, {begin, range.end, range.since}, oldest);
    }
    std::string end = parts[i + 1]->begin;
    InsertInto(i, {begin, end, range.since}, oldest);
    begin = std::move(end);
  }
}

// Joins the adjacent ranges at the end of `ranges`, which may be in ascending or descending order.
// A joined range may be used only by snapshots that are new enough for all of its pieces. The
// pieces that the oldest snapshot may use are therefore not joined with newer ones. The first newer
// piece also stays separate, so that its `since` stops growing and the oldest snapshot eventually
// passes it.
void EmptyRangeList::JoinLast(Ranges& ranges, Seqno oldest) {
  const auto follows = [&](std::size_t i) {
    return i > 0 && (ranges[i - 1].end == ranges[i].begin || ranges[i].end == ranges[i - 1].begin);
  };
  ranges.back().splits = 0;  // The keys beside this range have been deleted again.
  for (std::size_t i = ranges.size() - 1; follows(i); --i) {
    const Seqno since = std::max(ranges[i - 1].since, ranges[i].since);
    if (since <= oldest || (follows(i - 1) && ranges[i - 2].since > oldest)) {
      ranges[i - 1] = {std::min(ranges[i - 1].begin, ranges[i].begin),
                       std::max(ranges[i - 1].end, ranges[i].end), since};
      ranges.erase(ranges.begin() + static_cast<std::ptrdiff_t>(i));
    }
  }
}

// If the application uses its keys as a queue, each new range directly follows or precedes the
// previous one. The older ranges are then joined. The newest range is kept separate, because it
// would make the whole joined range unusable for slightly older iterators.
void EmptyRangeList::InsertInto(std::size_t part, Range range, Seqno oldest) {
  const Ranges& before = (*parts_.load())[part]->ranges();
  auto first = FirstEndingAfter(before, range.begin);
  for (; first != before.end() && first->begin <= range.begin; ++first) range.begin = first->end;
  if (range.begin >= range.end) return;
  auto last = std::partition_point(first, before.end(),
                                   [&](const Range& known) { return known.begin < range.end; });
  while (last != first && std::prev(last)->end >= range.end) range.end = (--last)->begin;
  Ranges ranges;
  ranges.reserve(before.size() + 1);
  ranges.assign(before.begin(), first);
  if (!ranges.empty() && ranges.back().end == range.begin) JoinLast(ranges, oldest);
  ranges.push_back(range);
  Ranges above(before.rbegin(), std::make_reverse_iterator(last));
  if (!above.empty() && above.back().begin == range.end) JoinLast(above, oldest);
  ranges.insert(ranges.end(), above.rbegin(), above.rend());
  PublishRanges(part, std::move(ranges));
}

void EmptyRangeList::TakeOut(std::string_view key) {
  const Parts& parts = *parts_.load();
  const std::size_t part = PartOf(parts, key);
  const Ranges& before = parts[part]->ranges();
  const auto found = FirstEndingAfter(before, key);
  if (found == before.end() || key < found->begin) return;
  const Range& split = *found;
  const std::string after_key = KeySuccessor(key);
  Ranges ranges(before.begin(), found);
  const auto keep = [&](std::string_view begin, std::string_view end) {
    if (begin < end) ranges.push_back({begin, end, split.since, split.splits + 1});
  };
  if (split.splits >= kSplitsMax) {
    RARE_BRANCH("empty_range_split_too_often");
  } else if (key.size() >= kBoundMax) {
    RARE_BRANCH("empty_range_split_by_long_key");
  } else {
    keep(split.begin, key);
    keep(after_key, split.end);
  }
  ranges.insert(ranges.end(), found + 1, before.end());
  PublishRanges(part, std::move(ranges));
}

// The remaining ranges are divided into new parts that are half full.
void EmptyRangeList::ForgetUpTo(Seqno seqno) {
  Ranges kept;
  for (const auto& part : *parts_.load()) {
    const Ranges& ranges = part->ranges();
    std::copy_if(ranges.begin(), ranges.end(), std::back_inserter(kept),
                 [&](const Range& range) { return range.since > seqno; });
  }
  const auto step = static_cast<std::ptrdiff_t>(
      std::max(part_ranges_max_ / 2, (kept.size() + parts_max_ - 1) / parts_max_));
  Parts parts;
  for (auto first = kept.begin(); first != kept.end() || parts.empty();) {
    const auto end = first + std::min(step, kept.end() - first);
    parts.push_back(std::make_shared<Part>(parts.empty() ? "" : first->begin, Ranges(first, end)));
    first = end;
  }
  PublishParts(std::move(parts));
  size_ = kept.size();
}

void EmptyRangeList::PublishRanges(std::size_t part, Ranges ranges) {
  const Parts& parts = *parts_.load();
  const std::size_t others = size_ - parts[part]->ranges().size();
  if (ranges.size() > part_ranges_max_ && parts.size() == parts_max_) {
    RARE_BRANCH("empty_ranges_too_many");
    ranges.erase(std::min_element(ranges.begin(), ranges.end(), [](const Range& a, const Range& b) {
      return a.since < b.since;
    }));
  }
  const std::size_t count = ranges.size();
  if (count <= part_ranges_max_) {
    const StoredRanges* old = parts[part]->stored.exchange(new StoredRanges(std::move(ranges)));
    RetireList(old, old->memory_usage());
  } else {
    const auto middle = ranges.begin() + static_cast<std::ptrdiff_t>(count / 2);
    Parts divided = parts;
    divided[part] = std::make_shared<Part>(parts[part]->begin, Ranges(ranges.begin(), middle));
    divided.insert(divided.begin() + static_cast<std::ptrdiff_t>(part) + 1,
                   std::make_shared<Part>(middle->begin, Ranges(middle, ranges.end())));
    PublishParts(std::move(divided));
  }
  size_ = others + count;
}

void EmptyRangeList::PublishParts(Parts parts) {
  // The old list may be the last owner of its parts, which can hold megabytes of keys.
  RetireList(parts_.exchange(new Parts(std::move(parts))), kRetireGatherBytes);
}

}  // namespace beachdb
