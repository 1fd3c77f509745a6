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
  std::uint64_t end = 0;  // offset after the last valid record
  std::string torn;       // what is wrong with the bytes after `end`; empty if there are none
  // These three fields describe the last edit in the file, which is the only one that may not have
  // been synced. They hold its payload, its offset, and the durable index before it was applied.
  // last_edit is empty if the file contains only its initial snapshot.
  std::string last_edit;
  std::uint64_t last_edit_offset = 0;
  std::uint64_t durable_index_before = 0;
};

// Reads MANIFEST-<number> and returns the state that it records. Invalid bytes at the end of the
// file are ignored as an edit that a crash interrupted, provided that the initial snapshot is
// complete and no valid record follows them. For any other corruption, it returns kCorruption with
// the file and offset.
Result<LoadedManifest> LoadManifest(FileSystem& fs, const std::string& directory,
                                    std::uint64_t number, const DatabaseId& database);
// Works like LoadManifest, for a file with any name.
Result<LoadedManifest> LoadManifestFile(FileSystem& fs, const std::string& path,
                                        const FileIdentity& identity);

}  // namespace beachdb
