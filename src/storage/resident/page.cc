#include "resident/page.h"

#include <algorithm>
#include <utility>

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
  std::size_t bytes = from.size() + to.size();
  for (const PageRecord& record : records) bytes += StoredSize(record);
  page->bytes_ = std::make_unique_for_overwrite<char[]>(bytes);
  page->SetCapacity(bytes);
  page->from_size_ = static_cast<std::uint16_t>(from.copy(page->bytes_.get(), from.size()));
  page->to_size_ = static_cast<std::uint16_t>(to.copy(&page->bytes_[from.size()], to.size()));
  page->used_bytes_ = page->from_size_ + page->to_size_;
  for (const PageRecord& record : records) page->offsets_[page->size_++] = page->Store(record);
  if (!records.empty()) page->ShareStartOf(TailOf(records.front().key), TailOf(records.back().key));
  return page;
}

Page::~Page() { SetCapacity(0); }

void Page::SetCapacity(std::size_t capacity) {
  CHECK(capacity <= UINT16_MAX);
  const auto memory_with = [](std::size_t bytes) {
    constexpr std::size_t kBookkeepingBytes = 320;  // in the allocator, and in the list of pages
    return static_cast<std::int64_t>(bytes == 0 ? 0 : sizeof(Page) + bytes + kBookkeepingBytes);
  };
  memory_.Add(memory_with(capacity) - memory_with(capacity_));
  capacity_ = static_cast<std::uint32_t>(capacity);
}

void Page::Prefetch() const {
  constexpr std::size_t kCacheLineBytes = 64;
  const auto prefetch = [](const void* begin, const void* end) {
    for (const auto* at = static_cast<const char*>(begin); at < end; at += kCacheLineBytes)
      __builtin_prefetch(at);
  };
  prefetch(this, &heads_[kNewRecordsMax]);
  prefetch(offsets_.data(), &offsets_[kNewRecordsMax]);
}

std::size_t Page::PrefetchRecordOf(std::string_view key) const {
  if (TailOf(key).size() < shared_size_) return size_;
  const std::uint32_t head = HeadOf(key);
  const std::size_t i = CountLess<std::uint32_t>({heads_.data(), size_}, head);
  if (i == size_ || heads_[i] != head) return size_;
  PrefetchRecord(i);
  return i;
}

void Page::AppendTo(std::vector<PageRecord>& records) const {
  records.reserve(records.size() + size_);
  for (std::size_t i = 0; i < size_; ++i) records.push_back({key(i), value(i)});
}

Page::Place Page::Search(std::string_view key) const {
  const std::string_view start = TailOf(key).substr(0, shared_size_);
  if (!EqualBytes(start, shared())) return {start < shared() ? 0 : size(), false};
  const std::uint32_t head = HeadOf(key);
  std::size_t first = CountLess<std::uint32_t>({heads_.data(), size_}, head);
  std::size_t end = first;
  while (end < size_ && heads_[end] == head) ++end;
  while (first < end) {
    const std::size_t middle = (first + end) / 2;
    if (EqualBytes(this->key(middle), key)) return {middle, true};
    this->key(middle) < key ? first = middle + 1 : end = middle;
  }
  return {first, false};
}

void Page::ShareStartOf(std::string_view tail, std::string_view other) {
  tail = tail.substr(0, shared_.size());
  const auto size = std::ranges::mismatch(tail, other).in1 - tail.begin();
  shared_size_ = static_cast<std::uint16_t>(tail.copy(shared_.data(), size));
  for (std::size_t i = 0; i < size_; ++i) heads_[i] = HeadOf(key(i));
}

std::uint16_t Page::Store(const PageRecord& record) {
  char* const stored = &bytes_[used_bytes_];
  StoreFixed16(stored, static_cast<std::uint16_t>(record.key.size()));
  StoreFixed16(stored + sizeof(std::uint16_t), static_cast<std::uint16_t>(record.value.size()));
  record.key.copy(stored + kSizesBytes, record.key.size());
  record.value.copy(stored + kSizesBytes + record.key.size(), record.value.size());
  const auto size = static_cast<std::uint32_t>(StoredSize(record));
  record_bytes_ += size;
  return static_cast<std::uint16_t>(std::exchange(used_bytes_, used_bytes_ + size));
}

void Page::Reallocate(std::size_t capacity) {
  auto moved = std::make_unique_for_overwrite<char[]>(capacity);
  std::size_t used = from_size_ + to_size_;
  std::copy_n(bytes_.get(), used, moved.get());
  for (std::size_t i = 0; i < size_; ++i) {
    const std::size_t size = StoredSize({key(i), value(i)});
    std::copy_n(StoredAt(i), size, &moved[used]);
    offsets_[i] = static_cast<std::uint16_t>(std::exchange(used, used + size));
  }
  bytes_ = std::move(moved);
  used_bytes_ = static_cast<std::uint32_t>(used);
  SetCapacity(capacity);
}

void Page::Put(const PageRecord& record, std::uint64_t seqno) {
  valid_from_ = seqno;
  const auto [i, exists] = Search(record.key);
  if (exists && value(i).size() == record.value.size()) {
    record.value.copy(&bytes_[offsets_[i] + kSizesBytes] + record.key.size(), record.value.size());
    return;
  }
  if (used_bytes_ + StoredSize(record) > capacity_) {
    const std::size_t needed = from_size_ + to_size_ + record_bytes_ + StoredSize(record);
    Reallocate(std::min<std::size_t>(needed + needed / 2, UINT16_MAX));
  }
  if (exists) {
    record_bytes_ -= static_cast<std::uint32_t>(StoredSize({key(i), value(i)}));
    offsets_[i] = Store(record);
    return;
  }
  if (const std::string_view tail = TailOf(record.key); size_ == 0 || !tail.starts_with(shared()))
    ShareStartOf(tail, size_ == 0 ? tail : shared());
  std::copy_backward(heads_.data() + i, heads_.data() + size_, heads_.data() + size_ + 1);
  std::copy_backward(offsets_.data() + i, offsets_.data() + size_, offsets_.data() + size_ + 1);
  heads_[i] = HeadOf(record.key);
  offsets_[i] = Store(record);
  ++size_;
}

void Page::Delete(std::string_view key, std::uint64_t seqno) {
  const auto [i, exists] = Search(key);
  if (!exists) return;
  valid_from_ = seqno;
  record_bytes_ -= static_cast<std::uint32_t>(StoredSize({this->key(i), value(i)}));
  std::copy(heads_.data() + i + 1, heads_.data() + size_, heads_.data() + i);
  std::copy(offsets_.data() + i + 1, offsets_.data() + size_, offsets_.data() + i);
  --size_;
}

}  // namespace beachdb
