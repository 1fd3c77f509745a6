// Builds and parses the names of an archive's objects. docs/internals/formats/archive.md specifies
// them.
//
//   logs/LOG                                      LOG is <timeline>-<log>
//   LOG/segments/<after>.segment
//   LOG/bases/<number>.base
//   LOG/pieces/<number>-<attempt>/<file>.<piece>
//   LOG/events/<time>-<position>-<kind>
//   LOG/ages/<id>.ages
//   LOG/runs/<after>-<last>-<count>
//   keep/<timeline>-<number>-<nanoseconds>
//
// Names are complete, as ObjectStore takes and returns them, and folders end in "/". Each parser
// accepts exactly the names that its builder makes, and returns nullopt for all others.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace beachdb::archive {

struct LogId {
  std::uint64_t timeline = 0;
  std::uint32_t log = 0;

  friend auto operator<=>(const LogId&, const LogId&) = default;
};

// Returns the 16 hex digits of a timeline's ID.
std::string TimelineText(std::uint64_t timeline);
std::optional<std::uint64_t> ParseTimeline(std::string_view text);
// Returns "timeline ID", followed by the shard if the log is not 0. It is for messages.
std::string TimelineAndShardText(LogId log);
// Returns LOG, such as "9f86d081884c7d65-0".
std::string LogText(LogId log);
std::optional<LogId> ParseLogText(std::string_view text);

// These two folders hold the copies of a key set (see encryption/stored_key_sets.h).
inline constexpr std::string_view kKeysFolder = "keys/";
inline constexpr std::string_view kSpareFolder = "spare/";
inline constexpr std::string_view kLogsFolder = "logs/";
std::string DescriptionName(LogId log);
std::optional<LogId> ParseDescriptionName(std::string_view name);

// Returns the folder that holds all objects of a log except its description.
std::string LogFolder(LogId log);
std::string SegmentsFolder(LogId log);
std::string BasesFolder(LogId log);
std::string PiecesFolder(LogId log);
std::string EventsFolder(LogId log);
std::string AgesFolder(LogId log);
std::string RunsFolder(LogId log);

std::string SegmentName(LogId log, std::uint64_t after);
// Returns the position that the segment follows.
std::optional<std::uint64_t> ParseSegmentName(LogId log, std::string_view name);

std::string BaseName(LogId log, std::uint64_t number);
// Returns the number of the base, which is at least 1.
std::optional<std::uint64_t> ParseBaseName(LogId log, std::string_view name);

// One attempt to upload the base `number`. It names a folder of pieces.
struct PieceFolder {
  std::uint64_t number = 0;
  std::uint64_t attempt = 0;

  friend auto operator<=>(const PieceFolder&, const PieceFolder&) = default;
};

// Returns "<number>-<attempt>", with 20 decimal and 16 hex digits.
std::string PieceFolderText(PieceFolder folder);
std::optional<PieceFolder> ParsePieceFolderText(std::string_view text);

// Returns whether a base may list a file with this name. The name must have 1 to 128 letters,
// digits, dots, hyphens or underscores, and must not start with a dot.
bool IsBaseFileName(std::string_view name);

struct PieceId {
  PieceFolder folder;
  std::string file;
  std::uint64_t piece = 0;

  friend bool operator==(const PieceId&, const PieceId&) = default;
};

std::string PieceName(LogId log, PieceFolder folder, std::string_view file, std::uint64_t piece);
std::optional<PieceId> ParsePieceName(LogId log, std::string_view name);

enum class LogEventKind : std::uint8_t { kFlushAll, kFlushDb, kRangeDelete, kGap, kMassDelete };

// A gap's event has the `previous_time_ms` and the `after` position of its segment.
struct LogEvent {
  std::uint64_t time_ms = 0;
  std::uint64_t position = 0;
  LogEventKind kind = LogEventKind::kFlushAll;
  std::uint32_t database = 0;  // the logical database of kFlushDb, and otherwise 0
  std::uint64_t keys = 0;      // the keys that kMassDelete has deleted so far, and otherwise 0

  friend bool operator==(const LogEvent&, const LogEvent&) = default;
};

// Returns "flushall", "flushdb-<number>", "range-delete", "mass-delete" or "gap".
std::string EventKindText(const LogEvent& event);
std::string EventName(LogId log, const LogEvent& event);
std::optional<LogEvent> ParseEventName(LogId log, std::string_view name);

// `id` is a random number.
std::string AgeListName(LogId log, std::uint64_t id);
std::optional<std::uint64_t> ParseAgeListName(LogId log, std::string_view name);

// Says that `count` segments, each of which continues the one before it, span (after, last].
struct SegmentRun {
  std::uint64_t after = 0;
  std::uint64_t last = 0;
  std::uint64_t count = 0;

  friend bool operator==(const SegmentRun&, const SegmentRun&) = default;
};

std::string RunName(LogId log, const SegmentRun& run);
std::optional<SegmentRun> ParseRunName(LogId log, std::string_view name);

// Returns whether `name` is that of a segment, base record, piece, event, age list or run of `log`.
bool IsObjectOfLog(LogId log, std::string_view name);

// One value of archive-keep. The greatest entry of a timeline is in force.
struct KeepEntry {
  std::uint64_t timeline = 0;
  std::uint64_t number = 0;
  std::uint64_t nanos = 0;

  friend auto operator<=>(const KeepEntry&, const KeepEntry&) = default;
};

inline constexpr std::string_view kKeepFolder = "keep/";
std::string KeepName(const KeepEntry& entry);
std::optional<KeepEntry> ParseKeepName(std::string_view name);

}  // namespace beachdb::archive
