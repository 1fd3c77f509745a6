// Iterates over a range of the database as it will be once the pending write sets are applied. It
// merges the committed records with the keys that the write sets have changed.
//
// The write sets may grow during the scan. The scan may miss a change that is added after its
// start.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "service/write/stored_scan.h"
#include "service/write/write_set.h"
#include "types/records.h"

namespace beachdb::service {

class MergedScan {
 public:
  // `stored` has the bounds [from, to), and has not moved yet. All arguments must outlive the scan.
  MergedScan(StoredScan& stored, WriteSet& writes, std::string_view from, std::string_view to);

  // Returns whether the write sets leave the range as it is, so that `stored` alone will do.
  bool is_needless() const { return pending_.empty() && !asks_for_each_key_; }
  // Moves to the first or next key, which may be a deleted one, so that the caller can count each
  // step as work. Returns false at the end and after an error of `stored`.
  bool Next();
  // Works like StoredScan::Skip. All records that it passes exist.
  std::uint64_t Skip(std::uint64_t most);
  bool exists() const { return exists_; }
  const types::Record& record() const { return record_; }

 private:
  // The position in the keys that one write set has changed.
  struct Pending {
    const WriteSet::OrderedKeys* keys;
    WriteSet::OrderedKeys::const_iterator at;
    std::string_view key = {};  // empty at the end of the range
  };

  void Load(Pending& pending) const;
  // Moves the write sets past the current key, and sets next_pending_.
  void LeavePendingKey();

  StoredScan& stored_;
  WriteSet& writes_;
  const std::string_view from_;
  const std::string_view to_;
  const bool forward_;
  // If it is false, only the keys in pending_ have changes.
  bool asks_for_each_key_;
  std::vector<Pending> pending_;
  std::string_view next_pending_;  // the first of their keys in the scan's order, or empty
  types::Record record_;
  bool exists_ = false;
  bool has_stored_ = false;  // true if stored_ is at a record
  bool is_stored_ = true;    // true if that record has the current key, and before the first one
  bool is_pending_ = false;  // true if next_pending_ is the current key
  // If a pending range delete covers the current key, this is its bound in the scan's direction.
  std::string_view skip_to_;
};

}  // namespace beachdb::service
