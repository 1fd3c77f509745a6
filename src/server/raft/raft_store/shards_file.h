// Reads and writes the file SHARDS, which lists the replicas that a node has or has had. Each of
// its lines has a checksum (format/text_line.h):
//
//   beachdb-shards 1 <node> <layout> <number of further lines> <checksum>
//   <shard> <generation> <state> <checksum>
//
// docs/internals/formats/shards.md specifies the fields.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::cluster {

struct ShardsFile {
  enum class State : std::uint8_t {
    kHeld,
    kDeleted,
    kRetired,  // The shard and its ancestors need no replicas. The ancestors are not listed.
  };
  struct Entry {
    friend bool operator==(const Entry&, const Entry&) = default;

    std::uint64_t generation = 0;  // the latest one on this node; 0 for a retired shard
    State state = State::kHeld;
  };

  // Returns the latest generation that the node has had of the shard, or 0.
  std::uint64_t GenerationOf(ShardNumber shard) const;
  bool Holds(ShardNumber shard) const;
  bool IsRetired(ShardNumber shard) const;
  // Returns the retired shards that have no retired descendant.
  std::vector<ShardNumber> LatestRetired() const;
  // Marks the shard and its ancestors as retired. REQUIRES: CanSplit(shard).
  void Retire(ShardNumber shard);

  friend bool operator==(const ShardsFile&, const ShardsFile&) = default;

  NodeId node = 0;
  Layout layout = {};
  std::map<ShardNumber, Entry> shards = {};
};

std::string EncodeShardsFile(const ShardsFile& file);
// Returns kCorruption for malformed contents, and kNotSupported for those of a newer build.
Result<ShardsFile> DecodeShardsFile(std::string_view contents);

// Returns nullopt if the data directory has no such file.
Result<std::optional<ShardsFile>> ReadShardsFile(FileSystem& fs, const std::string& directory);
// Replaces the file atomically and durably, and calls ReserveShardsFile.
Status WriteShardsFile(FileSystem& fs, const std::string& directory, const ShardsFile& file);
// Reserves the space for the version after `file`, so that a node with a full disk can still give
// up a replica. A lack of space is no error, so call this again after freeing some.
Status ReserveShardsFile(FileSystem& fs, const std::string& directory, const ShardsFile& file);

}  // namespace beachdb::cluster
