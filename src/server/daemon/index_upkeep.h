// Finds the work of a shard's search indexes, and sends it to the sequencer in short steps: the
// backfill of a new index, and the removal of the documents that have expired. It is a part of the
// sweeper (sweeper.h), and works only on the leader.
//
// Thread safety: one thread at a time calls RunRound. Any thread may call has_backlog.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "daemon/server_command.h"
#include "search/catalog.h"

namespace beachdb::server {

class IndexUpkeep {
 public:
  IndexUpkeep(service::Shard& shard, const CommandSender::Submit& submit)
      : shard_(shard), sender_(shard, submit) {}

  // Sends a few steps, unless the earlier ones are still running. Returns an error if it cannot
  // read the indexes, or if an earlier step has failed for a reason that may last.
  Status RunRound();
  // Returns whether the next round should follow soon.
  bool has_backlog() const { return has_backlog_; }

 private:
  using Step = std::vector<std::string>;  // the arguments of BEACH.SWEEP

  // Returns whether the index has expired documents, or many deleted due records to pass.
  Result<bool> NeedsSweep(const Db& db, types::Records& records, const search::Index& index) const;

  service::Shard& shard_;
  CommandSender sender_;
  std::atomic<bool> has_backlog_{false};
  std::size_t rounds_ = 0;
  Step latest_step_;
  // A step that fails, such as on a full disk, must not keep the sequencer busy.
  std::map<Step, std::uint64_t> paused_until_;
};

}  // namespace beachdb::server
