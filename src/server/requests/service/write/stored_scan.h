// Iterates over a range of the committed records. It reads the resident pages as far as they reach
// (see resident/resident_pages.h), and the rest of the range from the engine.
//
// Lifetime: the database, and everything that the options refer to, must outlive the scan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "beachdb/db.h"
#include "resident/resident_pages.h"
#include "types/records.h"

namespace beachdb::service {

class StoredScan {
 public:
  struct Options {
    std::string_view from;
    std::string_view to;
    ScanOrder order = ScanOrder::kForward;
    types::ScanValues values = types::ScanValues::kRead;
    const Snapshot* snapshot = nullptr;
    bool memory_only = false;  // see Db::NewMemoryOnlyIterator
    // If it is null, the scan uses no pages. See ResidentPages::Find.
    int* page_loads_left = nullptr;
  };

  StoredScan(const Db& db, const Options& options);

  // Moves to the first or next record. Returns false at the end and after an error.
  bool Next() {
    if (begin_ == end_) return NextOutsidePage();
    TakeFromPage();
    return true;
  }
  // Works like up to `most` calls of Next, and returns their number. It passes only the records
  // that cost nothing to pass, and only those before the key `bound` unless that is empty.
  // REQUIRES: the bound is within the scan's range.
  std::uint64_t Skip(std::uint64_t most, std::string_view bound = {});
  // Makes Next continue at this bound of a range of keys. REQUIRES: the range holds the current
  // key.
  void SkipRange(std::string_view bound);

  static bool exists() { return true; }  // as in MergedScan
  const types::Record& record() const { return record_; }
  Status status() const { return iterator_ ? iterator_->status() : OkStatus(); }
  // Returns the number of deleted and overwritten entries that the engine has passed.
  std::uint64_t dead_entries() const { return iterator_ ? iterator_->skipped_entries() : 0; }
  bool is_forward() const { return rest_.order == ScanOrder::kForward; }
  // Returns whether the whole range lies within one part of a body.
  bool is_within_part() const { return is_within_part_; }

 private:
  static constexpr std::size_t kPrefetchedRecords = 8;

  void TakeFromPage() {
    if (end_ - begin_ > kPrefetchedRecords) PrefetchRecord(kPrefetchedRecords);
    const std::size_t i = is_forward() ? begin_++ : --end_;
    record_.key = page_->key(i);
    record_.value = page_->value(i);
  }
  void PrefetchRecord(std::size_t ahead) const {
    page_->PrefetchRecord(is_forward() ? begin_ + ahead : end_ - 1 - ahead);
  }
  // Works like TakeFromPage, for the first record after a jump.
  void BeginInPage();
  bool NextOutsidePage();
  // Makes the page at the start of rest_ the current one. Returns false if there is none.
  bool EnterPage();
  bool TakeFromIterator();

  const Db& db_;
  Options rest_;  // Its bounds enclose the keys after the current page.
  const bool is_within_part_;
  const bool has_only_plain_records_;
  ResidentPages* const pages_;
  PageRef page_;
  // The records of page_ that are still to be visited.
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::optional<Iterator> iterator_;
  bool is_positioned_ = false;  // true if the iterator is already at the next record
  types::Record record_;
};

}  // namespace beachdb::service
