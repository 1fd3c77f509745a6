// Checks whether the preconditions (guards) of a batch hold at its position in the commit order.
//
// Replaying the same batches, after a crash or on a replica, must give the same results even though
// compactions ran at different times. A check may therefore depend on the visible value of a key
// and on its seqno, which compactions preserve. It must not depend on anything that a compaction
// may drop, such as tombstones, older versions and expired values.
//
// Batches are committed in groups (write_queue.h). A check must see the writes of all earlier
// groups, and those of the earlier batches in its own group. The writes of earlier groups are read
// from the LSM tree. The earlier batches of the same group are not in the tree yet, so the caller
// passes them to Include.
//
// Thread safety: only the leader of the commit group uses this object.
// Lifetime: the batches must outlive this object.
#pragma once

#include <cstddef>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "beachdb/result.h"
#include "kv/batch_format.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

class GuardCheck {
 public:
  GuardCheck(EngineContext& context, const LsmTree& tree, Seqno last_seqno)
      : context_(context), tree_(tree), last_seqno_(last_seqno) {}

  // Records the writes of `batch`, which is part of the current commit group, so that later calls
  // of Check take them into account.
  void Include(std::string_view batch);

  // Returns OK if all preconditions of `batch` hold. If a precondition fails, returns kConflict
  // with the key in the message. If a key cannot be read, returns the error from that read.
  Status Check(std::string_view batch) const;

 private:
  // The state of one key just before the batch that is being checked.
  struct State {
    bool exists = false;
    std::string_view value;
    // The seqno of the key's newest version. For a deleted key, this is the seqno of its tombstone,
    // unless a compaction has dropped that tombstone.
    Seqno seqno = 0;
  };
  // An operation from an earlier batch of the commit group, and its position among all operations
  // of that group.
  struct Written {
    BatchOp op;
    std::size_t order;
  };

  Status CheckGuard(std::string_view key, const Guard& guard) const;
  bool FindIncluded(std::string_view key, State* state) const;

  EngineContext& context_;
  const LsmTree& tree_;
  const Seqno last_seqno_;
  std::size_t operations_ = 0;
  std::unordered_map<std::string_view, Written> newest_;  // the last write of each key
  std::vector<Written> ranges_;                           // range deletes, oldest first
};

}  // namespace beachdb
