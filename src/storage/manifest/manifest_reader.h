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
  // The payload and offset of the last edit, which is the only one that may not have been synced,
  // and the durable index before that edit. last_edit is empty if no edit follows the snapshot.
  std::string last_edit;
  std::uint64_t last_edit_offset = 0;
  std::uint64_t durable_index_before = 0;
};

// Reads MANIFEST-<number> and returns the state that it records. Bytes after the last valid record
// are accepted as a torn, unacknowledged edit if the snapshot is complete and no valid record
// follows them. Any other corruption returns kCorruption with the file and offset.
Result<LoadedManifest> LoadManifest(FileSystem& fs, const std::string& directory,
                                    std::uint64_t number, const DatabaseId& database);
// Works like LoadManifest, for a file with any name.
Result<LoadedManifest> LoadManifestFile(FileSystem& fs, const std::string& path,
                                        const FileIdentity& identity);

}  // namespace beachdb
