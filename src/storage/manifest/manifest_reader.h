// Reads a MANIFEST from its first byte to its last good record. Changes nothing on disk.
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
  std::uint64_t end = 0;  // offset behind the last good record
  std::string torn;       // what is wrong with the bytes behind it; empty: there are none
  // The payload of the last edit, the only one that may not have been synced, and what the durable
  // index was without it. Empty: there is none behind the snapshot.
  std::string last_edit;
  std::uint64_t last_edit_offset = 0;
  std::uint64_t durable_index_before = 0;
};

// kCorruption names file and offset. Bytes behind the last good record are a torn edit, which was
// never acknowledged, if no good record follows them and the snapshot before is complete; anything
// else is damage.
Result<LoadedManifest> LoadManifest(FileSystem& fs, const std::string& directory,
                                    std::uint64_t number, const DatabaseId& database);
// The same of a file of any name.
Result<LoadedManifest> LoadManifestFile(FileSystem& fs, const std::string& path,
                                        const FileIdentity& identity);

}  // namespace beachdb
