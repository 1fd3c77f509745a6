// Simulates power cuts in full-disk scenarios. These reach syncs that no other test reaches
// (manifest_append_undo_sync, manifest_recover_sync, current_recover_directory_sync), because the
// workloads in tests/support never fill the disk.
//
// Each function cuts the power at every disk event of its scenario. It returns a description of the
// first violation, or an empty string if there is none.
#pragma once

#include <string>

namespace beachdb {

// Tests a flush whose MANIFEST edit does not fit and is rolled back. A later flush then succeeds.
std::string CutAroundTakenBackEdit();

// Tests a failed sync of a MANIFEST edit. The next open finds no space for a new MANIFEST, and must
// succeed anyway.
std::string CutAfterOpeningOnFullDisk();

// Like CutAfterOpeningOnFullDisk, but on a thin-provisioned volume, where syncs fail instead of
// writes.
std::string CutAfterOpeningOnFullVolume();

// Tests an open that renames CURRENT but fails to sync the directory. The next open then finds no
// space for a new MANIFEST.
std::string CutAfterHalfASwitchOnFullDisk();

}  // namespace beachdb
