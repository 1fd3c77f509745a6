// The state of the job queues that one shard's sequencer keeps in memory.
// Thread safety: none. Only that sequencer uses it, or the thread that opens the database.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_set>

#include "beachdb/result.h"
#include "service/jobs/job_records.h"

namespace beachdb::service {

class Call;
struct Shard;

class ShardJobs {
 public:
  explicit ShardJobs(const Shard& shard) : shard_(shard) {}

  // Returns whether the popped element decides. A node of release 0.5.0 knows only the jobs of the
  // keys that job-queues selects, so a cluster waits until it has no such node.
  bool UsesElements();

  // Reads which databases have had a job, and tells the node.
  Status Load();
  // Notes that the call takes a job from `queue`, and stores that its database has had one.
  Status NoteJob(Call& call, const std::string& queue);

  // A node reports each second that a message's reply still waits for its slow client. The receipt
  // does not return until those reports have stopped.
  void NoteSending(std::uint64_t number);
  bool IsSending(std::uint64_t number) const;

  // The latest returned receipts are kept, to tell a late confirmation from one after a record.
  void NoteReturned(std::uint64_t number);
  bool WasReturned(std::uint64_t number) const { return returned_.contains(number); }

  JobRecords records;

 private:
  const Shard& shard_;
  bool uses_elements_ = false;
  std::uint16_t stored_databases_ = 0;               // as under kJobDatabasesKey
  std::unordered_set<std::uint64_t> listed_queues_;  // the hashes of the keys that the node knows
  std::map<std::uint64_t, std::uint64_t> sending_until_;  // in monotonic nanoseconds
  std::uint64_t next_cleanup_at_ = 0;
  std::set<std::uint64_t> returned_;
};

}  // namespace beachdb::service
