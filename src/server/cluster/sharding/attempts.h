// Runs the steps of the keeper (see replica_keeper.h), and keeps their failures. Each step is named
// by its *action*, which completes the words "This node cannot". A step that has just failed is
// skipped, so the caller may ask for it in every round.
//
// Only one thread uses this class.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "net/network.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class Attempts {
 public:
  // `wake` is called, on any thread, when FinishJobs has something to do.
  Attempts(const ShardingContext& context, std::function<void()> wake)
      : context_(context), wake_(std::move(wake)) {}

  // Returns false if the action has a job, or has just failed.
  bool IsDue(const std::string& action) const;
  // Runs `step` if the action is due. Returns whether it has succeeded.
  bool Run(const std::string& action, const std::function<Status()>& step);
  // Starts a *job* if the action is due. It runs `work` on a thread of its own, which may hang
  // without harm to other steps. `finish` gets the result, and returns that of the whole step.
  void StartJob(const std::string& action, std::function<Status()> work,
                std::function<Status(const Status&)> finish = std::identity());
  // Calls `finish` for the jobs whose work has ended, and destroys their functions.
  void FinishJobs();
  // Waits for the work of all jobs, and destroys their functions without calling `finish`.
  void DropJobs() { jobs_.clear(); }

  // Forgets the failures of steps that are no longer wanted. Returns the time at which the others
  // should be tried again, or UINT64_MAX.
  std::uint64_t Sweep();
  // Returns one sentence for each failure, and for each job that seems to hang.
  std::vector<std::string> Problems() const;

 private:
  struct Failure {
    std::string problem;
    std::uint64_t retry_at = 0;
  };
  struct Job {
    std::function<Status()> work;
    std::function<Status(const Status&)> finish;
    std::uint64_t began_at = 0;
    Status outcome;  // belongs to the job's thread until `has_ended`
    std::atomic<bool> has_ended{false};
    std::unique_ptr<net::Thread> thread;
  };

  void NoteOutcome(const std::string& action, const Status& outcome);

  const ShardingContext& context_;
  const std::function<void()> wake_;
  std::map<std::string, Failure> failures_;
  std::map<std::string, Job> jobs_;
};

}  // namespace beachdb::sharding
