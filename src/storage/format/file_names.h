// Builds and parses the names of the files in a database directory. File numbers are never reused.
// docs/internals/formats/README.md lists, for each file, when it is created and deleted and which
// sync makes it durable.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace beachdb {

enum class FileType : std::uint8_t {
  kTable,      // 000007.sst
  kLog,        // 000008.wal
  kManifest,   // MANIFEST-000009
  kCurrent,    // CURRENT: the name of the live manifest
  kIdentity,   // IDENTITY: the database's UUID
  kLock,       // LOCK
  kEvents,     // EVENTS.log: a log of the database's activity, for operators
  kReserve,    // RESERVE: preallocated space that is released when the disk is full
  kIngested,   // INGESTED: lists the tables that were ingested from outside the database
  kTemporary,  // CURRENT.tmp, CURRENT-000009.tmp, RESTORING.tmp: removed when the database opens
};

struct ParsedName {
  FileType type;
  std::uint64_t number = 0;  // file number; set only for kTable, kLog and kManifest
};

inline constexpr std::string_view kCurrentName = "CURRENT";
inline constexpr std::string_view kIdentityName = "IDENTITY";
inline constexpr std::string_view kLockName = "LOCK";
inline constexpr std::string_view kEventsName = "EVENTS.log";
inline constexpr std::string_view kReserveName = "RESERVE";
inline constexpr std::string_view kIngestedName = "INGESTED";
// The name of the temporary file that the engine writes and then renames to CURRENT.
inline constexpr std::string_view kNextCurrentName = "CURRENT.tmp";
// The name of a marker file that exists while a backup is being restored into a directory. A
// directory that has this marker but no CURRENT file is an unfinished restore and not a database.
inline constexpr std::string_view kRestoringName = "RESTORING.tmp";

inline constexpr std::string_view kManifestPrefix = "MANIFEST-";

std::string TableName(std::uint64_t number);
std::string LogName(std::uint64_t number);
std::string ManifestName(std::uint64_t number);
// Returns a fallback name for the temporary file that is renamed to CURRENT, such as
// CURRENT-000009.tmp for MANIFEST 9. The engine uses the fallback if another program's file already
// has the usual name, CURRENT.tmp.
std::string OtherNextCurrentName(std::uint64_t manifest_number);
std::string JoinPath(std::string_view directory, std::string_view name);

// Returns the file type and number that `name` encodes. Returns nullopt if `name` matches none of
// BeachDB's file name patterns. The engine never touches a file whose name does not match. However,
// a match does not prove that BeachDB created the file (see recovery/file_owner.h).
std::optional<ParsedName> ParseFileName(std::string_view name);

}  // namespace beachdb
