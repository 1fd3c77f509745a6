#include "resident/page_loader.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "engine/engine.h"
#include "kv/range_tombstones.h"
#include "read/db_iterator.h"

namespace beachdb {
namespace {

// Copies the records on both sides of a key, and finds the range of keys that they account for.
class RecordCollector {
 public:
  RecordCollector(Engine& engine, const PageGap& gap, std::string_view key)
      : engine_(engine), gap_(gap), key_(key) {}

  // Takes records from the key on, until there are `records_max`. Returns the end of their range.
  std::string CollectUpward(std::size_t records_max, std::size_t bytes_max) {
    if (key_ >= gap_.to) return std::string(key_);
    const std::unique_ptr<DbIterator> at = Open(key_, gap_.to);
    for (at->SeekToFirst(); at->Valid() && Take(*at, records_max, bytes_max);) at->Next();
    if (IsAtBound(*at)) return gap_.to;
    if (at->Valid() && Page::Fits({at->key(), {}})) return std::string(at->key());
    return records_.empty() ? std::string(key_) : KeySuccessor(RecordOf(records_.back()).key);
  }

  // Fills the page with records before the key. Returns the start of their range.
  std::string CollectDownward() {
    if (key_ <= gap_.from) return std::string(key_);
    const auto upward = std::ssize(records_);
    const std::unique_ptr<DbIterator> at = Open(gap_.from, key_);
    for (at->SeekToLast(); at->Valid() && Take(*at, Page::kNewRecordsMax, Page::kBytesMax / 2);)
      at->Prev();
    std::reverse(records_.begin() + upward, records_.end());
    std::rotate(records_.begin(), records_.begin() + upward, records_.end());
    if (IsAtBound(*at)) return gap_.from;
    if (at->Valid() && Page::Fits({at->key(), {}})) return KeySuccessor(at->key());
    return std::string(std::ssize(records_) == upward ? key_ : RecordOf(records_.front()).key);
  }

  std::vector<PageRecord> records() const {
    std::vector<PageRecord> records(records_.size());
    std::ranges::transform(records_, records.begin(), [this](Copy copy) { return RecordOf(copy); });
    return records;
  }

 private:
  struct Copy {
    std::size_t offset;
    std::size_t key_size;
    std::size_t value_size;
  };

  std::unique_ptr<DbIterator> Open(std::string_view from, std::string_view to) {
    constexpr std::uint64_t kDeletedEntriesMax = 256;
    std::unique_ptr<DbIterator> at = engine_.OpenIterator({{}, from, to}, /*memory_only=*/true);
    at->SkipValues();
    at->GiveUpAfter(kDeletedEntriesMax);
    return at;
  }

  static bool IsAtBound(const DbIterator& at) {
    return !at.Valid() && at.status().ok() && !at.has_given_up();
  }

  bool Take(const DbIterator& at, std::size_t records_max, std::size_t bytes_max) {
    if (records_.size() >= records_max || bytes_.size() >= bytes_max || !at.is_plain_put() ||
        !Page::Fits({at.key(), at.value()}))
      return false;
    records_.push_back({bytes_.size(), at.key().size(), at.value().size()});
    bytes_.append(at.key()).append(at.value());
    return true;
  }

  PageRecord RecordOf(Copy copy) const {
    const std::string_view bytes = bytes_;
    return {bytes.substr(copy.offset, copy.key_size),
            bytes.substr(copy.offset + copy.key_size, copy.value_size)};
  }

  Engine& engine_;
  const PageGap& gap_;
  const std::string_view key_;
  std::string bytes_;
  std::vector<Copy> records_;
};

}  // namespace

PageRef LoadPage(Engine& engine, PageMemory& memory, const PageGap& gap,
                 const PagePosition& position) {
  if (!Page::Fits({position.key, {}})) return nullptr;
  const Seqno seqno = engine.visible_seqno();
  RecordCollector collector(engine, gap, position.key);
  const std::size_t sides = position.key > gap.from ? 2 : 1;
  const std::string to =
      collector.CollectUpward(Page::kNewRecordsMax / sides, Page::kBytesMax / 2 / sides);
  if (!position.IsBefore(to)) return nullptr;
  const std::string from = collector.CollectDownward();
  if (!position.IsAfter(from)) return nullptr;
  return Page::New(memory, from, to, collector.records(), seqno);
}

}  // namespace beachdb
