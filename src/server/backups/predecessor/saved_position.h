// The file in the database's folder that says how much of the database Redis's files have. It is
// outside the database, so that no backup brings it into another folder.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "io/file_system.h"
#include "predecessor/fingerprint.h"

namespace beachdb::predecessor {

inline constexpr std::string_view kSavedPositionName = "REDIS-POSITION";

struct SavedPosition {
  std::uint64_t seqno = 0;
  Fingerprints files;  // These files have the state at `seqno`.

  // Returns whether `db` has reached this position, and has changed no keys or functions since.
  bool IsCurrentIn(const Db& db) const;
};

// Returns nullopt if the file is missing or damaged.
Result<std::optional<SavedPosition>> ReadSavedPosition(FileSystem& fs,
                                                       const std::string& directory);
Status WriteSavedPosition(FileSystem& fs, const std::string& directory,
                          const SavedPosition& position);

}  // namespace beachdb::predecessor
