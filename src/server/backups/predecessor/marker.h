// The marker beside Redis's files. It says that a database has their data, and which of them the
// server has loaded or written. docs/internals/formats/redis-files.md specifies it.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "predecessor/redis_files.h"
#include "service/settings.h"

namespace beachdb::predecessor {

inline constexpr std::uint64_t kMarkerBytesMax = 4u << 20;

struct Marker {
  // Each set holds fingerprints (see fingerprint.h). The first two have a second one only while
  // the server replaces the files.
  std::set<std::string> snapshots;
  std::set<std::string> append_only;
  std::set<std::string> skipped;  // The server has seen these files, but has not loaded them.
  std::uint64_t saved_at = 0;     // of the snapshot in seconds since 1970, if the server wrote it
  std::string program;            // the program that wrote the loaded files, with its version

  friend bool operator==(const Marker&, const Marker&) = default;
};

// Returns the first words of the marker that this server writes, which name its database.
std::string MarkerHeading(const service::Settings& settings);
std::string EncodeMarker(const Marker& marker, const service::Settings& settings);
// Ignores the lines that it does not know. A marker of release 0.5.0 lists single files, so the
// function compares it with those in `folder`.
Marker DecodeMarker(std::string_view text, FileSystem& fs, const service::Settings& settings,
                    const RedisFolder& folder);
// Returns an empty marker if the folder has none.
Result<Marker> ReadMarker(FileSystem& fs, const service::Settings& settings,
                          const RedisFolder& folder);

// Returns the program that has written the RDB file at `path`, such as "redis 7.2.4". The result is
// empty if the file does not tell.
std::string ProgramOf(FileSystem& fs, const std::string& path);

// Returns whether a marker of release 0.5.0 lists a snapshot with another name than dbfilename.
bool NamesOtherSnapshot(std::string_view text, const service::Settings& settings);

}  // namespace beachdb::predecessor
