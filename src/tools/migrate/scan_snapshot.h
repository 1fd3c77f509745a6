// Reads the keys of Redis with SCAN and DUMP, and presents them as one RDB file.
//
// The file is a snapshot only if no client writes to Redis in the meantime. It may have a key
// twice, because SCAN may repeat a key. This class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "tools/cli/consent.h"
#include "tools/migrate/key_dump.h"
#include "tools/migrate/redis_nodes.h"

namespace beachdb::tools {

class ScanSnapshot {
 public:
  // `nodes` must outlive this object.
  explicit ScanSnapshot(RedisNodes& nodes) : nodes_(nodes) {}

  // Lists the databases, and reads the libraries and indexes. Call it once, before Read. It asks
  // `consent` to omit the indexes of Redis, and the jobs in the receipts of BeachDB. It adds a
  // clause to `gaps` for each kind of data that is missing.
  Status Start(Consent& consent, std::vector<std::string>& gaps);
  // Reads the next bytes of the file. Returns their number, or 0 at its end.
  Result<std::size_t> Read(std::span<char> out);

 private:
  struct Part {
    RedisConnection* redis;
    std::int64_t database;
    KeyDumper dumper = {};
    std::string cursor = "0";
    bool is_scanned = false;
  };

  // Does the next step, which may add to the file.
  Status Advance();

  RedisNodes& nodes_;
  std::deque<Part> parts_;         // the databases of the nodes that are still to be read
  std::vector<std::string> keys_;  // the keys of the first part that are listed, but not yet dumped
  DumpFile file_;
  bool has_ended_ = false;
};

}  // namespace beachdb::tools
