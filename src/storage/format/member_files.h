// The files that a server adds to a data directory when it is a member of a cluster. They are
// specified in docs/internals/formats/member-directory.md. NODE and ENGINE are text lines (see
// text_line.h) that start with a label, which tells them from unrelated files with these names.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

inline constexpr std::string_view kNodeName = "NODE";
inline constexpr std::string_view kNodeLabel = "beachdb-node ";
// NODE has this word if the directory holds only a part of the data of a sharded cluster.
inline constexpr std::string_view kShardedSuffix = " sharded";
inline constexpr std::string_view kEngineName = "ENGINE";
inline constexpr std::string_view kEngineLabel = "beachdb-engine ";
// This folder holds the replicas from a restore, until the root has made the node their owner.
inline constexpr std::string_view kRestoredFolder = "restored-shards";
// A node of a sharded cluster lists its replicas in SHARDS, and keeps each in a folder of shards/.
inline constexpr std::string_view kShardsName = "SHARDS";
inline constexpr std::string_view kShardsLabel = "beachdb-shards ";
inline constexpr std::string_view kShardsFolder = "shards";
// In a member's directory, LOCK is a subdirectory instead of the file of a standalone database.
// A database in the member's directory itself locks this file instead.
inline constexpr std::string_view kInnerLockName = "LOCK/LOCK";

// Returns the name of a subdirectory for a database: "engine-" and 16 hex digits.
std::string EngineFolderName(std::uint64_t random);
bool IsEngineFolderName(std::string_view name);

// Encodes and decodes the file ENGINE, which names the subdirectory of the current database.
std::string EncodeEngineFile(std::string_view folder);
Result<std::string> DecodeEngineFile(std::string_view contents);

}  // namespace beachdb
