#include "service/session/cursors.h"

#include <algorithm>

#include "service/errors.h"
#include "service/service.h"
#include "service/sharded/shard_snapshots.h"

namespace beachdb::service {

std::size_t ScanCursors::Entry::bytes() const {
  constexpr std::size_t kEntryBytes = 128;
  return kEntryBytes + key.size();
}

void ScanCursors::Insert(std::uint64_t cursor, std::string key, std::size_t bytes_max) {
  while (charge_.bytes() > bytes_max) {
    Queue& victims = *std::max({&used_, &unused_, &restarted_},
                               [](const Queue* a, const Queue* b) { return a->bytes < b->bytes; });
    const Entry& oldest = victims.entries.front();
    victims.bytes -= oldest.bytes();
    charge_.Set(charge_.bytes() - oldest.bytes());
    by_cursor_.erase(oldest.cursor);
    victims.entries.pop_front();
  }
  Queue& queue = AttemptOf(cursor) == ScanAttempt::kFirst ? unused_ : restarted_;
  const auto entry = queue.entries.insert(queue.entries.end(), {cursor, std::move(key), &queue});
  by_cursor_[cursor] = entry;
  queue.bytes += entry->bytes();
  charge_.Set(charge_.bytes() + entry->bytes());
}

std::uint64_t ScanCursors::Remember(std::string key, ScanAttempt attempt, std::size_t bytes_max) {
  constexpr std::uint64_t kLowest = std::uint64_t{1} << 45;  // Twice this is below 10^14.
  MutexLock lock(mu_);
  const std::uint64_t cursor =
      kLowest + 2 * ++serial_ % kLowest + (attempt == ScanAttempt::kFirst ? 0 : 1);
  Insert(cursor, std::move(key), bytes_max);
  return cursor;
}

void ScanCursors::Adopt(std::uint64_t cursor, std::string key, std::size_t bytes_max) {
  MutexLock lock(mu_);
  if (!by_cursor_.contains(cursor)) Insert(cursor, std::move(key), bytes_max);
}

std::optional<std::string> ScanCursors::Recall(std::uint64_t cursor) {
  MutexLock lock(mu_);
  const auto found = by_cursor_.find(cursor);
  if (found == by_cursor_.end()) return std::nullopt;
  Entry& entry = *found->second;
  entry.queue->bytes -= entry.bytes();
  used_.bytes += entry.bytes();
  used_.entries.splice(used_.entries.end(), std::exchange(entry.queue, &used_)->entries,
                       found->second);
  return entry.key;
}

std::uint64_t NewCursor(Service& service, const std::string& key, ScanAttempt attempt) {
  const std::uint64_t cursor = service.cursors.Remember(key, attempt, service.CursorBytesMax());
  if (service.cluster != nullptr) service.cluster->ShareCursor(cursor, key);
  return cursor;
}

Error NoSuchScan() {
  return InvalidArgument(
      "no such scan: it has finished, failed or been idle for longer than scan-timeout");
}

std::size_t OpenScans::Scan::bytes() const {
  const std::size_t parts = shards != nullptr ? shards->parts.size() : 0;
  return sizeof *this + rest.from.size() + rest.to.size() +
         2 * parts * sizeof(ShardSnapshots::Part);
}

std::size_t OpenScans::PageBytesMax(const Settings& settings) {
  return std::min<std::size_t>(1u << 20, settings.max_request_size / 4);
}

Result<std::int64_t> OpenScans::Add(std::unique_ptr<Scan> scan) {
  constexpr std::size_t kOpenMax = 64;
  MutexLock lock(mu_);
  if (scans_.size() >= kOpenMax)
    return InvalidArgument(
        "too many open scans: the limit is 64 per connection; close one with BEACH.CLOSE");
  scans_[++last_] = std::move(scan);
  return last_;
}

std::unique_ptr<OpenScans::Scan> OpenScans::TakeOut(std::int64_t number) {
  MutexLock lock(mu_);
  const auto found = scans_.find(number);
  return found == scans_.end() ? nullptr : std::move(found->second);
}

bool OpenScans::Close(std::int64_t number) {
  MutexLock lock(mu_);
  return scans_.erase(number) > 0;
}

void OpenScans::PutBack(std::int64_t number, std::unique_ptr<Scan> scan) {
  MutexLock lock(mu_);
  if (scans_.contains(number)) scans_[number] = std::move(scan);
}

void OpenScans::CloseUnlessOn(const Db* db) {
  MutexLock lock(mu_);
  std::erase_if(scans_, [db](const auto& entry) {
    return entry.second != nullptr && entry.second->db != nullptr && entry.second->db.get() != db;
  });
}

std::size_t OpenScans::CloseUnusedSince(std::uint64_t nanos) {
  MutexLock lock(mu_);
  return std::erase_if(scans_, [nanos](const auto& entry) {
    return entry.second != nullptr && entry.second->used < nanos;
  });
}

}  // namespace beachdb::service
