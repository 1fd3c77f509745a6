// Remembers the workers that this node has served since its start. Jobs are recognised by their
// elements, but a node must also judge requests that have no element yet, or that it cannot run.
//
// Thread safety: thread-safe, without locks.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>

#include "base/hash.h"
#include "service/keyspace.h"

namespace beachdb::service {

class SeenWorkers {
 public:
  // Notes that a client has used a key of a job library in the database.
  void NoteDatabase(int database) {
    if (!HasDatabase(database)) databases_.fetch_or(1ULL << database, std::memory_order_relaxed);
  }
  bool HasDatabase(int database) const {
    return ((databases_.load(std::memory_order_relaxed) >> database) & 1) != 0;
  }

  // Notes the engine key from which a client has taken a job. This may displace another queue.
  void NoteJob(std::string_view stored_key) {
    NoteDatabase(DatabaseOf(stored_key));
    const std::uint64_t hash = Hash64(stored_key);
    std::atomic<std::uint64_t>& slot = queues_.at(hash % queues_.size());
    if (slot.load(std::memory_order_relaxed) != hash) slot.store(hash, std::memory_order_relaxed);
  }
  bool HasQueue(std::string_view stored_key) const {
    const std::uint64_t hash = Hash64(stored_key);
    return queues_.at(hash % queues_.size()).load(std::memory_order_relaxed) == hash;
  }

 private:
  std::atomic<std::uint64_t> databases_{0};  // one bit for each database
  std::array<std::atomic<std::uint64_t>, 1024> queues_{};
};

}  // namespace beachdb::service
