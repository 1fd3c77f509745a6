#include "resident/page_list.h"

#include <algorithm>
#include <array>
#include <utility>

namespace beachdb {
namespace {

std::uint64_t StartOf(std::uint8_t part, std::uint64_t head) {
  return std::uint64_t{part} << 56 | head >> 8;
}

// Returns a number below 64 that is usually the same for neighbors in a sequence of numbered keys.
// The size separates the kinds of records whose keys start alike.
std::size_t HintSlotOf(const PagePosition& position) {
  constexpr std::uint64_t kGoldenRatio = 0x9e37'79b9'7f4a'7c15;
  return (((position.head >> 6) + position.key.size() + position.part()) * kGoldenRatio) >> 58;
}

}  // namespace

PagePosition::PagePosition(std::string_view in_part, std::string_view at, ScanOrder direction)
    : part_prefix(in_part.substr(0, kPagedPartSize)),
      key(at),
      head(at[kPagedPartSize - 1] == part_prefix.back() ? KeyPrefix64(at.substr(kPagedPartSize))
                                                        : UINT64_MAX),
      is_forward(direction == ScanOrder::kForward) {}

PageList::Entry::Entry(PageRef listed)
    : page(std::move(listed)),
      from_head(PagePosition(page->from()).head),
      to_head(PagePosition(page->from(), page->to(), ScanOrder::kReverse).head),
      part(PagePosition(page->from()).part()) {}

std::size_t PageList::CountBefore(const PagePosition& position) const {
  return CountBefore(position,
                     CountLess<std::uint64_t>(starts_, StartOf(position.part(), position.head)));
}

std::size_t PageList::CountBefore(const PagePosition& position, std::size_t lower_starts) const {
  const std::uint64_t start = StartOf(position.part(), position.head);
  if (lower_starts == starts_.size() || starts_[lower_starts] != start) return lower_starts;
  const std::span tied = std::span(entries_).subspan(
      lower_starts, CountLess<std::uint64_t>(std::span(starts_).subspan(lower_starts), start + 1));
  const auto after = std::ranges::partition_point(
      tied, [&](const Entry& entry) { return entry.BeginsBefore(position); });
  return lower_starts + static_cast<std::size_t>(after - tied.begin());
}

PageList::Entry* PageList::Find(const PagePosition& position) {
  Entry* const hinted = FindByHint(position);
  return hinted != nullptr ? hinted : FindByCount(position, CountBefore(position));
}

PageList::Entry* PageList::FindByHint(const PagePosition& position) {
  const std::size_t hint = hints_[HintSlotOf(position)];
  if (hint >= entries_.size()) return nullptr;
  Entry& entry = entries_[hint];
  // One comparison rejects nearly all wrong hints, so the processor can predict it.
  const bool covers = position.head - entry.from_head <= entry.to_head - entry.from_head &&
                      entry.part == position.part() && entry.BeginsBefore(position) &&
                      entry.EndsAfter(position);
  return covers ? &entry : nullptr;
}

PageList::Entry* PageList::FindByCount(const PagePosition& position, std::size_t pages_before) {
  static_assert(kPagesMax <= UINT16_MAX);
  if (pages_before == 0) return nullptr;
  hints_[HintSlotOf(position)] = static_cast<std::uint16_t>(pages_before - 1);
  Entry& entry = entries_[pages_before - 1];
  if (entry.part != position.part() || entry.to_head < position.head) return nullptr;
  entry.page->Prefetch();
  return entry.EndsAfter(position) ? &entry : nullptr;
}

Page* PageList::Read(const PagePosition& position) {
  Entry* const entry = Find(position);
  if (entry == nullptr) return nullptr;
  entry->NoteRead();
  return entry->page.get();
}

void PageList::Prefetch(std::span<const std::string_view> keys, PrefetchedPages* for_reads) {
  std::array<PagePosition, kPrefetchMax> positions;
  // NOLINTBEGIN(*-member-init): the first loop sets the elements that are used.
  std::array<Entry*, kPrefetchMax> found;
  std::array<std::uint64_t, kPrefetchMax> sought;  // the starts of the keys without a hint
  // NOLINTEND(*-member-init)
  std::size_t searches = 0;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    positions[i] = PagePosition(keys[i]);
    found[i] = FindByHint(positions[i]);
    if (found[i] == nullptr) sought[searches++] = StartOf(positions[i].part(), positions[i].head);
  }
  std::array<std::size_t, kPrefetchMax> lower_starts = {};
  CountLessOfEach<std::uint64_t>(starts_, {sought.data(), searches}, lower_starts.data());
  for (std::size_t i = 0, search = 0; search < searches; ++i) {
    if (found[i] != nullptr) continue;
    found[i] = FindByCount(positions[i], CountBefore(positions[i], lower_starts[search++]));
  }
  std::array<std::size_t, kPrefetchMax> records = {};
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (found[i] != nullptr) records[i] = found[i]->page->PrefetchRecordOf(keys[i]);
  }
  // Sharing a page waits for all earlier loads, so it comes last.
  for (std::size_t i = 0; for_reads != nullptr && i < keys.size(); ++i) {
    const std::uint64_t head = positions[i].head;
    if (found[i] == nullptr || head == found[i]->from_head || head == found[i]->to_head) continue;
    found[i]->NoteRead();
    for_reads->Add({found[i]->page->Share(), records[i], head});
  }
}

PageGap PageList::GapAt(const PageList* list, const PagePosition& position) {
  PageGap gap{std::string(position.part_prefix), std::string(position.part_prefix)};
  gap.to.back() = static_cast<char>(position.part() + 1);
  if (list == nullptr) return gap;
  const std::size_t next = list->CountBefore(position);
  const std::vector<Entry>& entries = list->entries_;
  if (next > 0 && entries[next - 1].part == position.part())
    gap.from = entries[next - 1].page->to();
  if (next < entries.size() && entries[next].part == position.part())
    gap.to = entries[next].page->from();
  return gap;
}

void PageList::Add(PageRef page) {
  while (is_full()) {
    if (!Evict(own_hand_)) own_hand_ = 0;
  }
  const std::size_t i = CountBefore(PagePosition(page->from(), page->to(), ScanOrder::kReverse));
  if (i > 0 && entries_[i - 1].page->to() > page->from()) return;
  Insert(i, Entry(std::move(page)));
  JoinWithNeighbors(i);
}

void PageList::Insert(std::size_t i, Entry entry) {
  const auto at = static_cast<std::ptrdiff_t>(i);
  const std::uint64_t start = StartOf(entry.part, entry.from_head);
  // The second insertion must not fail for lack of memory.
  if (starts_.size() == starts_.capacity()) starts_.reserve(2 * starts_.size() + 1);
  entries_.insert(entries_.begin() + at, std::move(entry));
  starts_.insert(starts_.begin() + at, start);
}

void PageList::Erase(std::size_t i, std::size_t count) {
  const auto erase_from = [i, count](auto& vector) {
    const auto first = vector.begin() + static_cast<std::ptrdiff_t>(i);
    vector.erase(first, first + static_cast<std::ptrdiff_t>(count));
    if (vector.capacity() > 4 * vector.size()) vector.shrink_to_fit();
  };
  erase_from(entries_);
  erase_from(starts_);
}

void PageList::Apply(const BatchOp& op, std::uint64_t seqno) {
  // Loading a page again costs less than this many writes to it.
  constexpr std::uint16_t kUnreadWritesMax = 2 * Page::kRecordsMax;
  constexpr std::size_t kSparseRecords = 16;
  Entry* const entry = Find(PagePosition(op.key));
  if (entry == nullptr) return;
  const auto i = static_cast<std::size_t>(entry - entries_.data());
  const bool is_plain = op.kind == Kind::kDelete || op.kind == Kind::kPut;
  if (!is_plain || !Page::Fits({op.key, op.value}) || ++entry->unread_writes > kUnreadWritesMax)
    return Erase(i);
  PageRef& page = entry->page;
  if (page->is_shared()) {
    std::vector<PageRecord> records;
    page->AppendTo(records);
    page = Page::New(memory_, page->from(), page->to(), records, page->valid_from());
  }
  if (op.kind == Kind::kDelete) {
    page->Delete(op.key, seqno);
    if (page->size() < kSparseRecords) JoinWithNeighbors(i);
    return;
  }
  page->Put({op.key, op.value}, seqno);
  if (page->size() == Page::kRecordsMax || page->record_bytes() > Page::kBytesMax)
    is_full() ? Erase(i) : Split(i);
}

void PageList::Split(std::size_t i) {
  const Page& page = *entries_[i].page;
  std::vector<PageRecord> records;
  page.AppendTo(records);
  const std::size_t half = records.size() / 2;
  const std::string_view middle = records[half].key;
  Entry lower(
      Page::New(memory_, page.from(), middle, std::span(records).first(half), page.valid_from()));
  Entry upper(
      Page::New(memory_, middle, page.to(), std::span(records).subspan(half), page.valid_from()));
  lower.unread_writes = upper.unread_writes = entries_[i].unread_writes;
  Insert(i + 1, std::move(upper));
  entries_[i] = std::move(lower);
}

void PageList::JoinWithNeighbors(std::size_t i) {
  if (i + 1 < entries_.size()) JoinWithNext(i);
  if (i > 0) JoinWithNext(i - 1);
}

void PageList::JoinWithNext(std::size_t i) {
  if (entries_[i].part != entries_[i + 1].part || entries_[i].to_head != entries_[i + 1].from_head)
    return;
  const Page& lower = *entries_[i].page;
  const Page& upper = *entries_[i + 1].page;
  const bool is_small = lower.size() + upper.size() <= Page::kNewRecordsMax &&
                        lower.record_bytes() + upper.record_bytes() <= Page::kBytesMax / 2;
  if (!(is_small || lower.size() == 0 || upper.size() == 0) || lower.to() != upper.from()) return;
  std::vector<PageRecord> records;
  lower.AppendTo(records);
  upper.AppendTo(records);
  entries_[i] = Entry(Page::New(memory_, lower.from(), upper.to(), records,
                                std::max(lower.valid_from(), upper.valid_from())));
  Erase(i + 1);
}

void PageList::Drop(std::string_view from, std::string_view to) {
  const auto first = std::ranges::partition_point(
      entries_, [from](const Entry& entry) { return entry.page->to() <= from; });
  const auto end = std::partition_point(
      first, entries_.end(), [to](const Entry& entry) { return entry.page->from() < to; });
  Erase(static_cast<std::size_t>(first - entries_.begin()), static_cast<std::size_t>(end - first));
}

bool PageList::Evict(std::size_t& hand) {
  for (; hand < entries_.size(); ++hand) {
    if (std::exchange(entries_[hand].was_read, false)) continue;
    Erase(hand);
    return true;
  }
  return false;
}

}  // namespace beachdb
