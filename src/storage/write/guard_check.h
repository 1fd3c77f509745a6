// Checks whether the preconditions (guards) of a batch hold at its position in the commit order.
//
// Replaying the same batches, after a crash or on a replica, must give the same results even though
// compactions ran at different times. A check may therefore depend on the visible value of a key
// and on its seqno, which compactions preserve. It must not depend on anything that a compaction
// may drop, such as tombstones, older versions and expired values.
//
// A batch comes after all earlier groups, and after the earlier batches of its own group. The
// earlier groups are complete, so their writes are read from the tree. The earlier batches of the
// same group are not stored yet, so the caller passes them to Include.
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

  // Records the writes of a batch of this group, so that later calls of Check take them into
  // account.
  void Include(std::string_view batch);

  // Returns OK if all preconditions of `batch` hold. Returns kConflict, with the key in the
  // message, if one does not. Returns the read error if a key cannot be read.
  Status Check(std::string_view batch) const;

 private:
  // Describes a key as the checked batch would see it.
  struct State {
    bool exists = false;
    std::string_view value;
    Seqno seqno = 0;  // the seqno of the newest version, or of the deletion if it is still known
  };
  // Holds an operation of the group and its position among the group's operations.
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
