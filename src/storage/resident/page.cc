#include "resident/page.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "cache/block_cache.h"

namespace beachdb {

void PageMemory::Add(std::int64_t bytes) {
  used_ += bytes;
  budget_.Charge(bytes);
}

std::size_t PageMemory::limit() const {
  const std::size_t budget = budget_.budget();
  const std::size_t charged = budget_.charged_bytes();
  const std::size_t others = charged - std::min(charged, used());
  return std::min(budget / 4, (budget - std::min(budget, others)) / 2);
}

PageRef Page::New(PageMemory& memory, std::string_view from, std::string_view to,
                  std::span<const PageRecord> records, std::uint64_t valid_from) {
  CHECK(records.size() < kRecordsMax && from.size() >= kPagedPartSize);
  PageRef page(new Page(memory));
  page->valid_from_ = valid_from;
  page->from_size_ = static_cast<std::uint32_t>(from.size());
  page->to_size_ = static_cast<std::uint32_t>(to.size());
  const auto shared = static_cast<std::size_t>(std::ranges::mismatch(from, to).in1 - from.begin());
  page->shared_size_ = static_cast<std::uint32_t>(std::max(shared, kPagedPartSize));
  std::size_t bytes = from.size() + to.size();
  for (const PageRecord& record : records) bytes += StoredSize(record);
  page->bytes_.reserve(bytes);
  page->bytes_.append(from).append(to);
  for (const PageRecord& record : records) page->slots_[page->size_++] = page->Store(record);
  page->Account();
  return page;
}

Page::~Page() { memory_.Add(-accounted_); }

void Page::Account() {
  constexpr std::size_t kBookkeepingBytes = 192;  // in the allocator, and in the list of pages
  const auto bytes =
      static_cast<std::int64_t>(sizeof *this + bytes_.capacity() + kBookkeepingBytes);
  memory_.Add(bytes - std::exchange(accounted_, bytes));
}

void Page::Prefetch() const {
  constexpr std::size_t kCacheLineBytes = 64;
  constexpr std::size_t kUsualBytes = sizeof *this - (kRecordsMax - kNewRecordsMax) * sizeof(Slot);
  for (std::size_t offset = 0; offset < kUsualBytes; offset += kCacheLineBytes)
    __builtin_prefetch(reinterpret_cast<const char*>(this) + offset);
}

void Page::AppendTo(std::vector<PageRecord>& records) const {
  records.reserve(records.size() + size_);
  for (std::size_t i = 0; i < size_; ++i) records.push_back((*this)[i]);
}

std::size_t Page::CountBelow(std::string_view key) const {
  const std::uint32_t head = HeadOf(key);
  const Slot* const found = std::partition_point(
      slots_.data(), slots_.data() + size_,
      [&](Slot slot) { return slot.head != head ? slot.head < head : RecordOf(slot).key < key; });
  return static_cast<std::size_t>(found - slots_.data());
}

std::optional<std::string_view> Page::Get(std::string_view key) const {
  const std::size_t i = CountBelow(key);
  if (i == size_ || slots_[i].head != HeadOf(key)) return std::nullopt;
  const PageRecord record = (*this)[i];
  return EqualBytes(record.key, key) ? std::optional(record.value) : std::nullopt;
}

Page::Slot Page::Store(const PageRecord& record) {
  const Slot slot{HeadOf(record.key), static_cast<std::uint32_t>(bytes_.size())};
  char sizes[kSizesBytes];
  StoreFixed16(sizes, static_cast<std::uint16_t>(record.key.size()));
  StoreFixed16(sizes + sizeof(std::uint16_t), static_cast<std::uint16_t>(record.value.size()));
  bytes_.append(sizes, sizeof sizes).append(record.key).append(record.value);
  record_bytes_ += static_cast<std::uint32_t>(StoredSize(record));
  return slot;
}

void Page::Compact(std::size_t more) {
  const std::size_t needed = from_size_ + to_size_ + record_bytes_ + more;
  std::string compacted;
  compacted.reserve(needed + needed / 2);
  compacted.append(from()).append(to());
  for (Slot& slot : std::span(slots_).first(size_)) {
    const std::string_view stored(bytes_.data() + slot.offset, StoredSize(RecordOf(slot)));
    slot.offset = static_cast<std::uint32_t>(compacted.size());
    compacted.append(stored);
  }
  bytes_.swap(compacted);
  Account();
}

void Page::Put(const PageRecord& record, std::uint64_t seqno) {
  valid_from_ = seqno;
  const std::size_t i = CountBelow(record.key);
  const PageRecord old =
      i < size_ && slots_[i].head == HeadOf(record.key) ? (*this)[i] : PageRecord();
  const bool exists = EqualBytes(old.key, record.key);
  if (exists && old.value.size() == record.value.size()) {
    record.value.copy(bytes_.data() + (old.value.data() - bytes_.data()), record.value.size());
    return;
  }
  if (bytes_.size() + StoredSize(record) > bytes_.capacity()) Compact(StoredSize(record));
  if (exists) {
    record_bytes_ -= static_cast<std::uint32_t>(StoredSize(old));
  } else {
    std::copy_backward(slots_.data() + i, slots_.data() + size_, slots_.data() + size_ + 1);
    ++size_;
  }
  slots_[i] = Store(record);
}

void Page::Delete(std::string_view key, std::uint64_t seqno) {
  const std::size_t i = CountBelow(key);
  if (i == size_ || !EqualBytes((*this)[i].key, key)) return;
  valid_from_ = seqno;
  record_bytes_ -= static_cast<std::uint32_t>(StoredSize((*this)[i]));
  std::copy(slots_.data() + i + 1, slots_.data() + size_, slots_.data() + i);
  --size_;
}

}  // namespace beachdb
