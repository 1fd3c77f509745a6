// Recognises a directory that holds the files of two states of one database. Such a directory
// results if a backup is unpacked over the database, which replaces CURRENT but removes no file.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "manifest/manifest_state.h"

namespace beachdb {

// Returns the number of the MANIFEST in `directory` that is furthest ahead of the live one, or
// nullopt if no MANIFEST is ahead. `live` identifies the MANIFEST that CURRENT names, and `state`
// is its state. The leftover of a crash never counts as ahead, nor does a damaged or foreign file.
Result<std::optional<std::uint64_t>> FindNewerManifest(FileSystem& fs, const std::string& directory,
                                                       const FileIdentity& live,
                                                       const ManifestState& state);

}  // namespace beachdb
