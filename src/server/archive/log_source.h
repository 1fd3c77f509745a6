// The interface through which the archiver reads the committed batches of a server.
//
// Thread safety: thread-safe. Calls may block on the disk, but never on other nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// The point after a batch. `history` tells apart the histories that reuse a position.
struct Point {
  std::uint64_t position = 0;
  std::uint64_t history = 0;

  friend bool operator==(Point, Point) = default;
};

struct TimedBatch {
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;  // by the system clock
  std::string bytes;          // as WriteBatch::bytes returns them

  friend bool operator==(const TimedBatch&, const TimedBatch&) = default;
};

struct SourceIdentity {
  bool is_cluster = false;
  std::uint64_t timeline = 0;
  std::string database;  // the UUID
};

struct SourceRead {
  enum class Outcome : std::uint8_t {
    kRead,
    kNotYet,        // This node has not reached the point, but may still do so.
    kNotRetained,   // The batches after the point are gone from this server.
    kOtherHistory,  // The point is not in this server's history.
  };

  Outcome outcome = Outcome::kRead;
  std::vector<TimedBatch> batches = {};  // only batches that hold writes
  Point last = {};                       // where the read has ended
  std::uint64_t log_bytes = 0;           // the size of what was read, with or without writes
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

  // Returns the point after the latest batch that is durable, committed and applied.
  virtual Result<Point> Latest() = 0;
  // Reads the committed batches after `after`, until they exceed `bytes_max` or none is left.
  virtual Result<SourceRead> Read(Point after, std::size_t bytes_max) = 0;
  // Says that the batches up to `point` are archived and need not be kept any longer.
  virtual void Release(Point point) = 0;

  // Creates a checkpoint in `directory`, and returns the position of its last batch.
  virtual Result<std::uint64_t> Checkpoint(const std::string& directory) = 0;
};

}  // namespace beachdb::archive
