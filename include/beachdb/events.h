// Events report the database's internal activity, such as flushes, compactions, recovery, write
// stalls and background failures.
//
// Every event is passed to the listener set by Db::SetEventListener, and is kept for
// Db::RecentEvents. It is also appended as one line of JSON to EVENTS.log in the database directory
// (see docs/internals/formats/events.md), which `beach events` and `beach why` read. That file is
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
  // External tables were added to the database. `outputs` holds their file numbers, and
  // `output_level` is the deepest level that received one of them.
  kIngest,
  kLog,       // A memtable started to use a new WAL file. `outputs` holds the file's number.
  kStall,     // A write was stalled for 10 ms or more. `detail` holds the reason.
  kFailure,   // Background work failed and will be retried. `detail` holds the error.
  kRepair,    // Background work succeeded again after a failure.
  kReadOnly,  // The database is read-only until it is reopened. `detail` holds the cause.
  kClose,
  // Value tables were rewritten without their dead values, or removed. `inputs` holds their file
  // numbers, and `shadowed` counts the dead values.
  kCollection,
};

// Returns the name of `kind`, such as "create", "open", "recovery" or "flush".
std::string_view EventKindName(EventKind kind);

// Describes one event. A field that does not apply to the event's kind is 0 or empty, except that
// input_level and output_level are -1.
struct Event {
  EventKind kind = EventKind::kOpen;
  std::uint64_t wall_micros = 0;  // when the activity finished, in microseconds since 1970 (UTC)
  std::uint64_t micros = 0;       // how long the activity took, in microseconds
  // Identifies the flush or compaction job that the event describes. Job numbers are unique until
  // the database is reopened. The number is also stored in the properties of each table that the
  // job wrote.
  std::uint64_t job = 0;
  int input_level = -1;
  int output_level = -1;
  std::vector<std::uint64_t> inputs;   // the numbers of the files that the activity read
  std::vector<std::uint64_t> outputs;  // the numbers of the files that the activity produced
  std::uint64_t bytes_read = 0;
  std::uint64_t bytes_written = 0;
  std::uint64_t entries = 0;  // the number of entries that the job read
  // The number of entries that the job dropped because newer writes hide them from every reader.
  std::uint64_t shadowed = 0;
  std::uint64_t tombstones_dropped = 0;  // tombstones dropped because they no longer hide anything
  // For a collection, this is the reason why it ran, and ToJson names the field "reason". The
  // reasons of flushes, compactions and moves appear only in EVENTS.log.
  std::string detail;

  // Returns the event as a JSON object on a single line.
  std::string ToJson() const;
};

}  // namespace beachdb
