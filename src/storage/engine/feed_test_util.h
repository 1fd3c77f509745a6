// Helpers for the tests of the change feed.
#pragma once

#include <string>

#include "beachdb/db.h"

namespace beachdb::test {

// Returns a text that states every field of `change`.
inline std::string Describe(const Change& change) {
  const char* const kinds[] = {"put ", "delete ", "delete_range "};
  std::string text = kinds[static_cast<int>(change.kind)] + std::string(change.key);
  if (!change.value.empty()) text += "=" + std::string(change.value);
  if (change.expires_at_ms != 0) text += " until " + std::to_string(change.expires_at_ms);
  return text + (change.marked ? " marked;" : ";");
}

// Moves the feed, and returns its changes, "none", or the error.
inline std::string NextOf(ChangeFeed& feed, std::uint64_t timeout_ms = 0) {
  const Result<bool> found = feed.Next(timeout_ms);
  if (!found.ok()) return found.error().ToString();
  std::string text = *found ? "" : "none";
  for (const Change& change : feed.changes()) text += Describe(change);
  return text;
}

// Returns the first batch after `position` as NextOf does, or the error of creating the feed.
inline std::string FirstAfter(Db& db, const ChangePosition& position) {
  Result<ChangeFeed> feed = db.NewChangeFeed(position);
  return feed.ok() ? NextOf(*feed) : feed.error().ToString();
}

inline constexpr WriteOptions kUnsynced{.durability = Durability::kBuffered};

}  // namespace beachdb::test
