// Finds the receipts of one shard that no connection has confirmed, and sends BEACH.RETURN.
//
// Receipts age in rounds. A round is a command that has passed through the sequencer, and at most
// one begins per second. Unlike a deadline, this does not return the jobs of healthy workers after
// a jump of the clock, or while the sequencer stalls. The ageing starts again with each leader,
// and when the options change. Messages need no hold time, so an earlier scan returns only those.
//
// Invariant: each receipt of the shard has a number above noted_ or in ageing_, or a key in one of
// the ranges due_ and sent_. A range is dropped only after a scan has found it empty.
//
// Thread safety: only the sweeper's thread calls Step. Any thread may call has_backlog.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "daemon/server_command.h"
#include "service/keyspace.h"
#include "types/receipt.h"

namespace beachdb::server {

class Returner {
 public:
  Returner(service::Shard& shard, const CommandSender::Submit& submit)
      : shard_(shard), rounds_(shard, submit), returns_(shard, submit) {}

  // Does a limited amount of work. Call it at least once a second while the node leads the shard.
  Status Step(std::uint64_t now);
  // Returns whether the next step should follow soon.
  bool has_backlog() const { return has_backlog_; }

 private:
  // The receipts with the numbers in (after, last] return together.
  struct Cohort {
    std::uint64_t after;
    std::uint64_t last;
    bool only_messages = false;
  };
  struct DueRange {
    service::KeyRange keys;
    bool only_messages = false;
  };

  void RestartAfterChange();
  bool IsMessage(const types::Receipt& receipt) const;
  Status BeginRound(const Db& db);
  void ReportFailedReturn(std::uint64_t now);
  // Sends the receipts with the highest numbers in the last range of due_ back, and shortens or
  // drops that range. Returns whether it has found any.
  Result<bool> ReturnSome(const Db& db);

  service::Shard& shard_;
  CommandSender rounds_;
  CommandSender returns_;
  std::uint64_t term_ = 0;
  std::uint64_t round_ = 0;
  // Until this round, each receipt gets its own command, so that one that fails stops no other.
  std::uint64_t isolates_until_ = 0;
  std::uint64_t next_round_at_ = 0;
  std::uint64_t next_warning_at_ = 0;
  std::shared_ptr<const service::JobOptions> options_;  // since the latest restart
  bool knows_messages_ = true;  // false if the unnoted receipts may stem from another job-queues
  std::uint64_t noted_ = 0;
  std::multimap<std::uint64_t, Cohort> ageing_;  // by the round in which they are due
  std::vector<DueRange> due_;                    // The newest receipts come last.
  std::vector<DueRange> sent_;  // They are scanned again, because a return can fail.
  std::atomic<bool> has_backlog_{false};
};

}  // namespace beachdb::server
