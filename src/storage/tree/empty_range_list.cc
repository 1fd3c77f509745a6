#include "tree/empty_range_list.h"

#include <algorithm>
#include <iterator>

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
void RetireList(const List* list) {
  Retire(
      const_cast<List*>(list), [](void* dead) { delete static_cast<List*>(dead); },
      sizeof(EmptyRange) + list->size() * sizeof(typename List::value_type));
}

}  // namespace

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
                              [&](const auto& range) { return range->end <= key; });
}

bool EmptyRangeList::EndOf(std::string_view key, Seqno snapshot, std::string& end) const {
  const EpochGuard guard;
  const Parts& parts = *parts_.load(std::memory_order_acquire);
  bool found = false;
  for (std::size_t i = PartOf(parts, key); i < parts.size() && parts[i]->begin <= key; ++i) {
    const Ranges& ranges = *parts[i]->ranges.load(std::memory_order_acquire);
    for (auto next = FirstEndingAfter(ranges, key);
         next != ranges.end() && (*next)->begin <= key && (*next)->since <= snapshot; ++next) {
      key = (*next)->end;
      found = true;
    }
  }
  if (found) end = key;
  return found;
}

void EmptyRangeList::Insert(EmptyRange range) {
  while (range.begin < range.end) {
    const Parts& parts = *parts_.load();
    const std::size_t i = PartOf(parts, range.begin);
    if (i + 1 == parts.size() || range.end <= parts[i + 1]->begin) {
      return InsertInto(i, std::move(range));
    }
    EmptyRange first{std::exchange(range.begin, parts[i + 1]->begin), parts[i + 1]->begin,
                     range.since};
    InsertInto(i, std::move(first));
  }
}

// If the application uses its keys as a queue, each new range directly follows the previous one.
// Adjacent older ranges are then joined, but the newest range is kept separate. A joined range may
// be used only by snapshots that are new enough for all of its pieces. Including the newest range
// would therefore make the whole joined range unusable for slightly older iterators.
void EmptyRangeList::InsertInto(std::size_t part, EmptyRange range) {
  Ranges ranges = *(*parts_.load())[part]->ranges.load();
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
      ranges.insert(ranges.erase(first, last), std::make_shared<EmptyRange>(std::move(range)));
  if (at - ranges.begin() >= 2 && at[-2]->end == at[-1]->begin && at[-1]->end == at[0]->begin) {
    at[-2] = std::make_shared<EmptyRange>(
        EmptyRange{at[-2]->begin, at[-1]->end, std::max(at[-2]->since, at[-1]->since)});
    ranges.erase(at - 1);
  }
  PublishRanges(part, std::move(ranges));
}

void EmptyRangeList::TakeOut(std::string_view key) {
  const Parts& parts = *parts_.load();
  const std::size_t part = PartOf(parts, key);
  const Ranges& before = *parts[part]->ranges.load();
  const auto found = FirstEndingAfter(before, key);
  if (found == before.end() || key < (*found)->begin) return;
  const EmptyRange& split = **found;
  Ranges ranges(before.begin(), found);
  const auto keep = [&](const std::string& begin, const std::string& end) {
    if (begin >= end) return;
    ranges.push_back(
        std::make_shared<EmptyRange>(EmptyRange{begin, end, split.since, split.splits + 1}));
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
  PublishRanges(part, std::move(ranges));
}

// The remaining ranges are divided into new parts that are half full.
void EmptyRangeList::ForgetUpTo(Seqno seqno) {
  Ranges kept;
  for (const auto& part : *parts_.load()) {
    const Ranges& ranges = *part->ranges.load();
    std::copy_if(ranges.begin(), ranges.end(), std::back_inserter(kept),
                 [&](const auto& range) { return range->since > seqno; });
  }
  const auto step = static_cast<std::ptrdiff_t>(
      std::max(part_ranges_max_ / 2, (kept.size() + parts_max_ - 1) / parts_max_));
  Parts parts;
  for (auto first = kept.begin(); first != kept.end() || parts.empty();) {
    const auto end = first + std::min(step, kept.end() - first);
    parts.push_back(
        std::make_shared<Part>(parts.empty() ? "" : (*first)->begin, Ranges(first, end)));
    first = end;
  }
  PublishParts(std::move(parts));
  size_ = kept.size();
}

void EmptyRangeList::PublishRanges(std::size_t part, Ranges ranges) {
  const Parts& parts = *parts_.load();
  const std::size_t others = size_ - parts[part]->ranges.load()->size();
  if (ranges.size() > part_ranges_max_ && parts.size() == parts_max_) {
    RARE_BRANCH("empty_ranges_too_many");
    ranges.erase(std::min_element(ranges.begin(), ranges.end(), [](const auto& a, const auto& b) {
      return a->since < b->since;
    }));
  }
  const std::size_t count = ranges.size();
  if (count <= part_ranges_max_) {
    RetireList(parts[part]->ranges.exchange(new Ranges(std::move(ranges))));
  } else {
    const auto middle = ranges.begin() + static_cast<std::ptrdiff_t>(count / 2);
    Parts divided = parts;
    divided[part] = std::make_shared<Part>(parts[part]->begin, Ranges(ranges.begin(), middle));
    divided.insert(divided.begin() + static_cast<std::ptrdiff_t>(part) + 1,
                   std::make_shared<Part>((*middle)->begin, Ranges(middle, ranges.end())));
    PublishParts(std::move(divided));
  }
  size_ = others + count;
}

void EmptyRangeList::PublishParts(Parts parts) {
  RetireList(parts_.exchange(new Parts(std::move(parts))));
}

}  // namespace beachdb
