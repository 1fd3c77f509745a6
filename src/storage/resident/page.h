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
#include <string>
#include <string_view>
#include <vector>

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
  // Starts to load the memory that a search reads first.
  void Prefetch() const;

  std::string_view from() const { return {bytes_.data(), from_size_}; }
  std::string_view to() const { return {bytes_.data() + from_size_, to_size_}; }
  // Returns the lowest sequence number at which the database is known to have these records.
  std::uint64_t valid_from() const { return valid_from_; }
  std::size_t size() const { return size_; }
  std::size_t record_bytes() const { return record_bytes_; }
  PageRecord operator[](std::size_t i) const { return RecordOf(slots_[i]); }
  void AppendTo(std::vector<PageRecord>& records) const;

  // REQUIRES for the next four functions: from() <= key < to().
  // Returns the number of records before `key`.
  std::size_t CountBelow(std::string_view key) const;
  std::optional<std::string_view> Get(std::string_view key) const;
  // Apply a write with this sequence number. Put requires Fits(record) and size() < kRecordsMax.
  void Put(const PageRecord& record, std::uint64_t seqno);
  void Delete(std::string_view key, std::uint64_t seqno);

 private:
  // A stored record is the sizes of its key and value in two bytes each, the key, and the value.
  static constexpr std::size_t kSizesBytes = 2 * sizeof(std::uint16_t);
  struct Slot {
    std::uint32_t head;  // the first bytes of the key in which the keys of this page can differ
    std::uint32_t offset;
  };

  explicit Page(PageMemory& memory) : memory_(memory) {}
  ~Page();

  static std::size_t StoredSize(const PageRecord& record) {
    return kSizesBytes + record.key.size() + record.value.size();
  }
  PageRecord RecordOf(Slot slot) const {
    const char* const sizes = bytes_.data() + slot.offset;
    const std::string_view key(sizes + kSizesBytes, LoadFixed16(sizes));
    return {key, {key.data() + key.size(), LoadFixed16(sizes + sizeof(std::uint16_t))}};
  }
  std::uint32_t HeadOf(std::string_view key) const { return KeyPrefix32(key.substr(shared_size_)); }
  // Stores the record at the end of bytes_, which must have the capacity for it.
  Slot Store(const PageRecord& record);
  // Moves the records to a new buffer without unused bytes, which has space for `more` bytes.
  void Compact(std::size_t more);
  void Account();

  std::atomic<std::uint32_t> references_{1};
  std::uint32_t size_ = 0;
  std::uint64_t valid_from_ = 0;
  std::string bytes_;  // the two bounds, and then the records in any order
  std::uint32_t from_size_ = 0;
  std::uint32_t to_size_ = 0;
  std::uint32_t shared_size_ = 0;  // of the prefix that all keys in the range have
  std::uint32_t record_bytes_ = 0;
  PageMemory& memory_;
  std::int64_t accounted_ = 0;
  std::array<Slot, kRecordsMax> slots_;
};
using PageRef = Page::Ref;

}  // namespace beachdb
