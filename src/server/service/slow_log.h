// The latest requests that took longer than the option slow-request, and where their time went.
// Thread safety: all of it.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "service/clients.h"
#include "service/pipeline.h"

namespace beachdb::service {

struct SlowRequest {
  std::int64_t id = 0;
  std::int64_t second = 0;  // since 1970
  std::int64_t micros = 0;
  std::vector<std::string> args = {};  // the first ones, cut short
  ClientInfo client = {};
  std::string why = {};
};

// Describes where the time went of a pipeline that is answered `now`.
std::string TimeBreakdown(const Pipeline& pipeline, std::uint64_t now);

class SlowLog {
 public:
  // Logs command i of the pipeline. It reads only the commands, so another thread may own the
  // pipeline.
  void Add(const Pipeline& pipeline, std::size_t i, std::string why, ClientInfo client,
           std::uint64_t nanos, std::int64_t second) EXCLUDES(mu_);
  std::deque<SlowRequest> Latest() const EXCLUDES(mu_);  // the newest first
  void Reset() EXCLUDES(mu_);
  std::int64_t count() const EXCLUDES(mu_);  // ever

 private:
  mutable Mutex mu_;
  std::deque<SlowRequest> latest_ GUARDED_BY(mu_);
  std::int64_t count_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb::service
