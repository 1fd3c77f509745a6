// Reads a MANIFEST from its start to its last valid record. It changes nothing on disk.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "manifest/manifest_state.h"

namespace beachdb {

struct LoadedManifest {
  ManifestState state;
  std::uint64_t next_file_number = 1;
  std::uint64_t records = 0;
  bool has_edit_count = false;  // If false, state.edit_count counts only the edits of this file.
  std::uint64_t end = 0;        // offset after the last valid record
  // describes the partly written edit after offset `end`; empty if the file ends there
  std::string torn;
  // These three fields describe the last edit in the file, which is the only edit that may not have
  // been synced. They hold the edit's payload, its offset, and the value of state.durable_index
  // before the edit was applied. last_edit is empty if the file contains only its initial snapshot.
  std::string last_edit;
  std::uint64_t last_edit_offset = 0;
  std::uint64_t durable_index_before = 0;
};

// Reads MANIFEST-<number> and returns the state that it records. Invalid bytes at the end of the
// file are treated as an edit that a crash interrupted, and are ignored. This applies only if the
// initial snapshot is complete and no valid record follows the invalid bytes. Any other corruption
// returns kCorruption with the file and offset.
Result<LoadedManifest> LoadManifest(FileSystem& fs, const std::string& directory,
                                    std::uint64_t number, const DatabaseId& database);
// Works like LoadManifest, for a file with any name.
Result<LoadedManifest> LoadManifestFile(FileSystem& fs, const std::string& path,
                                        const FileIdentity& identity);

}  // namespace beachdb
