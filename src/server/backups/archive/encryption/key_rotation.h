// Changes the operator's keys that open an encrypted archive. data_keys.h has the invariants.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "archive/encryption/key_file.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// The IDs of the keys that a rotation concerns.
struct KeyRotation {
  std::vector<std::string> added;
  std::vector<std::string> kept;
  std::vector<std::string> removed;
};
enum class KeyRemoval : std::uint8_t { kRefused, kAllowed };

// Makes the keys of the file the only ones that open the archive. One of them must already do so.
// With kAllowed, it also chooses a new data key, and merges the data keys of unrelated sets.
// Returns kInvalidArgument, and changes nothing, if the set would exceed kKeySetBytesMax.
Result<KeyRotation> RotateKeys(objects::ObjectStore& store, const KeyFile& file,
                               KeyRemoval removal);

}  // namespace beachdb::archive
