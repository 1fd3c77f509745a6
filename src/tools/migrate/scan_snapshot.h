// Reads the keys of Redis with SCAN and DUMP, and presents them as one RDB file. A payload of DUMP
// holds the same bytes as a value in such a file, so the copy needs no decoder of its own.
//
// The file is a snapshot only if no client writes to Redis in the meantime. It may have a key
// twice, because SCAN may repeat a key. This class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "tools/cli/consent.h"
#include "tools/migrate/redis_nodes.h"

namespace beachdb::tools {

class ScanSnapshot {
 public:
  // `nodes` must outlive this object.
  explicit ScanSnapshot(RedisNodes& nodes) : nodes_(nodes) {}

  // Lists the databases, and reads the libraries and indexes. Call it once, before Read. It asks
  // `consent` to omit the indexes of Redis.
  Status Start(Consent& consent);
  // Reads the next bytes of the file. Returns their number, or 0 at its end.
  Result<std::size_t> Read(std::span<char> out);
  // Returns a sentence that says why function libraries or indexes may be missing, or an empty
  // string.
  const std::string& gap() const { return gap_; }

 private:
  struct Part {
    RedisConnection* redis;
    std::int64_t database;
    bool has_absolute_ttls;  // Redis 6 and older report only the remaining time of a TTL.
    std::string cursor = "0";
    bool is_scanned = false;
  };

  Status ReadLibraries(RedisConnection& redis);
  // Does the next step, which may append to bytes_.
  Status Advance();
  Status DumpKeys(const Part& part);
  Status AppendKey(const Part& part, std::string_view key, std::string_view payload,
                   std::int64_t expires_at_ms);
  void AppendHeader(std::uint32_t version);

  RedisNodes& nodes_;
  std::deque<Part> parts_;        // the databases of the nodes that are still to be read
  std::deque<std::string> keys_;  // the keys of the first part that are listed, but not yet dumped
  std::size_t keys_per_request_ = 1;
  std::map<std::string, std::string> libraries_;
  rdb_keys::IndexDefinitions indexes_;
  std::string gap_;
  std::uint32_t version_ = 0;  // the RDB version of the first payload; 0 before the header
  bool has_ended_ = false;
  std::string bytes_;
  std::size_t delivered_ = 0;  // the front of bytes_ that Read has returned
};

}  // namespace beachdb::tools
