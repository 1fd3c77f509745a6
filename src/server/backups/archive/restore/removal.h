// Removes the parts of an archive that no server prunes: a timeline that has ended, and old
// backups. The records of bases go first, so an interrupted removal never leaves a record without
// its objects. It can be repeated. Objects with foreign names remain.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "archive/survey.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// A timeline that was written within this time may still have a server.
inline constexpr std::uint64_t kEndedTimelineMs = 3'600'000;

struct Removal {
  std::vector<std::uint64_t> bases;  // the numbers of the removed records
  std::uint64_t objects = 0;         // including the records
  std::uint64_t bytes = 0;
};

struct RemovalOptions {
  net::Network* network = nullptr;
  // An optional callback, which runs on the calling thread.
  std::function<void(const Removal&)> progress = {};
};

// Removes all logs of a timeline. `logs` is the survey of the whole archive. Returns
// kInvalidArgument unless a timeline with a base was written later, and this one ended
// kEndedTimelineMs ago. The timeline of a server or cluster is not replaced by a log of backups.
Result<Removal> RemoveTimeline(objects::ObjectStore& store, std::span<const LogSurvey> logs,
                               std::uint64_t timeline, std::uint64_t now_ms,
                               const RemovalOptions& options);

// These functions are the two stages of the removal of one log. They do not check that it has
// ended.
Result<Removal> RemoveRecordsOfLog(objects::ObjectStore& store, LogId log,
                                   const RemovalOptions& options);
Status RemoveObjectsOfLog(objects::ObjectStore& store, LogId log, const RemovalOptions& options);

// Removes all but the newest `keep` backups of a log, and the pieces that no other backup needs. A
// backup may be created meanwhile. Returns kCorruption, and removes nothing, if a record that must
// stay is damaged, or is missing between two others. It also removes nothing while earlier records
// are gone and fewer than `keep` remain.
// REQUIRES: the log is the log 0 of backups, and `keep` is at least 1.
Result<Removal> RemoveOldBackups(objects::ObjectStore& store, LogId log, std::uint64_t keep,
                                 const RemovalOptions& options);

}  // namespace beachdb::archive
