// A page holds all records of one range of keys in decoded form, in key order. A key within the
// range that the page lacks does not exist in the database.
//
// Thread safety: any thread may read a page to which it has a PageRef. Only the holder of the sole
// reference may change it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/coding.h"

namespace beachdb {

class BlockCache;

// Pages hold only keys that start with this prefix, the ID of a body in eight bytes, and one byte
// that names a part of the body. All keys of a page belong to one part.
inline constexpr std::string_view kPagedPrefix =
    "\xff\xff"
    "e";
inline constexpr std::size_t kPagedPartSize = kPagedPrefix.size() + sizeof(std::uint64_t) + 1;

// Counts the memory of all pages of a database, and charges it to the database's budget.
// Thread safety: thread-safe.
class PageMemory {
 public:
  explicit PageMemory(BlockCache& budget) : budget_(budget) {}

  void Add(std::int64_t bytes);
  std::size_t used() const { return static_cast<std::size_t>(used_.load()); }
  // Returns a quarter of the budget, or less if the block cache would otherwise get less than that.
  std::size_t limit() const;

 private:
  BlockCache& budget_;
  std::atomic<std::int64_t> used_{0};
};

// These functions count the sorted numbers that are less than a number. The search does not branch
// on the numbers, because the processor would mispredict half of those branches. The searches for
// several numbers overlap. REQUIRES: the `counts` are 0.
template <typename Number>
void CountLessOfEach(std::span<const Number> sorted, std::span<const Number> numbers,
                     std::size_t* counts) {
  for (std::size_t left = sorted.size(); left > 0; left /= 2) {
    const Number* const middle = sorted.data() + left / 2;
    for (std::size_t i = 0; i < numbers.size(); ++i)
      counts[i] += (left - left / 2) & -static_cast<std::size_t>(middle[counts[i]] < numbers[i]);
  }
}
template <typename Number>
std::size_t CountLess(std::span<const Number> sorted, Number number) {
  std::size_t count = 0;
  CountLessOfEach<Number>(sorted, {&number, 1}, &count);
  return count;
}

struct PageRecord {
  std::string_view key;
  std::string_view value;
};

class Page {
 public:
  struct Release {
    void operator()(Page* page) const {
      if (page->references_.fetch_sub(1, std::memory_order_acq_rel) == 1) delete page;
    }
  };
  using Ref = std::unique_ptr<Page, Release>;

  // A page that reaches one of the first two limits must be split. A new page has at most the third
  // number of records and half of the bytes, so that it can grow.
  static constexpr std::size_t kRecordsMax = 128;
  static constexpr std::size_t kBytesMax = 32u << 10;
  static constexpr std::size_t kNewRecordsMax = 96;

  // Returns whether a page can hold a record of this size.
  static bool Fits(const PageRecord& record) {
    constexpr std::size_t kRecordBytesMax = 2048;
    return record.key.size() + record.value.size() <= kRecordBytesMax;
  }
  // Returns a page for the keys in [from, to), which has copies of the records.
  static Ref New(PageMemory& memory, std::string_view from, std::string_view to,
                 std::span<const PageRecord> records, std::uint64_t valid_from);
  Page(const Page&) = delete;
  Page& operator=(const Page&) = delete;

  Ref Share() {
    references_.fetch_add(1, std::memory_order_relaxed);
    return Ref(this);
  }
  bool is_shared() const { return references_.load(std::memory_order_acquire) > 1; }
  // These functions start to load memory: what a search reads first, the record that the search for
  // a key then reads, and record i. The second one returns the likely index of the key.
  void Prefetch() const;
  std::size_t PrefetchRecordOf(std::string_view key) const;
  void PrefetchRecord(std::size_t i) const { __builtin_prefetch(StoredAt(i)); }

  std::string_view from() const { return {bytes_.get(), from_size_}; }
  std::string_view to() const { return {bytes_.get() + from_size_, to_size_}; }
  // Returns the lowest sequence number at which the database is known to have these records.
  std::uint64_t valid_from() const { return valid_from_; }
  std::size_t size() const { return size_; }
  std::size_t record_bytes() const { return record_bytes_; }
  std::string_view key(std::size_t i) const {
    return {StoredAt(i) + kSizesBytes, LoadFixed16(StoredAt(i))};
  }
  std::string_view value(std::size_t i) const {
    return {key(i).data() + key(i).size(), LoadFixed16(StoredAt(i) + sizeof(std::uint16_t))};
  }
  void AppendTo(std::vector<PageRecord>& records) const;

  // Returns the number of records before `key`. REQUIRES: the key belongs to the page's part, or is
  // the first key after that part.
  std::size_t CountBelow(std::string_view key) const { return Search(key).index; }
  // REQUIRES for the next three functions: from() <= key < to().
  // Get needs no search if the key has the index `likely`.
  std::optional<std::string_view> Get(std::string_view key, std::size_t likely = SIZE_MAX) const {
    if (likely < size_ && EqualBytes(this->key(likely), key)) return value(likely);
    const Place place = Search(key);
    if (!place.exists) return std::nullopt;
    return value(place.index);
  }
  // Apply a write with this sequence number. Put requires Fits(record) and size() < kRecordsMax.
  void Put(const PageRecord& record, std::uint64_t seqno);
  void Delete(std::string_view key, std::uint64_t seqno);

 private:
  // A stored record is the sizes of its key and value in two bytes each, the key, and the value.
  static constexpr std::size_t kSizesBytes = 2 * sizeof(std::uint16_t);
  struct Place {
    std::size_t index;
    bool exists;
  };

  // NOLINTNEXTLINE(*-member-init): the arrays are valid only up to their sizes.
  explicit Page(PageMemory& memory) : memory_(memory) {}
  ~Page();

  static std::size_t StoredSize(const PageRecord& record) {
    return kSizesBytes + record.key.size() + record.value.size();
  }
  // Returns the key from the letter of its part on.
  static std::string_view TailOf(std::string_view key) { return key.substr(kPagedPartSize - 1); }
  const char* StoredAt(std::size_t i) const { return bytes_.get() + offsets_[i]; }
  std::string_view shared() const { return {shared_.data(), shared_size_}; }
  // REQUIRES: the key's tail starts with shared().
  std::uint32_t HeadOf(std::string_view key) const {
    return KeyPrefix32(TailOf(key).substr(shared_size_));
  }
  Place Search(std::string_view key) const;
  // Sets shared() to the common start of these two tails, and computes the heads again.
  void ShareStartOf(std::string_view tail, std::string_view other);
  // Stores the record at the end of bytes_, which must have space for it, and returns its offset.
  std::uint16_t Store(const PageRecord& record);
  // Moves the bounds and the records to a new buffer of this size, without the unused bytes.
  void Reallocate(std::size_t capacity);
  void SetCapacity(std::size_t capacity);

  std::atomic<std::uint32_t> references_{1};
  std::uint16_t size_ = 0;
  std::uint16_t shared_size_ = 0;
  std::uint64_t valid_from_ = 0;
  std::unique_ptr<char[]> bytes_;  // the two bounds, and then the records in any order
  std::array<char, 40> shared_;    // the start that the tails of all keys have in common
  std::uint16_t from_size_ = 0;
  std::uint16_t to_size_ = 0;
  std::uint32_t record_bytes_ = 0;
  std::uint32_t used_bytes_ = 0;
  std::uint32_t capacity_ = 0;
  PageMemory& memory_;
  // For each record in key order, the four bytes of its key after shared(), and its offset.
  std::array<std::uint32_t, kRecordsMax> heads_;
  std::array<std::uint16_t, kRecordsMax> offsets_;
};
using PageRef = Page::Ref;

}  // namespace beachdb
