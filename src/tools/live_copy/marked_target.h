// The common part of the targets that have no BEACH.FOLLOW: a Redis, and a sharded cluster. They
// keep the name of the run and the position in the key kCopyMarker.
//
// A write to a standalone Redis is a transaction that watches that key, so a run that was taken
// over can write nothing more. No transaction spans the slots of a cluster, so there a write only
// follows a check of the key.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "tools/live_copy/copy_target.h"

namespace beachdb::tools {

class MarkedTarget : public CopyTarget {
 public:
  RedisNodes* unguarded_nodes() override { return &nodes_; }
  Result<bool> HasData() override;
  Result<bool> HasLibraries(const Libraries& libraries) override;
  Result<FollowPosition> ReadPosition() override;
  Status Claim() override;
  Status StorePosition() override;
  Status Clear() override;
  Status Run(const Client::Words& command) override;
  Outcome Finish(const Ending& ending) override;
  Status Detach() override;
  Status Release() override;

 protected:
  explicit MarkedTarget(const TargetContext& context) : context_(context) {}

  const TargetContext& context() const { return context_; }
  RedisNodes& nodes() { return nodes_; }
  // Checks that this run owns the marker.
  Status CheckClaim();
  // Runs commands whose first argument is their key.
  Status RunOnKeys(std::int64_t database, std::span<const Client::Words> commands);

 private:
  Result<RedisConnection*> SelectMarker();
  // Works like CheckClaim, and lets the next transaction of the marker's node depend on the result.
  Status WatchClaim();
  Status Check(const Answer& marker) const;
  std::string PayloadOfMarker() const;
  Status SetMarker();
  // Runs the commands as one transaction on the marker's node, if this run still owns the marker.
  Status RunIfOwner(std::int64_t database, std::span<const Client::Words> commands);

  const TargetContext context_;
  const std::string name_ = NewRunName();
  RedisNodes nodes_;
};

}  // namespace beachdb::tools
