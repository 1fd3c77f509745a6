// Recognizes Redis's files by their content. The fingerprint of a file is a checksum of both its
// ends, and its size. Each append, save and rewrite changes it, because a snapshot ends with the
// checksum of all its bytes. Copying or renaming the file does not.
#pragma once

#include <string>
#include <vector>

#include "io/file_system.h"
#include "predecessor/redis_files.h"
#include "service/settings.h"

namespace beachdb::predecessor {

// Returns the CRC-32C in hex and the size, or "unreadable". A load of such a file reports why.
std::string FingerprintOf(FileSystem& fs, const std::string& path);

// A field is empty if the folder has no such data.
struct Fingerprints {
  std::string snapshot;
  // It joins those of all append-only files, apart from the empty ones that a start of Redis adds.
  std::string append_only;

  friend bool operator==(const Fingerprints&, const Fingerprints&) = default;
};

Fingerprints FingerprintsOf(FileSystem& fs, const service::Settings& settings,
                            const RedisFolder& folder);

// Returns the append-only files without using the manifest. It omits what it cannot list.
std::vector<std::string> ListAppendOnlyFiles(FileSystem& fs, const RedisFolder& folder);

}  // namespace beachdb::predecessor
