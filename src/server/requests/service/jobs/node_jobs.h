// The state of the job queues that all connections and shards of one node share.
// Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/logger.h"
#include "base/mutex.h"
#include "service/jobs/job_options.h"
#include "service/jobs/seen_workers.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

// Remembers the latest failure that may have kept a worker from recording its job. Celery then
// drops the job and closes its connections cleanly, so a close proves nothing for some time.
class RecentFailure {
 public:
  void Note(std::uint64_t now) {
    after_ = now + 1;
    first_later_receipt_ = UINT64_MAX;
  }
  bool IsWithin(std::uint32_t seconds, std::uint64_t now) const;
  // A sequencer notes the number of each new receipt, to tell those that follow the failure.
  void NoteReceipt(std::uint64_t number) {
    if (first_later_receipt_ == UINT64_MAX) first_later_receipt_ = number;
  }
  std::uint64_t first_later_receipt() const { return first_later_receipt_; }

 private:
  RelaxedAtomic after_;  // in monotonic nanoseconds, or 0 before the first failure
  RelaxedAtomic first_later_receipt_ = UINT64_MAX;
};

// Counts the returned receipts of each queue. To stay within kBytesMax, it forgets the queues whose
// latest return is the oldest.
class ReturnsByQueue {
 public:
  static constexpr std::size_t kBytesMax = 256u << 10;
  static constexpr std::size_t kBytesPerQueue = 128;  // in addition to its key

  struct Returns {
    std::uint64_t receipts = 0;
    std::uint64_t latest_at = 0;  // in monotonic nanoseconds
  };
  struct Table {
    std::map<std::string, Returns> queues;  // by engine key
    bool has_forgotten = false;
  };

  void Add(const std::string& stored_key, std::uint64_t receipts, std::uint64_t now) EXCLUDES(mu_);
  Table Copy() const EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  Table table_ GUARDED_BY(mu_);
  std::size_t bytes_ GUARDED_BY(mu_) = 0;
};

class NodeJobs {
 public:
  NodeJobs(const Settings& settings, const Logger& logger) : options(settings), logger_(logger) {}

  // Logs a key that a blocking pop has used although job-queues does not select it. Celery's queues
  // have no common prefix, so one is easily forgotten. It logs the first hundred keys, once each.
  void NoteUnmatched(std::string_view client_key) EXCLUDES(mu_);
  // Counts a receipt that could not be written, and logs it at most once a minute.
  void NoteOmitted(std::string_view client_key, const Error& why, std::uint64_t now);

  // Returns whether the engine key is known as a job queue without a look at its elements.
  bool IsQueue(std::string_view stored_key) const {
    return seen_workers.HasQueue(stored_key) ||
           options.Get()->queues.Matches(ClientKey(stored_key));
  }

  // These options follow the root (see StoredOptions). They decide how this node treats its
  // connections. Shard::job_options decides which commands get receipts.
  SharedJobOptions options;
  RecentFailure refused_write;   // The node has answered a write with TRYAGAIN or UNKNOWN.
  RelaxedAtomic refused_pushes;  // counts those writes that named a job queue
  // reports/metric_export.cc describes these counters of receipts.
  RelaxedAtomic open, written, confirmed, returned, omitted, late, failed_returns;
  ReturnsByQueue returns_by_queue;
  SeenWorkers seen_workers;

 private:
  const Logger& logger_;
  RelaxedAtomic next_warning_at_;
  Mutex mu_;
  std::set<std::uint64_t> unmatched_ GUARDED_BY(mu_);  // the hashes of the logged keys
};

}  // namespace beachdb::service
