// Runs producers, schedulers and workers whose jobs look like those of the real libraries, beside
// the clients of plain_pops.h. Besides the rules of that file and of job_ledger.h, it checks these:
//
//   job_lost    A worker has finished each job whose push was acknowledged.
//   job_stuck   After the last fault, each receipt is confirmed or returns within a minute, and no
//               job stays in RQ's intermediate list.
//
// A worker finishes a job by recording it, which Celery does on another node. A scheduler finishes
// it by pushing a new job. Both drop the job if that fails. The oracle accepts only two kinds of
// loss, and neither for Celery or RQ: the worker closes a healthy connection cleanly while
// job-queues-trust-close is on, or a worker of Sidekiq carries on after a lack of space.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/cluster/simulated/job_ledger.h"
#include "tests/cluster/simulated/oracle.h"
#include "tests/cluster/simulated/plain_pops.h"

namespace beachdb::cluster_test {

class JobOracle final : public Oracle {
 public:
  enum class Temper : std::uint8_t {
    kSteady,   // The workers wait for every reply, and never break a connection.
    kFragile,  // The workers have timeouts, and their connections die at any step.
  };
  // With the options of DrawOptions, the first jobs return this long after the oracle's start.
  static constexpr std::uint64_t kFirstReturnMs = 8000;

  // Sets a short hold time, and no job-queues. REQUIRES: the cluster has no nodes yet.
  static void DrawOptions(const RunContext& run);

  // Each of the hash tags gets the queues of all libraries. REQUIRES: the cluster is formed.
  explicit JobOracle(const RunContext& run, std::vector<std::string> tags = {""},
                     Temper temper = Temper::kFragile);
  ~JobOracle() override;

  // Empties the queues, and waits for the open receipts. Unlike other oracles, it also calls Join.
  void Finish() override;
  const JobLedger& ledger() const { return ledger_; }

 private:
  using Jobs = std::vector<std::string>;
  enum class Style : std::uint8_t { kSidekiq, kSchedules, kResque, kCelery, kRq };
  enum class Death : std::uint8_t { kReset, kPowerCut, kClose, kShutdown };
  // Each worker has a host of its own, so that its network can fail alone.
  struct Worker {
    Style style;
    SimLan::Host& host;
    int node = 0;
    std::string tag = {};  // of the latest pop
    std::unique_ptr<RespClient> client = {};
  };

  bool Strikes(std::uint64_t one_in) const {
    return temper_ == Temper::kFragile && random.OneIn(one_in);
  }
  const std::string& DrawTag() const { return tags_[random.Uniform(tags_.size())]; }
  // Returns the element that stands for the job in the library's queue.
  static std::string ElementOf(Style style, const std::string& job);
  static bool OnlyRecordConfirms(Style style) { return style >= Style::kCelery; }
  std::string DrawTake(const Worker& worker) const;
  RespClient Open(SimLan::Host& host, int node) const;

  void Produce();
  void Work(Worker& worker);
  // Sends `take`, and loses its reply.
  void MissReply(Worker& worker, const std::string& take);
  void Process(Worker& worker, const Jobs& jobs);
  // Returns the reply to the write that finishes the jobs.
  std::string Record(Worker& worker, const Jobs& jobs);
  std::string RecordElsewhere(const Worker& worker, const std::string& record) const;
  // Ends the worker's connection, and drops the jobs that it has read.
  void Die(Worker& worker, Death death, const Jobs& dropped = {});
  // Notes that the jobs are finished, or that the promise does not cover their loss.
  void Release(const Jobs& jobs, const char* counter);
  void Drain();

  const std::vector<std::string> tags_;
  const Temper temper_;
  JobLedger ledger_;
  RoamingClient producer_;
  PlainPops plain_pops_;
  std::deque<Worker> workers_;
  std::set<std::string> acknowledged_;
  std::set<std::string> released_;
};

}  // namespace beachdb::cluster_test
