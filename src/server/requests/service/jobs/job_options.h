// The options job-queues, job-queues-hold and job-queues-trust-close in their parsed form.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"

namespace beachdb::service {

struct Settings;

// The keys that the option job-queues selects, in every database. All their elements are jobs.
class JobQueues {
 public:
  // Returns kInvalidArgument, with the accepted forms, for an entry that it does not know.
  static Result<JobQueues> Parse(std::string_view text);

  const std::string& text() const { return text_; }
  const std::vector<std::string>& patterns() const { return patterns_; }  // as for KEYS
  bool Matches(std::string_view client_key) const;
  bool is_off() const { return text_ == "off"; }  // No element of any key gets a receipt.

 private:
  Status AddEntry(std::string_view entry);

  std::string text_;
  std::vector<std::string> patterns_;
};

struct JobOptions {
  // REQUIRES: settings.job_queues is valid, as it is after Setting::Set.
  static JobOptions Of(const Settings& settings);

  JobQueues queues;
  std::uint32_t hold_seconds = 0;
  bool trusts_close = false;
};

// Holds the options that are in force. Thread safety: thread-safe.
class SharedJobOptions {
 public:
  explicit SharedJobOptions(const Settings& settings) { Set(JobOptions::Of(settings)); }

  // These two functions take no lock, unlike Get. The first returns false only for job-queues off.
  bool is_on() const { return is_on_.load(std::memory_order_relaxed); }
  bool selects_keys() const { return selects_keys_.load(std::memory_order_relaxed); }
  std::shared_ptr<const JobOptions> Get() const EXCLUDES(mu_);
  void Set(JobOptions options) EXCLUDES(mu_);

 private:
  std::atomic<bool> is_on_{false};
  std::atomic<bool> selects_keys_{false};
  mutable Mutex mu_;
  std::shared_ptr<const JobOptions> options_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
