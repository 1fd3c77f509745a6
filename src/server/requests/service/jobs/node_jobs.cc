#include "service/jobs/node_jobs.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/strings.h"
#include "service/jobs/libraries.h"
#include "service/keyspace.h"
#include "service/time_units.h"

namespace beachdb::service {

bool RecentFailure::IsWithin(std::uint32_t seconds, std::uint64_t now) const {
  const std::uint64_t after = after_;
  return after != 0 && now < after + seconds * kSecond;
}

void ReturnsByQueue::Add(const std::string& stored_key, std::uint64_t receipts, std::uint64_t now) {
  MutexLock lock(mu_);
  const auto [entry, is_new] = table_.queues.try_emplace(stored_key);
  entry->second = {entry->second.receipts + receipts, std::max(entry->second.latest_at, now)};
  if (is_new) bytes_ += kBytesPerQueue + stored_key.size();
  while (bytes_ > kBytesMax) {
    const auto oldest = std::ranges::min_element(
        table_.queues, {}, [](const auto& queue) { return queue.second.latest_at; });
    bytes_ -= kBytesPerQueue + oldest->first.size();
    table_.has_forgotten = table_.has_forgotten || oldest->second.receipts > 0;
    table_.queues.erase(oldest);
  }
}

ReturnsByQueue::Table ReturnsByQueue::Copy() const {
  MutexLock lock(mu_);
  return table_;
}

bool NodeJobs::IsQueue(std::string_view stored_key) const {
  const std::string_view key = ClientKey(stored_key);
  return seen_queues.Contains(stored_key) || IsQueueOfRq(key) || options.Get()->queues.Matches(key);
}

void NodeJobs::NoteUnmatched(std::string_view client_key) {
  constexpr std::size_t kLoggedKeysMax = 100;
  {
    MutexLock lock(mu_);
    if (unmatched_.size() == kLoggedKeysMax || !unmatched_.insert(Hash64(client_key)).second)
      return;
  }
  logger_.Info(
      fmt::format("a blocking pop uses the key '{0}', which gets no receipts: if its elements are "
                  "jobs that may run twice, add 'key:{0}' to job-queues",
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
