// The inputs that all questions about the past of keys share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "archive/restore/moment.h"
#include "archive/restore/request_window.h"
#include "archive/survey.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "net/network.h"
#include "objects/object_store.h"

namespace beachdb::history {

struct Progress {
  enum class Stage : std::uint8_t { kReadSegments, kCompareKeys };

  Stage stage = Stage::kReadSegments;
  std::uint64_t bytes = 0;  // downloaded so far, in all stages
  std::uint64_t keys = 0;   // compared so far
  // Both stages run for one shard after the other.
  std::size_t shards_done = 0;
  std::size_t shards = 1;
};

// The archive, and the means to read it. All pointers must be set.
struct Source {
  objects::ObjectStore* store = nullptr;
  net::Network* network = nullptr;
  Environment* environment = nullptr;
  std::uint64_t now_ms = 0;  // by the system clock
  std::optional<std::uint64_t> timeline = {};
  // An optional callback, which runs often on the calling thread. Its error ends the query.
  // ObjectStore::Cancel also ends a query that is waiting for the store.
  std::function<Status(const Progress&)> progress = {};
  std::uint64_t read_ahead_bytes = archive::RequestWindow::kBytesMax;  // of segments
  // The result of SurveyArchive. If it is empty, the query makes its own survey.
  std::span<const archive::LogSurvey> logs = {};
  // Says what happens if the answer may lack writes, as behind a gap or in a shard that a position
  // omits. The query then either adds a warning to its Coverage, or returns kInvalidArgument.
  bool allows_incomplete = true;
};

// The writes after `from`, up to and including `to`. Each moment means the state that a restore to
// it gives. Without `to`, the interval ends with the latest state. A position that lists only some
// shards limits the query to them.
struct Interval {
  archive::Moment from;
  std::optional<archive::Moment> to = {};
};

struct KeyFilter {
  std::optional<int> database = {};              // Without a number, all logical databases match.
  std::string pattern = "*";                     // as in KEYS
  std::vector<std::string> other_patterns = {};  // A key may match one of these instead.
};

// Describes the part of the archive that a query has read.
struct Coverage {
  std::uint64_t timeline = 0;
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;
  std::uint64_t bytes = 0;  // downloaded
  std::vector<std::string> warnings;
};

}  // namespace beachdb::history
