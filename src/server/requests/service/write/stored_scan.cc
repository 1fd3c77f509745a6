#include "service/write/stored_scan.h"

#include <algorithm>
#include <utility>

#include "types/body_keys.h"

namespace beachdb::service {
namespace {

// Returns whether the range lies within the bodies or within the indexes, whose records have no TTL
// and no mark.
bool HoldsOnlyPlainRecords(std::string_view from, std::string_view to) {
  return (from.starts_with(types::kBodyPrefix) && to.starts_with(types::kBodyPrefix)) ||
         (from > types::kLastIndexKey && to <= types::kIndexesEnd);
}

}  // namespace

StoredScan::StoredScan(const Db& db, const Options& options)
    : db_(db),
      rest_(options),
      is_within_part_(ResidentPages::MayHold(options.from, options.to)),
      has_only_plain_records_(is_within_part_ || HoldsOnlyPlainRecords(options.from, options.to)),
      pages_(is_within_part_ && options.page_loads_left != nullptr ? ResidentPages::Of(db)
                                                                   : nullptr) {}

bool StoredScan::NextOutsidePage() {
  if (iterator_) {
    if (!std::exchange(is_positioned_, false)) is_forward() ? iterator_->Next() : iterator_->Prev();
    return TakeFromIterator();
  }
  do {
    if (begin_ != end_) {
      BeginInPage();
      return true;
    }
    if (rest_.from >= rest_.to) return false;
  } while (pages_ != nullptr && EnterPage());
  const ScanOptions options{.snapshot = rest_.snapshot, .lower = rest_.from, .upper = rest_.to};
  iterator_ = rest_.memory_only ? db_.NewMemoryOnlyIterator(options) : db_.NewIterator(options);
  if (rest_.values == types::ScanValues::kSkip) iterator_->SkipValues();
  is_forward() ? iterator_->SeekToFirst() : iterator_->SeekToLast();
  return TakeFromIterator();
}

void StoredScan::BeginInPage() {
  for (std::size_t ahead = 1; ahead < std::min(kPrefetchedRecords, end_ - begin_); ++ahead)
    PrefetchRecord(ahead);
  TakeFromPage();
}

bool StoredScan::EnterPage() {
  PageRef page = pages_->Find({rest_.from, is_forward() ? rest_.from : rest_.to, rest_.order},
                              rest_.snapshot, *rest_.page_loads_left);
  if (page == nullptr) return false;
  begin_ = page->CountBelow(rest_.from);
  end_ = page->CountBelow(rest_.to);
  // The replaced bound may have pointed into the previous page.
  if (is_forward()) {
    rest_.from = end_ < page->size() ? rest_.to : page->to();
  } else {
    rest_.to = begin_ > 0 ? rest_.from : page->from();
  }
  page_ = std::move(page);
  return true;
}

bool StoredScan::TakeFromIterator() {
  if (!iterator_->Valid()) return false;
  record_.key = iterator_->key();
  record_.value = iterator_->value();
  if (has_only_plain_records_) return true;
  record_.expires_at_ms = iterator_->expires_at_ms();
  record_.is_metadata = iterator_->marked();
  return true;
}

std::uint64_t StoredScan::Skip(std::uint64_t most, std::string_view bound) {
  if (begin_ == end_) return 0;
  std::size_t count = end_ - begin_;
  if (!bound.empty()) {
    const std::size_t below = std::clamp(page_->CountBelow(bound), begin_, end_);
    // The record at `below` may be the bound itself.
    count = is_forward() ? below - begin_ : end_ - std::min(below + 1, end_);
  }
  count = std::min<std::uint64_t>(count, most);
  if (count == 0) return 0;
  is_forward() ? begin_ += count - 1 : end_ -= count - 1;
  BeginInPage();
  return count;
}

void StoredScan::SkipRange(std::string_view bound) {
  if (!iterator_) {
    (is_forward() ? rest_.from : rest_.to) = bound;
    begin_ = end_;
    return;
  }
  is_positioned_ = true;
  if (is_forward()) return iterator_->Seek(bound);
  iterator_->SeekForPrev(bound);
  if (iterator_->Valid() && iterator_->key() == bound) iterator_->Prev();
}

}  // namespace beachdb::service
