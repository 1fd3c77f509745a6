// Reads keys with DUMP, and joins their payloads into an RDB file. A payload holds the same bytes
// as a value in such a file, so a copy needs no decoder of its own.
//
// These classes are not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "tools/migrate/redis_connection.h"

namespace beachdb::tools {

struct DumpedKey {
  std::string name;
  std::optional<std::string> payload = {};  // unset if the key does not exist
  std::optional<std::uint64_t> expires_at_ms = {};
};

// Returns the start of a message about a key.
std::string AboutKey(std::int64_t database, std::string_view key);
// Returns the RDB version of a payload. REQUIRES: KeyDumper has returned the payload.
std::uint32_t VersionOfPayload(std::string_view payload);

class KeyDumper {
 public:
  // Dumps at least the first of the keys in one pipeline, and returns as many results as it has
  // dumped. Both sides hold the replies in memory, so it takes fewer keys after large ones.
  // REQUIRES: `keys` is not empty, and all calls use the same server.
  Result<std::vector<DumpedKey>> DumpSome(RedisConnection& redis, std::int64_t database,
                                          std::span<const std::string> keys);

 private:
  std::size_t keys_per_request_ = 1;
  std::optional<bool> has_absolute_ttls_;  // Redis 6 and older report only the remaining time.
};

class DumpFile {
 public:
  // The libraries and the auxiliary fields must precede all keys.
  void AddLibrary(std::string_view code);
  void AddAuxField(std::string_view name, std::string_view value);
  // Does nothing for a key that does not exist.
  Status AddKey(std::int64_t database, const DumpedKey& key);
  void End();

  // Moves the next bytes of the file to `out`. Returns their number, or 0 if all that was added so
  // far has been read.
  std::size_t Read(std::span<char> out);

 private:
  void AddHeader(std::uint32_t version);

  std::uint32_t version_ = 0;  // the RDB version of the first payload; 0 before the header
  std::string preamble_;       // the items that wait for the header
  std::string bytes_;
  std::size_t delivered_ = 0;  // the front of bytes_ that Read has returned
};

}  // namespace beachdb::tools
