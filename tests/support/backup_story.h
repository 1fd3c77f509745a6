// Simulates a power cut at every disk event of a backup scenario. The scenario makes three backups
// of a database that changes between them, prunes the repository, and restores one backup.
//
// For each cut and each policy in kCutPolicies, the test checks that:
//  - every backup that was acknowledged and not pruned is still listed;
//  - every listed backup passes verification and restores the data that it was made from;
//  - an unfinished restore cannot be opened as a database;
//  - the next backup succeeds.
//
// The result is returned instead of asserted, so that the mutation tests can check that a missing
// sync is detected.
#pragma once

#include <cstdint>
#include <string>

namespace beachdb {

struct BackupCutReport {
  std::uint64_t events = 0;
  std::uint64_t states = 0;         // disk images that were checked
  std::uint64_t backups = 0;        // backups on those images that were verified and restored
  std::uint64_t half_restores = 0;  // unfinished restores that Db::Open rejected
  std::uint64_t whole_restores = 0;
  std::string failure;  // the first failure; empty if there was none
};

// Says at which part of the scenario the power cuts begin.
enum class BackupCuts : std::uint8_t { kAll, kFromPrune };

BackupCutReport CutAroundBackups(BackupCuts cuts = BackupCuts::kAll);

}  // namespace beachdb
