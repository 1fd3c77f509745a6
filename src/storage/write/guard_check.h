// Whether the preconditions of a batch hold at its place in the commit order.
//
// Whoever applies the same batches again, after a crash or as a replica, gets the same answers,
// though his compactions dropped other things at other times. So an answer may rest on the value
// that a reader sees and on its seqno, which compactions keep, and never on what is only there
// until a compaction meets it: tombstones, older versions, puts that have ended.
//
// That place is behind every group before and behind the batches of its own group that come first.
// The former have ended: what they wrote can be read, up to the last seqno assigned. The latter
// are nowhere yet, so they are given to Include, which keeps what they do to each key.
//
// Thread safety: of the thread that leads the group. Lifetime: the batches must outlive it.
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

  // A batch of this group that will be committed before whatever is checked from now on.
  void Include(std::string_view batch);

  // kConflict: a precondition does not hold; it names the key. Otherwise errors of reading it.
  Status Check(std::string_view batch) const;

 private:
  // What a key is at the place of the batch.
  struct State {
    bool exists = false;
    std::string_view value;
    Seqno seqno = 0;  // of the newest version, or, as far as it is known, of what deleted it
  };
  // An operation of the group, and how many came before it.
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
  std::unordered_map<std::string_view, Written> newest_;  // of each key
  std::vector<Written> ranges_;                           // deleted, oldest first
};

}  // namespace beachdb
