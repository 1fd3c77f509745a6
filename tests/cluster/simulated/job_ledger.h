// Follows each job through the committed log, and checks these rules after every entry:
//
//   job_doubled           A job is in its queue or in one receipt, and never in two places. It does
//                         not come back after its confirmation.
//   job_without_receipt   A job leaves its queue only for a receipt.
//   job_confirmed_early   A job leaves its receipt only for its queue, unless the test has allowed
//                         its confirmation since it last returned.
//   job_record_ignored    The entry that stores a job's record also ends its receipt.
//
// The ledger copies the records of the queues and receipts from the log, and searches their bytes
// for the names of jobs. It therefore depends neither on the commands nor on the nodes' counters.
//
// Limits: the queues must be in database 0 and match kQueues. They must be empty when the ledger is
// created, and each job must be pushed at most once. A cluster has at most one ledger.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tests/cluster/simulated/ground_truth.h"

namespace beachdb::cluster_test {

// Returns the names in `bytes` that start with `prefix`, such as "<job", and end with '>'.
std::vector<std::string> NamesIn(std::string_view bytes, std::string_view prefix);

class JobLedger {
 public:
  static constexpr const char* kQueues = "*work:*";  // the value for the option job-queues

  JobLedger(SimCluster& cluster, GroundTruth& truth);
  JobLedger(const JobLedger&) = delete;
  JobLedger& operator=(const JobLedger&) = delete;
  ~JobLedger() { cluster_.on_commit = nullptr; }

  // Returns the name of a new job, such as "<job7>".
  std::string NewJob() { return "<job" + std::to_string(++last_job_) + ">"; }
  static std::vector<std::string> JobsIn(std::string_view bytes) { return NamesIn(bytes, "<job"); }
  // Returns a name that one attempt to write the library's record of the job must contain.
  std::string NewRecordOf(const std::string& job);
  bool IsRecorded(const std::string& job) { return jobs_[job].is_recorded; }
  void AllowConfirmation(const std::string& job) { jobs_[job].may_be_confirmed = true; }

  // Returns a queue that holds a job, or an empty string.
  std::string FindBacklog() const;
  // Returns a job that is in a queue or in a receipt, or an empty string.
  std::string FindOpenJob() const { return places_.empty() ? "" : places_.begin()->first; }
  std::string StoryOf(const std::string& job) { return job + jobs_[job].story; }
  // The next two functions count jobs, not receipts.
  std::uint64_t confirmed() const { return confirmed_; }
  std::uint64_t returned() const { return returned_; }

 private:
  using Records = std::map<std::string, std::string, std::less<>>;
  struct Place {
    std::string queue;
    std::uint64_t receipt = 0;  // It is 0 while the job is in the queue.

    friend bool operator==(const Place&, const Place&) = default;
  };
  using Places = std::map<std::string, Place>;  // by job
  struct Job {
    bool may_be_confirmed = false;
    bool is_recorded = false;
    bool is_gone = false;
    std::string story;  // lists the job's places for a finding
  };

  void OnCommit(ShardNumber shard, const cluster::LogEntry& entry);
  // Applies the part of a batch that concerns jobs, and returns whether there is such a part.
  static bool Apply(std::string_view batch, Records& records);
  // Returns the places that the jobs had before the batch, if it stores their records.
  Places TakeRecords(std::string_view batch);
  Status FindPlaces(ShardNumber shard, Places& places);
  void OnMoved(const std::string& job, const Place& to);
  void OnGone(const std::string& job, const Place& from);

  SimCluster& cluster_;
  GroundTruth& truth_;
  std::map<ShardNumber, Records> records_;
  Places places_;
  std::map<std::string, Job> jobs_;
  std::map<std::string, std::string> pending_records_;  // the job, by the name of its record
  std::uint64_t last_job_ = 0;
  std::uint64_t last_record_ = 0;
  std::uint64_t confirmed_ = 0;
  std::uint64_t returned_ = 0;
};

}  // namespace beachdb::cluster_test
