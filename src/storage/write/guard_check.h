// Checks whether the preconditions (guards) of a batch hold at its position in the commit order.
// At the same position, it checks the reads of a transaction and computes an Add or an Append.
//
// Replaying the same batches, after a crash or on a replica, must give the same results even though
// compactions ran at different times. A guard may therefore depend on the visible value of a key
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
#include <map>
#include <optional>
#include <string_view>

#include "beachdb/result.h"
#include "kv/batch_format.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "write/key_state.h"
#include "write/read_check.h"
#include "write/value_update.h"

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

  // Returns OK if nothing that a transaction has read has changed, and kConflict otherwise.
  Status Check(ReadCheck& check) const;
  // Fills in the batch and the number of `pending` from the current state of its key.
  Status Resolve(PendingUpdate& pending) const;

 private:
  // An operation from an earlier batch of the commit group, and its position among all operations
  // of that group.
  struct Written {
    BatchOp op;
    std::size_t order;
  };

  enum class Needs : std::uint8_t { kValue, kPresence };

  void IncludeRange(const BatchOp& op);
  // Returns the newest included range delete that covers `key`, or nullptr.
  const Written* FindRange(std::string_view key) const;
  // Both functions return kConflict if an included write touches `reads`. The first loops over the
  // reads, and the second over the writes.
  Status CheckEachRead(const ReadSet& reads) const;
  Status CheckEachWrite(const ReadSet& reads) const;
  Status CheckGuard(std::string_view key, const Guard& guard) const;
  // Returns the newest included operation that affects `key`, or nullptr.
  const Written* FindIncluded(std::string_view key) const;
  // Calls `use` with the state of `key` and the seqno of its newest version, and returns the
  // result. For a deleted key, that is the seqno of its tombstone, unless a compaction has dropped
  // it.
  template <typename Use>
  Status Read(std::string_view key, Needs needs, Use use) const;

  EngineContext& context_;
  const LsmTree& tree_;
  const Seqno last_seqno_;
  std::size_t operations_ = 0;
  std::map<std::string_view, Written> newest_;  // the last write of each key
  // Each element holds the newest range delete that covers the keys from its own key to the next
  // one, if there is any. The last element is empty, and no two adjacent elements are.
  std::map<std::string_view, std::optional<Written>> ranges_;
};

}  // namespace beachdb
