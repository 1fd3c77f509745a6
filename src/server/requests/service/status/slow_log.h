// The slow log. It keeps the most recent requests that took longer than the option slow-request,
// each with a breakdown of its time. Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "service/pipeline.h"
#include "service/session/clients.h"

namespace beachdb::service {

struct SlowRequest {
  std::int64_t id = 0;
  std::int64_t second = 0;  // when the request was logged, in seconds since 1970
  std::int64_t micros = 0;
  std::vector<std::string> args = {};  // the first 32 arguments, each truncated to 128 bytes
  ClientInfo client = {};
  std::string why = {};
};

// Returns a description of how a pipeline spent its time between its submission and `now`.
std::string TimeBreakdown(const Pipeline& pipeline, std::uint64_t now);

struct Service;

// Returns the present time for an entry of the slow log.
std::int64_t SlowLogSecond(const Service& service);

class SlowLog {
 public:
  static constexpr std::size_t kEntriesMax = 128;

  // Adds command i of the pipeline to the log. It reads only the pipeline's commands, so it is safe
  // to call while another thread owns the pipeline.
  void Add(const Pipeline& pipeline, std::size_t i, std::string why, ClientInfo client,
           std::uint64_t nanos, std::int64_t second) EXCLUDES(mu_);
  std::deque<SlowRequest> Latest() const EXCLUDES(mu_);  // Returns the entries, newest first.
  void Reset() EXCLUDES(mu_);
  // Returns the number of entries that were ever added, including those removed since.
  std::int64_t count() const EXCLUDES(mu_);

  // The figures of the entries that were added since ResetTotals.
  struct Totals {
    std::int64_t count = 0, micros_sum = 0, micros_max = 0;
  };
  Totals totals() const EXCLUDES(mu_);
  void ResetTotals() EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  std::deque<SlowRequest> latest_ GUARDED_BY(mu_);
  std::int64_t count_ GUARDED_BY(mu_) = 0;
  Totals totals_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
