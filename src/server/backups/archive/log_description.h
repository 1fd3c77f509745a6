// The text object that describes a log. docs/internals/formats/archive.md specifies it.
//
//   beachdb-archive-log 1
//   timeline 9f86d081884c7d65
//   log 0
//   source cluster
//   database 5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6
//   created 1767225600000
//   layout hwwwwwwwwwwwwwww          only in the log of a shard other than the root
//   replicas 3                        follows the layout
//   end <CRC-32C of the lines above>
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "archive/names.h"
#include "beachdb/result.h"
#include "server_base/slots.h"

namespace beachdb::archive {

enum class SourceKind : std::uint8_t { kServer, kCluster, kBackups };

// Returns "server", "cluster" or "backups".
std::string_view SourceKindName(SourceKind source);

struct LogDescription {
  LogId id;
  SourceKind source = SourceKind::kServer;
  std::string database;  // the UUID, in lower case
  std::uint64_t created_ms = 0;
  std::optional<cluster::Layout> layout = {};
  std::uint32_t replicas = 3;  // see ShardingSettings; it is stored only with a layout

  friend bool operator==(const LogDescription&, const LogDescription&) = default;
};

std::string EncodeLogDescription(const LogDescription& description);
// Returns kCorruption if the text is damaged, and kNotSupported if it has a newer version.
Result<LogDescription> DecodeLogDescription(std::string_view text);

// Returns the timeline of the `backups` log of the database whose UUID has the text `database`.
std::uint64_t TimelineOfBackups(std::string_view database);

}  // namespace beachdb::archive
