// Undoes the changes of an interval of an archive in a running server, and leaves alone whatever a
// client has written since. docs/internals/decisions/0050-undo.md explains the steps.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "history/query.h"
#include "undo/definitions.h"
#include "undo/key_recovery.h"

namespace beachdb::undo {

struct RecoveryRequest {
  // Returns whether the old values are stored under other names, which must not exist yet.
  bool has_target() const { return into_database || !into_prefix.empty(); }

  history::Interval interval = {};  // REQUIRES: it has an end.
  history::KeyFilter filter = {};
  std::vector<std::string> kinds = {};  // "created", "changed" or "deleted"; all if it is empty
  std::string into_prefix = {};
  std::optional<int> into_database = {};
  TtlChoice ttl = TtlChoice::kKeep;
  bool is_dry_run = true;
  // If the server writes another timeline, only the values show its own later writes.
  bool server_writes_timeline = true;
  bool allows_eviction = false;
};

struct RecoveryObserver {
  // Receives each key once, and again with KeyResult::retracted if its recovery was mistaken.
  std::function<void(const KeyChange&, const KeyResult&)> on_key;
  std::function<void(const Definition&, const KeyResult&)> on_definition;
  std::function<void(std::uint64_t bytes)> on_staged = [](std::uint64_t /*bytes*/) {};
  // Runs often, also within a large key and during a wait. Its error ends the recovery.
  std::function<Status()> check = [] { return OkStatus(); };
};

// Returns what it has read. The call creates `scratch_directory`, and removes it again. The errors
// are those of history::VisitDifferences and of KeyRecovery, and kBusy if the archive does not
// catch up with the server. After an error, the same request continues the recovery.
Result<history::Coverage> Recover(LiveServer& server, const history::Source& source,
                                  const RecoveryRequest& request, const RecoveryObserver& observer,
                                  const std::string& scratch_directory);

}  // namespace beachdb::undo
