#include "service/jobs/shard_jobs.h"

#include <optional>
#include <utility>

#include "base/hash.h"
#include "base/try.h"
#include "service/call.h"
#include "service/notify/key_events.h"
#include "service/time_units.h"
#include "types/body_keys.h"
#include "types/receipt.h"

namespace beachdb::service {

// A follower calls Load after each batch that has this prefix.
static_assert(types::kJobDatabasesKey.starts_with(kEventStatePrefix));

bool ShardJobs::UsesElements() {
  const cluster::ClusterControl* const root = shard_.service.cluster;
  if (!uses_elements_)
    uses_elements_ = root == nullptr || root->status()->version >= cluster::kElementsVersion;
  return uses_elements_;
}

Status ShardJobs::Load() {
  ASSIGN_OR_RETURN(const std::optional<std::string> stored,
                   shard_.db.Current()->Get(types::kJobDatabasesKey));
  stored_databases_ = 0;
  if (stored && stored->size() == sizeof(std::uint64_t))
    stored_databases_ = static_cast<std::uint16_t>(types::ReadBigEndian(*stored));
  for (int database = 0; database < kDatabases; ++database) {
    if ((stored_databases_ >> database & 1) != 0) shard_.service.jobs.NoteJobIn(database);
  }
  return OkStatus();
}

Status ShardJobs::NoteJob(Call& call, const std::string& queue) {
  constexpr std::size_t kListedQueuesMax = 1024;
  if (listed_queues_.size() < kListedQueuesMax && listed_queues_.insert(Hash64(queue)).second)
    call.service.jobs.returns_by_queue.Add(queue, 0, 0);
  const int database = DatabaseOf(queue);
  call.service.jobs.NoteJobIn(database);
  if ((stored_databases_ >> database & 1) != 0 || !UsesElements()) return OkStatus();
  call.OnRollback([this, before = stored_databases_] { stored_databases_ = before; });
  stored_databases_ |= static_cast<std::uint16_t>(1u << database);
  std::string bytes;
  types::AppendBigEndian(bytes, std::uint64_t{stored_databases_});
  return call.Write(
      {.key = types::kJobDatabasesKey, .value = bytes, .purpose = Change::Purpose::kReceipt});
}

void ShardJobs::NoteSending(std::uint64_t number) {
  constexpr std::uint64_t kValidNanos = 6 * kSecond;
  const std::uint64_t now = shard_.service.clock.MonotonicNanos();
  if (now >= next_cleanup_at_) {
    next_cleanup_at_ = now + kValidNanos;
    std::erase_if(sending_until_, [now](const auto& entry) { return entry.second <= now; });
  }
  sending_until_[number] = now + kValidNanos;
}

bool ShardJobs::IsSending(std::uint64_t number) const {
  const auto found = sending_until_.find(number);
  return found != sending_until_.end() && shard_.service.clock.MonotonicNanos() < found->second;
}

void ShardJobs::NoteReturned(std::uint64_t number) {
  constexpr std::size_t kReturnedMax = 16'384;
  records.NoteReturned(number);
  returned_.insert(number);
  if (returned_.size() > kReturnedMax) returned_.erase(returned_.begin());
}

}  // namespace beachdb::service
