// A Snapshot is a consistent, read-only view of the database at one point in time. Create one with
// Db::GetSnapshot, and pass it in ReadOptions or ScanOptions. Such reads see exactly the writes
// that were committed when the snapshot was taken, regardless of later writes, flushes and
// compactions. The exception is that values with a TTL still expire.
//
// Compaction cannot remove old versions that a snapshot can see, so a long-lived snapshot costs
// disk space. Stats reports the number of snapshots and the sequence number of the oldest one. A
// snapshot of a read-only handle keeps its state across Db::Refresh. Until it is destroyed, it
// holds the memtables and the open files of that state.
//
// Thread safety: several threads may read from the same snapshot at the same time.
//
// Lifetime: destroy a Snapshot before you close its database, or Db::Close returns kBusy.
#pragma once

#include <cstdint>
#include <memory>

namespace beachdb {

class Db;
class Engine;
struct SnapshotSource;

class Snapshot {
 public:
  Snapshot(Snapshot&& other) noexcept;
  Snapshot& operator=(Snapshot&& other) noexcept;
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;
  ~Snapshot();

  // Returns the sequence number of the last operation that is visible in this snapshot.
  std::uint64_t seqno() const { return seqno_; }

 private:
  friend class Db;
  friend class Engine;
  friend class WriteBatch;
  Snapshot(SnapshotSource* source, std::uint64_t seqno) : source_(source), seqno_(seqno) {}
  Engine* engine() const;  // Returns nullptr if source_ is nullptr.

  SnapshotSource* source_;  // nullptr after a move, or if the database was not open
  std::uint64_t seqno_;
};

}  // namespace beachdb
