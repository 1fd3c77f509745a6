// The state of the job queues that all connections and shards of one node share.
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/logger.h"
#include "base/mutex.h"
#include "service/jobs/job_options.h"
#include "service/jobs/seen_queues.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

// Remembers when the latest failure of some kind has happened.
class RecentFailure {
 public:
  void Note(std::uint64_t now) { after_ = now + 1; }
  bool IsWithin(std::uint32_t seconds, std::uint64_t now) const;

 private:
  RelaxedAtomic after_;  // in monotonic nanoseconds, or 0 before the first failure
};

// Lists the queues from which jobs were taken, and counts their returned receipts. To stay within
// kBytesMax, it forgets the queues whose latest return is the oldest.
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

  // Returns whether a job was taken from the database, as far as this node's replicas and clients
  // show, or whether a client has used the keys of a job library there.
  bool HasHadJobs(int database) const { return (job_databases_ >> database & 1) != 0; }
  void NoteJobIn(int database) {
    if (!HasHadJobs(database)) job_databases_ |= 1u << database;
  }

  // Logs a key from which a blocking pop has taken an opaque element, which gets no receipt. It
  // logs the first hundred keys, once each.
  void NoteUnmatched(std::string_view client_key) EXCLUDES(mu_);
  // Counts a receipt that could not be written, and logs it at most once a minute.
  void NoteOmitted(std::string_view client_key, const Error& why, std::uint64_t now);

  // Returns whether the engine key is known as a job queue without a look at its elements.
  bool IsQueue(std::string_view stored_key) const;

  // These options follow the root (see StoredOptions). They decide how this node treats its
  // connections. Shard::job_options decides which commands get receipts.
  SharedJobOptions options;
  RelaxedAtomic refused_pushes;  // counts the pushes of jobs that got TRYAGAIN or UNKNOWN
  // reports/metric_export.cc describes these counters of receipts.
  RelaxedAtomic open, written, confirmed, returned, omitted, late, failed_returns;
  ReturnsByQueue returns_by_queue;
  SeenQueues seen_queues;

 private:
  const Logger& logger_;
  std::atomic<unsigned> job_databases_{0};  // one bit for each database
  RelaxedAtomic next_warning_at_;
  Mutex mu_;
  std::set<std::uint64_t> unmatched_ GUARDED_BY(mu_);  // the hashes of the logged keys
};

}  // namespace beachdb::service
