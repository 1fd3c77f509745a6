// The server that a live copy writes to. It also stores the copy's position, and the name of the
// one run that may write.
//
// The functions that write require a Claim, and fail with kTakenOver after the Claim of another
// run. After kIoError or another kBusy, call Connect again. This class is not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/ending.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/key_dump.h"
#include "tools/migrate/redis_nodes.h"
#include "tools/migrate/server_data.h"

namespace beachdb::tools {

// A target without BEACH.FOLLOW keeps the position under this key of database 0.
inline constexpr std::string_view kCopyMarker = "beach-copy-in-progress";

// The data that a target could not store.
struct Skipped {
  std::vector<std::string> keys;  // the keys that are missing or differ as a result
  std::uint64_t items = 0;
};

class CopyTarget {
 public:
  virtual ~CopyTarget() = default;

  virtual Status Connect() = 0;
  // Returns the nodes of a target that also accepts other writers, and null for any other.
  virtual RedisNodes* unguarded_nodes() = 0;
  // Returns whether the target has keys or function libraries.
  virtual Result<bool> HasData() = 0;
  virtual Result<bool> HasLibraries(const Libraries& libraries) = 0;
  virtual Result<FollowPosition> ReadPosition() = 0;

  // Stops any other run, and sets `position` to the stored one.
  virtual Status Claim() = 0;
  virtual Status StorePosition() = 0;
  // Deletes all keys.
  virtual Status Clear() = 0;
  // Replaces each key, or deletes it if it has no payload or is skipped. It may change the
  // payloads.
  virtual Result<Skipped> Write(std::int64_t database, std::span<DumpedKey> keys) = 0;
  // Runs a command that names no key on all nodes.
  virtual Status Run(const Client::Words& command) = 0;

  // These functions remove the position: with a verdict, without one, and after a Claim that no
  // write has followed.
  virtual Outcome Finish(const Ending& ending) = 0;
  virtual Status Detach() = 0;
  virtual Status Release() = 0;

  FollowPosition position;
};

// The arguments must outlive the targets. `beachd` is the server that --connect names.
struct TargetContext {
  const Common& common;
  FollowTarget& beachd;
  IfUnsupported if_unsupported;
  FollowReport& report;
};
std::unique_ptr<CopyTarget> NewBeachdTarget(const TargetContext& context);
std::unique_ptr<CopyTarget> NewRedisTarget(const TargetContext& context, const RedisSource& redis);

}  // namespace beachdb::tools
