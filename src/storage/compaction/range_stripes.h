// Holds the range tombstones of a flush or a compaction. It tells which entries they hide, and
// which of the tombstones must be written to the output.
//
// Within one stripe (snapshot_stripes.h), only the newest range tombstone over each key matters. It
// hides all older entries in its stripe, because any reader that can see such an entry can also see
// the tombstone.
//
// A fragment of a range tombstone is dropped when it has nothing left to hide. That is the case if
// it is in the oldest stripe, so that this job drops everything that it covers, and no deeper level
// overlaps it.
//
// Thread safety: not thread-safe.
// Lifetime: the tombstones passed to the constructor must outlive this object.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "compaction/keys_below.h"
#include "compaction/snapshot_stripes.h"
#include "kv/range_cover.h"
#include "manifest/file_metadata.h"

namespace beachdb {

class RangeStripes {
 public:
  RangeStripes(SnapshotStripes stripes, const std::vector<RangeTombstone>& tombstones);

  bool empty() const { return covers_.empty(); }

  // Returns whether version `seqno` of `key`, which is in `stripe`, is hidden from every reader. If
  // keys are queried in ascending order, each call takes one or two comparisons.
  bool Hides(std::size_t stripe, std::string_view key, Seqno seqno) {
    return covers_[stripe].At(key) > seqno;
  }
  // Returns whether every entry of `file` is hidden from every reader.
  bool Hides(const FileMetadata& file) const;

  // Returns the range tombstones to write to the output, in stored order. `below` describes the
  // levels under the output. If it is nullptr, no fragment is dropped. The results are views that
  // are valid as long as this object is.
  std::vector<RangeTombstone> Remaining(const KeysBelow* below) const;

 private:
  SnapshotStripes stripes_;
  std::vector<RangeCover> covers_;  // one per stripe; empty if there are no tombstones
};

}  // namespace beachdb
