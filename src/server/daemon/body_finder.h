// Finds the unreachable bodies of a shard for its sweeper. It looks where the shard's BodySchedule
// points, so the number of other bodies hardly delays it. As a safety net, it also walks slowly
// over all bodies. Each live body that it meets goes into the schedule again.
//
// Thread safety: one thread at a time uses a finder.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "service/shard.h"

namespace beachdb::server {

class BodyFinder {
 public:
  struct Round {
    // Each range of IDs [first, second) has up to kBodiesPerSweep bodies, which are all
    // unreachable.
    std::set<std::pair<std::uint64_t, std::uint64_t>> unreachable;
    bool has_more = false;                       // If true, the next round should follow soon.
    std::uint64_t first_expiry_ms = UINT64_MAX;  // of the live bodies that were seen
    Status status;  // The round continues after a read error, and reports the last one.
  };

  explicit BodyFinder(service::Shard& shard) : shard_(shard) {}

  // Looks up at most about 2,000 keys.
  Round RunRound(const Db& db);

 private:
  struct Search {
    std::uint64_t first_id = 0;
    std::uint64_t end_id = UINT64_MAX;
    service::KeyRange names = {};  // Bodies with other names are passed without a lookup.
  };
  struct Progress {
    std::uint64_t next_id = 0;  // 0 if the search has ended
    std::uint64_t lookups = 0;
    bool has_found = false;
  };

  Progress Examine(const Db& db, const Search& search, std::uint64_t lookups_max);
  // Returns whether the body is unreachable, and schedules its next check.
  bool CheckBody(const Db& db, std::uint64_t id, std::string_view name);
  void CheckDueBlocks(const Db& db);
  void CheckDeletedNames(const Db& db);
  void CheckLargeBodies(const Db& db);

  service::Shard& shard_;
  Round round_;
  std::optional<Search> deleted_names_;
  std::uint64_t last_large_id_ = 0;
  Progress walk_;
  std::uint64_t routine_due_at_ = 0;  // for the walk and the large bodies
};

}  // namespace beachdb::server
