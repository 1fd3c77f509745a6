// Decides which reads and writes count as uses of a key, and enters them into the node's table of
// accesses. A command that is undone and run again may count twice. All keys are stored keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace beachdb::service {

class Call;
struct Shard;

// Call::LookUp calls this for an argument that names an existing key. A handler calls it for any
// other key that it reads for its client.
void NoteKeyRead(const Call& call, std::string_view key);
// Notes a client's read that runs no command.
void NoteKeyRead(const Shard& shard, std::string_view key);
void NoteKeyWritten(const Call& call, std::string_view key);

// The options IDLETIME and FREQ of RESTORE.
struct EvictionHint {
  std::optional<std::uint64_t> idle_seconds = {};
  std::optional<std::uint8_t> frequency = {};
};
// As in Redis, an LFU policy takes only the frequency, and any other policy only the idle time.
void ApplyEvictionHint(const Call& call, std::string_view key, const EvictionHint& hint);

}  // namespace beachdb::service
