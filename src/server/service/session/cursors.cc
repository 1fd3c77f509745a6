#include "service/session/cursors.h"

#include <algorithm>

#include "service/errors.h"
#include "service/service.h"
#include "service/sharded/shard_snapshots.h"

namespace beachdb::service {

void ScanCursors::Insert(std::uint64_t cursor, std::string key, std::size_t bytes_max) {
  constexpr std::size_t kEntryBytes = 128;
  while (charge_.bytes() > bytes_max) {
    Entries& victims = used_.size() > unused_.size() ? used_ : unused_;
    charge_.Set(charge_.bytes() - victims.front().key.size() - kEntryBytes);
    by_cursor_.erase(victims.front().cursor);
    victims.pop_front();
  }
  charge_.Set(charge_.bytes() + key.size() + kEntryBytes);
  by_cursor_[cursor] = unused_.insert(unused_.end(), {cursor, std::move(key)});
}

std::uint64_t ScanCursors::Remember(std::string key, std::size_t bytes_max) {
  MutexLock lock(mu_);
  Insert(++last_, std::move(key), bytes_max);
  return last_;
}

void ScanCursors::Adopt(std::uint64_t cursor, std::string key, std::size_t bytes_max) {
  MutexLock lock(mu_);
  if (!by_cursor_.contains(cursor)) Insert(cursor, std::move(key), bytes_max);
}

std::optional<std::string> ScanCursors::Recall(std::uint64_t cursor) {
  MutexLock lock(mu_);
  const auto found = by_cursor_.find(cursor);
  if (found == by_cursor_.end()) return std::nullopt;
  used_.splice(used_.end(), std::exchange(found->second->used, true) ? used_ : unused_,
               found->second);
  return found->second->key;
}

std::uint64_t NewCursor(Service& service, const std::string& key) {
  const std::uint64_t cursor = service.cursors.Remember(key, service.CursorBytesMax());
  if (service.cluster != nullptr) service.cluster->ShareCursor(cursor, key);
  return cursor;
}

Error UnknownCursor() {
  return InvalidArgument(
      "invalid cursor: it is too old, or from before a restart; scan again from 0");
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
