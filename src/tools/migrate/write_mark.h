// Finds out whether a client has written to Redis between two moments.
//
// Redis counts its changes, but each save resets that count. It also counts the calls of each
// command, which include writes that had no effect. Hosted services may hide either count.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/redis_connection.h"

namespace beachdb::tools {

struct WriteMark {
  static Result<WriteMark> Take(RedisConnection& redis);

  std::string info;      // the default sections of INFO
  std::string commands;  // the section commandstats; empty if the server refuses it
};

struct WriteFinding {
  enum class Kind : std::uint8_t { kNone, kUnknown, kWritten };
  Kind kind = Kind::kNone;
  std::string why = {};  // completes a sentence whose subject is the server
};

// Selects the counts that FindWrites uses. A server that allows replicas has a true count of
// changes, so the calls are needed only after a save. Other servers may report a constant.
enum class WriteEvidence : std::uint8_t { kChangesFirst, kAll };

// Returns how often each command has run between two marks of one server.
std::map<std::string, std::int64_t> CallsBetween(const WriteMark& before, const WriteMark& after);

// Returns whether a command of INFO commandstats writes, as far as `target` knows it.
Result<WriteFinding::Kind> KindOfCall(std::string_view name, FollowTarget& target);

// Compares two marks of one server. `target` tells which commands write.
Result<WriteFinding> FindWrites(const WriteMark& before, const WriteMark& after,
                                WriteEvidence evidence, FollowTarget& target);

// Returns whether two texts of INFO have the same count of changes, without a save in between.
bool HaveSameChanges(std::string_view before, std::string_view after);

}  // namespace beachdb::tools
