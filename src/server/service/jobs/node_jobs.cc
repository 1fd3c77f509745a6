#include "service/jobs/node_jobs.h"

#include <fmt/format.h>

#include "base/hash.h"
#include "base/strings.h"
#include "service/time_units.h"

namespace beachdb::service {

bool RecentFailure::IsWithin(std::uint32_t seconds, std::uint64_t now) const {
  const std::uint64_t after = after_;
  return after != 0 && now < after + seconds * kSecond;
}

void NodeJobs::NoteUnmatched(std::string_view client_key) {
  constexpr std::size_t kLoggedKeysMax = 100;
  {
    MutexLock lock(mu_);
    if (unmatched_.size() == kLoggedKeysMax || !unmatched_.insert(Hash64(client_key)).second)
      return;
  }
  logger_.Info(fmt::format(
      "a blocking pop uses the key '{}', which gets no receipts: add it to job-queues if its "
      "library needs them",
      EscapeBytes(client_key)));
}

void NodeJobs::NoteOmitted(std::string_view client_key, const Error& why, std::uint64_t now) {
  omitted.Add();
  if (now < next_warning_at_) return;
  next_warning_at_ = now + 60 * kSecond;
  logger_.Warning(fmt::format("jobs of '{}' were taken without a receipt: {}",
                              EscapeBytes(client_key), why.message()));
}

}  // namespace beachdb::service
