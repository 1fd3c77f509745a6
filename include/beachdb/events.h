// Events report the database's internal activity, such as flushes, compactions, recovery, write
// stalls and background failures.
//
// Every event is passed to the listener set by Db::SetEventListener, and is kept for
// Db::RecentEvents. It is also appended as one line of JSON to EVENTS.log in the database directory
// (see docs/reference/formats/events.md), which `beach events` and `beach why` read. That file is
// only for diagnostics. It is never synced, the database does not depend on it, and a failure to
// write to it is ignored.
//
// Thread safety: these types are plain values with no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb {

// The type of an event. The comments say what the fields of Event hold for each type.
enum class EventKind : std::uint8_t {
  kCreate,      // A new database was created.
  kOpen,        // The database has finished opening.
  kRecovery,    // WAL files were replayed. `inputs` holds their file numbers.
  kFlush,       // A memtable was written to tables. `inputs` holds the numbers of its WAL files.
  kCompaction,  // Tables were compacted. `inputs` holds their file numbers.
  kMove,        // Tables moved down a level without being rewritten. `outputs` equals `inputs`.
  kIngest,      // Tables (`outputs`) were ingested. `output_level` is the deepest level used.
  kLog,         // A WAL file was assigned to a memtable. `outputs` holds its file number.
  kStall,       // A write was stalled for 10 ms or more. `detail` holds the reason.
  kFailure,     // Background work failed and will be retried. `detail` holds the error.
  kRepair,      // Background work succeeded again after a failure.
  kReadOnly,    // The database is read-only until it is reopened. `detail` holds the cause.
  kClose,
};

// Returns the name of `kind`, such as "create", "open", "recovery" or "flush".
std::string_view EventKindName(EventKind kind);

// One event. Fields that do not apply to its kind are 0 or empty, or -1 for the levels.
struct Event {
  EventKind kind = EventKind::kOpen;
  std::uint64_t wall_micros = 0;  // when the activity finished, in microseconds since 1970 (UTC)
  std::uint64_t micros = 0;       // how long the activity took, in microseconds
  // The number of the flush or compaction job. It is unique until the database is reopened, and is
  // also stored in the properties of the tables that the job wrote.
  std::uint64_t job = 0;
  int input_level = -1;
  int output_level = -1;
  std::vector<std::uint64_t> inputs;   // file numbers of the inputs
  std::vector<std::uint64_t> outputs;  // file numbers of the outputs
  std::uint64_t bytes_read = 0;
  std::uint64_t bytes_written = 0;
  std::uint64_t entries = 0;             // the number of input entries
  std::uint64_t shadowed = 0;            // input entries dropped because no reader can see them
  std::uint64_t tombstones_dropped = 0;  // tombstones dropped because they no longer hide anything
  std::string detail;

  // Returns the event as a JSON object on a single line.
  std::string ToJson() const;
};

}  // namespace beachdb
