// The interface through which the archiver reads the committed batches of a server.
//
// Thread safety: thread-safe. Calls may block on the disk, but never on other nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// The point after a batch. `history` tells apart the histories that reuse a position.
struct Point {
  std::uint64_t position = 0;
  std::uint64_t history = 0;

  friend bool operator==(Point, Point) = default;
};

// Returns the history of a cluster's log entry. `payload_hash` is nullopt if only the term is
// known.
inline std::uint64_t ClusterHistory(std::uint64_t term, std::optional<std::uint64_t> payload_hash) {
  const auto low = static_cast<std::uint32_t>(payload_hash.value_or(0));
  return (term << 32) | (payload_hash && low == 0 ? 1u : low);
}

// Returns the term that the history of a cluster holds.
inline std::uint64_t TermOfHistory(std::uint64_t history) { return history >> 32; }

// Returns whether two histories of one position match. Those of a standalone server must be equal.
// In a cluster, an unknown hash matches every hash of its term.
inline bool SameHistory(bool is_cluster, std::uint64_t a, std::uint64_t b) {
  if (a == b) return true;
  return is_cluster && TermOfHistory(a) == TermOfHistory(b) &&
         (static_cast<std::uint32_t>(a) == 0 || static_cast<std::uint32_t>(b) == 0);
}

struct TimedBatch {
  std::uint64_t position = 0;
  // The date (see DateMs). It is 0 for a batch without a time stamp, which must then get the
  // time of the batch before it.
  std::uint64_t time_ms = 0;
  std::string bytes;  // as WriteBatch::bytes returns them

  friend bool operator==(const TimedBatch&, const TimedBatch&) = default;
};

// Describes a shard that has come from a split.
struct ChildShard {
  cluster::ShardNumber number = 0;
  cluster::Layout layout = {};
  Point origin = {};           // The shard's first entry follows this point.
  std::uint32_t replicas = 3;  // see ShardingSettings
};

struct SourceIdentity {
  bool is_cluster = false;
  std::uint64_t timeline = 0;
  std::string database;  // the UUID
  std::optional<ChildShard> child = {};
};

struct SourceRead {
  enum class Outcome : std::uint8_t {
    kRead,
    kNotYet,  // This node has not reached the point, but may still do so.
    // The batches after the point are gone. A standalone server must know that the point is its
    // own.
    kNotRetained,
    kOtherHistory,  // The point is not in this server's history.
  };

  Outcome outcome = Outcome::kRead;
  std::vector<TimedBatch> batches = {};  // only batches that hold writes
  Point last = {};                       // where the read has ended
  std::uint64_t log_bytes = 0;           // the size of what was read, with or without writes
  bool changes_members = false;  // An entry that was read changes the members of the Raft group.
};

class LogSource {
 public:
  virtual ~LogSource() = default;

  // Returns nullopt while the server has no valid data, for example because it is still joining.
  virtual std::optional<SourceIdentity> identity() = 0;
  // Durably gives the server a new timeline. A cluster returns kNotSupported.
  virtual Status StartNewTimeline() = 0;
  // Returns true on a standalone server, and on a node that believes it is the leader.
  virtual bool leads() = 0;
  // Returns the position of the shard's seal, if it has one. Read returns the seal as a batch,
  // which may be empty, and no batch after it.
  virtual std::optional<std::uint64_t> seal_position() { return std::nullopt; }
  // Reads the clock that dates the batches, or returns nullopt if that is this machine's system
  // clock. The call takes no lock.
  virtual std::optional<std::uint64_t> DateMs() { return std::nullopt; }

  // Returns the position of the latest batch with writes that this process has applied, or 0. It
  // changes before those writes are acknowledged, and the call never waits.
  virtual std::uint64_t last_write() = 0;
  // Returns the point after the latest batch that is durable, committed and applied. Its position
  // is above 0.
  virtual Result<Point> Latest() = 0;
  // Reads the committed batches after `after`, until they exceed `bytes_max` or none is left. A
  // read may end earlier, but must advance if it can, even with a `bytes_max` of 1. It checks
  // `after` even if nothing follows. Two threads call this function, each with its own points.
  virtual Result<SourceRead> Read(Point after, std::size_t bytes_max) = 0;
  // Says that the batches up to `point` are archived and need not be kept any longer. A later
  // Read may still start at `point`. Before the first call, the source keeps all that it can.
  virtual void Release(Point point) = 0;
  // Returns an error while a full disk would make the server lose the next batches too. The
  // archiver calls it when a standalone server has lost batches, and records the gap only when it
  // succeeds.
  virtual Status CheckSpaceAfterLoss() { return OkStatus(); }
  // Returns how many unarchived bytes the source can keep, if its free space is what limits them.
  // A burst of writes may exceed a small limit before the next regular upload.
  virtual std::optional<std::uint64_t> space_bytes() { return std::nullopt; }

  // Creates a checkpoint in `directory`, which does not exist, and returns the position of its last
  // batch. ReadCheckpointSummary in checkpoint_files.h reads that from the checkpoint itself.
  // Returns kConflict if the shard is sealed.
  virtual Result<std::uint64_t> Checkpoint(const std::string& directory) = 0;
};

}  // namespace beachdb::archive
