// Iterates over a range of the database as it will be once the pending write sets are applied. It
// merges the keys of an engine iterator with the keys that the write sets have put, and asks
// the write sets for the state of each.
//
// The write sets may grow during the scan. The scan may miss a key that is added after its start.
#pragma once

#include <string_view>
#include <vector>

#include "beachdb/db.h"
#include "service/write/write_set.h"
#include "types/records.h"

namespace beachdb::service {

class MergedScan {
 public:
  // `stored` has the bounds [from, to), which must outlive the scan. `writes` may be null.
  MergedScan(Iterator stored, WriteSet* writes, std::string_view from, std::string_view to,
             ScanOrder order);

  // Moves to the first or next key, which may be a deleted one, so that the caller can count each
  // step as work. Returns false at the end and after an error.
  bool Next();
  bool exists() const { return exists_; }
  const types::Record& record() const { return record_; }
  const Iterator& stored() const { return stored_; }
  Status status() const { return stored_.status(); }

 private:
  // The position in the keys that one write set has put.
  struct Pending {
    const WriteSet::OrderedKeys* keys;
    WriteSet::OrderedKeys::const_iterator at;
    std::string_view key = {};  // empty at the end of the range
  };

  void Load(Pending& pending) const;
  // Moves every source that is at the current key past it.
  void LeaveCurrentKey();

  Iterator stored_;
  WriteSet* const writes_;
  const std::string_view from_;
  const std::string_view to_;
  const bool forward_;
  std::vector<Pending> pending_;
  types::Record record_;
  bool exists_ = false;
  bool is_stored_ = false;  // true if stored_ is at the current key
  // If a pending range delete covers the current key, this is its bound in the scan's direction.
  std::string_view skip_to_;
};

}  // namespace beachdb::service
