// Holds the range tombstones of a flush or a compaction. It tells which entries they hide, and
// which of the tombstones must be written to the output.
//
// The live snapshots divide the seqnos into intervals, called stripes (snapshot_stripes.h). Within
// one stripe, only the newest range tombstone over each key matters. It hides all older entries in
// its stripe, because any reader that can see such an entry can also see the tombstone.
//
// A fragment of a range tombstone is dropped when it has nothing left to hide. This requires two
// conditions. Every snapshot must see the tombstone, so that this job drops all input entries that
// it covers. In addition, no file in a deeper level may overlap the fragment.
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

  // Returns whether a range tombstone hides version `seqno` of `key` from every reader. `stripe` is
  // the index of the interval between snapshots that contains `seqno`, as returned by
  // SnapshotStripes::Of. If keys are queried in ascending order, each call takes one or two
  // comparisons.
  bool Hides(std::size_t stripe, std::string_view key, Seqno seqno) {
    return covers_[stripe].At(key) > seqno;
  }
  // Returns whether the range tombstones hide every entry of `file` from every reader.
  bool Hides(const FileMetadata& file) const;

  // Returns the range tombstones to write to the output, sorted in the order that table files use
  // (StoredBefore). `below` describes the files in the levels under the output. It is used to leave
  // out the parts of tombstones that no longer hide any data. If `below` is nullptr, nothing is
  // left out. The results are valid for the lifetime of this object.
  std::vector<RangeTombstone> Remaining(const KeysBelow* below) const;

 private:
  SnapshotStripes stripes_;
  // The range tombstones, grouped by the interval between snapshots that contains their seqno. The
  // vector is empty if there are no range tombstones.
  std::vector<RangeCover> covers_;
};

}  // namespace beachdb
