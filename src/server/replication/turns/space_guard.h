// Decides whether the cluster has room for a leader's writes. New values are refused while the
// leader and a majority of the voters still have their reserve, so that deletions and reads keep
// working.
//
// Only the sequencer's thread uses this class.
#pragma once

#include <array>
#include <cstdint>

#include "replication/node_context.h"
#include "service/write/proposal.h"

namespace beachdb::cluster {

class SpaceGuard {
 public:
  explicit SpaceGuard(const NodeContext& context) : context_(context) {}

  // Returns why the next turn may only delete, or OK.
  Status CheckReserve();
  // Returns why the turn's entry must not be proposed, if it is too large. Once it is in the log,
  // it would block all later entries. Deletions are always allowed, because they free space.
  Status Admit(const service::Proposal& proposal);

 private:
  const NodeContext& context_;
  // The bytes that the measurements of the free space may not reflect yet: those of the entries in
  // the current period and in the previous one.
  std::array<std::uint64_t, 2> recent_bytes_{};
  std::uint64_t period_ = 0;
};

}  // namespace beachdb::cluster
